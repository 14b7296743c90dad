/* The module `_git`. Each function is documented at its Python equivalent of the same name, and the class `Shortcut` in
 * objects/store.py. */

#include "git.h"

static PyMethodDef functions[] = {
    {"blob_families", blob_families, METH_VARARGS, NULL},
    {"commit_fields", commit_fields, METH_VARARGS, NULL},
    {"copied", copied, METH_VARARGS, NULL},
    {"in_pack_order", in_pack_order, METH_VARARGS, NULL},
    {"patched", patched, METH_VARARGS, NULL},
    {"plain_headers", plain_headers, METH_VARARGS, NULL},
    {"entry_data", entry_data, METH_VARARGS, NULL},
    {NULL, NULL, 0, NULL},
};

static struct PyModuleDef definition = {PyModuleDef_HEAD_INIT, .m_name = "_git", .m_size = -1, .m_methods = functions};

PyMODINIT_FUNC PyInit__git(void) {
    PyObject *module = PyModule_Create(&definition);
    PyObject *type = module ? PyType_FromSpec(&shortcut_spec) : NULL;
    if (!type || PyModule_AddObjectRef(module, "Shortcut", type) < 0) Py_CLEAR(module);
    Py_XDECREF(type);
    return module;
}
