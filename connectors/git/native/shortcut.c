/* The class `Shortcut`: reads packed objects by id, with a cache of delta bases. See objects/store.py. */

#include "git.h"

#define SLOTS_MAX (1 << 15)
#define CHAIN_MAX 4096 /* Git writes no longer delta chain, so this also stops cycles. */
#define SLACK_BYTES 1024
#define FANOUT_AT 8
#define NAMES_AT (FANOUT_AT + 1024)
#define LARGE 0x80000000u

typedef struct {
    Py_buffer pack, index; /* The index is of version 2. */
    size_t count;
} Pack;

struct Shortcut {
    PyObject_HEAD
    Pack *packs;
    size_t pack_count, name_bytes, object_bytes_max;
    Object *slots; /* A direct-mapped cache: the key decides the slot. */
    size_t slot_count, held, held_max, hand;
    Entry *chain;
    size_t chain_max;
};

size_t name_bytes_of(const Shortcut *self) { return self->name_bytes; }

/* The offset of an object in a pack: 0 if it is absent, UINT64_MAX if its index entry is invalid. */
static uint64_t offset_in(const Pack *pack, const uint8_t *name, size_t name_bytes) {
    const uint8_t *index = pack->index.buf, *fanout = index + FANOUT_AT + 4 * name[0], *names = index + NAMES_AT;
    size_t low = name[0] ? big_endian(fanout - 4) : 0, high = big_endian(fanout);
    if (high > pack->count) return 0;
    for (uint32_t begin = big_endian(name); low < high;) {
        size_t middle = (low + high) / 2;
        uint32_t other = big_endian(names + middle * name_bytes);
        int order = other == begin ? memcmp(names + middle * name_bytes, name, name_bytes) : other < begin ? -1 : 1;
        if (order) {
            low = order < 0 ? middle + 1 : low;
            high = order < 0 ? high : middle;
            continue;
        }
        uint32_t offset = big_endian(names + pack->count * (name_bytes + 4) + 4 * middle);
        if (!(offset & LARGE)) return offset ? offset : UINT64_MAX;
        uint64_t at = NAMES_AT + pack->count * (name_bytes + 8) + 8 * (uint64_t)(offset & ~LARGE);
        if (at + 8 + 2 * name_bytes > (size_t)pack->index.len) return UINT64_MAX;
        return Py_MAX((uint64_t)big_endian(index + at) << 32 | big_endian(index + at + 4), 1);
    }
    return 0;
}

bool is_packed(const Shortcut *self, const uint8_t *name) {
    for (size_t number = 0; number < self->pack_count; number++) {
        if (offset_in(&self->packs[number], name, self->name_bytes)) return true;
    }
    return false;
}

void release(Object *object) {
    Py_CLEAR(object->data);
    Py_CLEAR(object->starts);
}

static Object shared(const Object *object) {
    Py_INCREF(object->data);
    Py_XINCREF(object->starts);
    return *object;
}

static size_t weight(const Object *object) {
    return (object->data ? SIZE(object->data) : 0) + (object->starts ? SIZE(object->starts) : 0);
}

static Object *slot_of(const Shortcut *self, uint64_t key) {
    return &self->slots[(key * 0x9E3779B97F4A7C15u >> 32) * self->slot_count >> 32];
}

static void forget(Shortcut *self, Object *slot) {
    self->held -= weight(slot);
    release(slot);
}

static void remember(Shortcut *self, const Object *object) {
    if (weight(object) > self->held_max / 8) return;
    Object *slot = slot_of(self, object->key);
    forget(self, slot);
    self->held += weight(object);
    while (self->held > self->held_max) forget(self, &self->slots[self->hand++ % self->slot_count]);
    *slot = shared(object);
}

/* Inflates an entry, reading no further than `Pack.inflate` would. */
static PyObject *inflated(const Shortcut *self, const Pack *pack, const Entry *entry) {
    if (entry->size > self->object_bytes_max) return NULL;
    size_t available = Py_MIN(pack->pack.len - self->name_bytes - entry->data, entry->size + SLACK_BYTES);
    return inflate_exactly((uint8_t *)pack->pack.buf + entry->data, available, entry->size);
}

/* Follows the bases to one that is cached or stored whole, then applies the deltas in reverse order. */
static bool read_at(Shortcut *self, size_t number, uint64_t offset, Object *object) {
    const Pack *pack = &self->packs[number];
    size_t depth = 0;
    for (;; depth++) {
        Entry *entry = &self->chain[depth];
        if (depth == self->chain_max || offset >= (size_t)pack->pack.len) return false;
        uint64_t key = offset * self->pack_count + number;
        const Object *slot = slot_of(self, key);
        if (slot->data && slot->key == key) {
            *object = shared(slot);
            break;
        }
        if (!parse_entry(&pack->pack, self->name_bytes, offset, entry)) return false;
        if (entry->kind <= TAG) {
            *object = (Object){key, entry->kind, inflated(self, pack, entry), NULL};
            if (object->data) remember(self, object);
            break;
        }
        const uint8_t *name = (uint8_t *)pack->pack.buf + entry->data;
        offset = entry->kind == OFS_DELTA ? entry->base : offset_in(pack, name - self->name_bytes, self->name_bytes);
        if (!offset) return false;
        entry->base = key; /* from here on, the field holds the entry's own cache key */
    }
    while (object->data && depth--) {
        PyObject *delta = inflated(self, pack, &self->chain[depth]);
        PyObject *data = delta ? apply_delta(object->data, delta, self->object_bytes_max) : NULL;
        Py_XDECREF(delta);
        release(object);
        *object = (Object){self->chain[depth].base, object->kind, data, NULL};
        if (data) remember(self, object);
    }
    return object->data;
}

