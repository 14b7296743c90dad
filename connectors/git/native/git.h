/* What the files of the module `_git` share. All that they read comes from repositories, and is believed nowhere. */

#define PY_SSIZE_T_CLEAN
#include <Python.h>
#include <stdint.h>
#include <string.h>

PyObject *copied(PyObject *self, PyObject *args);
