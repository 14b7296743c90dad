"""Where Vectorscan says that a rule or encoded text may be: by a look at a whole document, or at what changed in it.

A hit is one number, its end and then its expression, so that hits sort by place, move by an addition, and a thousand of
them cost little. Where the rules have an expression whose hits have no bound, every document is read whole.

The hits of a document, with as little of it shown to Vectorscan as will do.

A document that was made of another one has the hits of the ranges that it copies, moved. Only hits that hold a changed
byte, or bytes of two ranges, are looked for anew, in the zones around a change: no hit that counts is longer than
NEAR_BYTES_MAX, and what an expression may ask for around a hit lies beside it.

Nearly all expressions have at most LINED_BREAKS_MAX line breaks in a hit, and a database of their own. What it finds in
a line depends on that line and so many before it, and most lines were seen before, in this document or another one. The
twin in C remembers their hits; in Python that would take longer than the search.
"""

from __future__ import annotations

import mmap
import os
from array import array
from bisect import bisect_left
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

import hyperscan

from gossip.engine.detect.windows import HIT_BITS, Hits
from gossip.engine.limits import HITS_HELD_MAX, LINE_MEMORY_BYTES, LINED_BREAKS_MAX, NEAR_BYTES_MAX
from gossip.engine.native import in_c
from gossip.engine.rules.compiler import load_database
from gossip.schemas.observer import MATCH, UNOBSERVED, Observer

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gossip.engine.rules.compiler import Program

Copy = tuple[int, int, int]
"""(start, start in the base, size) of a range that was copied."""
Zone = tuple[int, int]
"""First and last offset at which a hit may end."""
Scan = Callable[[bytes], "array[int] | None"]
"""The hits of one database in a text, in order; None where they are too many."""
_KEY_BYTES = 48


class Bounds(NamedTuple):
    """What a search may count on."""

    margin: int = NEAR_BYTES_MAX + 4
    """More than a hit is long, with what its expression looks at before it."""
    edge: int = 4
    """More than an expression looks at behind a hit."""
    breaks: int = LINED_BREAKS_MAX
    hits: int = HITS_HELD_MAX


class Searcher(NamedTuple):
    """The two databases of a program, of which either may be missing, and what the first found in lines."""

    lined: Scan | None
    other: Scan | None
    memory: mmap.mmap
    bounds: Bounds


def line_memory(size: int = LINE_MEMORY_BYTES) -> mmap.mmap:
    """A memory that knows no line. It begins with the key of its hashes, so nobody can make two lines look alike."""
    memory = mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE)
    memory.write(os.urandom(_KEY_BYTES))
    return memory


@in_c
def searched(searcher: Searcher, data: bytes, known: array[int], copies: bytes, base_size: int) -> bytes | None:
    """The hits of a document in order, as numbers of 64 bits; None where they are too many.

    `known` are those of the base, and `copies` the numbers of what was copied from it, in the order of the document.
    Raises ValueError for a copy that is not.
    """
    size, (margin, edge, _, most) = len(data), searcher.bounds
    hits: list[int] = []
    zones: list[Zone] = []
    reached = 1
    for start, source, length in list(_joined(copies, size, base_size)):
        end = start + length
        first = 0 if start == source == 0 else start + margin
        last = end if end == size and source + length == base_size else end - edge
        # Less is searched as a part of the zones on its sides anyway.
        if last - first >= margin + edge:
            zones += [(reached, first - 1)] if first > reached else []
            hits += _moved(known, first, last, start - source)
            reached = last + 1
    zones += [(reached, size)] if reached <= size else []
    texts = [data[max(0, first - margin) : last + edge] for first, last in zones]
    for scan in filter(None, (searcher.lined, searcher.other)) if zones else ():
        found, at = scan(b"".join(texts)), 0
        if found is None:
            return None
        for (first, last), text in zip(zones, texts, strict=True) if found else ():
            hits += _moved(found, first, last, max(0, first - margin) - at)
            at += len(text)
    return array("Q", sorted(hits)).tobytes() if len(hits) <= most else None


def _moved(hits: array[int], first: int, last: int, shift: int) -> list[int]:
    """The hits that end from `first` to `last` once they are moved by `shift`, moved."""
    low = bisect_left(hits, first - shift << HIT_BITS)
    high = bisect_left(hits, last - shift + 1 << HIT_BITS, low)
    return [hit + (shift << HIT_BITS) for hit in hits[low:high]]


def _joined(copies: bytes, size: int, base_size: int) -> Iterator[Copy]:
    """Copies of neighbouring ranges in a row are one."""
    numbers = iter(array("q", copies))
    start = source = length = 0
    for at, origin, more in zip(numbers, numbers, numbers, strict=True):
        if not (start + length <= at <= at + more <= size and 0 <= origin <= base_size - more):
            raise ValueError("a copy lies outside of its documents, or before the last one")
        if (at, origin) == (start + length, source + length):
            length += more
        else:
            yield start, source, length
            start, source, length = at, origin, more
    yield start, source, length


_NO_HITS = array("Q")


class Prefilter:
    """The databases of one program. One instance per thread: it owns their scratch spaces."""

    def __init__(self, program: Program, observer: Observer = UNOBSERVED) -> None:
        self._scanned = observer.timed(MATCH, _scanned)
        self._probes = program.probes
        both = [load_database(database) for database in (program.database, program.other)]
        lined, other = (database and partial(_scanned, database) for database in both)
        self._databases = list(filter(None, both))
        self._searcher = Searcher(lined, other, line_memory(), Bounds())
        self._near = program.near

    def quiet(self, data: bytes) -> bool:
        """Whether there is no hit."""
        return all(self._scanned(database, data) is _NO_HITS for database in self._databases)

    def search(
        self, data: bytes, known: array[int] = _NO_HITS, copies: bytes = b"", size: int = 0
    ) -> array[int] | None:
        """All hits, in order; None where there are more than HITS_HELD_MAX. See `search.searched`."""
        hits = searched(self._searcher, data, known, copies if self._near else b"", size)
        return None if hits is None else array("Q", hits)

    def streamed(self, data: bytes) -> Hits:
        """What the hits say, however many there are. Every byte is searched."""
        said = Hits(self._probes)
        for database in self._databases:
            held: array[int] | None = self._scanned(database, data)
            if held is None:
                _stream(database, data, said)
            elif held:
                said.add_all(held)
        return said

    def read(self, hits: Iterable[int]) -> Hits:
        """What hits say."""
        said = Hits(self._probes)
        said.add_all(hits)
        return said


def _scanned(database: hyperscan.Database, data: bytes) -> array[int] | None:
    hits: list[int] = []
    try:
        database.scan(data, _add, 0, hits)
    except hyperscan.ScanTerminated:
        return None
    return array("Q", sorted(hits)) if hits else _NO_HITS


def _add(number: int, _start: int, end: int, _flags: int, hits: Any) -> bool | None:
    hits.append(end << HIT_BITS | number)
    return len(hits) > HITS_HELD_MAX or None


def _stream(database: hyperscan.Database, data: bytes, said: Hits) -> None:
    some: list[int] = []

    def add(number: int, _start: int, end: int, _flags: int, _context: object) -> None:
        some.append(end << HIT_BITS | number)
        if len(some) == HITS_HELD_MAX:
            said.add_all(some)
            some.clear()

    database.scan(data, match_event_handler=add)
    said.add_all(some)
