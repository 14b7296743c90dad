"""The hits of a document, with as little of it shown to Vectorscan as will do.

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
from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.detect.windows import HIT_BITS
from gossip.engine.limits import HITS_HELD_MAX, LINE_MEMORY_BYTES, LINED_BREAKS_MAX, NEAR_BYTES_MAX
from gossip.engine.native import in_c

if TYPE_CHECKING:
    from collections.abc import Iterator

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
