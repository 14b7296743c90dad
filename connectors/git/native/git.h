/* Declarations shared by the files of the module `_git`. All input comes from repositories and is untrusted. */

#define PY_SSIZE_T_CLEAN
#include <Python.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

enum { COMMIT = 1, TREE = 2, BLOB = 3, TAG = 4, OFS_DELTA = 6, REF_DELTA = 7 };

#define BYTES(object) ((uint8_t *)PyBytes_AS_STRING(object))
#define SIZE(object) ((size_t)PyBytes_GET_SIZE(object))

/* Inside the module, NULL without an exception means invalid or unusual input. Python receives None for it. */
static inline PyObject *or_none(PyObject *result) { return result || PyErr_Occurred() ? result : Py_NewRef(Py_None); }

static inline uint32_t big_endian(const uint8_t *at) {
    return (uint32_t)at[0] << 24 | at[1] << 16 | at[2] << 8 | at[3];
}

/* inflate.c */
PyObject *inflate_exactly(const uint8_t *stream, size_t available, uint64_t size);

/* delta.c */
PyObject *apply_delta(PyObject *base, PyObject *delta, uint64_t most);
PyObject *patched(PyObject *self, PyObject *args);
PyObject *copied(PyObject *self, PyObject *args);

/* pack.c */
typedef struct {
    int kind;
    uint64_t size, data, base;
} Entry;
bool parse_entry(const Py_buffer *pack, size_t name_bytes, uint64_t offset, Entry *entry);
PyObject *entry_data(PyObject *self, PyObject *args);
PyObject *in_pack_order(PyObject *self, PyObject *args);
PyObject *plain_headers(PyObject *self, PyObject *args);
PyObject *blob_families(PyObject *self, PyObject *args);

/* commit.c */
PyObject *commit_fields(PyObject *self, PyObject *args);

/* shortcut.c */
typedef struct Shortcut Shortcut;
typedef struct {
    uint64_t key;
    int kind;
    PyObject *data;
    PyObject *starts; /* For a parsed tree: the offsets of its entries and of its end, as uint32_t. */
} Object;
extern PyType_Spec shortcut_spec;
size_t name_bytes_of(const Shortcut *self);
bool is_packed(const Shortcut *self, const uint8_t *name);
bool read_tree(Shortcut *self, const uint8_t *name, PyObject *elsewhere, Object *tree);
void release(Object *object);

/* walk.c */
PyObject *entry_starts(PyObject *tree, size_t name_bytes);
PyObject *introduce(PyObject *self, PyObject *args);
