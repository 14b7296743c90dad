/* What the files of the module `_engine` share. A function that returns -1 has set an exception, unless it says more. */

#define PY_SSIZE_T_CLEAN
#include <Python.h>
#include <stdint.h>
#include <string.h>

#define HIT_BITS 24 /* as in detect/windows.py */

/* Numbers of 64 bits in a buffer, which need not be aligned. */
static inline uint64_t number_at(const void *numbers, Py_ssize_t index) {
    uint64_t number;
    memcpy(&number, (const char *)numbers + 8 * index, 8);
    return number;
}

static inline int64_t end_of(uint64_t hit) { return hit >> HIT_BITS; }

/* The last line break in data[floor:end], and the first in data[start:ceiling]; -1 for none. */
static inline Py_ssize_t break_before(const char *data, Py_ssize_t floor, Py_ssize_t end) {
    while (end > floor) {
        if (data[--end] == '\n') return end;
    }
    return -1;
}

static inline Py_ssize_t break_from(const char *data, Py_ssize_t start, Py_ssize_t ceiling) {
    const char *found = start < ceiling ? memchr(data + start, '\n', ceiling - start) : NULL;
    return found ? found - data : -1;
}

/* module.c: bytes that grow. Once memory has run out, nothing is added and `bytes_of` raises. */
typedef struct {
    char *bytes;
    size_t size, room;
    int failed;
} Growing;

void grow(Growing *all, const void *more, size_t size);
PyObject *bytes_of(const Growing *all);

/* memory.c: the hits of lines, by a hash of all that they depend on. */
typedef struct {
    uint64_t *head, *slots, *ring;
    uint64_t slot_count, ring_size;
} Memory;

typedef struct {
    uint64_t check, *slot;
} Key;

int open_memory(Memory *memory, const Py_buffer *buffer);
Key key_of(const Memory *memory, const char *text, size_t size, uint64_t first, uint64_t second);
/* How many hits are known under a key, -1 if the key is not; and one of them. */
int64_t recall(const Memory *memory, Key key);
uint64_t recalled(const Memory *memory, Key key, int64_t index);
/* Remember some hits, `less` taken from each. */
void remember(Memory *memory, Key key, const char *hits, uint64_t count, uint64_t less);

PyObject *searched(PyObject *self, PyObject *args);
PyObject *sifted(PyObject *self, PyObject *args);
