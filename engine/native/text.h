/* Ranges of bytes that belong to something else. */

#include "engine.h"

typedef struct {
    const unsigned char *at;
    Py_ssize_t size;
} Text;

static inline Text part(Text text, Py_ssize_t start, Py_ssize_t end) { return (Text){text.at + start, end - start}; }

static inline Text text_of(const char *string) { return (Text){(const unsigned char *)string, strlen(string)}; }

static inline int equal(Text one, Text other) { return one.size == other.size && !memcmp(one.at, other.at, one.size); }

static inline int among(int byte, const char *bytes) {
    while (*bytes && *bytes != byte) bytes++;
    return *bytes != 0;
}

/* `wanted` must not be empty. */
static inline int contains(Text text, Text wanted) {
    for (Py_ssize_t at = 0; at + wanted.size <= text.size; at++) {
        const unsigned char *found = memchr(text.at + at, wanted.at[0], text.size - wanted.size + 1 - at);
        if (!found || !memcmp(found, wanted.at, wanted.size)) return found != NULL;
        at = found - text.at;
    }
    return 0;
}

/* Return the end of the run from `at` on of bytes that have one of Python's ASCII `classes`, or are among `others`. */
static inline Py_ssize_t past(Text text, Py_ssize_t at, unsigned classes, const char *others) {
    while (at < text.size && (_Py_ctype_table[text.at[at]] & classes || among(text.at[at], others))) at++;
    return at;
}
