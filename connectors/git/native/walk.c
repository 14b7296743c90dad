/* `Shortcut.introduce`: the files that commits add to their parents. Equivalent to `_Walk` in history/walk.py.
 *
 * It handles only trees as Git writes them (sorted, unique names, usual modes) and gives up on any other. Two trees can
 * therefore be compared in one parallel pass, and files come out in path order. */

#include "git.h"

#define DEPTH_MAX 128
#define PATH_BYTES_MAX 4096
#define PARENTS_MAX 64
/* A few nested trees can describe more paths than fit in memory, and signals are not handled during the walk. */
#define OPENED_MAX (1 << 20)
#define ADDED_BYTES_MAX (1 << 27)

static inline bool is_directory(const uint8_t *entry) { return entry[0] == '4'; }
static inline bool is_submodule(const uint8_t *entry) { return entry[1] == '6'; }
static inline const uint8_t *name_of(const uint8_t *entry) { return entry + (is_directory(entry) ? 6 : 7); }

/* Git's order of entries: a directory as if its name ended in a slash. */
static inline int compare(const uint8_t *one, const uint8_t *other) {
    const uint8_t *a = name_of(one), *b = name_of(other);
    while (*a && *a == *b) a++, b++;
    return (*a ? *a : is_directory(one) ? '/' : 0) - (*b ? *b : is_directory(other) ? '/' : 0);
}

static inline bool has_usual_mode(const uint8_t *entry) {
    return !memcmp(entry, "100644 ", 7) || !memcmp(entry, "40000 ", 6) || !memcmp(entry, "100755 ", 7) ||
           !memcmp(entry, "120000 ", 7) || !memcmp(entry, "160000 ", 7) || !memcmp(entry, "100664 ", 7);
}

PyObject *entry_starts(PyObject *tree, size_t name_bytes) {
    const uint8_t *data = BYTES(tree), *end = data + SIZE(tree), *last = NULL;
    size_t least = sizeof "40000 a" + name_bytes, count = 0;
    if (SIZE(tree) >= UINT32_MAX) return NULL;
    PyObject *result = PyBytes_FromStringAndSize(NULL, (SIZE(tree) / least + 1) * sizeof(uint32_t));
    if (!result) return NULL;
    uint32_t *starts = (uint32_t *)BYTES(result);
    const uint8_t *at = data;
    while ((size_t)(end - at) >= least && has_usual_mode(at)) {
        /* Bytes objects end with a NUL. */
        const uint8_t *name = name_of(at), *nul = name + strcspn((const char *)name, "/");
        if (*nul || nul == name || (size_t)(end - nul) <= name_bytes || (last && compare(last, at) >= 0)) break;
        starts[count++] = at - data;
        last = at;
        at = nul + 1 + name_bytes;
    }
    starts[count] = at - data;
    if (at < end) Py_CLEAR(result);
    return result;
}

typedef struct {
    Shortcut *shortcut;
    size_t name_bytes;
    PyObject *elsewhere, *seen, *absent;
    PyObject *added; /* A bytearray with the files of the current commit. */
    size_t added_bytes;
    uint8_t key[32 + PATH_BYTES_MAX]; /* An id and the path that is being walked. */
} Walk;

/* A tree and the position of its next entry. */
typedef struct {
    Object tree;
    const uint32_t *next;
} Cursor;

static inline bool at_end(const Cursor *cursor) { return *cursor->next == SIZE(cursor->tree.data); }
static inline const uint8_t *entry_of(const Cursor *cursor) { return BYTES(cursor->tree.data) + *cursor->next; }
static inline size_t size_of(const Cursor *cursor) { return cursor->next[1] - cursor->next[0]; }

/* Advances `parent` to `entry`; true if it has an equal one. Else `end_of_other` ends one of that name, or is NULL. */
static inline bool has_entry(Cursor *parent, const uint8_t *entry, size_t size, const uint8_t **end_of_other) {
    for (*end_of_other = NULL; !at_end(parent); parent->next++) {
        const uint8_t *theirs = entry_of(parent);
        if (size_of(parent) == size && !memcmp(theirs, entry, size)) return parent->next++, true;
        int order = compare(theirs, entry);
        if (order == 0) *end_of_other = theirs + size_of(parent);
        if (order >= 0) break;
    }
    return false;
}

static bool add_file(Walk *walk, size_t size) {
    size_t at = PyByteArray_GET_SIZE(walk->added);
    walk->added_bytes += size;
    if (walk->added_bytes > ADDED_BYTES_MAX || PyByteArray_Resize(walk->added, at + size + 1) < 0) return false;
    memcpy(PyByteArray_AS_STRING(walk->added) + at, walk->key, size);
    PyByteArray_AS_STRING(walk->added)[at + size] = 0;
    if (is_packed(walk->shortcut, walk->key)) return true;
    Py_ssize_t name_bytes = walk->name_bytes, path_bytes = size - name_bytes;
    PyObject *file = Py_BuildValue("y#y#", walk->key + name_bytes, path_bytes, walk->key, name_bytes);
    bool noted = file && PyList_Append(walk->absent, file) == 0;
    Py_XDECREF(file);
    return noted;
}

