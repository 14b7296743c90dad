/* `read_value` of scorer/features.py, and the C implementation of `shannon_bits` in entropy.py. */

#include "scorer.h"

#define JOINED_CHARS_MIN 5 /* These four are as in scorer/words.py. */
#define JOINED_CHARS_MAX 40
#define WORD_CHARS_MAX 14
#define MEAN_CHARS_MIN 3.2

static const char *const STOCK[] = {"pass", "pwd",     "secret",  "token",  "credential", "qwert",
                                    "asdf", "letmein", "hunter2", "apikey", NULL};
static const char *const TERMS[] = {"base32", "base64",  "sha1",    "sha2",  "sha384", "sha512", "sha-1",
                                    "sha-2",  "sha-384", "sha-512", "utf8",  "utf-8",  "oauth2", "25519",
                                    "aes1",   "aes2",    "aes-1",   "aes-2", "x509",   "pbkdf2", "argon2",
                                    "md5",    "hs256",   "rs256",   "es256", NULL};
static const char *const COUNTING[] = {"123", "234", "456", "789", "321", "000", "111", NULL};

double entropy_of(Text text) {
    Py_ssize_t counts[256] = {0};
    double sum = 0;
    for (Py_ssize_t i = 0; i < text.size; i++) counts[text.at[i]]++;
    for (Py_ssize_t i = 0; i < text.size; i++) { /* in the order of Python's sum, so that it is rounded alike */
        if (counts[text.at[i]] < 2) continue;
        volatile double term = counts[text.at[i]] * log2(counts[text.at[i]]); /* not to be fused with the addition */
        sum += term, counts[text.at[i]] = 0;
    }
    return text.size ? log2(text.size) - sum / text.size : 0;
}

PyObject *shannon_bits(PyObject *self, PyObject *args) {
    Text text;
    return PyArg_ParseTuple(args, "y#", &text.at, &text.size) ? PyFloat_FromDouble(entropy_of(text)) : NULL;
}

static int contains_any(Text text, const char *const *strings) {
    while (*strings && !contains(text, text_of(*strings))) strings++;
    return *strings != NULL;
}

Text next_word(Text text, Py_ssize_t *at) {
    while (*at < text.size && !Py_ISALNUM(text.at[*at])) ++*at;
    Py_ssize_t start = *at, capitals = past(text, start, PY_CTF_UPPER, "");
    *at = past(text, capitals, PY_CTF_LOWER, "");
    if (*at == start) {
        *at = past(text, start, PY_CTF_DIGIT, "");
    } else if (*at > capitals && capitals - start > 1) {
        *at = capitals - 1;
    }
    return part(text, start, *at);
}

static int is_in(const Weighing *w, int lists, Text word) {
    const Row *row = look_up(&w->words, word);
    return row && row->number & lists;
}

/* Append the fewest known words that make up a piece, as `Lexicon.words` does. */
static void add_words(Weighing *w, Text piece, Value *value) {
    int size = piece.size, counts[JOINED_CHARS_MAX + 1] = {0}, starts[JOINED_CHARS_MAX + 1];
    if (is_in(w, USUAL | OTHER, piece)) {
        value->words[value->word_count++] = piece;
        return;
    }
    if (size < JOINED_CHARS_MIN || size > JOINED_CHARS_MAX) return;
    for (int start = 0; start < size; start++) {
        for (int end = start + 1; (counts[start] || !start) && end <= Py_MIN(size, start + WORD_CHARS_MAX); end++) {
            if ((!counts[end] || counts[end] > counts[start] + 1) && is_in(w, USUAL | OTHER, part(piece, start, end)))
                counts[end] = counts[start] + 1, starts[end] = start;
        }
    }
    if (!counts[size] || counts[size] * MEAN_CHARS_MIN > size) return;
    for (int end = size; end; end = starts[end]) value->words[value->word_count++] = part(piece, starts[end], end);
}

/* Take the text from `start` on, find its pieces and words, and return the share of its letters that are in words. */
static double spell(Weighing *w, Value *value, Py_ssize_t start, Py_ssize_t end) {
    Py_ssize_t letters = 0, in_words = 0, at = 0;
    value->text = (Text){value->bytes + start, end - start};
    value->lowered = (Text){value->lower_bytes + start, end - start};
    value->piece_count = value->word_count = 0;
    for (Text word; (word = next_word(value->text, &at)).size;) {
        if (Py_ISDIGIT(word.at[0])) continue;
        add_words(w, value->pieces[value->piece_count++] = part(value->lowered, at - word.size, at), value);
        letters += word.size;
    }
    for (int i = 0; i < value->word_count; i++) in_words += value->words[i].size;
    return (double)in_words / Py_MAX(1, letters);
}

