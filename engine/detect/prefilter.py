"""Where Vectorscan says that a rule or encoded text may be: by a look at a whole document, or at what changed in it.

A hit is one number, its end and then its expression, so that hits sort by place, move by an addition, and a thousand of
them cost little. A document that was made of another one by copying ranges of it has the hits of those ranges, moved.
Only hits that hold a changed byte, or bytes of two ranges, are looked for anew, in the neighbourhood of the change: no
hit that counts is longer than NEAR_BYTES_MAX, and what an expression may ask for around a hit lies beside it. So hits
are the same, however they were found. Where the rules have an expression without such a bound, every document is read
whole.
"""

from __future__ import annotations

from bisect import bisect_left
from itertools import islice
from typing import TYPE_CHECKING

import hyperscan

from gossip.engine.detect.lines import reach_of
from gossip.engine.detect.windows import HIT_BITS, Hits, ProbeTable
from gossip.engine.limits import HITS_HELD_MAX, NEAR_BYTES_MAX
from gossip.engine.rules.compiler import load_database
from gossip.schemas.observer import MATCH, UNOBSERVED, Observer

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gossip.engine.rules.compiler import Program

_EDGE_BYTES = 4
"""More than an expression looks at beside a hit: one byte, and whether the document begins or ends there."""
_MARGIN = NEAR_BYTES_MAX + _EDGE_BYTES
_CARRIED_MIN = 2 * _MARGIN
"""Fewer bytes are not worth leaving out."""

Copy = tuple[int, int, int]
"""(start, start in the base, size) of a range that was copied."""
Zone = tuple[int, int]
"""First and last offset at which a hit may end."""
Carried = tuple[int, int, int]
"""A zone, and what is added to an offset of the base to get that of the result."""


class Prefilter:
    """The database of one program. One instance per thread: it owns its scratch space."""

    def __init__(self, program: Program, observer: Observer = UNOBSERVED) -> None:
        self._scanned = observer.timed(MATCH, _scanned)
        self._table = ProbeTable(program.probes, reach_of(program.plans)[0])
        self._database = load_database(program.database)
        self._near = program.near

    def hits(self, data: bytes) -> list[int] | None:
        """All hits, in order; None where there are more than HITS_HELD_MAX."""
        return [] if self._database is None else self._scanned(self._database, data)

    def streamed(self, data: bytes) -> Hits:
        """What the hits say, however many there are."""
        held = self.hits(data)
        if held is not None:
            return self.read(held)
        said = Hits(self._table)
        some: list[int] = []

        def add(number: int, _start: int, end: int, _flags: int, _context: object) -> None:
            some.append(end << HIT_BITS | number)
            if len(some) == HITS_HELD_MAX:
                said.add_all(some)
                some.clear()

        self._database.scan(data, match_event_handler=add)
        said.add_all(some)
        return said

    def read(self, hits: Iterable[int]) -> Hits:
        """What hits say."""
        said = Hits(self._table)
        said.add_all(hits)
        return said

    def moved(self, data: bytes, known: Sequence[int], zones: list[Zone], carried: list[Carried]) -> list[int] | None:
        """The hits of `data`: those `known` of its base in the carried zones, and what is found in the others."""
        if self._database is None or not self._near:
            return self.hits(data)
        hits: list[int] = []
        for first, last, shift in carried if known else ():
            low = bisect_left(known, (first - shift) << HIT_BITS)
            high = bisect_left(known, (last - shift + 1) << HIT_BITS, low)
            if low < high:
                by = shift << HIT_BITS
                hits += [hit + by for hit in islice(known, low, high)]
        new = self._fresh(data, zones)
        if new is None or len(hits) + len(new) > HITS_HELD_MAX:
            return None
        if new and hits:
            hits += new
            hits.sort()
        return hits or new

    def _fresh(self, data: bytes, zones: list[Zone]) -> list[int] | None:
        """Hits that end in the zones."""
        size = len(data)
        spans = [(max(0, first - _MARGIN), min(size, last + _EDGE_BYTES)) for first, last in zones]
        found = self._scanned(self._database, b"".join([data[low:high] for low, high in spans]))
        if not found:
            return found
        hits: list[int] = []
        at = 0
        for (low, high), (first, last) in zip(spans, zones, strict=True):
            begin = bisect_left(found, (at + first - low) << HIT_BITS)
            end = bisect_left(found, (at + last - low + 1) << HIT_BITS, begin)
            by = (low - at) << HIT_BITS
            hits += [hit + by for hit in found[begin:end]]
            at += high - low
        return hits


def _scanned(database: hyperscan.Database, data: bytes) -> list[int] | None:
    hits: list[int] = []
    append = hits.append

    def add(number: int, _start: int, end: int, _flags: int, _context: object) -> bool | None:
        append(end << HIT_BITS | number)
        return len(hits) > HITS_HELD_MAX or None

    try:
        database.scan(data, match_event_handler=add)
    except hyperscan.ScanTerminated:
        return None
    if len(hits) > 1:
        hits.sort()
    return hits


def neighbourhoods(copies: Iterable[Copy], size: int, base_size: int) -> tuple[list[Zone], list[Carried]]:
    """Where the hits of a result of `size` bytes have to be looked for, and where its base's are also its own.

    `copies` are in the order of the result and do not overlap there.
    """
    zones: list[Zone] = []
    carried: list[Carried] = []
    reached = 0
    for start, source, length in _joined(copies):
        first = 0 if start == source == 0 else start + _MARGIN
        end = start + length
        last = end if end == size and source + length == base_size else end - _EDGE_BYTES
        if last - first >= _CARRIED_MIN:
            if first > reached:
                zones.append((reached, first - 1))
            carried.append((first, last, start - source))
            reached = last + 1
    if reached <= size:
        zones.append((reached, size))
    return zones, carried


def _joined(copies: Iterable[Copy]) -> list[Copy]:
    """Copies of neighbouring ranges in a row are one."""
    joined: list[Copy] = []
    start = source = length = 0
    for copy in copies:
        if length and copy[0] == start + length and copy[1] == source + length:
            length += copy[2]
        else:
            if length:
                joined.append((start, source, length))
            start, source, length = copy
    if length:
        joined.append((start, source, length))
    return joined
