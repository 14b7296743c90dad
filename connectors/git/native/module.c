/* The module `_git`: the list of its functions. Each has a twin of the same name in Python, which says what it does. */

#include "git.h"

static PyMethodDef functions[] = {
    {"copied", copied, METH_VARARGS, NULL},
    {NULL, NULL, 0, NULL},
};

static struct PyModuleDef module = {PyModuleDef_HEAD_INIT, .m_name = "_git", .m_methods = functions};

PyMODINIT_FUNC PyInit__git(void) { return PyModuleDef_Init(&module); }
