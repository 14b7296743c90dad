/* The hits of a document that was made of another one. Twins: detect/pieces.py. */

#include "engine.h"

typedef struct {
    const char *data;
    int64_t size, base_size, margin, edge, reached;
    Growing texts, pieces;
} Cutting;

static void search_up_to(Cutting *cut, int64_t last) {
    int64_t low = Py_MAX(0, cut->reached - cut->margin), joined = cut->texts.size;
    int64_t piece[] = {1, joined + cut->reached - low, joined + last - low, low - joined};
    grow(&cut->pieces, piece, sizeof piece);
    grow(&cut->texts, cut->data + low, Py_MIN(cut->size, last + cut->edge) - low);
}

static void carry(Cutting *cut, int64_t start, int64_t source, int64_t length) {
    int64_t end = start + length;
    int64_t first = start || source ? start + cut->margin : 0;
    int64_t last = end == cut->size && source + length == cut->base_size ? end : end - cut->edge;
    if (last - first < cut->margin + cut->edge) return;
    if (first > cut->reached) search_up_to(cut, first - 1);
    int64_t piece[] = {0, first - start + source, last - start + source, start - source};
    grow(&cut->pieces, piece, sizeof piece);
    cut->reached = last + 1;
}

PyObject *neighbourhoods(PyObject *self, PyObject *args) {
    const char *data;
    Py_ssize_t size, base_size;
    int margin, edge;
    Py_buffer copies;
    if (!PyArg_ParseTuple(args, "y#y*nii", &data, &size, &copies, &base_size, &margin, &edge)) return NULL;
    Cutting cut = {.data = data, .size = size, .base_size = base_size, .margin = margin, .edge = edge};
    int64_t start = 0, source = 0, length = 0;
    int sound = copies.len % 24 == 0 && base_size >= 0 && margin > 0 && edge > 0;
    for (Py_ssize_t i = 0; sound && i < copies.len / 8; i += 3) {
        int64_t at = number_at(&copies, i), origin = number_at(&copies, i + 1), more = number_at(&copies, i + 2);
        sound = start + length <= at && 0 <= more && more <= size - at && 0 <= origin && origin <= base_size - more;
        if (!sound) break;
        if (at == start + length && origin == source + length) {
            length += more;
        } else {
            carry(&cut, start, source, length);
            start = at, source = origin, length = more;
        }
    }
    PyBuffer_Release(&copies);
    if (!sound) {
        PyMem_Free(cut.texts.bytes);
        PyMem_Free(cut.pieces.bytes);
        return PyErr_Format(PyExc_ValueError, "a copy lies outside of its documents, or before the last one");
    }
    carry(&cut, start, source, length);
    if (cut.reached <= size) search_up_to(&cut, size);
    return Py_BuildValue("NN", bytes_of(&cut.texts), bytes_of(&cut.pieces));
}

/* The first of the hits that ends at `end` or later. */
static Py_ssize_t first_from(const Py_buffer *hits, int64_t end) {
    Py_ssize_t low = 0, high = hits->len / 8;
    while (low < high) {
        Py_ssize_t middle = low + (high - low) / 2;
        if (number_at(hits, middle) >> HIT_BITS < end) low = middle + 1;
        else high = middle;
    }
    return low;
}

PyObject *assembled(PyObject *self, PyObject *args) {
    Py_buffer pieces, known, found;
    if (!PyArg_ParseTuple(args, "y*y*y*", &pieces, &known, &found)) return NULL;
    Growing hits = {0};
    for (Py_ssize_t i = 0; i + 4 <= pieces.len / 8; i += 4) {
        const Py_buffer *some = number_at(&pieces, i) ? &found : &known;
        int64_t last = number_at(&pieces, i + 2);
        uint64_t by = (uint64_t)number_at(&pieces, i + 3) << HIT_BITS;
        for (Py_ssize_t at = first_from(some, number_at(&pieces, i + 1)); at < some->len / 8; at++) {
            if (number_at(some, at) >> HIT_BITS > last) break;
            uint64_t hit = number_at(some, at) + by;
            grow(&hits, &hit, sizeof hit);
        }
    }
    PyBuffer_Release(&pieces);
    PyBuffer_Release(&known);
    PyBuffer_Release(&found);
    return bytes_of(&hits);
}
