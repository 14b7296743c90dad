/* The C implementation of `matcher` in matching.py: a backtracking search that gives way to RE2.

   RE2 compiles a pattern twice and builds the states of its automata as it meets them, which takes much longer than
   the searches of a usual scan. Backtracking needs no such preparation, but has no linear bound. So each pattern has
   a credit of steps. It starts at about what RE2's preparation costs, and grows by about what RE2 would take for
   each call and for each byte that a search leaves behind. A search that runs out of it is done by RE2. */

#include "regex.h"

#define CREDIT_MIN 500000
#define CREDIT_PER_PATTERN_BYTE 2000
#define CREDIT_PER_CALL 4096
#define CREDIT_PER_BYTE 4
#define WINDOW_BYTES_MAX 32768 /* RE2 is faster in longer windows. */
#define FRAMES_MAX 512

enum Result { FAILED, MATCHED, GAVE_UP };

/* Something to do after a failure. */
typedef struct {
    enum { TRY, SHORTEN, RESTORE } kind;
    int index;          /* the instruction to continue with, or the saved offset to restore */
    Py_ssize_t at, low; /* SHORTEN tries the offsets from `at` down to `low`. */
} Frame;

typedef struct {
    const Instruction *code;
    const unsigned char *data;
    Py_ssize_t size, end;
    int64_t credit;
    Py_ssize_t saved[2 * GROUPS_MAX];
    Frame frames[FRAMES_MAX];
} Search;

static inline int viable(const Search *s, int index, Py_ssize_t at) {
    return at == s->end || has(&s->code[index].first, s->data[at]);
}

static int is_word_at(const Search *s, Py_ssize_t at) { return 0 <= at && at < s->size && is_word(s->data[at]); }

/* As in RE2, assertions also see the bytes outside of the window. */
static int holds(const Search *s, int operation, Py_ssize_t at) {
    switch (operation) {
    case TEXT_START:
        return at == 0;
    case TEXT_END:
        return at == s->size;
    case LINE_START:
        return at == 0 || s->data[at - 1] == '\n';
    case LINE_END:
        return at == s->size || s->data[at] == '\n';
    default:
        return (is_word_at(s, at - 1) != is_word_at(s, at)) == (operation == BOUNDARY);
    }
}

/* Pop frames until one gives an instruction and an offset to try. Returns whether there was one. */
static inline int backtrack(Search *s, int *depth, int *index, Py_ssize_t *at) {
    while (*depth) {
        Frame *frame = &s->frames[--*depth];
        if (frame->kind == RESTORE) {
            s->saved[frame->index] = frame->at;
            continue;
        }
        *index = frame->index, *at = frame->at;
        if (frame->kind == TRY) return 1;
        while (*at >= frame->low && !viable(s, *index, *at)) --*at;
        if (*at > frame->low) frame->at = *at - 1, ++*depth;
        if (*at >= frame->low) return 1;
    }
    return 0;
}

/* Find the preferred match that begins at `at`. After a failure the saved offsets are as they were before. */
static inline enum Result match_at(Search *s, int index, Py_ssize_t at) {
    for (int depth = 0; --s->credit > 0 && depth < FRAMES_MAX;) {
        const Instruction *step = &s->code[index];
        int passed = 1;
        index = step->next;
        if (step->operation == SPLIT) {
            if (!viable(s, index, at)) {
                passed = viable(s, index = step->other, at);
            } else if (viable(s, step->other, at)) {
                s->frames[depth++] = (Frame){TRY, step->other, at};
            }
        } else if (step->operation == BYTE) {
            passed = at < s->end && has(&step->first, s->data[at]) && viable(s, index, ++at);
        } else if (step->operation == RUN) {
            Py_ssize_t stop = at, limit = at + Py_MIN(step->most, s->end - at);
            while (stop < limit && has(&step->set, s->data[stop])) stop++;
            s->credit -= stop - at;
            s->frames[depth++] = (Frame){SHORTEN, index, stop, at + step->least};
            passed = 0; /* The frame also gives the first offset to try. */
        } else if (step->operation == SAVE) {
            s->frames[depth++] = (Frame){RESTORE, step->other, s->saved[step->other]};
            s->saved[step->other] = at;
        } else if (step->operation == MATCH) {
            s->saved[1] = at;
            return MATCHED;
        } else {
            passed = holds(s, step->operation, at);
        }
        if (!passed && !backtrack(s, &depth, &index, &at)) return FAILED;
    }
    return GAVE_UP;
}

/* Add the bytes that may follow `byte` if it is the first one from this instruction on. If that takes more than
   `steps`, add all bytes. */
