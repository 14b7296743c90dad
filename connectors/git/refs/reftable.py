"""Refs in reftable files, the default from Git 3.0 on (https://git-scm.com/docs/reftable).

Tables form a stack in which later ones override earlier ones. All refs are needed, so the format's indexes are unused.
"""

from __future__ import annotations

import os
import struct
from typing import TYPE_CHECKING
from zlib import crc32

from gossip.connectors.git.packs.formats import offset_number
from gossip.schemas.errors import PermanentError

if TYPE_CHECKING:
    from collections.abc import Iterator

LISTS_MAX = 20
"""Most attempts to read the stack. A listed table may vanish, because Git compacts them from time to time."""
NAMES_BYTES_MAX = 1 << 28
"""Limit on the total length of a table's ref names. Prefix compression lets a small file expand enormously."""
_HEADER = struct.Struct(">4sIQQ")
_FOOTER_BYTES = 44
"""The size of the footer, not counting the copy of the header with which it begins."""
_HASHES = {b"sha1": 20, b"s256": 32}
_DELETED, _ID, _PEELED, _SYMBOLIC = range(4)

Value = bytes | tuple[bytes]
"""An object id, or a 1-tuple with the target of a symbolic ref."""


def read_tables(folder: bytes) -> dict[bytes, Value]:
    """The value of every ref in a stack of tables. Raises PermanentError and OSError."""
    for left in reversed(range(LISTS_MAX)):
        with open(os.path.join(folder, b"tables.list"), "rb") as file:
            names = file.read().split()
        found: dict[bytes, Value] = {}
        try:
            for name in names:
                _apply(os.path.join(folder, os.path.basename(name)), found)
        except FileNotFoundError:
            if not left:
                raise
        else:
            return found
    raise AssertionError("unreachable")


def _apply(path: bytes, refs: dict[bytes, Value]) -> None:
    """Apply the records of one table to `refs`."""
    with open(path, "rb") as file:
        data = file.read()
    shown, size = os.fsdecode(os.path.basename(path)), 0
    try:
        for name, value in _records(data):
            size += len(name)
            if size > NAMES_BYTES_MAX:
                raise PermanentError(f"{shown}: names of over {NAMES_BYTES_MAX} bytes")
            if value is None:
                refs.pop(name, None)
            else:
                refs[name] = value
    except (IndexError, KeyError, struct.error, ValueError) as err:
        raise PermanentError(f"{shown}: damaged, or no table of refs") from err


def _records(data: bytes) -> Iterator[tuple[bytes, Value | None]]:
    """Yield (name, value) for every ref of a table. The value is None for a deleted ref."""
    signature, packed, _, _ = _HEADER.unpack_from(data)
    version, block_size = packed >> 24, packed & 0xFF_FFFF
    if signature != b"REFT" or version not in (1, 2):
        raise ValueError(signature)
    size = 20 if version == 1 else _HASHES[data[_HEADER.size : _HEADER.size + 4]]
    head = _HEADER.size + 4 * (version - 1)
    start, at, end = 0, head, len(data) - head - _FOOTER_BYTES
    if end < head or data[end : end + head] != data[:head] or crc32(data[end:-4]) != int.from_bytes(data[-4:]):
        raise ValueError(end)
    while at < end and data[at] == ord("r"):
        length = int.from_bytes(data[at + 1 : at + 4])
        after = start + length
        restarts = int.from_bytes(data[after - 2 : after])
        if not at < after - 6 - 3 * restarts < end:
            raise ValueError(length)
        yield from _block(data[at + 4 : after - 2 - 3 * restarts], size)
        # The last block may lack the padding that others have.
        start = at = start + block_size if length < block_size and not data[after] else after


def _block(data: bytes, size: int) -> Iterator[tuple[bytes, Value | None]]:
    at, name = 0, b""
    while at < len(data):
        shared, at = offset_number(data, at)
        rest, at = offset_number(data, at)
        kind, rest = rest & 7, rest >> 3
        name = name[:shared] + data[at : at + rest]
        _, at = offset_number(data, at + rest)
        length = {_DELETED: 0, _ID: size, _PEELED: 2 * size}.get(kind, -1)
        if kind == _SYMBOLIC:
            length, at = offset_number(data, at)
        if length < 0 or at + length > len(data):
            raise ValueError(kind)
        value = data[at : at + length]
        yield name, None if kind == _DELETED else (value,) if kind == _SYMBOLIC else value[:size]
        at += length
