/* The C implementation of `sifted` in detect/confirm.py: groups the hits of scored rules into blocks of lines. */

#include "engine.h"

typedef struct {
    const char *data;
    Py_ssize_t size, before, after, most;
    Py_buffer hits, lined;
    PyObject *quiet, *blocks;
    long long rejected;
} Sifting;

typedef struct {
    Py_ssize_t low, high, first;
    int whole;
} Block;

static Py_ssize_t probe_of(const Sifting *all, Py_ssize_t index) {
    return expression_of(number_at(all->hits.buf, index));
}

static int is_lined(const Sifting *all, Py_ssize_t index) {
    return probe_of(all, index) < all->lined.len && ((const char *)all->lined.buf)[probe_of(all, index)];
}

/* Add the rejections of a block that is known to be quiet, or else list it. Its hits have indexes below `last`. */
static int finish_block(Sifting *all, const Block *block, Py_ssize_t last) {
    if (block->whole) {
        PyObject *text = PyBytes_FromStringAndSize(all->data + block->low, block->high - block->low);
        PyObject *known = text ? PyDict_GetItemWithError(all->quiet, text) : NULL;
        long rejected = known ? PyLong_AsLong(known) : -1;
        Py_XDECREF(text);
        if (PyErr_Occurred()) return -1;
        if (rejected >= 0) {
            all->rejected += rejected;
            return 0;
        }
    }
    PyObject *probes = PySet_New(NULL);
    for (Py_ssize_t index = block->first; probes && index < last; index++) {
        if (!is_lined(all, index)) continue;
        PyObject *probe = PyLong_FromSsize_t(probe_of(all, index));
        if (!probe || PySet_Add(probes, probe) < 0) Py_CLEAR(probes);
        Py_XDECREF(probe);
    }
    PyObject *listed = Py_BuildValue("nnON", block->low, block->high, block->whole ? Py_True : Py_False, probes);
    int outcome = listed ? PyList_Append(all->blocks, listed) : -1;
    Py_XDECREF(listed);
    return outcome;
}

/* Return the lines around a hit. Sets `line_end` to the end of its own line, or to -1 if the block is not whole. */
static Block around(const Sifting *all, Py_ssize_t index, Py_ssize_t end, Py_ssize_t *line_end) {
    Py_ssize_t floor = Py_MAX(0, end - all->most), ceiling = Py_MIN(all->size, end + all->most);
    Py_ssize_t start = end, own = break_from(all->data, end, ceiling), stop = own;
    for (Py_ssize_t line = 0; line <= all->before && start >= 0; line++) start = break_before(all->data, floor, start);
    for (Py_ssize_t line = 0; line < all->after && stop >= 0; line++) stop = break_from(all->data, stop + 1, ceiling);
    int whole = (start >= 0 || !floor) && stop >= 0;
    *line_end = whole ? own : -1;
    return (Block){start >= 0 ? start + 1 : floor, stop >= 0 ? stop + 1 : ceiling, index, whole};
}

static int sift(Sifting *all, Growing *others) {
    Block block = {.high = -1};
    Py_ssize_t count = all->hits.len / 8, line_end = -1;
    uint64_t previous = 0;
    for (Py_ssize_t index = 0; index < count; index++) {
        uint64_t hit = number_at(all->hits.buf, index);
        if (hit < previous || end_of(hit) > all->size) {
            PyErr_SetString(PyExc_ValueError, "hits are out of order, or outside of their document");
            return -1;
        }
        previous = hit;
        if (!is_lined(all, index)) {
            grow(others, &hit, sizeof hit);
        } else if (end_of(hit) > line_end) {
            Block next = around(all, index, end_of(hit), &line_end);
            if (next.low < block.high) {
                block.high = next.high;
                block.whole &= next.whole;
                continue;
            }
            if (block.high >= 0 && finish_block(all, &block, index) < 0) return -1;
            block = next;
        }
    }
    return block.high >= 0 ? finish_block(all, &block, count) : 0;
}

PyObject *sifted(PyObject *self, PyObject *args) {
    Sifting all = {0};
    int before, after, most;
    if (!PyArg_ParseTuple(args, "y#y*y*(iii)O!", &all.data, &all.size, &all.hits, &all.lined, &before, &after, &most,
                          &PyDict_Type, &all.quiet))
        return NULL;
    all.before = Py_MAX(0, before), all.after = after, all.most = Py_MAX(0, most);
    Growing others = {0};
    all.blocks = PyList_New(0);
    int outcome = all.blocks ? sift(&all, &others) : -1;
    PyBuffer_Release(&all.hits);
    PyBuffer_Release(&all.lined);
    PyObject *result = outcome < 0 ? NULL : Py_BuildValue("NOL", bytes_of(&others), all.blocks, all.rejected);
    PyMem_Free(others.bytes);
    Py_XDECREF(all.blocks);
    return result;
}
