/* Compiles the common part of RE2's syntax (https://github.com/google/re2/wiki/Syntax), with one byte per character.

   Left to RE2 are Unicode and POSIX classes, octal escapes, \C, \Q, the flag U, case folding beyond ASCII, and endless
   repetitions of what may be empty, where RE2 and a backtracking search prefer different matches. */

#include "regex.h"

#define DEPTH_MAX 64
#define REPEAT_MAX 1000 /* RE2's limit, also for the product of nested counts */
#define CODE_MAX 65536
#define VISITS_MAX (16 * CODE_MAX)
#define ENDLESS INT_MAX
#define REFUSED (-1)

enum Kind { SET, ASSERTION, SEQUENCE, CHOICE, GROUP, REPEAT };
enum Flag { FOLD = 1, MULTILINE = 2, DOT_ALL = 4 };

typedef struct {
    int kind, last, previous; /* The children are linked from the last to the first, and end with -1. */
    int number;               /* of a group, or the operation of an assertion */
    int least, most, greedy;
    int copies; /* the greatest product of the counts of nested repetitions */
    int may_be_empty;
    ByteSet first;
} Node;

typedef struct {
    const unsigned char *at, *end;
    int flags, groups, depth, visits;
    Node *nodes;
    int node_count, node_room;
    Program *program;
    int code_count, code_room;
} Compiler;

static void invert(ByteSet *set) {
    for (int i = 0; i < 4; i++) set->bits[i] = ~set->bits[i];
}

static int peek(const Compiler *c, int ahead) { return c->end - c->at > ahead ? c->at[ahead] : -1; }

static int take(Compiler *c, int byte) { return peek(c, 0) == byte && c->at++; }

static int is_digit(int byte) { return '0' <= byte && byte <= '9'; }

static int new_node(Compiler *c, Node node) {
    if (c->node_count == c->node_room) {
        Node *grown = c->node_room < VISITS_MAX ? PyMem_Realloc(c->nodes, (2 * c->node_room + 64) * sizeof node) : NULL;
        if (!grown) return REFUSED;
        c->nodes = grown, c->node_room = 2 * c->node_room + 64;
    }
    c->nodes[c->node_count] = node;
    return c->node_count++;
}

static int set_node(Compiler *c, ByteSet set) { return new_node(c, (Node){SET, .copies = 1, .first = set}); }

static int assertion(Compiler *c, int operation) {
    return new_node(c, (Node){ASSERTION, .number = operation, .copies = 1, .may_be_empty = 1});
}

/* Read \d, \s, \w or one of their negations into a set. Returns whether there was one. */
static int perl_class(Compiler *c, ByteSet *set) {
    int letter = peek(c, 0) == '\\' ? peek(c, 1) : 0;
    if (letter <= 0 || !strchr("dswDSW", letter)) return 0;
    ByteSet own = {{0}};
    for (int byte = 1, kind = Py_TOLOWER(letter); byte < 128; byte++) {
        if (kind == 'd' ? is_digit(byte) : kind == 'w' ? is_word(byte) : byte != '\v' && Py_ISSPACE(byte))
            add(&own, byte);
    }
    if (Py_ISUPPER(letter)) invert(&own);
    unite(set, &own);
    c->at += 2;
    return 1;
}

static int hex_digit(Compiler *c) {
    int digit = peek(c, 0);
    if (digit < 0 || !Py_ISXDIGIT(digit)) return REFUSED;
    c->at++;
    return is_digit(digit) ? digit - '0' : Py_TOLOWER(digit) - 'a' + 10;
}

/* Read one literal or escaped byte. */
static int literal(Compiler *c) {
    static const char letters[] = "afnrtv", controls[] = "\a\f\n\r\t\v";
    int escaped = take(c, '\\'), byte = peek(c, 0);
    if (byte < 0) return REFUSED;
    c->at++;
    if (!escaped || (byte < 128 && !Py_ISALNUM(byte))) return byte;
    if (byte != 'x') return strchr(letters, byte) ? controls[strchr(letters, byte) - letters] : REFUSED;
    int high = hex_digit(c), low = hex_digit(c);
    return high < 0 || low < 0 ? REFUSED : 16 * high + low;
}

static int add_range(const Compiler *c, ByteSet *set, int low, int high) {
    if (low < 0 || high < low || (c->flags & FOLD && high >= 128)) return REFUSED;
    for (int byte = low; byte <= high; byte++) {
        add(set, byte);
        if (c->flags & FOLD && Py_ISALPHA(byte)) add(set, byte ^ 32);
    }
    return 0;
}

static int bracketed(Compiler *c) {
    ByteSet set = {{0}};
    int negated = take(c, '^');
    do { /* A closing bracket in the first place is a literal. */
        if (peek(c, 0) == '[' && peek(c, 1) == ':') return REFUSED;
        if (perl_class(c, &set)) continue;
        int low = literal(c), high = peek(c, 1) != ']' && take(c, '-') ? literal(c) : low;
        if (add_range(c, &set, low, high) < 0) return REFUSED;
    } while (!take(c, ']'));
    if (negated) invert(&set);
    return set_node(c, set);
}

