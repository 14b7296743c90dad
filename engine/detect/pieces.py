"""The hits of a document that was made of another one by copying ranges of it.

It has the hits of those ranges, moved. Only hits that hold a changed byte, or bytes of two ranges, are looked for anew,
in the neighbourhood of the change: no hit that counts is longer than NEAR_BYTES_MAX, and what an expression may ask for
around a hit lies beside it. So hits are the same, however they were found.

Copies and pieces are numbers of 64 bits in a row, hits too. A copy is (start, start in the base, size). A piece is
(fresh, first, last, shift): the hits that end from `first` to `last` in the base, or in the neighbourhoods where it is
fresh, are the document's, `shift` bytes further on.
"""

from __future__ import annotations

from array import array
from bisect import bisect_left
from typing import TYPE_CHECKING

from gossip.engine.detect.windows import HIT_BITS
from gossip.engine.limits import NEAR_BYTES_MAX
from gossip.engine.native import in_c

if TYPE_CHECKING:
    from collections.abc import Iterator

Copy = tuple[int, int, int]
EDGE_BYTES = 4
"""More than an expression looks at beside a hit: one byte, and whether the document begins or ends there."""
MARGIN_BYTES = NEAR_BYTES_MAX + EDGE_BYTES


@in_c
def neighbourhoods(data: bytes, copies: bytes, base_size: int, margin: int, edge: int) -> tuple[bytes, bytes]:
    """What has to be searched of a document, joined, and its pieces in their order.

    Raises ValueError unless the copies lie in both documents, and follow one another in this one.
    """
    size = len(data)
    texts: list[bytes] = []
    pieces = array("q")
    reached = joined = 0

    def search_up_to(last: int) -> None:
        nonlocal joined
        low = max(0, reached - margin)
        pieces.extend((1, joined + reached - low, joined + last - low, low - joined))
        texts.append(data[low : last + edge])
        joined += len(texts[-1])

    for start, source, length in _joined(copies, size, base_size):
        end = start + length
        first = 0 if start == source == 0 else start + margin
        last = end if end == size and source + length == base_size else end - edge
        # Less is searched as a part of the neighbourhoods on its sides anyway.
        if last - first >= margin + edge:
            if first > reached:
                search_up_to(first - 1)
            pieces.extend((0, first - start + source, last - start + source, start - source))
            reached = last + 1
    if reached <= size:
        search_up_to(size)
    return b"".join(texts), pieces.tobytes()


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


@in_c
def assembled(pieces: bytes, known: array[int], found: array[int]) -> bytes:
    """The hits of a document in order, given those `known` of its base and those `found` in its neighbourhoods."""
    hits = array("Q")
    numbers = iter(array("q", pieces))
    for fresh, first, last, shift in zip(numbers, numbers, numbers, numbers, strict=True):
        some, by = found if fresh else known, shift << HIT_BITS
        low = bisect_left(some, first << HIT_BITS)
        hits.extend([hit + by for hit in some[low : bisect_left(some, last + 1 << HIT_BITS, low)]])
    return hits.tobytes()
