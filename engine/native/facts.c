/* The C implementation of `summation` in scorer/model.py, with the facts about names, details and lines. */

#include "scorer.h"

#define UNSEEN 180 /* as in scorer/words.py */
#define STEPS_CHARS_MAX 40
#define GLUE_CHARS_MAX 14

typedef struct {
    Text name, value, glue, before, after;
    PyObject *words; /* These three describe the name. */
    const char *kind;
    int last;
} Entry;

static inline void write_byte(Growing *text, char byte) {
    if (text->size < text->room) {
        text->bytes[text->size++] = byte;
    } else {
        grow(text, &byte, 1);
    }
}

static void write_number(Growing *text, int number) {
    if (number < 0) write_byte(text, '-');
    if (abs(number) >= 10) write_number(text, abs(number) / 10);
    write_byte(text, '0' + abs(number) % 10);
}

static void count_fact(Weighing *w) {
    Row *row = w->fact.failed ? NULL : look_up(&w->weights, (Text){(unsigned char *)w->fact.bytes, w->fact.size});
    if (row && row->counted != w->entries) w->total += row->number, row->counted = w->entries;
}

void fact(Weighing *w, const char *format, ...) {
    va_list args;
    va_start(args, format);
    for (w->fact.size = 0; *format; format++) {
        char code = *format == '%' ? *++format : 0;
        if (code == 'd') {
            write_number(&w->fact, va_arg(args, int));
        } else if (code == 'c' || !code) {
            write_byte(&w->fact, code ? va_arg(args, int) : *format);
        } else {
            Text text = code == 's' ? text_of(va_arg(args, const char *)) : va_arg(args, Text);
            grow(&w->fact, text.at, text.size);
            for (size_t i = w->fact.size - text.size; code == 'l' && !w->fact.failed && i < w->fact.size; i++)
                w->fact.bytes[i] = Py_TOLOWER(w->fact.bytes[i]);
        }
    }
    va_end(args);
    count_fact(w);
}

static Text word_of(const Entry *entry, Py_ssize_t index) {
    PyObject *word = PyTuple_GET_ITEM(entry->words, index);
    if (!PyUnicode_Check(word) || PyUnicode_KIND(word) != PyUnicode_1BYTE_KIND) return text_of("?");
    return (Text){PyUnicode_1BYTE_DATA(word), PyUnicode_GET_LENGTH(word)};
}

static int is_scheme(Text text) {
    static const char *const schemes[] = {"basic", "bearer", "ntlm"};
    for (int i = 0; i < 3; i++) {
        if (text.size == text_of(schemes[i]).size && !PyOS_strnicmp(schemes[i], (const char *)text.at, text.size))
            return 1;
    }
    return 0;
}

static Text stripped(Text text, const char *marks) {
    while (text.size && among(text.at[0], marks)) text = part(text, 1, text.size);
    while (text.size && among(text.at[text.size - 1], marks)) text.size--;
    return text;
}

/* Copy the start of a text with `w` for each run of letters and digits, and if `blanks` a space for each of blanks. */
static Text outlined(Text text, int blanks, unsigned char room[GLUE_CHARS_MAX]) {
    Py_ssize_t size = 0;
    for (Py_ssize_t i = 0; i < text.size && size < GLUE_CHARS_MAX; i++) {
        int run = Py_ISALNUM(text.at[i]) ? 'w' : blanks && Py_UNICODE_ISSPACE(text.at[i]) ? ' ' : 0;
        if (!run || !size || room[size - 1] != run) room[size++] = run ? run : text.at[i];
    }
    return (Text){room, size};
}

static const char *given_by(Text glue) {
    static const char *const glues[][2] = {{"://", "url"}, {"==", "=="}, {"=", "="}, {":", "="},
                                           {">", "="},     {"(", "("},   {",", ","}};
    for (size_t i = 0; i < sizeof glues / sizeof *glues; i++) {
        if (contains(glue, text_of(glues[i][0]))) return glues[i][1];
    }
    return glue.size ? " " : "=";
}

static void outline_facts(Weighing *w, const char *kind, const char *more, const Value *value) {
    const char *make = value->make, *charset = value->charset, *wording = value->wording, *style = value->style;
    fact(w, "k:%s%s", kind, more);
    fact(w, "make:%s", make);
    fact(w, "c:%s:%s", make, charset);
    fact(w, "s:%s:%d", make, value->size);
    fact(w, "cs:%s:%s:%d", make, charset, value->size);
    fact(w, "km:%s%s:%s", kind, more, make);
    fact(w, "ks:%s%s:%s:%d", kind, more, make, value->size);
    fact(w, "kc:%s%s:%s:%s", kind, more, make, charset);
    if (*wording) {
        fact(w, "words:%s", wording);
        fact(w, "kw:%s%s:%s", kind, more, wording);
        fact(w, "ky:%s%s:%s", kind, more, style);
        fact(w, "wy:%s:%s", wording, style);
    }
    if (*value->stock) {
        fact(w, "stock:%s", value->stock);
        fact(w, "sy:%s:%s", value->stock, style);
    }
}

