/* Inflates zlib streams (RFC 1950, 1951) of known size. It accepts exactly the streams that zlib accepts.
 *
 * Most pack entries have a few hundred bytes, for which a library spends more time on set-up than on inflating. This
 * code allocates no state, needs no window, and builds tables only as large as the longest code requires. */

#include "git.h"

#define CODE_BITS_MAX 15
#define TABLE_BITS_MAX 10
#define LITERALS 288
#define DISTANCES 32
#define LENGTH_CODES 19
#define END_OF_BLOCK 256
#define RATIO_MAX 1032 /* two bits give 258 bytes */
#define ADLER_BASE 65521

typedef struct {
    const uint8_t *data;
    size_t at, size; /* `at` may run past the end, where all bits read as 0. */
    uint64_t bits;
    unsigned count;
} Input;

typedef struct {
    uint16_t table[1 << TABLE_BITS_MAX]; /* Indexed by the next bits: symbol << 4 | length; 0 if not in the table. */
    unsigned mask;
    uint16_t counts[CODE_BITS_MAX + 1], sorted[LITERALS];
} Code;

/* Compilers reduce this to a single load. */
static inline uint64_t little_endian(const uint8_t *p) {
    return (uint64_t)p[0] | (uint64_t)p[1] << 8 | (uint64_t)p[2] << 16 | (uint64_t)p[3] << 24 | (uint64_t)p[4] << 32 |
           (uint64_t)p[5] << 40 | (uint64_t)p[6] << 48 | (uint64_t)p[7] << 56;
}

/* Afterwards there are at least 56 bits: enough for a length and a distance. */
static inline void refill(Input *in) {
    if (in->at + 8 <= in->size) {
        in->bits |= little_endian(in->data + in->at) << in->count;
        in->at += (63 - in->count) >> 3;
        in->count |= 56;
        return;
    }
    for (; in->count < 56; in->count += 8, in->at++) {
        if (in->at < in->size) in->bits |= (uint64_t)in->data[in->at] << in->count;
    }
}

static inline unsigned take(Input *in, unsigned count) {
    unsigned value = in->bits & ((1u << count) - 1);
    in->bits >>= count;
    in->count -= count;
    return value;
}

/* The next `size` whole bytes, NULL if there are fewer. */
static inline const uint8_t *take_bytes(Input *in, size_t size) {
    size_t at = in->at - (in->count >> 3);
    in->at = at + size;
    in->bits = in->count = 0;
    return in->at <= in->size ? in->data + at : NULL;
}

static inline unsigned reversed(unsigned code, unsigned length) {
    code = (code & 0x5555) << 1 | (code >> 1 & 0x5555);
    code = (code & 0x3333) << 2 | (code >> 2 & 0x3333);
    code = (code & 0x0F0F) << 4 | (code >> 4 & 0x0F0F);
    return ((code & 0xFF) << 8 | code >> 8) >> (16 - length);
}

/* Builds a Huffman code; false if the lengths are invalid. `lone` allows an incomplete one of at most one symbol. */
static bool build(Code *code, const uint8_t *lengths, unsigned symbols, bool lone) {
    uint16_t used[LITERALS], next[CODE_BITS_MAX + 1];
    unsigned total = 0, longest = 0;
    for (unsigned symbol = 0; symbol < symbols; symbol++) {
        used[total] = symbol;
        total += lengths[symbol] != 0;
    }
    memset(code->counts, 0, sizeof code->counts);
    for (unsigned n = 0; n < total; n++) code->counts[lengths[used[n]]]++;
    int left = 1;
    for (unsigned length = 1, sum = 0; length <= CODE_BITS_MAX; sum += code->counts[length++]) {
        if ((left = 2 * left - code->counts[length]) < 0) return false;
        if (code->counts[length]) longest = length;
        next[length] = sum;
    }
    if (left && !(lone && longest <= 1)) return false;
    for (unsigned n = 0; n < total; n++) code->sorted[next[lengths[used[n]]]++] = used[n];
    /* For each further bit, double the table so far and add the codes of that length. */
    unsigned bits = Py_MIN(longest, TABLE_BITS_MAX), word = 0;
    const uint16_t *symbol = code->sorted;
    code->table[0] = 0;
    code->mask = (1u << bits) - 1;
    for (unsigned length = 1; length <= bits; length++, word <<= 1) {
        memcpy(code->table + (1u << (length - 1)), code->table, sizeof *code->table << (length - 1));
        for (unsigned n = code->counts[length]; n; n--) code->table[reversed(word++, length)] = *symbol++ << 4 | length;
    }
    return true;
}

