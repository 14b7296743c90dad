"""Memory that forked processes share. Make it before they are forked."""

from __future__ import annotations

import mmap
from struct import calcsize


def shared_bytes(size: int) -> memoryview:
    """So many bytes, all zero."""
    return memoryview(mmap.mmap(-1, size))


def shared_counters(count: int) -> memoryview:
    """So many 64-bit counters, all zero. Each is read and written whole: with one writer it needs no lock."""
    return shared_bytes(calcsize("q") * max(count, 1)).cast("q")[:count]
