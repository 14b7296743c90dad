/* Pack entries (https://git-scm.com/docs/pack-format). Python equivalents: packs/{pack,layout,plan}.py. */

#include "git.h"

#define SHIFT_MAX 63
#define NONE -1
#define UNKNOWN 0
#define RADIX_BITS 11

/* Parses an entry header; false if it is invalid. A pack ends with a checksum of `name_bytes` bytes. */
bool parse_entry(const Py_buffer *pack, size_t name_bytes, uint64_t offset, Entry *entry) {
    if ((size_t)pack->len < name_bytes) return false;
    const uint8_t *data = pack->buf;
    uint64_t at = offset, end = pack->len - name_bytes;
    if (at >= end) return false;
    uint8_t byte = data[at++];
    *entry = (Entry){.kind = byte >> 4 & 7, .size = byte & 15};
    for (int shift = 4; byte & 0x80; shift += 7) {
        if (at == end || shift >= SHIFT_MAX) return false;
        byte = data[at++];
        if ((byte & 0x7F) > INT64_MAX >> shift) return false;
        entry->size |= (uint64_t)(byte & 0x7F) << shift;
    }
    if (entry->kind == OFS_DELTA) {
        uint64_t distance = UINT64_MAX; /* so that `distance + 1` starts at 0 */
        do {
            if (at == end) return false;
            byte = data[at++];
            distance = (distance + 1) << 7 | (byte & 0x7F);
            if (distance > offset) return false;
        } while (byte & 0x80);
        entry->base = offset - distance;
    } else if (entry->kind == REF_DELTA) {
        at += name_bytes;
    } else if (entry->kind < COMMIT || entry->kind > TAG) {
        return false;
    }
    entry->data = at;
    return at <= end;
}

PyObject *entry_data(PyObject *self, PyObject *args) {
    Py_buffer pack;
    unsigned char name_bytes;
    unsigned long long offset, end, most;
    if (!PyArg_ParseTuple(args, "y*bKKK", &pack, &name_bytes, &offset, &end, &most)) return NULL;
    Entry entry;
    PyObject *result = NULL;
    if (parse_entry(&pack, name_bytes, offset, &entry) && entry.data < end && entry.size <= most) {
        size_t available = Py_MIN(end, (size_t)pack.len) - entry.data;
        result = inflate_exactly((uint8_t *)pack.buf + entry.data, available, entry.size);
    }
    PyBuffer_Release(&pack);
    return or_none(result);
}

/* Whether a buffer is an aligned array of `count` numbers of `size` bytes. Sets ValueError if not. */
static bool holds(const Py_buffer *buffer, size_t count, size_t size) {
    if ((size_t)buffer->len == count * size && (!count || (uintptr_t)buffer->buf % size == 0)) return true;
    PyErr_SetString(PyExc_ValueError, "arrays that do not fit each other");
    return false;
}

/* A stable radix sort by offset. `spare` has room for as many numbers as `order`. */
static void sort_entries(const uint64_t *offsets, size_t count, uint32_t *order, uint32_t *spare) {
    uint64_t bits = 0, mask = (1 << RADIX_BITS) - 1;
    for (size_t n = 0; n < count; n++) order[n] = n, bits |= offsets[n];
    for (int shift = 0; shift < 64 && bits >> shift; shift += RADIX_BITS) {
        uint32_t next[(1 << RADIX_BITS) + 1] = {0};
        for (size_t n = 0; n < count; n++) next[(offsets[n] >> shift & mask) + 1]++;
        for (size_t digit = 1; digit <= mask; digit++) next[digit] += next[digit - 1];
        for (size_t n = 0; n < count; n++) spare[next[offsets[order[n]] >> shift & mask]++] = order[n];
        memcpy(order, spare, count * sizeof *order);
    }
}

PyObject *in_pack_order(PyObject *self, PyObject *args) {
    Py_buffer offsets, order, at;
    if (!PyArg_ParseTuple(args, "y*w*w*", &offsets, &order, &at)) return NULL;
    size_t count = (uint32_t)(offsets.len / 8);
    if (holds(&offsets, count, 8) && holds(&order, count, 4) && holds(&at, count + 1, 8)) {
        const uint64_t *from = offsets.buf;
        uint32_t *entries = order.buf;
        sort_entries(from, count, entries, at.buf);
        for (size_t n = 0; n < count; n++) memcpy((uint64_t *)at.buf + n, from + entries[n], sizeof *from);
    }
    PyBuffer_Release(&offsets), PyBuffer_Release(&order), PyBuffer_Release(&at);
    return or_none(NULL);
}

