/* The C implementation of `with_shortcut` in structure/assignments.py: reads the usual assignments.

   At any sign that one of the rarer cases of `assigned` may apply, it leaves the match to that function. */

#include "text.h"

#define BEFORE_BYTES 120 /* These two are as in structure/assignments.py. */
#define AFTER_BYTES 60
#define QUOTES "\"'`"
#define RARE (-1)    /* in place of the end of a value */
#define NO_VALUE (-2)

static int byte_at(Text text, Py_ssize_t at) { return 0 <= at && at < text.size ? text.at[at] : 0; }

static int starts_with(Text text, const char *start) {
    return equal(part(text, 0, Py_MIN(text.size, text_of(start).size)), text_of(start));
}

static int ends_with(Text text, const char *end) {
    return equal(part(text, Py_MAX(0, text.size - text_of(end).size), text.size), text_of(end));
}

static int holds_any(Text text, Py_ssize_t start, Py_ssize_t end, const char *bytes) {
    while (start < Py_MIN(end, text.size) && !among(text.at[start], bytes)) start++;
    return start < Py_MIN(end, text.size);
}

static int is_name_byte(int byte) { return byte > 127 || Py_ISALNUM(byte) || among(byte, "_.$/-"); }

/* Return the end of the match of `_NAME`. */
static Py_ssize_t name_size(Text named) {
    Py_ssize_t at = past(named, 0, PY_CTF_ALPHA, "_-");
    int spaced = 2 <= at && at <= 20 && at + 4 <= named.size && !PyOS_strnicmp(" key", (const char *)named.at + at, 4);
    for (at = spaced ? at + 1 : 0; is_name_byte(byte_at(named, at));) at++;
    return at;
}

static Py_ssize_t quoted_end(Text text, Py_ssize_t at) {
    int quote = text.at[at - 1];
    if (byte_at(text, at) == '{' || byte_at(text, at - 2) == '\\') return RARE;
    for (; at < text.size && text.at[at] != quote && !among(text.at[at], "\r\n"); at++) {
        if (text.at[at] == '\\' && (at + 1 == text.size || among(text.at[at + 1], "\r\n"))) break;
        at += text.at[at] == '\\';
    }
    return at;
}

/* Whether `_BLOCK` matches the glue. */
static int opens_block(Text glue) {
    Py_ssize_t at = among(byte_at(glue, 0), "\"'");
    if (byte_at(glue, at++) != ':') return 0;
    at += byte_at(glue, at) == '\r';
    if (byte_at(glue, at) != '\n') return 0;
    Text rest = part(glue, past(glue, at, PY_CTF_SPACE, ""), glue.size);
    return !rest.size || equal(rest, text_of("- "));
}

/* Whether `_ALONE` matches the text from `start` on. */
static int is_alone(Text text, Py_ssize_t start) {
    Py_ssize_t end = start;
    while (end < text.size && !Py_ISSPACE(text.at[end])) end++;
    return end > start && !among(text.at[end - 1], ":,;)") && past(text, end, PY_CTF_SPACE, "") == text.size;
}

/* Whether the value begins with two words, as a match of `_PHRASE` does. */
static int may_be_phrase(Text text, Py_ssize_t at) {
    while (Py_ISALNUM(byte_at(text, at)) || byte_at(text, at) > 127) at++;
    return byte_at(text, at) == ' ' && is_name_byte(byte_at(text, at + 1));
}

/* Whether `_WHOLE` may match beyond `end`. */
static int may_fill_line(Text text, Py_ssize_t start, Py_ssize_t end) {
    Py_ssize_t last = end;
    while (last < text.size && !Py_ISSPACE(text.at[last]) && !among(text.at[last], QUOTES)) last++;
    Py_ssize_t next = past(text, last, 0, " \t");
    int fills = last > end && (next == text.size || among(text.at[next], "#\r"));
    return fills && holds_any(text, start, last, "0123456789!#%*?@^~+");
}

static Py_ssize_t bare_end(Text text, Py_ssize_t start, Text glue, Text before) {
    static const char closers[] = ")]}", openers[] = "([{";
    char trailing[8] = ",;.|";
    Py_ssize_t end = start;
    if (opens_block(glue)) return is_alone(text, start) ? RARE : NO_VALUE;
    if (starts_with(glue, ">") || among(byte_at(glue, glue.size - 1), ">[;")) return RARE;
    if (among(byte_at(before, before.size - 1), "?&;") || ends_with(before, "${") || may_be_phrase(text, start))
        return RARE;
    while (end < text.size && !Py_ISSPACE(text.at[end]) && !among(text.at[end], QUOTES "\\")) end++;
    if (among(byte_at(text, end), QUOTES) || holds_any(text, start, end - 1, ";,&|<")) return RARE;
    for (int i = 0; i < 3; i++) {
        if (!memchr(text.at + start, openers[i], end - start)) trailing[strlen(trailing)] = closers[i];
    }
    while (end > start && among(text.at[end - 1], trailing)) end--;
    return may_fill_line(text, start, end) ? RARE : end;
}

