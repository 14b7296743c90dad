/* Hash tables from texts to numbers, for the scorer's weights and lexicon. Looking a text up needs no Python object.

   Only the model fills them, so no input can lengthen their chains. */

#include "scorer.h"

#define ROW_MASK 0xffffffu

static uint32_t hash_of(Text key) {
    uint32_t hash = 2166136261u; /* FNV-1a */
    for (Py_ssize_t i = 0; i < key.size; i++) hash = (hash ^ key.at[i]) * 16777619u;
    return hash ^ hash >> 15;
}

static uint32_t *slot_of(const Table *table, Text key, uint32_t hash) {
    for (uint32_t index = hash;; index++) {
        uint32_t *slot = &table->slots[index & table->mask];
        if (!*slot) return slot;
        if ((*slot ^ hash) & ~ROW_MASK) continue;
        const Row *row = &table->rows[(*slot & ROW_MASK) - 1];
        if (row->size == key.size && !memcmp(row->at, key.at, key.size)) return slot;
    }
}

Row *look_up(const Table *table, Text key) {
    uint32_t number = *slot_of(table, key, hash_of(key)) & ROW_MASK;
    return number ? &table->rows[number - 1] : NULL;
}

static Row *insert(Table *table, Text key) {
    uint32_t hash = hash_of(key), *slot = slot_of(table, key, hash);
    if (!*slot) table->rows[table->count] = (Row){key.at, key.size}, *slot = (hash & ~ROW_MASK) | ++table->count;
    return &table->rows[(*slot & ROW_MASK) - 1];
}

static int allocate(Table *table, Py_ssize_t count) {
    size_t slots = 1;
    if (count >= ROW_MASK) return PyErr_NoMemory(), -1;
    while (slots <= 2 * (size_t)count) slots *= 2;
    table->mask = slots - 1;
    table->slots = PyMem_Calloc(slots, sizeof *table->slots), table->rows = PyMem_New(Row, count + 1);
    return table->slots && table->rows ? 0 : (PyErr_NoMemory(), -1);
}

void release_table(Table *table) {
    PyMem_Free(table->slots);
    PyMem_Free(table->rows);
    Py_XDECREF(table->owner);
}

int read_numbers(Table *table, PyObject *mapping) {
    PyObject *key, *number;
    if (!(table->owner = PyDict_New()) || PyDict_Update(table->owner, mapping) < 0) return -1;
    if (allocate(table, PyDict_GET_SIZE(table->owner)) < 0) return -1;
    for (Py_ssize_t at = 0; PyDict_Next(table->owner, &at, &key, &number);) {
        /* The text of a fact has only characters of Latin-1, which Python stores in one byte each. */
        if (!PyUnicode_Check(key) || PyUnicode_KIND(key) != PyUnicode_1BYTE_KIND) continue;
        Row *row = insert(table, (Text){PyUnicode_1BYTE_DATA(key), PyUnicode_GET_LENGTH(key)});
        if (!PyArg_Parse(number, "i", &row->number)) return -1;
    }
    return 0;
}

int read_words(Table *table, PyObject *lists) {
    Text texts[WORD_LISTS];
    Py_ssize_t count = WORD_LISTS;
    table->owner = Py_NewRef(lists);
    if (!PyArg_ParseTuple(lists, "s#s#s#s#", &texts[0].at, &texts[0].size, &texts[1].at, &texts[1].size, &texts[2].at,
                          &texts[2].size, &texts[3].at, &texts[3].size))
        return -1;
    for (int list = 0; list < WORD_LISTS; list++) {
        for (Py_ssize_t at = 0; at < texts[list].size; at++) count += texts[list].at[at] == ' ';
    }
    if (allocate(table, count) < 0) return -1;
    for (int list = 0; list < WORD_LISTS; list++) {
        for (Py_ssize_t start = 0, end = 0; start < texts[list].size; start = ++end) {
            while (end < texts[list].size && texts[list].at[end] != ' ') end++;
            insert(table, part(texts[list], start, end))->number |= 1 << list;
        }
    }
    return 0;
}