/* 1 if a directory is seen at its path for the first time, 0 if it was seen before, -1 to give up. */
static int is_unseen(Walk *walk, size_t size) {
    Py_ssize_t before = PySet_GET_SIZE(walk->seen);
    PyObject *key = PyBytes_FromStringAndSize((char *)walk->key, size);
    bool failed = !key || PySet_Add(walk->seen, key) < 0 || before > OPENED_MAX;
    Py_XDECREF(key);
    return failed ? -1 : PySet_GET_SIZE(walk->seen) > before;
}

static bool walk_tree(Walk *walk, size_t prefix, int depth, const uint8_t **names, size_t count);

/* `cursors` holds a tree, then its parents. `prefix` is the offset in the key at which entry names go. */
static bool walk_entries(Walk *walk, size_t prefix, int depth, Cursor *cursors, size_t count) {
    size_t name_bytes = walk->name_bytes;
    const uint8_t *names[1 + PARENTS_MAX];
    for (Cursor *ours = cursors; !at_end(ours); ours->next++) {
        const uint8_t *entry = entry_of(ours), *other;
        size_t size = size_of(ours), parent = 1, found = 1;
        for (; parent < count && !has_entry(&cursors[parent], entry, size, &other); parent++) {
            if (other) names[found++] = other - name_bytes;
        }
        if (parent < count || is_submodule(entry)) continue;
        names[0] = entry + size - name_bytes;
        size_t length = names[0] - 1 - name_of(entry), end = prefix + length;
        if (end >= sizeof walk->key) return false;
        memcpy(walk->key, names[0], name_bytes);
        memcpy(walk->key + prefix, name_of(entry), length);
        walk->key[end] = '/';
        if (!is_directory(entry)) {
            if (!add_file(walk, end)) return false;
            continue;
        }
        int unseen = is_unseen(walk, end);
        if (unseen < 0 || (unseen && !walk_tree(walk, end + 1, depth + 1, names, found))) return false;
    }
    return true;
}

/* `names` are the ids of a tree and of its parents. */
static bool walk_tree(Walk *walk, size_t prefix, int depth, const uint8_t **names, size_t count) {
    if (depth > DEPTH_MAX) return false;
    Cursor *cursors = PyMem_New(Cursor, count);
    if (!cursors) return PyErr_NoMemory();
    size_t read = 0;
    for (; read < count && read_tree(walk->shortcut, names[read], walk->elsewhere, &cursors[read].tree); read++) {
        cursors[read].next = (uint32_t *)BYTES(cursors[read].tree.starts);
    }
    bool done = read == count && walk_entries(walk, prefix, depth, cursors, count);
    while (read--) release(&cursors[read].tree);
    PyMem_Free(cursors);
    return done;
}

static PyObject *walk_commit(Walk *walk, PyObject *commit) {
    PyObject *name, *tree, *parents;
    if (!PyArg_Parse(commit, "(OOO!)", &name, &tree, &PyTuple_Type, &parents)) return NULL;
    const uint8_t *names[1 + PARENTS_MAX];
    size_t count = 1 + PyTuple_GET_SIZE(parents);
    if (count > 1 + PARENTS_MAX) return NULL;
    for (size_t n = 0; n < count; n++) {
        PyObject *id = n ? PyTuple_GET_ITEM(parents, n - 1) : tree;
        if (!PyBytes_Check(id) || SIZE(id) != walk->name_bytes) return NULL;
        names[n] = BYTES(id);
        if (n && !memcmp(names[n], names[0], walk->name_bytes)) return PyBytes_FromStringAndSize(NULL, 0);
    }
    if (PyByteArray_Resize(walk->added, 0) < 0 || !walk_tree(walk, walk->name_bytes, 0, names, count)) return NULL;
    return PyBytes_FromObject(walk->added);
}

PyObject *introduce(PyObject *self, PyObject *args) {
    Walk walk = {.shortcut = (Shortcut *)self, .name_bytes = name_bytes_of((Shortcut *)self)};
    PyObject *commits, *added = NULL;
    if (!PyArg_ParseTuple(args, "O!O", &PyTuple_Type, &commits, &walk.elsewhere)) return NULL;
    if ((walk.seen = PySet_New(NULL)) && (walk.absent = PyList_New(0)) &&
        (walk.added = PyByteArray_FromStringAndSize(NULL, 0)))
        added = PyTuple_New(PyTuple_GET_SIZE(commits));
    for (Py_ssize_t n = 0; added && n < PyTuple_GET_SIZE(commits); n++) {
        PyObject *files = walk_commit(&walk, PyTuple_GET_ITEM(commits, n));
        if (files) PyTuple_SET_ITEM(added, n, files);
        else Py_CLEAR(added);
    }
    PyObject *result = added ? Py_BuildValue("NO", added, walk.absent) : NULL;
    Py_XDECREF(walk.seen);
    Py_XDECREF(walk.absent);
    Py_XDECREF(walk.added);
    return or_none(result);
}
