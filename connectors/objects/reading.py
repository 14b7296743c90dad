"""Reads the objects of a unit concurrently and ahead of the scanner, in bounded memory.

An object up to PIECE_BYTES is fetched in one request. A larger one is fetched in pieces, with the next pieces in flight
while one is scanned, so it is never in memory as a whole.
"""

from __future__ import annotations

import io
import os
from abc import abstractmethod
from collections import OrderedDict, deque
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Executor, Future
from contextlib import suppress
from dataclasses import replace
from itertools import chain
from typing import Any, BinaryIO, cast

from blake3 import blake3

from gossip.connectors.objects.entries import STRONG, Entry
from gossip.connectors.objects.stores import Store, WholeOnlyError
from gossip.engine.findings import display_path
from gossip.schemas.errors import GossipError
from gossip.schemas.protocols import Document, Opened
from gossip.schemas.selection import EVERYTHING, Selection
from gossip.schemas.units import Place

PIECE_BYTES = 4 * 1024 * 1024
CHUNK_BYTES = 1024 * 1024
"""Size of the chunks that the scanner receives."""
AHEAD_BYTES_MAX = 24 * 1024 * 1024
"""Limit on the bytes that have been requested and not yet scanned."""
AHEAD_OBJECTS_MAX = 24
PIECES_AHEAD = 2
BLOCK_BYTES = 1024 * 1024
BLOCKS_KEPT = 8
"""Blocks that are cached for formats that are read from the end, since recent blocks are often read again."""


class Reader:
    """Opens the objects of one store. Use it from one thread; the pool's threads send the requests."""

    def __init__(
        self, store: Store, pool: Executor, name: Callable[[str], bytes], identity: Callable[[str], bytes] | None = None
    ) -> None:
        """`name` maps a key to the path that findings show, and `identity` to its name in ids, if that differs."""
        self._store = store
        self._pool = pool
        self._name = name
        self._identity = identity or name

    def documents(self, entries: Sequence[Entry], selection: Selection = EVERYTHING) -> Iterator[Opened]:
        """Yield a document or a loss for each object, in order. Closing the iterator cancels queued requests.

        An object above the size limit is not requested. Its document has a size, but no content.
        """
        todo = deque(entries)
        ahead: deque[tuple[Entry, Future[bytes] | None, int]] = deque()
        in_flight = 0
        try:
            while todo or ahead:
                while todo and len(ahead) < AHEAD_OBJECTS_MAX and (not ahead or in_flight < AHEAD_BYTES_MAX):
                    entry = todo.popleft()
                    cost = PIECE_BYTES if entry.size < 0 else min(entry.size, PIECE_BYTES)
                    ahead.append((entry, None if selection.oversized(entry.size) else self._first(entry), cost))
                    in_flight += cost
                entry, first, cost = ahead.popleft()
                yield from self._document(entry, first, selection)
                in_flight -= cost
        finally:
            for _, future, _ in ahead:
                if future is not None:
                    future.cancel()

    def _first(self, entry: Entry) -> Future[bytes] | None:
        """Start fetching the first piece of an object. Returns None if its size is unknown."""
        if entry.size < 0:
            return None
        return self._pool.submit(self._store.read, entry, 0, min(entry.size, PIECE_BYTES))

    def _document(self, entry: Entry, first: Future[bytes] | None, selection: Selection) -> Iterator[Opened]:
        path = self._name(entry.key)
        name = display_path(path)
        try:
            content = _Whole(b"") if selection.oversized(entry.size) else self._content(entry, first)
        except GossipError as err:
            yield replace(self._store.lost(entry.key, err), where=name)
            return
        strong = entry.version[len(STRONG) :] if entry.strong else ""
        tag = strong.strip('"')
        yield Document(
            name,
            content.chunks(),
            lambda: self._identity(entry.key) + b"\0" + (strong.encode("utf-8", "surrogateescape") or content.digest()),
            lambda: Place(path),
            path=path,
            object_id=tag,
            seekable=content.seekable(),
            size=None if entry.size < 0 else entry.size,
        )

    def _content(self, entry: Entry, first: Future[bytes] | None) -> Content:
        with suppress(WholeOnlyError):
            if first is not None:
                data = first.result()
                return _Whole(data) if entry.size <= PIECE_BYTES else _Pieces(self._store, entry, data, self._pool)
        pieces = self._store.stream(entry)
        return _Sequence(chain((next(pieces, b""),), pieces))  # read one piece now: a failure is then a loss


