"""Deltas: what they make, and what they copy (https://git-scm.com/docs/pack-format#_deltified_representation)."""

from __future__ import annotations

from array import array
from functools import cache
from importlib import import_module
from itertools import chain
from typing import TYPE_CHECKING

from gossip.connectors.git.native import in_c

if TYPE_CHECKING:
    from types import ModuleType

_COPY_BYTES_DEFAULT = 0x10000
_SIZE_BYTES_MAX = 9
"""Longer numbers are refused before they are read: adding up a million of their bytes takes for ever."""


def sizes_of(delta: bytes) -> tuple[int, int] | None:
    """(size of the result, where the instructions begin); None unless a delta begins with two sizes."""
    at = size = 0
    for _ in range(2):  # that of the base comes first
        size = shift = 0
        for byte in delta[at : at + _SIZE_BYTES_MAX]:
            size |= (byte & 0x7F) << shift
            shift += 7
            at += 1
            if not byte & 0x80:
                break
        else:
            return None
    return size, at


@in_c
def patched(base: bytes, delta: bytes, most: int) -> bytes | None:
    """What a delta makes of its base; None if it does not fit, or makes more than `most` bytes."""
    sizes = sizes_of(delta)
    if sizes is None or sizes[0] > most:
        return None
    try:
        return b"".join(_dulwich().apply_delta(base, delta))
    except Exception:  # dulwich's compiled module raises its own, and plain errors for odd input
        return None


@cache
def _dulwich() -> ModuleType:
    """Loaded when it is needed: with the C implementation it never is."""
    return import_module("dulwich._pack")


@in_c
def copied(delta: bytes, size: int) -> bytes:
    """`copies_of`, as numbers of 64 bits in a row."""
    return array("q", chain.from_iterable(copies_of(delta, size))).tobytes()


def copies_of(delta: bytes, size: int) -> list[tuple[int, int, int]]:
    """(start in the result, start in the base, size) of every copied range, in order.

    They end before one that is cut short, or lies past the `size` of the result. Everything between them is inserted.
    """
    sizes = sizes_of(delta)
    if sizes is None:
        return []
    at, end = sizes[1], len(delta)
    delta += bytes(7)  # so that an instruction that is cut short can be read to its end
    copies: list[tuple[int, int, int]] = []
    add = copies.append
    position = 0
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
        if at > end or position + length > size:
            break
        add((position, source, length))
        position += length
    return copies
