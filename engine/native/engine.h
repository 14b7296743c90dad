/* What the files of the module `_engine` share. */

#define PY_SSIZE_T_CLEAN
#include <Python.h>
#include <stdint.h>
#include <string.h>

#define HIT_BITS 24 /* as in detect/windows.py */

/* Numbers of 64 bits in a buffer, which need not be aligned. */
static inline int64_t number_at(const Py_buffer *numbers, Py_ssize_t index) {
    int64_t number;
    memcpy(&number, (const char *)numbers->buf + 8 * index, 8);
    return number;
}

/* Bytes that grow. Once memory has run out, nothing is added and `bytes_of` raises. */
typedef struct {
    char *bytes;
    size_t size, room;
    int failed;
} Growing;

void grow(Growing *all, const void *more, size_t size);
/* What was gathered, as an object; the memory is given back. */
PyObject *bytes_of(Growing *all);

PyObject *neighbourhoods(PyObject *self, PyObject *args);
PyObject *assembled(PyObject *self, PyObject *args);
PyObject *sifted(PyObject *self, PyObject *args);
