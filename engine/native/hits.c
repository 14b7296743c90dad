/* The C implementations of `hit_collector` and `extended_stretch` in detect/windows.py, which run for every hit. */

#include "engine.h"

/* `self` holds the arguments of `hit_collector`. */
static PyObject *add_hit(PyObject *self, PyObject *const *args, Py_ssize_t count) {
    if (count != 5 || !PyList_Check(args[4])) return PyErr_Format(PyExc_TypeError, "expected a hit and a list");
    PyObject *numbers = PyTuple_GET_ITEM(self, 0), *hits = args[4];
    PyObject *mapped = numbers == Py_None ? Py_NewRef(args[0]) : PyObject_GetItem(numbers, args[0]);
    long long number = mapped ? PyLong_AsLongLong(mapped) : -1;
    Py_XDECREF(mapped);
    if (number < 0) return PyErr_Occurred() ? NULL : Py_NewRef(Py_None);
    uint64_t end = PyLong_AsUnsignedLongLong(args[2]);
    PyObject *hit = PyErr_Occurred() ? NULL : PyLong_FromUnsignedLongLong(end << HIT_BITS | number);
    int outcome = hit ? PyList_Append(hits, hit) : -1;
    Py_XDECREF(hit);
    if (outcome < 0) return NULL;
    if (PyList_GET_SIZE(hits) <= PyLong_AsSsize_t(PyTuple_GET_ITEM(self, 1))) Py_RETURN_NONE;
    return PyObject_CallOneArg(PyTuple_GET_ITEM(self, 2), hits);
}

PyObject *hit_collector(PyObject *self, PyObject *args) {
    static PyMethodDef method = {"add_hit", (PyCFunction)(void (*)(void))add_hit, METH_FASTCALL, NULL};
    PyObject *numbers, *overflow;
    Py_ssize_t most;
    return PyArg_ParseTuple(args, "OnO", &numbers, &most, &overflow) ? PyCFunction_New(&method, args) : NULL;
}

/* Return the width of an expression, or -1 if `widths` does not have it or an exception is set. */
static long long width_of(PyObject *widths, long number) {
    PyObject *key = PyLong_FromLong(number), *width = key ? PyDict_GetItemWithError(widths, key) : NULL;
    Py_XDECREF(key);
    return width ? PyLong_AsLongLong(width) : -1;
}

PyObject *extended_stretch(PyObject *self, PyObject *args) {
    Py_buffer hits;
    Py_ssize_t at;
    PyObject *widths;
    long long low, high, gap, most, width = -1;
    if (!PyArg_ParseTuple(args, "y*nO!(LL)(LL)", &hits, &at, &PyDict_Type, &widths, &low, &high, &gap, &most))
        return NULL;
    for (long previous = -1; 0 <= at && at < hits.len / 8; at++) {
        uint64_t hit = number_at(hits.buf, at);
        long number = expression_of(hit);
        if (number != previous) width = width_of(widths, previous = number);
        if (width < 0 || end_of(hit) - width - high > gap || end_of(hit) - low > most) break;
        high = end_of(hit), low = Py_MAX(0, Py_MIN(low, high - width));
    }
    PyBuffer_Release(&hits);
    return PyErr_Occurred() ? NULL : Py_BuildValue("n(LL)", at, low, high);
}