class Content:
    """The bytes of an object, readable once, and their digest."""

    def __init__(self) -> None:
        self._hash = blake3()
        self._running: Iterator[bytes] | None = None

    def chunks(self) -> Iterator[bytes]:
        """Return the content in chunks; every call returns the same iterator. Reading it raises GossipError."""
        if self._running is None:
            self._running = self._hashed()
        return self._running

    def _hashed(self) -> Iterator[bytes]:
        for piece in self._pieces():
            for at in range(0, len(piece), CHUNK_BYTES):
                chunk = piece[at : at + CHUNK_BYTES]
                self._hash.update(chunk)
                yield chunk

    @abstractmethod
    def _pieces(self) -> Iterator[bytes]:
        """Yield the content. Called once."""

    def digest(self) -> bytes:
        """Return the 32-byte BLAKE3 digest of the content. Any unread content is read first."""
        for _ in self.chunks():
            pass
        return self._hash.digest()

    def seekable(self) -> Callable[[], BinaryIO] | None:
        """Return a function that opens the content as a seekable file; None if that would download it all again."""
        return None


class _Whole(Content):
    def __init__(self, data: bytes) -> None:
        super().__init__()
        self._data = data

    def _pieces(self) -> Iterator[bytes]:
        yield self._data

    def digest(self) -> bytes:
        return blake3(self._data).digest()

    def seekable(self) -> Callable[[], BinaryIO]:
        return lambda: io.BytesIO(self._data)


class _Sequence(Content):
    def __init__(self, pieces: Iterator[bytes]) -> None:
        super().__init__()
        self._given = pieces

    def _pieces(self) -> Iterator[bytes]:
        yield from self._given


class _Pieces(Content):
    def __init__(self, store: Store, entry: Entry, first: bytes, pool: Executor) -> None:
        super().__init__()
        self._store = store
        self._entry = entry
        self._first = first
        self._pool = pool

    def _pieces(self) -> Iterator[bytes]:
        piece, self._first = self._first, b""
        ahead: deque[Future[bytes]] = deque()
        at, size = len(piece), self._entry.size
        try:
            while at < size or ahead:
                while at < size and len(ahead) < PIECES_AHEAD:
                    ahead.append(self._pool.submit(self._store.read, self._entry, at, min(at + PIECE_BYTES, size)))
                    at += PIECE_BYTES
                yield piece
                piece = ahead.popleft().result()
            yield piece
        finally:
            for future in ahead:
                future.cancel()
        self._store.unchanged(self._entry)

    def seekable(self) -> Callable[[], BinaryIO]:
        return lambda: by_position(self._store, self._entry)


def by_position(store: Store, entry: Entry) -> BinaryIO:
    """Open an object of known size as a seekable file. Reading it raises GossipError."""
    return cast("BinaryIO", io.BufferedReader(_Blocks(store, entry), 1 << 16))


class _Blocks(io.RawIOBase):
    """Random access to an object, in blocks, with a cache of the most recent ones."""

    def __init__(self, store: Store, entry: Entry) -> None:
        self._store = store
        self._entry = entry
        self.name = store.shown(entry.key)
        self._at = 0
        self._kept: OrderedDict[int, bytes] = OrderedDict()

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = os.SEEK_SET) -> int:
        start = {os.SEEK_SET: 0, os.SEEK_CUR: self._at}.get(whence, self._entry.size)
        self._at = max(0, start + offset)
        return self._at

    def tell(self) -> int:
        return self._at

    def readinto(self, buffer: Any) -> int:
        if self._at >= self._entry.size:
            return 0
        number, inside = divmod(self._at, BLOCK_BYTES)
        data = self._block(number)[inside : inside + len(buffer)]
        buffer[: len(data)] = data
        self._at += len(data)
        return len(data)

    def _block(self, number: int) -> bytes:
        if number in self._kept:
            self._kept.move_to_end(number)
        else:
            start = number * BLOCK_BYTES
            self._kept[number] = self._range(start, min(start + BLOCK_BYTES, self._entry.size))
            if len(self._kept) > BLOCKS_KEPT:
                self._kept.popitem(last=False)
        return self._kept[number]

    def _range(self, start: int, end: int) -> bytes:
        with suppress(WholeOnlyError):
            return self._store.read(self._entry, start, end)
        parts, at = [], 0
        for piece in self._store.stream(self._entry):
            parts.append(piece[max(0, start - at) : end - at])
            if (at := at + len(piece)) >= end:
                break
        return b"".join(parts)