static void name_facts(Weighing *w, const Entry *entry, const Value *value) {
    unsigned char room[GLUE_CHARS_MAX];
    Text glue = entry->glue;
    const char *given = given_by(glue), *quote = !glue.size || among(glue.at[glue.size - 1], "\"'`") ? "q" : "";
    int url = !strcmp(given, "url");
    int scheme = !url && (is_scheme(entry->name) || is_scheme(stripped(glue, ":=\"'`\\ \t\n>(,+")));
    outline_facts(w, scheme ? "token" : entry->kind, scheme || entry->last ? "" : "+", value);
    fact(w, "gk:%s%s", scheme ? "scheme" : given, quote);
    fact(w, "gm:%s%s:%s:%d", scheme ? "scheme" : given, quote, value->make, value->size >= 16);
    for (Py_ssize_t i = 0, count = url || scheme ? 0 : PyTuple_GET_SIZE(entry->words); i < count; i++) {
        Text word = word_of(entry, i);
        fact(w, "w:%t", word);
        if (i) fact(w, "w:%t %t", word_of(entry, i - 1), word);
        if (i == count - 1) fact(w, "wm:%t:%s", word, value->make);
        if (i == count - 2 && *value->stock)
            fact(w, "sw:%s:%t", value->stock, part(word, Py_MAX(0, word.size - 5), word.size));
    }
    if (glue.size) fact(w, "g:%t", outlined(glue, 1, room));
}

static Text framed(Text text, unsigned char room[VALUE_CHARS_MAX + 2]) {
    room[0] = '^', room[text.size + 1] = '$';
    memcpy(room + 1, text.at, text.size);
    return (Text){room, text.size + 2};
}

static void surprisal_facts(Weighing *w, const Value *value) {
    unsigned char room[VALUE_CHARS_MAX + 2];
    long sum = 0, count = 0, unseen = 0;
    for (int i = 0; i < value->piece_count; i++) {
        Text piece = framed(value->pieces[i], room);
        for (Py_ssize_t at = 0; piece.size > 3 && at + 3 <= piece.size; at++) {
            const Row *row = look_up(&w->triples, part(piece, at, at + 3));
            long surprisal = row ? row->number : UNSEEN;
            sum += surprisal, count++, unseen += surprisal == UNSEEN;
        }
    }
    int reads = count ? Py_MIN(sum / count / 8, 16) : -1;
    for (int least = 3; least <= Py_MIN(reads, 12); least++) fact(w, "r:%d", least);
    fact(w, "mr:%s:%d", value->make, reads);
    fact(w, "cr:%s:%d", value->charset, count ? reads / 2 : -1);
    fact(w, "ru:%d:%d", (int)Py_MIN(unseen, 4), value->size);
}

static void detail_facts(Weighing *w, const Value *value) {
    unsigned char shape[VALUE_CHARS_MAX], room[VALUE_CHARS_MAX + 2];
    const unsigned char *at = value->text.at;
    const char *make = value->make;
    int size = value->text.size, steps = Py_MIN(size, STEPS_CHARS_MAX) - 1, runs = 0, up = 0, strides = 0, same = 0;
    surprisal_facts(w, value);
    for (int i = 1; i <= steps; i++)
        up += at[i] == at[i - 1] + 1, same += at[i] == at[i - 1], strides += i > 1 && at[i] == at[i - 2] + 1;
    for (int i = 0; i < size; i++) {
        int kind = kind_of(at[i]);
        if (runs && shape[runs - 1] == kind && kind != '\n') continue;
        shape[runs++] = kind;
        if (!Py_ISALNUM(kind)) fact(w, "m:%s:%c", make, kind);
    }
    fact(w, "up:%d", Py_MIN(10 * Py_MAX(up, strides) / (steps + 4), 5));
    fact(w, "eq:%d", Py_MIN(10 * same / (steps + 4), 4));
    fact(w, "t:%s:%d", make, Py_MIN(runs, 10));
    fact(w, "e:%s:%d:%d", make, value->size, (int)(entropy_of(value->text) * 2));
    fact(w, "^%c", shape[0]);
    fact(w, "$%c", shape[runs - 1]);
    if (!strcmp(make, "digits"))
        fact(w, "digits:%c:%d", digits_of(value->text), size > 1 && !memcmp(at + size - 2, "00", 2));
    if (!strcmp(make, "hex")) fact(w, "hex:%d", size % 8 ? 0 : size);
    if (runs >= 9) return;
    fact(w, "sh:%t", (Text){shape, runs});
    Text grams = framed(part(value->lowered, 0, Py_MIN(size, GRAMS_CHARS_MAX)), room);
    for (int i = 0; strcmp(make, "words") && i + 4 <= grams.size; i++) fact(w, "~%t", part(grams, i, i + 4));
}