static bool read_named(Shortcut *self, const uint8_t *name, Object *object) {
    for (size_t number = 0; number < self->pack_count; number++) {
        uint64_t offset = offset_in(&self->packs[number], name, self->name_bytes);
        if (offset) return read_at(self, number, offset, object);
    }
    return false;
}

/* Reads a tree and the offsets of its entries. Calls `elsewhere` for a tree that the packs cannot supply. */
bool read_tree(Shortcut *self, const uint8_t *name, PyObject *elsewhere, Object *tree) {
    *tree = (Object){0};
    bool packed = read_named(self, name, tree);
    if (!packed && !PyErr_Occurred()) {
        PyObject *found = PyObject_CallFunction(elsewhere, "y#", name, (Py_ssize_t)self->name_bytes), *data;
        if (found && PyArg_Parse(found, "(iS)", &tree->kind, &data)) tree->data = Py_NewRef(data);
        Py_XDECREF(found);
    }
    if (tree->data && tree->kind == TREE && !tree->starts) {
        tree->starts = entry_starts(tree->data, self->name_bytes);
        if (packed) remember(self, tree);
    }
    if (!tree->starts) release(tree);
    return tree->starts;
}

static PyObject *read_object(PyObject *self, PyObject *name) {
    Object object;
    if (!PyBytes_Check(name) || SIZE(name) != name_bytes_of((Shortcut *)self)) Py_RETURN_NONE;
    if (!read_named((Shortcut *)self, BYTES(name), &object)) return or_none(NULL);
    Py_XDECREF(object.starts);
    return Py_BuildValue("iN", object.kind, object.data);
}

static void destroy(PyObject *object) {
    Shortcut *self = (Shortcut *)object;
    PyTypeObject *type = Py_TYPE(object);
    for (size_t n = 0; self->slots && n < self->slot_count; n++) {
        if (self->slots[n].data) release(&self->slots[n]);
    }
    for (size_t n = 0; n < self->pack_count; n++) {
        PyBuffer_Release(&self->packs[n].pack);
        PyBuffer_Release(&self->packs[n].index);
    }
    PyMem_Free(self->slots), PyMem_Free(self->packs), PyMem_Free(self->chain);
    type->tp_free(object);
    Py_DECREF(type);
}

static bool add_pack(Shortcut *self, PyObject *files) {
    Pack *pack = &self->packs[self->pack_count];
    if (!PyArg_Parse(files, "(y*y*)", &pack->pack, &pack->index)) return false;
    self->pack_count++;
    uint64_t size = pack->index.len;
    if (size >= NAMES_AT) pack->count = big_endian((uint8_t *)pack->index.buf + NAMES_AT - 4);
    if (size >= NAMES_AT + (uint64_t)pack->count * (self->name_bytes + 8)) return true;
    PyErr_SetString(PyExc_ValueError, "an index that is cut short");
    return false;
}

/* Allocates no more than the packs can fill, since a scan may have thousands of small repositories open. */
static bool make_room(Shortcut *self) {
    uint64_t objects = 1;
    for (size_t n = 0; n < self->pack_count; n++) objects += self->packs[n].count;
    self->slot_count = Py_MIN(2 * objects, SLOTS_MAX);
    self->chain_max = Py_MIN(objects, CHAIN_MAX);
    self->slots = PyMem_Calloc(self->slot_count, sizeof *self->slots);
    self->chain = PyMem_New(Entry, self->chain_max);
    return (self->slots && self->chain) || PyErr_NoMemory();
}

static PyObject *create(PyTypeObject *type, PyObject *args, PyObject *keywords) {
    PyObject *packs;
    Py_ssize_t name_bytes, object_bytes_max, held_max;
    if (!PyArg_ParseTuple(args, "O!nnn", &PyTuple_Type, &packs, &name_bytes, &object_bytes_max, &held_max)) return NULL;
    if (name_bytes != 20 && name_bytes != 32) return PyErr_Format(PyExc_ValueError, "ids of %zd bytes", name_bytes);
    Shortcut *self = (Shortcut *)type->tp_alloc(type, 0);
    if (!self) return NULL;
    self->name_bytes = name_bytes;
    self->object_bytes_max = object_bytes_max;
    self->held_max = held_max;
    self->packs = PyMem_Calloc(PyTuple_GET_SIZE(packs), sizeof *self->packs);
    bool made = self->packs || PyErr_NoMemory();
    for (Py_ssize_t n = 0; made && n < PyTuple_GET_SIZE(packs); n++) made = add_pack(self, PyTuple_GET_ITEM(packs, n));
    if (!made || !make_room(self)) Py_CLEAR(self);
    return (PyObject *)self;
}

static PyMethodDef methods[] = {
    {"read", read_object, METH_O, NULL},
    {"introduce", introduce, METH_VARARGS, NULL},
    {NULL, NULL, 0, NULL},
};

static PyType_Slot slots[] = {{Py_tp_new, create}, {Py_tp_dealloc, destroy}, {Py_tp_methods, methods}, {0, NULL}};

PyType_Spec shortcut_spec = {"_git.Shortcut", sizeof(Shortcut), 0, Py_TPFLAGS_DEFAULT, slots};
