/* Deltas (https://git-scm.com/docs/pack-format#_deltified_representation). Python equivalents: packs/delta.py. */

#include "git.h"

#define COPY_BYTES_DEFAULT 0x10000
#define SIZE_BYTES_MAX 9

typedef struct {
    const uint8_t *at, *end;
} Delta;

/* Reads one of the two sizes at the start of a delta. */
static bool read_size(Delta *delta, uint64_t *size) {
    *size = 0;
    for (int n = 0; n < SIZE_BYTES_MAX && delta->at < delta->end; n++) {
        uint8_t byte = *delta->at++;
        *size |= (uint64_t)(byte & 0x7F) << 7 * n;
        if (!(byte & 0x80)) return true;
    }
    return false;
}

/* Reads the operands of a copy instruction; false if they are truncated. */
static inline bool read_copy(Delta *delta, uint8_t op, uint64_t *source, uint64_t *length) {
    uint64_t fields = 0;
    for (int bit = 0; bit < 7; bit++) {
        if (!(op >> bit & 1)) continue;
        if (delta->at == delta->end) return false;
        fields |= (uint64_t)*delta->at++ << 8 * bit;
    }
    *source = fields & 0xFFFFFFFF;
    *length = fields >> 32 ? fields >> 32 : COPY_BYTES_DEFAULT;
    return true;
}

/* Applies the instructions. As in the Python version, a final instruction that reaches too far is ignored. */
static bool follow(Delta delta, const uint8_t *base, size_t base_size, uint8_t *out, size_t size) {
    size_t left = size;
    while (delta.at < delta.end) {
        uint8_t op = *delta.at++;
        uint64_t source, length = op;
        if (op & 0x80) {
            if (!read_copy(&delta, op, &source, &length)) return false;
            if (source + length > base_size || length > left) break;
            memcpy(out, base + source, length);
        } else {
            if (length > size) break;
            if (!op || length > (size_t)(delta.end - delta.at) || length > left) return false;
            memcpy(out, delta.at, length);
            delta.at += length;
        }
        out += length;
        left -= length;
    }
    return delta.at == delta.end && !left;
}

PyObject *apply_delta(PyObject *base, PyObject *data, uint64_t most) {
    Delta delta = {BYTES(data), BYTES(data) + SIZE(data)};
    uint64_t from, to;
    if (!read_size(&delta, &from) || !read_size(&delta, &to) || from != SIZE(base) || to > most) return NULL;
    PyObject *result = PyBytes_FromStringAndSize(NULL, to);
    if (result && !follow(delta, BYTES(base), SIZE(base), BYTES(result), to)) Py_CLEAR(result);
    return result;
}

PyObject *patched(PyObject *self, PyObject *args) {
    PyObject *base, *delta;
    unsigned long long most;
    if (!PyArg_ParseTuple(args, "SSK", &base, &delta, &most)) return NULL;
    return or_none(apply_delta(base, delta, most));
}

/* Returns the number of copies, and writes three numbers for each unless `out` is NULL. */
static size_t list_copies(Delta delta, int64_t size, uint8_t *out) {
    size_t count = 0;
    uint64_t source, length;
    if (!read_size(&delta, &source) || !read_size(&delta, &length)) return 0;
    for (int64_t position = 0; delta.at < delta.end; position += length) {
        uint8_t op = *delta.at++;
        if (!(op & 0x80)) {
            length = op;
            delta.at += Py_MIN(op, delta.end - delta.at);
            continue;
        }
        if (!read_copy(&delta, op, &source, &length) || position + (int64_t)length > size) break;
        int64_t copy[3] = {position, source, length};
        if (out) memcpy(out + count * sizeof copy, copy, sizeof copy);
        count++;
    }
    return count;
}

PyObject *copied(PyObject *self, PyObject *args) {
    PyObject *data;
    long long size;
    if (!PyArg_ParseTuple(args, "SL", &data, &size)) return NULL;
    Delta delta = {BYTES(data), BYTES(data) + SIZE(data)};
    PyObject *result = PyBytes_FromStringAndSize(NULL, list_copies(delta, size, NULL) * 3 * sizeof(int64_t));
    if (result) list_copies(delta, size, BYTES(result));
    return result;
}
