/* Deltas (https://git-scm.com/docs/pack-format#_deltified_representation). Twins: packs/delta.py. */

#include "git.h"

#define COPY_BYTES_DEFAULT 0x10000

PyObject *copied(PyObject *self, PyObject *args) {
    const uint8_t *delta;
    Py_ssize_t end, size, at = 0, count = 0;
    if (!PyArg_ParseTuple(args, "y#n", &delta, &end, &size)) return NULL;
    for (int sizes = 0; sizes < 2 && at < end;) sizes += !(delta[at++] & 0x80);
    /* An instruction has at least one byte. */
    int64_t *copies = PyMem_New(int64_t, 3 * (end - at) + 1), position = 0;
    if (!copies) return PyErr_NoMemory();
    while (at < end) {
        uint8_t op = delta[at++];
        if (!(op & 0x80)) {
            at += op;
            position += op;
            continue;
        }
        uint64_t fields = 0;
        for (int bit = 0; bit < 7; bit++) {
            if (op >> bit & 1) fields |= (uint64_t)(at < end ? delta[at] : 0) << 8 * bit, at++;
        }
        int64_t length = fields >> 32 ? (int64_t)(fields >> 32) : COPY_BYTES_DEFAULT;
        if (at > end || position + length > size) break;
        copies[count++] = position;
        copies[count++] = fields & 0xFFFFFFFF;
        copies[count++] = length;
        position += length;
    }
    PyObject *result = PyBytes_FromStringAndSize((char *)copies, count * sizeof *copies);
    PyMem_Free(copies);
    return result;
}
