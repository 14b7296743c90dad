"""The Vectorscan prefilter: finds the positions where a rule or an encoding may match, searching as little as possible.

A hit is one integer, made of its end offset and the number of its expression, so hits are compact, sort by position and
are shifted by an addition.

A document that copies ranges from a base document inherits their hits, shifted. Only the zones around changes are
searched again, for hits that contain a changed byte or span two ranges. This works because no relevant hit is longer
than NEAR_BYTES_MAX and assertions read only adjacent bytes. If any expression has unbounded hits, every document is
searched whole.

Nearly all expressions match at most LINED_BREAKS_MAX line breaks, and these have their own database. Its hits in a line
depend only on that line and that many lines before it, and most lines have been seen before, in this document or
another. The C implementation caches their hits; in Python the cache would be slower than the search. Where few lines
repeat, as in most trees, it is slower in C too, so documents without a base may bypass it (see `_Payoff`).

A program that is combined from others has several databases of each kind. Their hits are renumbered or dropped as they
are reported, so the line cache and all later steps see one program.
"""

from __future__ import annotations

import mmap
import os
from array import array
from bisect import bisect_left
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

import hyperscan

from gossip.engine.detect.windows import HIT_BITS, Hits, hit_collector
from gossip.engine.limits import HITS_HELD_MAX, LINE_MEMORY_BYTES, LINED_BREAKS_MAX, NEAR_BYTES_MAX
from gossip.engine.native import in_c
from gossip.engine.rules.databases import load_database
from gossip.schemas.observer import MATCH, UNOBSERVED, Observer

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gossip.engine.rules.program import Program

Copy = tuple[int, int, int]
"""(start, start in the base, size) of a range that was copied."""
Zone = tuple[int, int]
"""First and last offset at which a hit may end."""
Scan = Callable[[bytes], "array[int] | None"]
"""Returns the sorted hits of one kind of database in a text, or None if there are too many."""
_KEY_BYTES = 48
_TRIAL_BYTES = 512 * 1024
_BYPASS_BYTES_MIN, _BYPASS_BYTES_MAX = 4 * 1024 * 1024, 32 * 1024 * 1024

_NO_HITS = array("Q")


class Bounds(NamedTuple):
    """The limits on hits that a search relies on."""

    margin: int = NEAR_BYTES_MAX + 4
    """More bytes than a hit can span, including the context that its expression reads before it."""
    edge: int = 4
    """More bytes than an expression reads after a hit."""
    breaks: int = LINED_BREAKS_MAX
    hits: int = HITS_HELD_MAX


class Searcher(NamedTuple):
    """The scan functions of a program's two databases (either may be None), and the line cache of the first."""

    lined: Scan | None
    other: Scan | None
    memory: mmap.mmap
    bounds: Bounds


def line_memory(size: int = LINE_MEMORY_BYTES) -> mmap.mmap:
    """Return an empty line cache. It begins with a random hash key, so that input cannot be crafted to collide."""
    memory = mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE)
    memory.write(os.urandom(_KEY_BYTES))
    return memory


@in_c
def searched(searcher: Searcher, data: bytes, known: array[int], copies: bytes, base_size: int) -> bytes | None:
    """Return the sorted hits of a document as 64-bit integers, or None if there are too many.

    `known` holds the hits of the base, and `copies` the packed `Copy` triples in the order of the document. Raises
    ValueError for an invalid copy.
    """
    size, (margin, edge, _, most) = len(data), searcher.bounds
    hits: list[int] = []
    zones: list[Zone] = []
    reached = 1
    for start, source, length in list(_joined(copies, size, base_size)):
        end = start + length
        first = 0 if start == source == 0 else start + margin
        last = end if end == size and source + length == base_size else end - edge
        # A shorter range would be searched anyway, as part of the zones on either side.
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
    """Return the hits shifted by `shift`, keeping those that then end from `first` to `last` inclusive."""
    low = bisect_left(hits, first - shift << HIT_BITS)
    high = bisect_left(hits, last - shift + 1 << HIT_BITS, low)
    return [hit + (shift << HIT_BITS) for hit in hits[low:high]]


def _joined(copies: bytes, size: int, base_size: int) -> Iterator[Copy]:
    """Validate and yield the copies, merging those that are adjacent in both documents."""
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


