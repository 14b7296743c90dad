/* The C implementation of `searched` in detect/prefilter.py: finds the hits of a document. */

#include "engine.h"

#define TOO_MANY 1 /* a return value of the functions here, besides 0 (success) and -1 (exception) */
#define BREAKS_MAX 7
#define LINES_AT_ONCE 32 /* their slots are prefetched together: one by one took four times as long as hashing */
/* The size of one batch. It is limited so that lines repeated later in the document are cached by then. */
#define STRETCHES_MAX 512
#define TEXT_BYTES_MAX 16384

typedef struct {
    int64_t first, last; /* offsets at which a hit may end */
} Zone;

/* A range in which hits are searched for, usually one line. */
typedef struct {
    Zone ends, wanted;
    int64_t shift; /* converts an offset in the batch text to one in the document */
    Key key;       /* has no slot if the result is not to be cached */
} Stretch;

typedef struct {
    const char *data;
    int64_t size;
    int margin, edge, breaks, most;
    Memory memory;
    Growing hits, zones;
    /* The pending batch: its text, the document offset at which that ends, and the stretches in it. */
    PyObject *scan;
    Growing text;
    int64_t text_end;
    int count;
    Stretch *stretches;
} Search;

static void add_hit(Search *search, uint64_t hit, Zone wanted) {
    if (wanted.first <= end_of(hit) && end_of(hit) <= wanted.last) grow(&search->hits, &hit, sizeof hit);
}

static int too_many(const Search *search) { return (int64_t)(search->hits.size / 8) > search->most; }

/* Return the index of the first of the sorted hits that ends at `end` or later. */
static Py_ssize_t first_from(const Py_buffer *hits, int64_t end) {
    Py_ssize_t low = 0, high = hits->len / 8;
    while (low < high) {
        Py_ssize_t middle = low + (high - low) / 2;
        if (end_of(number_at(hits->buf, middle)) < end) low = middle + 1;
        else high = middle;
    }
    return low;
}

/* Search the pending batch, and assign each stretch its hits. */
static int flush(Search *search) {
    if (!search->count) return 0;
    PyObject *text = bytes_of(&search->text);
    PyObject *scanned = text ? PyObject_CallOneArg(search->scan, text) : NULL;
    Py_XDECREF(text);
    Py_buffer found;
    int outcome = !scanned ? -1 : scanned == Py_None ? TOO_MANY : PyObject_GetBuffer(scanned, &found, PyBUF_SIMPLE);
    Py_XDECREF(scanned);
    if (outcome) return outcome;
    for (const Stretch *one = search->stretches; one < search->stretches + search->count; one++) {
        Py_ssize_t low = first_from(&found, one->ends.first - one->shift), high = low;
        for (; high < found.len / 8 && end_of(number_at(found.buf, high)) + one->shift <= one->ends.last; high++) {
            add_hit(search, number_at(found.buf, high) + ((uint64_t)one->shift << HIT_BITS), one->wanted);
        }
        uint64_t less = (uint64_t)(one->ends.first - one->shift) << HIT_BITS;
        if (one->key.slot) remember(&search->memory, one->key, (char *)found.buf + 8 * low, high - low, less);
    }
    PyBuffer_Release(&found);
    search->count = search->text.size = search->text_end = 0;
    return too_many(search);
}

/* Add a stretch to the batch. Its hits depend on data[low:high], and `low` must not decrease between calls. */
static int wait_for(Search *search, Stretch stretch, int64_t low, int64_t high) {
    low = Py_MAX(low, search->text_end);
    if (high > low) grow(&search->text, search->data + low, high - low);
    search->text_end = Py_MAX(high, search->text_end);
    stretch.shift = search->text_end - search->text.size;
    search->stretches[search->count++] = stretch;
    return search->count == STRETCHES_MAX || search->text.size > TEXT_BYTES_MAX ? flush(search) : 0;
}