static void add_second(const Instruction *code, int index, int byte, ByteSet *second, int *steps) {
    for (const Instruction *step = &code[index]; has(&step->first, byte); step = &code[step->next]) {
        if (--*steps < 0 || step->operation == MATCH) {
            *second = ANY_BYTE;
            return;
        }
        if (step->operation == SPLIT) add_second(code, step->other, byte, second, steps);
        if (step->operation == BYTE || (step->operation == RUN && has(&step->set, byte))) {
            if (step->least <= 1) unite(second, &code[step->next].first);
            if (step->most > 1) unite(second, &step->set);
        }
        if (step->operation == BYTE || step->least) return;
    }
}

/* Whether a match may begin with the two bytes at `at`. This rules out most offsets. */
static inline int may_begin(const Search *s, Program *program, Py_ssize_t at) {
    if (s->end - at < 2) return 1;
    int byte = s->data[at];
    if (!has(&program->known, byte)) {
        int steps = FRAMES_MAX;
        program->second[byte] = (ByteSet){{0}};
        add_second(s->code, program->start, byte, &program->second[byte], &steps);
        add(&program->known, byte);
    }
    return has(&program->second[byte], s->data[at + 1]);
}

static enum Result search(Search *s, Program *program, Py_ssize_t start, int anchored) {
    enum Result result = FAILED;
    Py_ssize_t last = anchored || s->code[program->start].operation == TEXT_START ? start : s->end;
    for (int i = 0; i < 2 * program->groups; i++) s->saved[i] = -1;
    s->credit = program->credit + CREDIT_PER_CALL;
    for (Py_ssize_t at = start; at <= last && result == FAILED; at++) {
        s->credit += CREDIT_PER_BYTE;
        if (may_begin(s, program, at)) result = match_at(s, program->start, s->saved[0] = at);
    }
    program->credit = Py_MIN(s->credit, program->credit_max);
    return result;
}

static PyObject *spans_of(const Py_ssize_t *saved, int groups) {
    PyObject *spans = PyList_New(groups);
    for (int group = 0; spans && group < groups; group++) {
        PyObject *span = Py_BuildValue("nn", saved[2 * group], saved[2 * group + 1]);
        if (span) {
            PyList_SET_ITEM(spans, group, span);
        } else {
            Py_CLEAR(spans);
        }
    }
    return spans;
}

/* `self` holds the program and the fallback, which also gets every call with unusual arguments. */
static PyObject *spans(PyObject *self, PyObject *const *args, Py_ssize_t count) {
    Program *program = PyCapsule_GetPointer(PyTuple_GET_ITEM(self, 0), NULL);
    if (count == 4 && PyBytes_Check(args[0]) && PyLong_Check(args[1]) && PyLong_Check(args[2]) &&
        PyBool_Check(args[3])) {
        Search s; /* not cleared, since it is large */
        Py_ssize_t start = PyNumber_AsSsize_t(args[1], NULL);
        s.code = program->code, s.data = (const unsigned char *)PyBytes_AS_STRING(args[0]);
        s.size = PyBytes_GET_SIZE(args[0]), s.end = PyNumber_AsSsize_t(args[2], NULL);
        if (0 <= start && start <= s.end && s.end <= s.size && s.end - start <= WINDOW_BYTES_MAX) {
            enum Result result = search(&s, program, start, args[3] == Py_True);
            if (result != GAVE_UP) return result == MATCHED ? spans_of(s.saved, program->groups) : Py_NewRef(Py_None);
        }
    }
    return PyObject_Vectorcall(PyTuple_GET_ITEM(self, 1), args, count, NULL);
}

static void release(PyObject *capsule) { PyMem_Free(PyCapsule_GetPointer(capsule, NULL)); }

PyObject *matcher(PyObject *self, PyObject *args) {
    static PyMethodDef method = {"spans", (PyCFunction)(void (*)(void))spans, METH_FASTCALL, NULL};
    const char *pattern;
    Py_ssize_t size;
    PyObject *fallback;
    if (!PyArg_ParseTuple(args, "y#O", &pattern, &size, &fallback)) return NULL;
    Program *program = compile_regex(pattern, size);
    if (!program) return Py_NewRef(fallback);
    program->credit = program->credit_max = CREDIT_MIN + CREDIT_PER_PATTERN_BYTE * (int64_t)size;
    PyObject *capsule = PyCapsule_New(program, NULL, release);
    if (!capsule) PyMem_Free(program);
    PyObject *state = Py_BuildValue("NO", capsule, fallback);
    PyObject *function = state ? PyCFunction_New(&method, state) : NULL;
    Py_XDECREF(state);
    return function;
}