class _Payoff:
    """Decides whether documents are searched through the line cache, by how much it has spared recently.

    The cache costs half as much as the search. If it spares less than a third of a trial's bytes, it is bypassed for a
    while, which doubles with each failed trial.
    """

    def __init__(self) -> None:
        self.searched = 0
        """The bytes that the cache has passed on to Vectorscan."""
        self._tried = self._missed = self._bypassed = 0
        self._pause = _BYPASS_BYTES_MIN

    def bypasses(self, size: int) -> bool:
        """Whether the next document, of this size, bypasses the cache. One that outlasts the pause is a trial."""
        self._bypassed = max(0, self._bypassed - size)
        return self._bypassed > 0

    def note(self, size: int, missed: int) -> None:
        """Count a document that went through the cache, and the bytes of it that had to be searched."""
        self._tried += size
        self._missed += missed
        if self._tried < _TRIAL_BYTES:
            return
        if 3 * self._missed > 2 * self._tried:
            self._bypassed, self._pause = self._pause, min(2 * self._pause, _BYPASS_BYTES_MAX)
        else:
            self._pause = _BYPASS_BYTES_MIN
        self._tried = self._missed = 0

    def scan(self, group: Sequence[_Database], data: bytes) -> array[int] | None:
        """Search the lines that the cache does not have."""
        self.searched += len(data)
        return _scanned(group, data)


class Prefilter:
    """The databases of one program. One instance per thread: it owns their scratch spaces."""

    def __init__(self, program: Program, observer: Observer = UNOBSERVED) -> None:
        self._scanned = observer.timed(MATCH, _scanned)
        self._stream = observer.timed(MATCH, _stream)
        self._probes = program.probes
        parts = program.parts or ((program.database, program.other, None),)
        lined = [_Database(loaded, numbers) for data, _, numbers in parts if (loaded := load_database(data))]
        other = [_Database(loaded, numbers) for _, data, numbers in parts if (loaded := load_database(data))]
        self._groups = [group for group in (lined, other) if group]
        self._all, self._payoff = lined + other, _Payoff()
        scans = partial(self._payoff.scan, lined) if lined else None, partial(_scanned, other) if other else None
        self._searcher = Searcher(*scans, line_memory(), Bounds())
        self._near = program.near

    def quiet(self, data: bytes) -> bool:
        """Whether there is no hit."""
        return all(self._scanned(group, data) is _NO_HITS for group in self._groups)

    def search(
        self, data: bytes, known: array[int] = _NO_HITS, copies: bytes = b"", size: int = 0
    ) -> array[int] | None:
        """Return all hits in order, or None if there are more than HITS_HELD_MAX. See `searched`."""
        payoff, before = self._payoff, self._payoff.searched
        if not size and payoff.bypasses(len(data)):
            return _scanned(self._all, data)
        hits = searched(self._searcher, data, known, copies if self._near else b"", size)
        if not size:
            payoff.note(len(data), payoff.searched - before)
        return None if hits is None else array("Q", hits)

    def streamed(self, data: bytes) -> Hits:
        """Search every byte and return the grouped hits, however many there are."""
        grouped = Hits(self._probes)
        for group in self._groups:
            self._stream(group, data, grouped)
        return grouped

    def read(self, hits: array[int]) -> Hits:
        """Group hits into those of rules and those of encodings."""
        grouped = Hits(self._probes)
        grouped.add_all(hits)
        return grouped


class _Database:
    """A loaded database, and the callback that adds each of its hits to a list. See `Part` for `numbers`."""

    __slots__ = ("add", "numbers", "scan")

    def __init__(self, database: hyperscan.Database, numbers: Sequence[int] | None) -> None:
        self.scan, self.numbers = database.scan, numbers
        self.add = hit_collector(numbers, HITS_HELD_MAX, lambda _hits: True)


def _scanned(group: Sequence[_Database], data: bytes) -> array[int] | None:
    hits: list[int] = []
    try:
        for database in group:
            database.scan(data, database.add, 0, hits)
    except hyperscan.ScanTerminated:
        return None
    return array("Q", sorted(hits)) if hits else _NO_HITS


def _stream(group: Sequence[_Database], data: bytes, grouped: Hits) -> None:
    """Add the hits of a text, which may be too many to hold as a list. `grouped` needs them in the order of their ends.

    So those of the small databases, which follow the first one, are packed and then merged into the hits of the first.
    """
    waiting = array("Q")
    for database in group[1:]:
        _in_batches(database, data, waiting.extend)
    if len(group) > 2:
        waiting = array("Q", sorted(waiting))
    taken = 0

    def merge(batch: array[int]) -> None:
        nonlocal taken
        start, taken = taken, bisect_left(waiting, batch[-1], taken)
        grouped.add_all(array("Q", sorted(batch + waiting[start:taken])) if taken > start else batch)

    _in_batches(group[0], data, merge)
    grouped.add_all(waiting[taken:])


def _in_batches(database: _Database, data: bytes, take: Callable[[array[int]], None]) -> None:
    def flush(hits: list[int]) -> None:
        take(array("Q", sorted(hits)))
        hits.clear()

    batch: list[int] = []
    database.scan(data, hit_collector(database.numbers, HITS_HELD_MAX, flush), 0, batch)
    if batch:
        flush(batch)