/* Return the part of a text that `_PRINTABLE` captures, or an empty text. */
static Text printable(Text text) {
    for (Py_ssize_t i = 0; i < text.size; i++) {
        if (!Py_ISSPACE(text.at[i]) && (text.at[i] < ' ' || text.at[i] > '~')) return part(text, 0, 0);
    }
    while (text.size && Py_ISSPACE(text.at[text.size - 1])) text.size--;
    Py_ssize_t user = past(text, 0, PY_CTF_ALNUM, "_.@-");
    int is_login = user + 1 < text.size && text.at[user] == ':' && text.at[user + 1] != '\n';
    return part(text, is_login ? user + 1 : 0, text.size);
}

/* Return the printable text that a value encodes in base64, or an empty text. It is stored in `room`. */
static Text decoded(Text raw, Growing *room) {
    Py_ssize_t size = past(raw, 0, PY_CTF_ALNUM, "+/");
    if (raw.size % 4 || size < 6 || raw.size - size > 2 || past(raw, size, 0, "=") < raw.size) return part(raw, 0, 0);
    unsigned bits = 0, count = 0;
    for (Py_ssize_t i = 0; i < size; i++) {
        int c = raw.at[i];
        int digit = c == '+' ? 62 : c == '/' ? 63 : c <= '9' ? c - '0' + 52 : c <= 'Z' ? c - 'A' : c - 'a' + 26;
        bits = bits << 6 | digit, count += 6;
        if (count >= 8) grow(room, &(unsigned char){bits >> (count -= 8)}, 1);
    }
    return room->failed ? part(raw, 0, 0) : printable((Text){(const unsigned char *)room->bytes, room->size});
}

static int is_lower_hex(int byte) { return among(byte, "0123456789abcdef-"); }

/* Return the length of the prefix that `_PREFIXED` finds, or 0. */
static Py_ssize_t prefix_of(Text text) {
    Py_ssize_t prefix = 0, at = 0;
    int lower = Py_ISLOWER(text.at[0]);
    for (int count = 0; count < 4; count++) {
        Py_ssize_t end = past(text, at, lower ? PY_CTF_LOWER : PY_CTF_UPPER, "");
        if (end - at < 2 || end - at > 16 || end == text.size || !among(text.at[end], lower ? "_.-" : "_-")) break;
        for (at = ++end; end < text.size && is_lower_hex(text.at[end]);) end++;
        int is_token = past(text, at, PY_CTF_ALNUM, "+/=") - at >= 16 && !memchr(text.at + at, '\n', text.size - at);
        if (is_token || (end == text.size && end - at == 36)) prefix = at;
    }
    return prefix;
}

/* Spell the text after a prefix if that is random, or else the whole text. Returns the result of `spell`. */
static double spell_without_prefix(Weighing *w, Value *value, Py_ssize_t size) {
    Py_ssize_t prefix = prefix_of((Text){value->bytes, size}), at = 0;
    double share = spell(w, value, prefix, size);
    if (!prefix) return share;
    if (share >= 0.6) return spell(w, value, 0, size);
    int sample = 0;
    for (Text word; (word = next_word((Text){value->lower_bytes, prefix}, &at)).size;) sample |= is_in(w, SAMPLE, word);
    fact(w, sample ? "prefix:sample" : "prefix");
    return share;
}

static void write_charset(Text text, char *charset) {
    unsigned char there[129] = {0};
    int count = 0, greatest = 0, only_joiners = 1, only_base64 = 1;
    for (Py_ssize_t i = 0; i < text.size; i++) there[kind_of(text.at[i])] = 1;
    for (const char *kind = "aA0"; *kind; kind++) {
        if (there[(int)*kind]) *charset++ = *kind;
        there[(int)*kind] = 0;
    }
    for (int mark = 0; mark <= 128; mark++) {
        if (!there[mark]) continue;
        count++, greatest = mark, only_joiners &= among(mark, "-_."), only_base64 &= among(mark, "+/=-_.:");
    }
    if (there[128] || there[' ']) {
        strcpy(charset, there[128] ? "\xe9" : count == 1 ? " " : " !");
    } else {
        charset[0] = only_joiners ? greatest : only_base64 ? '+' : '!', charset[1] = 0;
    }
}