/* Read flags such as `i-s`. */
static int read_flags(Compiler *c) {
    int negated = 0, count = 0;
    for (int letter; (letter = peek(c, 0)) != ':' && letter != ')'; c->at++) {
        int flag = letter == 'i' ? FOLD : letter == 'm' ? MULTILINE : letter == 's' ? DOT_ALL : 0;
        if (!flag && (letter != '-' || negated)) return REFUSED;
        negated |= !flag, count = flag ? count + 1 : 0;
        c->flags = negated ? c->flags & ~flag : c->flags | flag;
    }
    return negated && !count ? REFUSED : 0;
}

static int choice(Compiler *c);

static int is_repetition(const Compiler *c) {
    int byte = peek(c, 0);
    return byte == '*' || byte == '+' || byte == '?' || (byte == '{' && is_digit(peek(c, 1)));
}

/* Read what follows an opening parenthesis. */
static int group(Compiler *c) {
    int outer = c->flags, captures = !take(c, '?');
    if (!captures && take(c, 'P')) {
        if (!take(c, '<') || peek(c, 0) == '>') return REFUSED;
        while (c->at < c->end && is_word(*c->at)) c->at++;
        if (!take(c, '>')) return REFUSED;
        captures = 1;
    } else if (!captures) {
        if (read_flags(c) < 0) return REFUSED;
        if (*c->at++ == ')') { /* These flags hold to the end of the enclosing group. */
            return is_repetition(c) ? REFUSED : new_node(c, (Node){SEQUENCE, -1, .copies = 1, .may_be_empty = 1});
        }
    }
    int number = captures ? c->groups++ : 0;
    if (c->groups > GROUPS_MAX || ++c->depth > DEPTH_MAX) return REFUSED;
    int inner = choice(c);
    c->flags = outer, c->depth--;
    if (inner < 0 || !take(c, ')')) return REFUSED;
    if (!captures) return inner;
    Node node = c->nodes[inner];
    node.kind = GROUP, node.last = inner, node.number = number;
    return new_node(c, node);
}

static int atom(Compiler *c) {
    ByteSet set = {{0}};
    if (is_repetition(c)) return REFUSED;
    if (take(c, '(')) return group(c);
    if (take(c, '[')) return bracketed(c);
    if (take(c, '^')) return assertion(c, c->flags & MULTILINE ? LINE_START : TEXT_START);
    if (take(c, '$')) return assertion(c, c->flags & MULTILINE ? LINE_END : TEXT_END);
    int escape = peek(c, 0) == '\\' ? peek(c, 1) : 0;
    if (escape == 'A' || escape == 'z' || escape == 'b' || escape == 'B') {
        c->at += 2;
        if (escape == 'A' || escape == 'z') return assertion(c, escape == 'A' ? TEXT_START : TEXT_END);
        return assertion(c, escape == 'b' ? BOUNDARY : NO_BOUNDARY);
    }
    if (take(c, '.')) {
        if (!(c->flags & DOT_ALL)) add(&set, '\n');
        invert(&set);
    } else if (!perl_class(c, &set)) {
        int byte = literal(c);
        if (add_range(c, &set, byte, byte) < 0) return REFUSED;
    }
    return set_node(c, set);
}

static int count(Compiler *c) {
    if (!is_digit(peek(c, 0)) || (peek(c, 0) == '0' && is_digit(peek(c, 1)))) return REFUSED;
    int value = 0;
    while (is_digit(peek(c, 0)) && value <= REPEAT_MAX) value = 10 * value + *c->at++ - '0';
    return value <= REPEAT_MAX ? value : REFUSED;
}

static int repeated(Compiler *c) {
    int item = atom(c);
    if (item < 0 || !is_repetition(c)) return item;
    Node node = c->nodes[item];
    int mark = *c->at++;
    node.least = mark == '+', node.most = mark == '?' ? 1 : ENDLESS;
    if (mark == '{') {
        node.least = node.most = count(c);
        if (take(c, ',')) node.most = peek(c, 0) == '}' ? ENDLESS : count(c);
        if (node.least < 0 || node.most < node.least || !take(c, '}')) return REFUSED;
        node.copies *= Py_MAX(1, node.most == ENDLESS ? node.least : node.most);
    }
    if (node.copies > REPEAT_MAX || (node.most == ENDLESS && node.may_be_empty)) return REFUSED;
    node.kind = REPEAT, node.last = item, node.greedy = !take(c, '?');
    node.may_be_empty |= !node.least;
    return new_node(c, node);
}

static void adopt(Compiler *c, Node *parent, int child) {
    c->nodes[child].previous = parent->last;
    parent->last = child;
    parent->copies = Py_MAX(parent->copies, c->nodes[child].copies);
}

/* Store a sequence or a choice. One with a single child is that child. */
static int finished(Compiler *c, Node node) {
    return node.last >= 0 && c->nodes[node.last].previous < 0 ? node.last : new_node(c, node);
}

