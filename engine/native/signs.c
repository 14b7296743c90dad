/* The C implementation of `has_sign` in structure/rewriting.py: looks for several literals in one pass. */

#include "engine.h"

static int starts_with_any(const uint8_t *text, Py_ssize_t size, PyObject *signs) {
    for (Py_ssize_t index = 0; index < PyTuple_GET_SIZE(signs); index++) {
        PyObject *sign = PyTuple_GET_ITEM(signs, index);
        if (PyBytes_GET_SIZE(sign) <= size && !memcmp(text, PyBytes_AS_STRING(sign), PyBytes_GET_SIZE(sign))) return 1;
    }
    return 0;
}

PyObject *has_sign(PyObject *self, PyObject *args) {
    PyObject *bytes, *signs;
    if (!PyArg_ParseTuple(args, "SO!", &bytes, &PyTuple_Type, &signs)) return NULL;
    const uint8_t *text = (const uint8_t *)PyBytes_AS_STRING(bytes), *from = text + PyBytes_GET_SIZE(bytes), *end = from;
    /* Each distinct first byte gets a bit, which the bytes that may follow it have too. */
    uint16_t first[256] = {0}, second[256] = {0};
    for (Py_ssize_t index = 0, distinct = 0; index < PyTuple_GET_SIZE(signs); index++) {
        const uint8_t *sign, *found;
        Py_ssize_t size;
        if (PyBytes_AsStringAndSize(PyTuple_GET_ITEM(signs, index), (char **)&sign, &size) < 0) return NULL;
        if (!size || (size == 1 && memchr(text, *sign, end - text))) Py_RETURN_TRUE;
        if (size == 1) continue;
        if (!first[*sign]) {
            first[*sign] = 1 << distinct++ % 16;
            if ((found = memchr(text, *sign, from - text))) from = found;
        }
        second[sign[1]] |= first[*sign];
    }
    for (; end - from >= 2; from++) {
        if (first[from[0]] & second[from[1]] && starts_with_any(from, end - from, signs)) Py_RETURN_TRUE;
    }
    Py_RETURN_FALSE;
}
