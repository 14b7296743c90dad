/* Declarations shared by the files of `_engine`. A return of -1 means that an exception is set, unless noted. */

#define PY_SSIZE_T_CLEAN
#include <Python.h>
#include <stdint.h>
#include <string.h>

#define HIT_BITS 24 /* as in detect/windows.py */

/* Read one of the 64-bit numbers in a buffer, which need not be aligned. */
static inline uint64_t number_at(const void *numbers, Py_ssize_t index) {
    uint64_t number;
    memcpy(&number, (const char *)numbers + 8 * index, 8);
    return number;
}

static inline int64_t end_of(uint64_t hit) { return hit >> HIT_BITS; }

static inline long expression_of(uint64_t hit) { return hit & ((1 << HIT_BITS) - 1); }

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

/* module.c: a growable byte buffer. After an allocation fails, nothing is added and `bytes_of` raises. */
typedef struct {
    char *bytes;
    size_t size, room;
    int failed;
} Growing;

void grow(Growing *all, const void *more, size_t size);
PyObject *bytes_of(const Growing *all);

/* memory.c: a cache of the hits in each line, keyed by a hash of everything that they depend on. */
typedef struct {
    uint64_t *head, *slots, *ring;
    uint64_t slot_count, ring_size;
} Memory;

typedef struct {
    uint64_t check, *slot;
} Key;

int open_memory(Memory *memory, const Py_buffer *buffer);
Key key_of(const Memory *memory, const char *text, size_t size, uint64_t first, uint64_t second);
/* Return the number of hits cached under a key (-1 on a miss, with no exception); and return one of those hits. */
int64_t recall(const Memory *memory, Key key);
uint64_t recalled(const Memory *memory, Key key, int64_t index);
/* Cache `count` hits under a key, subtracting `less` from each. */
void remember(Memory *memory, Key key, const char *hits, uint64_t count, uint64_t less);

PyObject *extended_stretch(PyObject *self, PyObject *args);
PyObject *hit_collector(PyObject *self, PyObject *args);
PyObject *has_sign(PyObject *self, PyObject *args);
PyObject *matcher(PyObject *self, PyObject *args);
PyObject *searched(PyObject *self, PyObject *args);
PyObject *shannon_bits(PyObject *self, PyObject *args);
PyObject *sifted(PyObject *self, PyObject *args);
PyObject *simple_entries(PyObject *self, PyObject *args);
PyObject *summation(PyObject *self, PyObject *args);
PyObject *with_shortcut(PyObject *self, PyObject *args);