static int sequence(Compiler *c) {
    Node node = {SEQUENCE, -1, .copies = 1, .may_be_empty = 1};
    while (c->at < c->end && *c->at != '|' && *c->at != ')') {
        int item = repeated(c);
        if (item < 0) return REFUSED;
        adopt(c, &node, item);
        if (node.may_be_empty) unite(&node.first, &c->nodes[item].first);
        node.may_be_empty &= c->nodes[item].may_be_empty;
    }
    return finished(c, node);
}

static int choice(Compiler *c) {
    Node node = {CHOICE, -1, .copies = 1};
    do {
        int item = sequence(c);
        if (item < 0) return REFUSED;
        adopt(c, &node, item);
        unite(&node.first, &c->nodes[item].first);
        node.may_be_empty |= c->nodes[item].may_be_empty;
    } while (take(c, '|'));
    return finished(c, node);
}

/* Code is written from the end of the pattern to its start, so each instruction knows the bytes that may follow it. */

static int emit(Compiler *c, Instruction instruction) {
    if (c->code_count == c->code_room) {
        int room = Py_MAX(32, 2 * c->code_room);
        Program *grown = room <= CODE_MAX ? PyMem_Realloc(c->program, sizeof *grown + room * sizeof instruction) : NULL;
        if (!grown) return REFUSED;
        c->program = grown, c->code_room = room;
    }
    c->program->code[c->code_count] = instruction;
    return c->code_count++;
}

static int emit_empty(Compiler *c, int operation, int other, int next) {
    if (next < 0) return REFUSED;
    return emit(c, (Instruction){operation, next, other, .first = c->program->code[next].first});
}

static int emit_split(Compiler *c, int preferred, int other) {
    int split = other < 0 ? REFUSED : emit_empty(c, SPLIT, other, preferred);
    if (split >= 0) unite(&c->program->code[split].first, &c->program->code[other].first);
    return split;
}

static int emit_node(Compiler *c, int index, int next);

/* The splits form a balanced tree, so that their sets of first bytes rule out most of a long list in a few steps. */
static int emit_choice(Compiler *c, int *child, int size, int next) {
    if (size == 1) {
        int index = *child;
        *child = c->nodes[index].previous;
        return emit_node(c, index, next);
    }
    int later = emit_choice(c, child, size / 2, next);
    return later < 0 ? REFUSED : emit_split(c, emit_choice(c, child, size - size / 2, next), later);
}

static int emit_repeat(Compiler *c, const Node *node, int next) {
    int start = next;
    if (c->nodes[node->last].kind == SET && node->greedy) {
        Instruction run = {RUN, next, 0, node->least, node->most, node->first, node->first};
        if (!node->least) unite(&run.first, &c->program->code[next].first);
        return emit(c, run);
    }
    if (node->most == ENDLESS) {
        if ((start = emit_split(c, next, next)) < 0) return REFUSED;
        unite(&c->program->code[start].first, &node->first);
        int body = emit_node(c, node->last, start);
        if (body < 0) return REFUSED;
        *(node->greedy ? &c->program->code[start].next : &c->program->code[start].other) = body;
    } else {
        for (int i = node->least; i < node->most && start >= 0; i++) {
            int body = emit_node(c, node->last, start);
            start = node->greedy ? emit_split(c, body, next) : emit_split(c, next, body);
        }
    }
    for (int i = 0; i < node->least && start >= 0; i++) start = emit_node(c, node->last, start);
    return start;
}

/* Return the first instruction of the code that matches a node and then continues at `next`. */
static int emit_node(Compiler *c, int index, int next) {
    const Node *node = &c->nodes[index];
    int child = node->last, size = 0;
    if (next < 0 || ++c->visits > VISITS_MAX) return REFUSED;
    switch (node->kind) {
    case SET:
        return emit(c, (Instruction){BYTE, next, .first = node->first});
    case ASSERTION:
        return emit_empty(c, node->number, 0, next);
    case SEQUENCE:
        for (; child >= 0 && next >= 0; child = c->nodes[child].previous) next = emit_node(c, child, next);
        return next;
    case CHOICE:
        for (int each = child; each >= 0; each = c->nodes[each].previous) size++;
        return emit_choice(c, &child, size, next);
    case GROUP:
        next = emit_empty(c, SAVE, 2 * node->number + 1, next);
        return emit_empty(c, SAVE, 2 * node->number, emit_node(c, child, next));
    default:
        return emit_repeat(c, node, next);
    }
}

Program *compile_regex(const char *pattern, Py_ssize_t size) {
    Compiler c = {(const unsigned char *)pattern, (const unsigned char *)pattern + size, .groups = 1};
    int root = choice(&c), start = REFUSED;
    if (root >= 0 && c.at == c.end) start = emit_node(&c, root, emit(&c, (Instruction){MATCH, .first = ANY_BYTE}));
    PyMem_Free(c.nodes);
    if (start < 0) {
        PyMem_Free(c.program);
        return NULL;
    }
    c.program->start = start, c.program->groups = c.groups, c.program->known = (ByteSet){{0}};
    return c.program;
}
