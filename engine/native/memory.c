/* The memory of lines: a table of hashes, and a ring of the hits that belong to them. What is new pushes out what lay
 * at its place. All is words of 64 bits in one buffer, which is empty at first but for a random key. */

#include "engine.h"

#define KEY_WORDS 6
#define WRITTEN KEY_WORDS /* the word that counts all hits that were ever put into the ring */
#define HEAD_WORDS 8
#define COUNT_BITS 16 /* a slot is a hash, then where in the ring its hits begin and, in these bits, how many they are */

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

/* Two shards of the step of wyhash (https://github.com/wangyi-fudan/wyhash): one chooses the slot, and 63 bits of both
 * are kept in it. `first` and `second` are hashed too; they must tell the size. */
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
