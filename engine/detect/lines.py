"""The lines in which rules with a scorer are confirmed.

Names such as `key` are in every other line of a source file, and nearly never is there a secret behind them. So these
rules are asked together, for few lines at a time, and lines that held nothing for them are remembered by their text:
files have most of them in common with their other versions, and with each other.
"""

from __future__ import annotations

from array import array
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.detect.windows import HIT_BITS, HIT_MASK
from gossip.engine.limits import SCORED_BYTES_MAX
from gossip.engine.native import in_c

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gossip.engine.rules.compiler import RulePlan

Block = tuple[int, int, bool, set[int]]
"""Some lines that hold hits, and all matches to which these belong: their half-open bytes, whether they are whole, and
the probes that were hit. Whole lines do not end where the document does: what is found there depends on nothing else.
"""


class Reach(NamedTuple):
    """The most line breaks that a match of these rules has before the end of a hit, and after it; the most bytes."""

    before: int
    after: int
    most: int = SCORED_BYTES_MAX


def reach_of(plans: Sequence[RulePlan]) -> tuple[frozenset[int], Reach]:
    """The rules, by index, that are asked line by line, and how far their matches reach."""
    found = {rule: plan.breaks for rule, plan in enumerate(plans) if plan.breaks is not None and not plan.everywhere}
    before, after = (max((each[side] for each in found.values()), default=0) for side in (0, 1))
    return frozenset(found), Reach(before, after)


@in_c
def sifted(
    data: bytes, hits: array[int], lined: bytes, reach: Reach, quiet: dict[bytes, int]
) -> tuple[bytes, list[Block], int]:
    """The hits of other rules, the blocks that are not known to be quiet, and the sum of what is known of the others.

    `lined` is not 0 at the probes of rules that are asked line by line. Lines are quiet where `quiet` has a count of at
    least 0 for their text. Raises ValueError.
    """
    if any(one > other for one, other in pairwise(hits)) or (hits and hits[-1] >> HIT_BITS > len(data)):
        raise ValueError("hits are out of order, or outside of their document")
    ours, others = array("Q"), array("Q")
    for hit in hits:
        (ours if hit & HIT_MASK < len(lined) and lined[hit & HIT_MASK] else others).append(hit)
    blocks, rejected = [], 0
    for block in _blocks(data, ours, reach):
        known = quiet.get(data[block[0] : block[1]], -1) if block[2] else -1
        if known < 0:
            blocks.append(block)
        else:
            rejected += known
    return others.tobytes(), blocks, rejected


def _blocks(data: bytes, hits: Sequence[int], reach: Reach) -> Iterator[Block]:
    """The blocks of hits in order; disjoint, ascending.

    Each match lies in the window of one of its hits, and windows that overlap are in one block: so confirming block by
    block finds what one pass over the whole document would find.
    """
    size, find, rfind = len(data), data.find, data.rfind
    low = high = line_end = -1
    whole = True
    probes: set[int] = set()
    before, after, most = range(reach.before + 1), range(reach.after), reach.most
    for hit in hits:
        end = hit >> HIT_BITS
        if end > line_end:
            floor, ceiling = max(0, end - most), min(size, end + most)
            start = end
            for _ in before:
                start = rfind(b"\n", floor, start) if start >= 0 else start
            stop = own = find(b"\n", end, ceiling)
            for _ in after:
                stop = find(b"\n", stop + 1, ceiling) if stop >= 0 else stop
            complete = (start >= 0 or not floor) and stop >= 0
            # Else the window of the next hit may reach further, although it is on the same line.
            line_end = own if complete else -1
            start, stop = start + 1 if start >= 0 else floor, stop + 1 if stop >= 0 else ceiling
            if start >= high:
                if probes:
                    yield low, high, whole, probes
                low, whole, probes = start, True, set()
            high, whole = stop, whole and complete
        probes.add(hit & HIT_MASK)
    if probes:
        yield low, high, whole, probes
