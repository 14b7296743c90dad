"""The records that the PDF extractor and its child process exchange over pipes."""

from __future__ import annotations

import struct
from enum import IntEnum
from typing import IO, NamedTuple

DATA_BYTES_MAX = 64 * 1024 * 1024
"""The content of one record, and one decoded stream of a PDF."""

_NAME_CHARS_MAX = 255
_HEADER = struct.Struct("<BHHI")


class Kind(IntEnum):
    """The content of a record. The label of a problem is its description."""

    DOCUMENT = 0
    TEXT = 1
    FILE = 2
    TABLE = 3
    CUT = 4
    DAMAGED = 5
    ENCRYPTED = 6
    UNSUPPORTED = 7
    END = 8


class Record(NamedTuple):
    """A document for the child, or one piece of its answer."""

    kind: Kind
    label: str = ""
    data: bytes = b""
    name: str = ""


def send(pipe: IO[bytes], record: Record) -> None:
    """Write a record to an unbuffered pipe."""
    label, name = (text[:_NAME_CHARS_MAX].encode("utf-8", "replace") for text in (record.label, record.name))
    for piece in (_HEADER.pack(record.kind, len(label), len(name), len(record.data)) + label + name, record.data):
        rest = memoryview(piece)
        while rest:
            rest = rest[pipe.write(rest) :]


def receive(pipe: IO[bytes]) -> Record | None:
    """Read a record from an unbuffered pipe. Returns None if the pipe is closed before its end, or if it is invalid."""
    try:
        kind, *sizes = _HEADER.unpack(_read(pipe, _HEADER.size))
        label, name, data = (_read(pipe, size) for size in sizes)
        return Record(Kind(kind), label.decode(), data, name.decode())
    except (EOFError, ValueError):
        return None


def _read(pipe: IO[bytes], size: int) -> bytes:
    if size > DATA_BYTES_MAX:
        raise ValueError("the record is too large")
    pieces = []
    while size:
        pieces.append(pipe.read(min(size, 1 << 16)))
        if not pieces[-1]:
            raise EOFError
        size -= len(pieces[-1])
    return b"".join(pieces)