/* The first position before `place` that has `offset`, else `place`. Most bases lie just before their deltas. */
static size_t position(const uint64_t *at, size_t place, uint64_t offset) {
    size_t reach = 1, high = place;
    while (reach < place && at[place - reach] >= offset) reach *= 2;
    for (size_t low = reach < place ? place - reach : 0; low < high;) {
        size_t middle = (low + high) / 2;
        if (at[middle] < offset) low = middle + 1;
        else high = middle;
    }
    return at[high] == offset ? high : place;
}

PyObject *plain_headers(PyObject *self, PyObject *args) {
    Py_buffer pack, offsets, columns[4];
    unsigned char name_bytes;
    Py_ssize_t first;
    if (!PyArg_ParseTuple(args, "y*by*n(w*w*w*w*)", &pack, &name_bytes, &offsets, &first, &columns[0], &columns[1],
                          &columns[2], &columns[3]))
        return NULL;
    size_t count = columns[0].len, place = first;
    bool fit = holds(&offsets, count + 1, 8) && holds(&columns[1], count, 1) && holds(&columns[2], count, 4) &&
               holds(&columns[3], count, 4);
    const uint64_t *at = offsets.buf;
    uint8_t *kinds = columns[0].buf, *skips = columns[1].buf;
    uint32_t *sizes = columns[2].buf;
    int32_t *bases = columns[3].buf;
    for (Entry entry; fit && place < count && parse_entry(&pack, name_bytes, at[place], &entry); place++) {
        size_t base = entry.kind == OFS_DELTA ? position(at, place, entry.base) : place;
        if (entry.kind > TAG && (base == place || kinds[base] == UNKNOWN)) break;
        kinds[place] = entry.kind > TAG ? kinds[base] : entry.kind;
        bases[place] = entry.kind > TAG ? (int32_t)base : NONE;
        skips[place] = entry.data - at[place];
        sizes[place] = Py_MIN(entry.size, UINT32_MAX);
    }
    PyBuffer_Release(&pack), PyBuffer_Release(&offsets);
    for (int n = 0; n < 4; n++) PyBuffer_Release(&columns[n]);
    return fit ? PyLong_FromSsize_t(place) : NULL;
}

/* Returns the number of members of all blob families, and writes them to `out` unless it is NULL. `first` holds each
 * entry's first child and `next` its next sibling. Cycles have no root, so they are never entered. */
static size_t list_families(const uint8_t *kinds, const int32_t *bases, int32_t count, const int32_t *first,
                            const int32_t *next, int32_t *out) {
    size_t members = 0;
    for (int32_t root = 0; root < count; root++) {
        if (kinds[root] != BLOB || bases[root] != NONE) continue;
        for (int32_t node = root; node != NONE; members++) {
            if (out) out[members] = node;
            if (first[node] != NONE) {
                node = first[node];
                continue;
            }
            while (node != root && next[node] == NONE) node = bases[node];
            node = next[node];
        }
    }
    return members;
}

PyObject *blob_families(PyObject *self, PyObject *args) {
    Py_buffer kinds, parents;
    if (!PyArg_ParseTuple(args, "y*y*", &kinds, &parents)) return NULL;
    int32_t count = Py_MIN(kinds.len, INT32_MAX), *first = NULL;
    PyObject *result = NULL;
    if (holds(&parents, count, 4) && ((first = PyMem_New(int32_t, 2 * (size_t)count)) || PyErr_NoMemory())) {
        const int32_t *bases = parents.buf;
        int32_t *next = first + count;
        for (int32_t node = 0; node < count; node++) first[node] = next[node] = NONE;
        for (int32_t node = count; node--;) {
            if (bases[node] < 0 || bases[node] >= count) continue;
            next[node] = first[bases[node]];
            first[bases[node]] = node;
        }
        result = PyBytes_FromStringAndSize(NULL, 4 * list_families(kinds.buf, bases, count, first, next, NULL));
        if (result) list_families(kinds.buf, bases, count, first, next, (int32_t *)BYTES(result));
    }
    PyMem_Free(first);
    PyBuffer_Release(&kinds), PyBuffer_Release(&parents);
    return result;
}
