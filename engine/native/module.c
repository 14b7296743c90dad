/* The module `_engine` and its functions. Each is documented at the Python function of the same name. */

#include "engine.h"

void grow(Growing *all, const void *more, size_t size) {
    if (all->failed || !size) return;
    if (size > all->room - all->size) {
        size_t room = 2 * (all->size + size) + 256;
        char *bytes = PyMem_Realloc(all->bytes, room);
        if (!bytes) {
            all->failed = 1;
            return;
        }
        all->bytes = bytes;
        all->room = room;
    }
    memcpy(all->bytes + all->size, more, size);
    all->size += size;
}

PyObject *bytes_of(const Growing *all) {
    return all->failed ? PyErr_NoMemory() : PyBytes_FromStringAndSize(all->bytes, all->size);
}

static PyMethodDef functions[] = {
    {"extended_stretch", extended_stretch, METH_VARARGS, NULL},
    {"hit_collector", hit_collector, METH_VARARGS, NULL},
    {"has_sign", has_sign, METH_VARARGS, NULL},
    {"matcher", matcher, METH_VARARGS, NULL},
    {"searched", searched, METH_VARARGS, NULL},
    {"shannon_bits", shannon_bits, METH_VARARGS, NULL},
    {"sifted", sifted, METH_VARARGS, NULL},
    {"simple_entries", simple_entries, METH_VARARGS, NULL},
    {"summation", summation, METH_VARARGS, NULL},
    {"with_shortcut", with_shortcut, METH_VARARGS, NULL},
    {NULL, NULL, 0, NULL},
};

static struct PyModuleDef module = {PyModuleDef_HEAD_INIT, .m_name = "_engine", .m_methods = functions};

PyMODINIT_FUNC PyInit__engine(void) { return PyModuleDef_Init(&module); }