static int search_zone(Search *search, Zone zone) {
    int64_t low = Py_MAX(0, zone.first - search->margin), high = Py_MIN(search->size, zone.last + search->edge);
    return wait_for(search, (Stretch){.ends = zone, .wanted = zone}, low, high);
}

/* The line or piece data[begin:stop]. It owns the hits whose last byte is in it, and they depend on data[low:high]. */
typedef struct {
    int64_t low, begin, stop, high;
    Key key;
} Line;

static Line line_of(const Search *search, int64_t low, int64_t begin, int64_t stop) {
    int64_t high = Py_MIN(search->size, stop + 1);
    uint64_t place = (begin - low) << 2 | !low << 1 | (high > stop);
    return (Line){low, begin, stop, high, key_of(&search->memory, search->data + low, high - low, place, stop - low)};
}

static int search_line(Search *search, const Line *line, Zone wanted) {
    Zone ends = {line->begin + 1, line->stop};
    int64_t count = recall(&search->memory, line->key);
    if (count < 0) return wait_for(search, (Stretch){ends, wanted, 0, line->key}, line->low, line->high);
    for (int64_t index = 0; index < count; index++) {
        add_hit(search, recalled(&search->memory, line->key, index) + ((uint64_t)ends.first << HIT_BITS), wanted);
    }
    return too_many(search);
}

/* Return the end of the first piece of data[begin:stop]. The bytes before a cut decide where it is, so the versions of
 * a long line are cut in the same places, and share the pieces between their changes. Each piece is hashed with the
 * margin before it, so an average one is made half as long again as that. */
static int64_t piece_end(const Search *search, int64_t begin, int64_t stop) {
    for (int64_t at = begin + 8 + search->margin / 2; at < stop; at++) {
        if (number_at(search->data + at - 8, 0) * 0x9E3779B97F4A7C15u < UINT64_MAX / search->margin) return at;
    }
    return stop;
}

/* Like `search_zone`, but line by line. Lines that extend past the zone are taken whole, unless they are long. */
static int search_lines(Search *search, Zone zone) {
    const char *data = search->data;
    int64_t begin = zone.first - 1, floor = Py_MAX(0, begin - search->margin), found = break_before(data, floor, begin);
    if (found >= 0 || !floor) begin = found + 1;
    int64_t before[BREAKS_MAX + 1]; /* the preceding line breaks, nearest first; -1 if too far away */
    found = begin, floor = Py_MAX(0, begin - search->margin);
    for (int back = 0; back <= search->breaks; back++) before[back] = found = break_before(data, floor, found);
    int64_t ceiling = Py_MIN(search->size, zone.last + search->margin), stop = begin;
    int outcome = 0;
    while (!outcome && begin < zone.last) {
        Line lines[LINES_AT_ONCE], *next = lines;
        for (; next < lines + LINES_AT_ONCE && begin < zone.last; begin = next++->stop) {
            if (begin == stop) {
                found = break_from(data, begin, ceiling);
                stop = found >= 0 ? found + 1 : ceiling == search->size ? ceiling : zone.last;
            }
            int64_t low = Py_MAX(Py_MAX(0, begin - search->margin), before[search->breaks]);
            *next = line_of(search, low, begin, piece_end(search, begin, stop));
            __builtin_prefetch(next->key.slot);
            if (next->stop < stop) continue;
            for (int back = search->breaks; back; back--) before[back] = before[back - 1];
            before[0] = found;
        }
        for (const Line *line = lines; !outcome && line < next; line++) outcome = search_line(search, line, zone);
    }
    return outcome;
}

static int search_zones(Search *search, PyObject *scan, int (*each)(Search *, Zone)) {
    if (scan == Py_None) return 0;
    search->scan = scan;
    int outcome = 0;
    for (size_t index = 0; !outcome && index < search->zones.size / sizeof(Zone); index++) {
        outcome = each(search, ((Zone *)search->zones.bytes)[index]);
    }
    return outcome ? outcome : flush(search);
}

typedef struct {
    Py_buffer known, copies;
    Py_ssize_t size;
    int64_t reached; /* hits that end before this offset are already copied from the base, or lie in a zone */
} Base;

