"""Memory that forked processes share. Allocate it before forking."""

from __future__ import annotations

import json
import mmap
import threading
from collections.abc import Callable
from struct import calcsize
from typing import Any

LOG_BYTES_MAX = 32 << 20
"""The size of a shared log. Only the part that is written takes memory."""


def shared_bytes(size: int) -> memoryview:
    """A shared buffer of `size` zero bytes."""
    return memoryview(mmap.mmap(-1, size))


def shared_counters(count: int) -> memoryview:
    """An array of shared 64-bit counters, all zero. Reads and writes are atomic, so a single writer needs no lock."""
    return shared_bytes(calcsize("q") * max(count, 1)).cast("q")[:count]


class SharedLog:
    """JSON records that one process appends. Each process passes each of them to `apply` once, when it catches up."""

    def __init__(self, apply: Callable[[Any], None]) -> None:
        self._apply, self._lock = apply, threading.Lock()
        self._memory, self._written, self._read = shared_bytes(LOG_BYTES_MAX), shared_counters(1), 0

    def append(self, record: object) -> bool:
        """Add a record, or return False if the log is full."""
        data, start = json.dumps(record).encode() + b"\n", self._written[0]
        if start + len(data) > len(self._memory):
            return False
        self._memory[start : start + len(data)] = data
        self._written[0] = start + len(data)
        return True

    def catch_up(self) -> None:
        """Apply the records that this process has not seen yet."""
        if self._read != self._written[0]:
            with self._lock:
                end = self._written[0]
                for line in bytes(self._memory[self._read : end]).splitlines():
                    self._apply(json.loads(line))
                self._read = end
