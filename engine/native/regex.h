/* The program of a regular expression, which regex.c compiles and backtrack.c runs. */

#include "engine.h"

#define GROUPS_MAX 64 /* the whole match included */

typedef struct {
    uint64_t bits[4];
} ByteSet;

static inline int has(const ByteSet *set, unsigned char byte) { return set->bits[byte >> 6] >> (byte & 63) & 1; }

static inline void add(ByteSet *set, int byte) { set->bits[byte >> 6] |= 1ULL << (byte & 63); }

static inline void unite(ByteSet *set, const ByteSet *more) {
    for (int i = 0; i < 4; i++) set->bits[i] |= more->bits[i];
}

static const ByteSet ANY_BYTE = {{~0ULL, ~0ULL, ~0ULL, ~0ULL}};

static inline int is_word(int byte) { return byte == '_' || Py_ISALNUM(byte); }

enum Operation { MATCH, BYTE, RUN, SPLIT, SAVE, TEXT_START, TEXT_END, LINE_START, LINE_END, BOUNDARY, NO_BOUNDARY };

typedef struct {
    int operation, next;
    int other;       /* SPLIT: the instruction to try if `next` fails. SAVE: the index of the offset to set. */
    int least, most; /* RUN: the bounds of a greedy repetition of `set` */
    ByteSet first;   /* No match continues from this instruction with any other byte. */
    ByteSet set;
} Instruction;

typedef struct {
    int start, groups;
    int64_t credit, credit_max; /* see backtrack.c */
    ByteSet known, second[256]; /* the bytes that may follow each known first byte of a match */
    Instruction code[];
} Program;

/* Return a program, which the caller releases with PyMem_Free. Returns NULL, with no exception, for a pattern that is
   invalid, too large, or uses syntax that only RE2 knows. */
Program *compile_regex(const char *pattern, Py_ssize_t size);