static const char *make_of(Text text, double share) {
    Py_ssize_t skipped = text.size > 2 && text.at[0] == '0' && text.at[1] == 'x' ? 2 : 0;
    if (text.size - skipped >= 8 && past(text, skipped, PY_CTF_XDIGIT, "") == text.size) return "hex";
    int uuid = text.size == 36;
    int base58 = text.size == 43 || text.size == 44 || (text.size == 34 && among(text.at[0], "13T"));
    for (int i = 0; i < text.size && (uuid || base58); i++) {
        uuid = uuid && (i == 8 || i == 13 || i == 18 || i == 23 ? text.at[i] == '-' : Py_ISXDIGIT(text.at[i]));
        base58 = base58 && Py_ISALNUM(text.at[i]) && !among(text.at[i], "0IOl");
    }
    return uuid ? "uuid" : share > 0.85 ? "words" : share > 0.45 ? "mixed" : base58 ? "base58" : "random";
}

static int has_stock_word(Text text) {
    for (Py_ssize_t end = 3; end <= text.size; end++) {
        if (memcmp(text.at + end - 3, "key", 3)) continue;
        if (end == text.size || !(text.at[end] == '_' || Py_UNICODE_ISALNUM(text.at[end]))) return 1;
    }
    return contains_any(text, STOCK);
}

static const char *stock_of(Text lowered) {
    static const char leet[] = "013457@$", letters[] = "oieastas";
    unsigned char plain[VALUE_CHARS_MAX];
    if (has_stock_word(lowered)) return "p";
    for (Py_ssize_t i = 0; i < lowered.size; i++)
        plain[i] = among(lowered.at[i], leet) ? letters[strchr(leet, lowered.at[i]) - leet] : lowered.at[i];
    return has_stock_word((Text){plain, lowered.size}) ? "l" : "";
}

int digits_of(Text text) {
    Text longest = part(text, 0, 0);
    for (Py_ssize_t at = 0, end; at < text.size; at = end + 1) {
        end = past(text, at, PY_CTF_DIGIT, "");
        if (end - at > longest.size) longest = part(text, at, end);
    }
    return contains_any(longest, COUNTING) ? 'c' : '0' + Py_MIN(longest.size, 2);
}

static int is_capitalised(Text text) {
    return text.size > 2 && Py_ISUPPER(text.at[0]) && Py_ISLOWER(text.at[1]) && text.at[text.size - 1] != ' ' &&
           past(text, 1, PY_CTF_LOWER, " ") == text.size && !contains(text, text_of("  "));
}

static void read_wording(Weighing *w, Value *value) {
    int unusual = 0, joining = 0, sample = 0, count = value->word_count;
    for (int i = 0, first; i < count; i++) {
        Text word = value->words[i];
        for (first = 0; !equal(value->words[first], word);) first++;
        if (first < i) continue;
        unusual += !is_in(w, USUAL, word), joining += is_in(w, SENTENCE, word), sample |= is_in(w, SAMPLE, word);
        fact(w, "v:%t", word);
    }
    PyOS_snprintf(value->style, sizeof value->style, "%s%c", value->charset, digits_of(value->text));
    if (contains(value->text, text_of(" ")) && (joining || is_capitalised(value->text))) {
        strcpy(value->wording, "prose");
    } else if (joining > 1 && count > 3 && !sample) {
        strcpy(value->wording, "sentence");
    } else {
        PyOS_snprintf(value->wording, sizeof value->wording, "%d/%d", Py_MIN(count, 5), Py_MIN(unusual, 3));
    }
    value->stock = sample ? "s" : contains_any(value->lowered, TERMS) ? "t" : value->stock;
}

void read_value(Weighing *w, Text raw, Value *value) {
    Growing room = {0};
    Text plain = decoded(raw, &room), judged = plain.size ? plain : raw;
    Py_ssize_t size = Py_MIN(judged.size, VALUE_CHARS_MAX);
    memcpy(value->bytes, judged.at, size);
    PyMem_Free(room.bytes);
    w->fact.failed |= room.failed;
    for (Py_ssize_t i = 0; i < size; i++) value->lower_bytes[i] = Py_UNICODE_TOLOWER(value->bytes[i]);
    double share = spell_without_prefix(w, value, size);
    size = value->text.size;
    write_charset(value->text, value->charset);
    value->size = size < 9 ? size : size < 12 ? 9 : size < 16 ? 12 : size < 24 ? 16 : 24;
    value->make = value->piece_count ? make_of(value->text, share) : "digits";
    value->stock = !strcmp(value->make, "random") && size > GRAMS_CHARS_MAX ? "" : stock_of(value->lowered);
    value->wording[0] = value->style[0] = 0;
    if (!strcmp(value->make, "words") || !strcmp(value->make, "mixed")) read_wording(w, value);
    if (plain.size) fact(w, "encoded:%s", value->make);
    fact(w, "share:%d:%d", (int)(share * 10), Py_MIN(value->size, 9));
}