/* The table entry for a code that is too long for the table; an out-of-range symbol if no code matches. */
static unsigned long_code(const Code *code, uint64_t bits) {
    unsigned word = 0, first = 0, index = 0;
    for (unsigned length = 1; length <= CODE_BITS_MAX; length++, bits >>= 1) {
        unsigned count = code->counts[length];
        word = word << 1 | (bits & 1);
        if (word - first < count) return code->sorted[index + word - first] << 4 | length;
        index += count;
        first = (first + count) << 1;
    }
    return LITERALS << 4;
}

static inline unsigned decode(Input *in, const Code *code) {
    unsigned entry = code->table[in->bits & code->mask];
    if (!entry) entry = long_code(code, in->bits);
    take(in, entry & 15);
    return entry >> 4;
}

static inline bool read_codes(Input *in, Code *literals, Code *distances) {
    static const uint8_t order[LENGTH_CODES] = {16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15};
    uint8_t lengths[LITERALS + DISTANCES] = {0};
    unsigned first = take(in, 5) + 257, second = take(in, 5) + 1, given = take(in, 4) + 4;
    if (first > 286 || second > 30) return false;
    for (unsigned n = 0; n < given; n++) {
        refill(in);
        lengths[order[n]] = take(in, 3);
    }
    if (!build(literals, lengths, LENGTH_CODES, false)) return false;
    for (unsigned n = 0; n < first + second;) {
        refill(in);
        unsigned symbol = decode(in, literals);
        if (symbol < 16) {
            lengths[n++] = symbol;
            continue;
        }
        unsigned times = symbol == 16 ? 3 + take(in, 2) : symbol == 17 ? 3 + take(in, 3) : 11 + take(in, 7);
        if (n + times > first + second || (symbol == 16 && !n)) return false;
        memset(lengths + n, symbol == 16 ? lengths[n - 1] : 0, times);
        n += times;
    }
    return lengths[END_OF_BLOCK] && build(literals, lengths, first, true) &&
           build(distances, lengths + first, second, true);
}

/* The fixed codes for literals and distances. The GIL prevents two threads from building them at once. */
static const Code *fixed_codes(void) {
    static Code codes[2];
    if (!codes[1].mask) {
        uint8_t lengths[LITERALS];
        for (unsigned n = 0; n < LITERALS; n++) lengths[n] = n < 144 ? 8 : n < 256 ? 9 : n < 280 ? 7 : 8;
        build(&codes[0], lengths, LITERALS, false);
        memset(lengths, 5, DISTANCES);
        build(&codes[1], lengths, DISTANCES, false);
    }
    return codes;
}