/* Whether a value may be wrapped, a field of a record, a word of a sentence, a hash, or followed by another literal. */
static int needs_more(Text text, Py_ssize_t start, Py_ssize_t end, Text glue, Text before) {
    Text value = part(text, start, end);
    const char *sign = starts_with(value, "${") ? ":" : starts_with(value, "{{") ? "|" : "";
    if (starts_with(value, "pass:")) return 1;
    if (holds_any(text, start, end, among(byte_at(value, 0), "aAbBtT") ? " " : sign)) return 1;
    for (Py_ssize_t at = 0; at + 3 <= glue.size; at++) { /* the middle of `value` or `default` */
        const char *letters = (const char *)glue.at + at;
        if (!PyOS_strnicmp("alu", letters, 3) || !PyOS_strnicmp("ult", letters, 3)) return 1;
    }
    if (equal(glue, text_of(" is "))) return 1;
    if (value.size == 4 && contains(before, text_of("Protection "))) return 1;
    return among(byte_at(text, end), "\"'") && holds_any(text, end + 2, end + 7, "\"'");
}

static PyObject *listed(PyObject *entry_type, PyObject *name, Text text, Py_ssize_t start, Py_ssize_t end, Text glue,
                        Text before) {
    Py_ssize_t ceiling = Py_MIN(text.size, end + AFTER_BYTES), last = break_from((const char *)text.at, end, ceiling);
    for (last = last < 0 ? ceiling : last; last > end && text.at[last - 1] == '\r';) last--;
    PyObject *fields = Py_BuildValue("((Oy#y#y#y#))", name, text.at + start, end - start, glue.at, glue.size, before.at,
                                     before.size, text.at + end, last - end);
    PyObject *entry = fields ? PyTuple_Type.tp_new((PyTypeObject *)entry_type, fields, NULL) : NULL;
    Py_XDECREF(fields);
    return Py_BuildValue("[(N(nn))]", entry, start, end);
}

/* Return 1 if the result of `read_name` has a kind, else 0. */
static int names_secret(PyObject *read_name, PyObject *name) {
    PyObject *meaning = name ? PyObject_CallOneArg(read_name, name) : NULL;
    PyObject *kind = meaning ? PySequence_GetItem(meaning, 1) : NULL;
    int found = kind ? PyObject_IsTrue(kind) : -1;
    Py_XDECREF(meaning);
    Py_XDECREF(kind);
    return found;
}

/* `self` holds the arguments of `with_shortcut`. */
static PyObject *assignment(PyObject *self, PyObject *args) {
    PyObject *in_python = PyTuple_GET_ITEM(self, 0), *result = NULL;
    Text text;
    Py_ssize_t at, start, unused;
    if (!PyArg_ParseTuple(args, "y#(nn)(nn)", &text.at, &text.size, &at, &unused, &start, &unused)) return NULL;
    if (at < 0 || start < Py_MAX(1, at) || start > text.size) return PyObject_Call(in_python, args, NULL);
    Py_ssize_t floor = Py_MAX(0, at - BEFORE_BYTES);
    floor = Py_MAX(floor - 1, break_before((const char *)text.at, floor, at)) + 1;
    while (at > floor && is_name_byte(text.at[at - 1])) at--;
    Py_ssize_t cut = at + name_size(part(text, at, start));
    Text before = part(text, floor, at), glue = part(text, cut, start);
    PyObject *name = PyBytes_FromStringAndSize((const char *)text.at + at, cut - at);
    int named = names_secret(PyTuple_GET_ITEM(self, 1), name);
    if (named >= 0) {
        Py_ssize_t end = NO_VALUE;
        if (named && !ends_with(before, "href=\"") && !ends_with(before, "href=\"#") &&
            !starts_with(part(text, start - 1, text.size), "::"))
            end = among(text.at[start - 1], QUOTES) ? quoted_end(text, start) : bare_end(text, start, glue, before);
        if (end == NO_VALUE) {
            result = PyList_New(0);
        } else if (end == RARE || needs_more(text, start, end, glue, before)) {
            result = PyObject_Call(in_python, args, NULL);
        } else {
            result = listed(PyTuple_GET_ITEM(self, 2), name, text, start, end, glue, before);
        }
    }
    Py_XDECREF(name);
    return result;
}

PyObject *with_shortcut(PyObject *self, PyObject *args) {
    static PyMethodDef method = {"assignment", assignment, METH_VARARGS, NULL};
    PyObject *in_python, *read_name;
    PyTypeObject *entry_type;
    if (!PyArg_ParseTuple(args, "OOO!", &in_python, &read_name, &PyType_Type, &entry_type)) return NULL;
    if (!PyType_IsSubtype(entry_type, &PyTuple_Type)) return PyErr_Format(PyExc_TypeError, "an entry must be a tuple");
    return PyCFunction_New(&method, args);
}
