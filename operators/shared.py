"""Memory that forked processes share. Allocate it before forking."""

from __future__ import annotations

import mmap
from struct import calcsize


def shared_bytes(size: int) -> memoryview:
    """A shared buffer of `size` zero bytes."""
    return memoryview(mmap.mmap(-1, size))


def shared_counters(count: int) -> memoryview:
    """An array of shared 64-bit counters, all zero. Reads and writes are atomic, so a single writer needs no lock."""
    return shared_bytes(calcsize("q") * max(count, 1)).cast("q")[:count]
