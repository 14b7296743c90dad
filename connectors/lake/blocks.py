"""A cache of the data files in an object store, which never change. A query reads a file many times."""

from __future__ import annotations

import threading
from collections import OrderedDict, defaultdict
from collections.abc import Callable

CACHE_BYTES_MAX = 512 << 20


class BlockCache:
    """Fetches files in blocks of one size, and keeps the most recently used ones. Threads may share it."""

    def __init__(self, block_bytes: int) -> None:
        self._block_bytes = block_bytes
        self._blocks: OrderedDict[tuple[str, int], memoryview] = OrderedDict()
        self._bytes = 0
        self._lock = threading.Lock()
        self._fetching: defaultdict[tuple[str, int], threading.Lock] = defaultdict(threading.Lock)

    def read(self, name: str, start: int, end: int, fetch: Callable[[int, int], memoryview]) -> memoryview:
        """Return a range of a file. `fetch` gets a range from the store, and must accept an end beyond the file's."""
        firsts = range(start - start % self._block_bytes, end, self._block_bytes)
        parts = [self._block(name, first, fetch)[max(start - first, 0) : end - first] for first in firsts]
        return parts[0] if len(parts) == 1 else memoryview(b"".join(parts))

    def _block(self, name: str, first: int, fetch: Callable[[int, int], memoryview]) -> memoryview:
        key = name, first
        with self._lock:
            alone = self._fetching[key]
        with alone:
            block = self._blocks.get(key) or fetch(first, first + self._block_bytes)
            with self._lock:
                self._bytes += len(block) - len(self._blocks.pop(key, b""))
                self._blocks[key] = block
                while self._bytes > CACHE_BYTES_MAX:
                    oldest, data = self._blocks.popitem(last=False)
                    self._bytes -= len(data)
                    self._fetching.pop(oldest, None)
        return block
