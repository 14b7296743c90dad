/* The line cache: a hash table of lines, and a ring buffer of their hits. A new entry overwrites the one in its slot.
 * Both are 64-bit words in one buffer, which starts as zeros except for a random hash key. */

#include "engine.h"

#define KEY_WORDS 6
#define WRITTEN KEY_WORDS /* the index of the word that counts all hits ever put into the ring */
#define HEAD_WORDS 8
#define COUNT_BITS 16 /* a slot is a hash, then the ring position of its hits with their count in these low bits */

int open_memory(Memory *memory, const Py_buffer *buffer) {
    uint64_t words = buffer->len / 8, *head = buffer->buf;
    if (words < 2 * HEAD_WORDS || (uintptr_t)head % 8) {
        PyErr_SetString(PyExc_ValueError, "not a memory of lines");
        return -1;
    }
    uint64_t ring_size = words / 8, slot_count = (words - HEAD_WORDS - ring_size) / 2;
    *memory = (Memory){head, head + HEAD_WORDS, head + words - ring_size, slot_count, ring_size};
    return 0;
}

static uint64_t folded(uint64_t one, uint64_t other) {
    unsigned __int128 product = (unsigned __int128)one * other;
    return (uint64_t)product ^ (uint64_t)(product >> 64);
}

/* Two parallel wyhash states (https://github.com/wangyi-fudan/wyhash): one selects the slot, and 63 bits of both are
 * stored in it. `first` and `second` are hashed too, and must determine `size`. */
Key key_of(const Memory *memory, const char *text, size_t size, uint64_t first, uint64_t second) {
    const uint64_t *key = memory->head;
    uint64_t one = folded(key[0] ^ first, key[1] ^ second), other = folded(key[2] ^ second, key[3] ^ first);
    char padded[16] = {0};
    if (size < 16) text = memcpy(padded, text, size), size = 16;
    for (size_t at = 0; at < size; at += 16) {
        const char *block = text + Py_MIN(at, size - 16);
        one = folded(number_at(block, 0) ^ key[4], number_at(block, 1) ^ one);
        other = folded(number_at(block, 1) ^ key[5], number_at(block, 0) ^ other);
    }
    uint64_t slot = (unsigned __int128)folded(other ^ key[0], key[2] | 1) * memory->slot_count >> 64;
    return (Key){folded(one ^ key[1], other ^ key[3]) | 1, memory->slots + 2 * slot};
}

int64_t recall(const Memory *memory, Key key) {
    if (key.slot[0] != key.check) return -1;
    int64_t count = key.slot[1] & ((1 << COUNT_BITS) - 1);
    return !count || memory->head[WRITTEN] - (key.slot[1] >> COUNT_BITS) <= memory->ring_size ? count : -1;
}

uint64_t recalled(const Memory *memory, Key key, int64_t index) {
    return memory->ring[((key.slot[1] >> COUNT_BITS) + index) % memory->ring_size];
}

void remember(Memory *memory, Key key, const char *hits, uint64_t count, uint64_t less) {
    if (count >> COUNT_BITS || count > memory->ring_size) return;
    key.slot[0] = key.check;
    key.slot[1] = memory->head[WRITTEN] << COUNT_BITS | count;
    for (uint64_t index = 0; index < count; index++) {
        memory->ring[memory->head[WRITTEN]++ % memory->ring_size] = number_at(hits, index) - less;
    }
}
