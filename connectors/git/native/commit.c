/* Parsing the header of a commit. The Python equivalent is in history/graph.py. */

#include "git.h"

#define DIGITS_MAX 18

typedef struct {
    const uint8_t *at, *end;
} Text;

/* Consumes and returns the next line. An empty line ends the header. */
static Text next_line(Text *text) {
    const uint8_t *end = memchr(text->at, '\n', text->end - text->at);
    Text line = {text->at, end ? end : text->end};
    text->at = end ? end + 1 : text->end;
    return line;
}

/* Consumes `word` if the line starts with it. */
static bool skip(Text *line, const char *word) {
    size_t size = strlen(word);
    if ((size_t)(line->end - line->at) < size || memcmp(line->at, word, size)) return false;
    line->at += size;
    return true;
}

static bool is_digit(uint8_t byte) { return byte >= '0' && byte <= '9'; }

static PyObject *id_after(const char *word, Text line) {
    uint8_t name[32], wrong = 0;
    size_t size = skip(&line, word) ? line.end - line.at : 0;
    if (size != 40 && size != 64) return NULL;
    for (size_t n = 0; n < size; n++) wrong |= !is_digit(line.at[n]) & ((uint8_t)(line.at[n] - 'a') > 5);
    for (size_t n = 0; n < size / 2; n++) {
        uint8_t high = line.at[2 * n], low = line.at[2 * n + 1];
        name[n] = ((high & 15) + 9 * (high >> 6)) << 4 | ((low & 15) + 9 * (low >> 6));
    }
    return wrong ? NULL : PyBytes_FromStringAndSize((char *)name, size / 2);
}

/* Whether the whole text is a number of seconds with an optional time zone. If so, sets `time`. */
static bool is_time(Text text, long long *time) {
    bool negative = skip(&text, "-");
    long long seconds = 0;
    int digits = 0;
    for (; digits < DIGITS_MAX && text.at < text.end && is_digit(*text.at); digits++) {
        seconds = 10 * seconds + (*text.at++ - '0');
    }
    if (text.end - text.at == 6 && (skip(&text, " +") || skip(&text, " -"))) {
        while (text.at < text.end && is_digit(*text.at)) text.at++;
    }
    if (!digits || text.at < text.end) return false;
    *time = negative ? -seconds : seconds;
    return true;
}

static long long committer_time(Text head) {
    long long time;
    for (Text line = next_line(&head); line.at < line.end; line = next_line(&head)) {
        if (!skip(&line, "committer ")) continue;
        while (line.at < line.end) {
            if (*line.at++ == ' ' && is_time(line, &time)) return time;
        }
    }
    return 0;
}

PyObject *commit_fields(PyObject *self, PyObject *args) {
    PyObject *data;
    if (!PyArg_ParseTuple(args, "S", &data)) return NULL;
    Text head = {BYTES(data), BYTES(data) + SIZE(data)}, rest = head;
    PyObject *tree = id_after("tree ", next_line(&rest)), *parents = tree ? PyList_New(0) : NULL, *parent;
    while (parents && (parent = id_after("parent ", next_line(&rest)))) {
        if (PyList_Append(parents, parent) < 0) Py_CLEAR(parents);
        Py_DECREF(parent);
    }
    PyObject *result = NULL;
    if (parents && !PyErr_Occurred()) {
        result = Py_BuildValue("ONL", tree, PyList_AsTuple(parents), committer_time(head));
    }
    Py_XDECREF(tree);
    Py_XDECREF(parents);
    return or_none(result);
}