static void zone_up_to(Search *search, const Base *base, int64_t last) {
    if (base->reached <= last) grow(&search->zones, &(Zone){base->reached, last}, sizeof(Zone));
}

static void carry(Search *search, Base *base, int64_t start, int64_t source, int64_t length) {
    int64_t end = start + length, shift = start - source;
    Zone zone = {start || source ? start + search->margin : 0, end};
    if (end < search->size || source + length < base->size) zone.last -= search->edge;
    if (zone.last - zone.first < (int64_t)search->margin + search->edge) return;
    zone_up_to(search, base, zone.first - 1);
    Py_ssize_t high = first_from(&base->known, zone.last - shift + 1);
    for (Py_ssize_t at = first_from(&base->known, zone.first - shift); at < high; at++) {
        add_hit(search, number_at(base->known.buf, at) + ((uint64_t)shift << HIT_BITS), zone);
    }
    base->reached = zone.last + 1;
}

/* Copy the hits of unchanged ranges from the base, and list the zones that must be searched. */
static int cut(Search *search, Base *base) {
    int64_t start = 0, source = 0, length = 0;
    for (Py_ssize_t index = 0; index < base->copies.len; index += 24) {
        int64_t copy[3] = {-1};
        if (index + 24 <= base->copies.len) memcpy(copy, (char *)base->copies.buf + index, 24);
        int64_t at = copy[0], origin = copy[1], more = copy[2];
        if (at < start + length || more < 0 || more > search->size - at || origin < 0 || more > base->size ||
            origin > base->size - more) {
            PyErr_SetString(PyExc_ValueError, "a copy lies outside of its documents, or before the last one");
            return -1;
        }
        if (at == start + length && origin == source + length) {
            length += more;
        } else {
            /* A range may be copied many times, and its hits with it, so check the limit first. */
            if (!too_many(search)) carry(search, base, start, source, length);
            start = at, source = origin, length = more;
        }
    }
    carry(search, base, start, source, length);
    zone_up_to(search, base, search->size);
    if (!search->zones.failed) return too_many(search);
    PyErr_NoMemory();
    return -1;
}

static int by_size(const void *one, const void *other) {
    return (*(const uint64_t *)one > *(const uint64_t *)other) - (*(const uint64_t *)one < *(const uint64_t *)other);
}

PyObject *searched(PyObject *self, PyObject *args) {
    Stretch stretches[STRETCHES_MAX];
    Search search = {.stretches = stretches};
    Base base = {.reached = 1};
    PyObject *lined, *other;
    Py_buffer memory;
    Py_ssize_t size;
    if (!PyArg_ParseTuple(args, "(OOw*(iiii))y#y*y*n", &lined, &other, &memory, &search.margin, &search.edge,
                          &search.breaks, &search.most, &search.data, &size, &base.known, &base.copies, &base.size))
        return NULL;
    search.size = size;
    int outcome = open_memory(&search.memory, &memory);
    if (search.margin < 1 || search.edge < 1 || search.breaks < 0 || search.breaks > BREAKS_MAX) {
        PyErr_SetString(PyExc_ValueError, "not the bounds of a search");
        outcome = -1;
    }
    if (!outcome) outcome = cut(&search, &base);
    if (!outcome) outcome = search_zones(&search, lined, search_lines);
    if (!outcome) outcome = search_zones(&search, other, search_zone);
    if (!outcome && search.hits.size) qsort(search.hits.bytes, search.hits.size / 8, 8, by_size);
    PyObject *hits = outcome < 0 ? NULL : outcome ? Py_NewRef(Py_None) : bytes_of(&search.hits);
    PyMem_Free(search.hits.bytes);
    PyMem_Free(search.zones.bytes);
    PyMem_Free(search.text.bytes);
    PyBuffer_Release(&memory);
    PyBuffer_Release(&base.known);
    PyBuffer_Release(&base.copies);
    return hits;
}