static int is_comment(Text line) {
    static const char *const openings[] = {"#", "//", "*", "--", "<!--", ";", "%"};
    while (line.size && Py_UNICODE_ISSPACE(line.at[0])) line = part(line, 1, line.size);
    for (size_t i = 0; i < sizeof openings / sizeof *openings; i++) {
        Text opening = text_of(openings[i]);
        if (equal(part(line, 0, Py_MIN(line.size, opening.size)), opening)) return 1;
    }
    return 0;
}

static void line_facts(Weighing *w, const Entry *entry, const Value *value) {
    unsigned char room[GLUE_CHARS_MAX];
    Text before = entry->before, after = entry->after, last[6], word;
    Py_ssize_t end = before.size, at = 0, count = 0;
    fact(w, "a:%t", outlined(part(after, 0, Py_MIN(after.size, 3)), 0, room));
    while (end && Py_UNICODE_ISSPACE(before.at[end - 1])) end--;
    fact(w, "b:%t", part(before, Py_MAX(0, end - 1), end));
    for (Py_ssize_t i = 0; *value->wording && i < PyTuple_GET_SIZE(entry->words); i++) {
        for (int j = 0; j < value->word_count; j++) {
            if (equal(word_of(entry, i), value->words[j])) fact(w, "named");
        }
    }
    if (contains(before, value->text) || contains(after, value->text)) fact(w, "again");
    if (is_comment(before)) fact(w, "comment");
    while ((word = next_word(before, &at)).size) last[count++ % 6] = word;
    for (int i = 0; i < Py_MIN(count, 6); i++) fact(w, "l:%l", last[i]);
    if (count) fact(w, "p:%l", last[(count - 1) % 6]);
    for (at = count = 0; count < 4 && (word = next_word(after, &at)).size; count++) fact(w, "f:%l", word);
}

static PyObject *total(PyObject *self, PyObject *args) {
    Weighing *w = PyCapsule_GetPointer(self, NULL);
    Entry e;
    Value value;
    PyObject *entry, *name, *against;
    if (!PyArg_ParseTuple(args, "O!O!", &PyTuple_Type, &entry, &PyTuple_Type, &name) ||
        !PyArg_ParseTuple(entry, "y#y#y#y#y#", &e.name.at, &e.name.size, &e.value.at, &e.value.size, &e.glue.at,
                          &e.glue.size, &e.before.at, &e.before.size, &e.after.at, &e.after.size) ||
        !PyArg_ParseTuple(name, "O!spO", &PyTuple_Type, &e.words, &e.kind, &e.last, &against))
        return NULL;
    if (!e.value.size) Py_RETURN_NONE;
    w->total = w->bias, w->entries++, w->fact.failed = 0;
    read_value(w, e.value, &value);
    name_facts(w, &e, &value);
    int passed = w->total >= w->floor;
    if (passed) {
        detail_facts(w, &value);
        line_facts(w, &e, &value);
    }
    return w->fact.failed ? PyErr_NoMemory() : passed ? PyLong_FromLongLong(w->total) : Py_NewRef(Py_None);
}

static void release(PyObject *capsule) {
    Weighing *w = PyCapsule_GetPointer(capsule, NULL);
    release_table(&w->weights), release_table(&w->triples), release_table(&w->words);
    PyMem_Free(w->fact.bytes);
    PyMem_Free(w);
}

PyObject *summation(PyObject *self, PyObject *args) {
    static PyMethodDef method = {"total", total, METH_VARARGS, NULL};
    PyObject *weights, *triples, *lists, *unused, *function = NULL;
    Weighing *w = PyMem_Calloc(1, sizeof *w);
    PyObject *capsule = w ? PyCapsule_New(w, NULL, release) : PyErr_NoMemory();
    if (!capsule) {
        PyMem_Free(w);
        return NULL;
    }
    if (PyArg_ParseTuple(args, "(OOO!LL)O", &weights, &triples, &PyTuple_Type, &lists, &w->bias, &w->floor, &unused) &&
        !read_numbers(&w->weights, weights) && !read_numbers(&w->triples, triples) && !read_words(&w->words, lists))
        function = PyCFunction_New(&method, capsule);
    Py_DECREF(capsule);
    return function;
}
