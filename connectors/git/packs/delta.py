"""Applying deltas and listing their copies (https://git-scm.com/docs/pack-format#_deltified_representation)."""

from __future__ import annotations

from array import array
from functools import cache
from importlib import import_module
from itertools import chain
from typing import TYPE_CHECKING

from gossip.connectors.git.native import in_c
from gossip.schemas.errors import Interruption

if TYPE_CHECKING:
    from types import ModuleType

_COPY_BYTES_DEFAULT = 0x10000
_SIZE_BYTES_MAX = 9
"""Longer size fields are rejected unread: decoding one of a million bytes would be extremely slow."""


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
    """The result of applying a delta; None if it does not fit `base` or would exceed `most` bytes."""
    sizes = sizes_of(delta)
    if sizes is None or sizes[0] > most:
        return None
    try:
        return b"".join(_dulwich().apply_delta(base, delta))
    except Interruption:
        raise
    except Exception:  # dulwich's compiled module raises its own, and plain errors for odd input
        return None


@cache
def _dulwich() -> ModuleType:
    """Dulwich's delta module, imported on first use. The C implementation does not need it."""
    return import_module("dulwich._pack")


@in_c
def copied(delta: bytes, size: int) -> bytes:
    """The result of `copies_of`, flattened into 64-bit integers."""
    return array("q", chain.from_iterable(copies_of(delta, size))).tobytes()


def copies_of(delta: bytes, size: int) -> list[tuple[int, int, int]]:
    """(start in the result, start in the base, size) of every copied range, in order. The gaps are insertions.

    The list stops before a copy that is truncated or reaches past the result's `size`.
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
