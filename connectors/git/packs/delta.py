"""What a delta copies from its base (https://git-scm.com/docs/pack-format#_deltified_representation)."""

from __future__ import annotations

from array import array
from itertools import chain

from gossip.connectors.git.native import in_c

_COPY_BYTES_DEFAULT = 0x10000


@in_c
def copied(delta: bytes, size: int) -> bytes:
    """`copies_of`, as numbers of 64 bits in a row."""
    return array("q", chain.from_iterable(copies_of(delta, size))).tobytes()


def copies_of(delta: bytes, size: int) -> list[tuple[int, int, int]]:
    """(start in the result, start in the base, size) of every copied range, in order.

    The delta must be one that was applied, with a result of `size` bytes. Everything between the ranges it inserts.
    """
    at = 0
    for _ in range(2):  # the sizes of the base and of the result
        while delta[at] & 0x80:
            at += 1
        at += 1
    copies: list[tuple[int, int, int]] = []
    add = copies.append
    position, end = 0, len(delta)
    while at < end:
        op = delta[at]
        at += 1
        if not op & 0x80:
            at += op
            position += op
            continue
        source = length = 0
        if op & 0x01:
            source = delta[at]
            at += 1
        if op & 0x02:
            source |= delta[at] << 8
            at += 1
        if op & 0x04:
            source |= delta[at] << 16
            at += 1
        if op & 0x08:
            source |= delta[at] << 24
            at += 1
        if op & 0x10:
            length = delta[at]
            at += 1
        if op & 0x20:
            length |= delta[at] << 8
            at += 1
        if op & 0x40:
            length |= delta[at] << 16
            at += 1
        length = length or _COPY_BYTES_DEFAULT
        add((position, source, length))
        position += length
    # A last one past the end of the base is passed over where deltas are applied.
    return copies if position <= size or not copies or sum(copies[-1][::2]) <= size else copies[:-1]
