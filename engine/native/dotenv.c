/* The C implementation of `simple_entries` in decode/documents/dotenv.py. */

#include "engine.h"

/* The line ends with a line break, at which this stops. */
static const char *after_blanks(const char *at) {
    while (*at == ' ' || *at == '\t') at++;
    return at;
}

PyObject *simple_entries(PyObject *self, PyObject *args) {
    PyObject *bytes;
    Py_ssize_t position, line_end;
    if (!PyArg_ParseTuple(args, "Sn", &bytes, &position)) return NULL;
    if (position < 0) return PyErr_Format(PyExc_ValueError, "the position is negative");
    const char *data = PyBytes_AS_STRING(bytes);
    Growing entries = {0};
    while ((line_end = break_from(data, position, PyBytes_GET_SIZE(bytes))) >= 0) {
        const char *key = after_blanks(data + position), *key_end = key, *end = data + line_end;
        while (Py_ISALNUM(*key_end) || *key_end == '_' || *key_end == '.' || *key_end == '-') key_end++;
        const char *equals = after_blanks(key_end);
        if (key_end == key || *equals != '=') break;
        const char *value = after_blanks(equals + 1);
        if (Py_ISSPACE(*value) || *value == '\'' || *value == '"' || memchr(value, '#', end - value)) break;
        while (Py_ISSPACE(end[-1])) end--;
        grow(&entries, key, key_end - key);
        grow(&entries, "=", 1);
        grow(&entries, value, end - value);
        grow(&entries, "\n", 1);
        position = line_end + 1;
    }
    PyObject *result = Py_BuildValue("Nn", bytes_of(&entries), position);
    PyMem_Free(entries.bytes);
    return result;
}