/* Decodes one block. Returns the new end of the output, or NULL if the data is damaged. */
static inline uint8_t *read_block(Input *in, const Code codes[2], uint8_t *begin, uint8_t *out, uint8_t *end) {
    static const uint16_t least_length[] = {3,  4,  5,  6,  7,  8,  9,  10, 11,  13,  15,  17,  19,  23, 27,
                                            31, 35, 43, 51, 59, 67, 83, 99, 115, 131, 163, 195, 227, 258};
    static const uint8_t length_bits[] = {0, 0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 1, 2, 2, 2,
                                          2, 3, 3, 3, 3, 4, 4, 4, 4, 5, 5, 5, 5, 0};
    static const uint16_t least_distance[] = {1,   2,   3,   4,    5,    7,    9,    13,   17,   25,
                                              33,  49,  65,  97,   129,  193,  257,  385,  513,  769,
                                              1025, 1537, 2049, 3073, 4097, 6145, 8193, 12289, 16385, 24577};
    for (;;) {
        refill(in);
        unsigned symbol = decode(in, &codes[0]);
        while (symbol < END_OF_BLOCK) {
            if (out == end) return NULL;
            *out++ = symbol;
            /* Enough bits remain, so decoding before the refill lets the two overlap. */
            symbol = decode(in, &codes[0]);
            refill(in);
        }
        if (symbol == END_OF_BLOCK) return out;
        if ((symbol -= END_OF_BLOCK + 1) >= Py_ARRAY_LENGTH(least_length)) return NULL;
        size_t length = least_length[symbol] + take(in, length_bits[symbol]);
        if ((symbol = decode(in, &codes[1])) >= Py_ARRAY_LENGTH(least_distance)) return NULL;
        size_t distance = least_distance[symbol] + take(in, (symbol >> 1) - (symbol > 1));
        if (distance > (size_t)(out - begin) || length > (size_t)(end - out)) return NULL;
        const uint8_t *from = out - distance;
        if (distance >= 16 && length + 16 <= (size_t)(end - out)) {
            for (size_t n = 0; n < length; n += 16) memcpy(out + n, from + n, 16);
        } else {
            for (size_t n = 0; n < length; n++) out[n] = from[n];
        }
        out += length;
    }
}

/* Sums in 16 independent columns, which compilers turn into vector instructions. */
static uint32_t adler32(const uint8_t *data, size_t size) {
    uint64_t low = 1, high = 0;
    while (size >= 16) {
        uint32_t sums[16] = {0}, earlier[16] = {0};
        size_t rows = Py_MIN(size / 16, 4096);
        for (size_t row = 0; row < rows; row++, data += 16) {
            for (int n = 0; n < 16; n++) earlier[n] += sums[n], sums[n] += data[n];
        }
        high += 16 * rows * low;
        for (int n = 0; n < 16; n++) low += sums[n], high += 16 * (uint64_t)earlier[n] + (16 - n) * (uint64_t)sums[n];
        low %= ADLER_BASE, high %= ADLER_BASE;
        size -= 16 * rows;
    }
    while (size--) high += low += *data++;
    return high % ADLER_BASE << 16 | low % ADLER_BASE;
}

static bool read_stream(Input in, uint8_t *begin, uint8_t *end) {
    const uint8_t *head = take_bytes(&in, 2);
    if (!head || (head[0] & 0x8F) != 8 || head[1] & 0x20 || (head[0] << 8 | head[1]) % 31) return false;
    uint8_t *out = begin;
    Code codes[2];
    for (bool last = false; !last;) {
        refill(&in);
        last = take(&in, 1);
        unsigned type = take(&in, 2);
        if (type == 0) {
            head = take_bytes(&in, 4);
            if (!head || (head[0] ^ head[2]) != 0xFF || (head[1] ^ head[3]) != 0xFF) return false;
            size_t size = head[0] | head[1] << 8;
            const uint8_t *stored = take_bytes(&in, size);
            if (!stored || size > (size_t)(end - out)) return false;
            memcpy(out, stored, size);
            out += size;
            continue;
        }
        if (type == 3 || (type == 2 && !read_codes(&in, &codes[0], &codes[1]))) return false;
        if (!(out = read_block(&in, type == 1 ? fixed_codes() : codes, begin, out, end))) return false;
    }
    const uint8_t *sum = take_bytes(&in, 4);
    return sum && out == end && big_endian(sum) == adler32(begin, end - begin);
}

/* The content of a stream, or NULL unless it ends within `available` bytes and inflates to exactly `size`. */
PyObject *inflate_exactly(const uint8_t *stream, size_t available, uint64_t size) {
    if (size / RATIO_MAX > available) return NULL;
    PyObject *result = PyBytes_FromStringAndSize(NULL, size);
    Input in = {stream, 0, available, 0, 0};
    if (result && !read_stream(in, BYTES(result), BYTES(result) + size)) Py_CLEAR(result);
    return result;
}
