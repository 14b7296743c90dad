/* Declarations shared by the files of the C implementation of `summation` in scorer/model.py.

   values.c and facts.c follow scorer/features.py function by function. Both read bytes as Latin-1. */

#include "text.h"

#define VALUE_CHARS_MAX 80
#define GRAMS_CHARS_MAX 24

typedef struct {
    const unsigned char *at;
    int size, number;
    uint64_t counted; /* the last entry for which this weight was added */
} Row;

typedef struct {
    uint32_t *slots, mask, count; /* A slot holds 0, or 8 bits of the hash and the index of a row plus 1. */
    Row *rows;
    PyObject *owner; /* of the bytes that the rows point to */
} Table;

/* tables.c. The number of a word has one bit for each of the lists that it is in. */
enum { USUAL = 1, OTHER = 2, SAMPLE = 4, SENTENCE = 8, WORD_LISTS = 4 };
int read_numbers(Table *table, PyObject *mapping);
int read_words(Table *table, PyObject *lists);
Row *look_up(const Table *table, Text key);
void release_table(Table *table);

/* The fields of `Tables`, and the sum for the current entry. */
typedef struct {
    Table weights, triples, words;
    long long bias, floor, total;
    uint64_t entries;
    Growing fact;
} Weighing;

typedef struct {
    unsigned char bytes[VALUE_CHARS_MAX], lower_bytes[VALUE_CHARS_MAX];
    Text text, lowered;
    Text pieces[VALUE_CHARS_MAX], words[VALUE_CHARS_MAX]; /* parts of `lowered` */
    int piece_count, word_count;
    const char *make, *stock;
    char charset[8], wording[16], style[16];
    int size;
} Value;

static inline int kind_of(int byte) {
    return Py_ISLOWER(byte) ? 'a' : Py_ISUPPER(byte) ? 'A' : Py_ISDIGIT(byte) ? '0' : Py_MIN(128, byte);
}

/* Add the weight of a fact, unless it was added before. In the format, %s is a string, %d an int, %c a byte, %t a Text,
   and %l a Text in lower case. */
void fact(Weighing *w, const char *format, ...);
/* Return the next match of `WORD` from `*at` on, and advance `*at`. It is empty if there is none. */
Text next_word(Text text, Py_ssize_t *at);
int digits_of(Text text);
/* Analyse a value that is not empty, and add its facts. */
void read_value(Weighing *w, Text raw, Value *value);
double entropy_of(Text text);
