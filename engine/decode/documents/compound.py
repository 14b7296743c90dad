"""Bounded access to the storages and streams of a compound file ([MS-CFB]), and helpers for the formats in it."""

from __future__ import annotations

import struct
from io import BytesIO
from typing import Any

import olefile

from gossip.engine.decode.documents.parts import Output, printable_runs
from gossip.engine.decode.encodings import wide_strings

_HEADER_FAT_SECTORS = 109
"""Sectors of the allocation table that the header itself lists."""


class _File(olefile.OleFileIO):  # type: ignore[misc]
    """A compound file whose streams together cannot be much longer than the file, even if their sectors overlap."""

    def __init__(self, data: bytes, out: Output) -> None:
        super().__init__(BytesIO(data))
        self.root.size = min(self.root.size, len(data))
        self._out = out
        self._size = len(data)
        self._room = 3 * len(data)

    def _check_duplicate_stream(self, first_sect: int, minifat: bool = False) -> None:  # noqa: FBT001, FBT002
        """Skip a check that takes quadratic time."""

    def read(self, entry: Any) -> bytes:
        """Return as much of a stream as the file holds. `openstream` would search the directory for each stream."""
        size = min(entry.size, max(self._size, self.minisectorcutoff))
        self._room -= size
        if self._room < 0:
            self._out.stop()
        return bytes(self._open(entry.isectStart, size).getvalue()) if size else b""


class Storage:
    """A folder of a compound file. Names are in lower case, because the format ignores case."""

    def __init__(self, file: _File, entry: Any) -> None:
        """Use `open_compound` to get the root."""
        self.name: str = entry.name
        self.complete = True
        """False once a stream was shorter than the directory says."""
        self._file = file
        self._entry = entry
        self._streams = {kid.name.lower(): kid for kid in entry.kids if kid.entry_type == olefile.STGTY_STREAM}
        self._unread = dict(self._streams)

    def __contains__(self, name: str) -> bool:
        """Whether there is a stream of this name."""
        return name in self._streams

    def storages(self) -> list[Storage]:
        """Return the storages in this one."""
        return [Storage(self._file, kid) for kid in self._entry.kids if kid.entry_type == olefile.STGTY_STORAGE]

    def unread(self) -> dict[str, str]:
        """Return the streams that nobody has taken: each name in lower case, with its own spelling."""
        return {name: entry.name for name, entry in self._unread.items()}

    def peek(self, name: str) -> bytes:
        """Return a stream, or nothing if it is missing."""
        entry = self._streams.get(name)
        if entry is None:
            return b""
        data = self._file.read(entry)
        self.complete = self.complete and len(data) == entry.size
        return data

    def take(self, name: str) -> bytes:
        """Return a stream as `peek` does, and mark it as read."""
        self._unread.pop(name, None)
        return self.peek(name)

    def put_back(self) -> None:
        """Mark all streams as unread."""
        self._unread = dict(self._streams)


def open_compound(data: bytes, out: Output) -> Storage:
    """Return the root storage. Raises OSError, ValueError or struct.error if the file's structure is damaged."""
    # olefile trusts these counts, and follows a circular chain of sectors for as long as they say.
    shift, mini_shift, fat_sectors, mini_fat_sectors = struct.unpack_from("<HH10xI16xI", data, 30)
    if shift not in {9, 12} or mini_shift != 6:
        raise ValueError("unknown size of sectors")
    sectors = len(data) >> shift
    if fat_sectors > _HEADER_FAT_SECTORS + (sectors >> (shift - 3)) or mini_fat_sectors > sectors:
        raise ValueError("more sectors than the file has")
    file = _File(data, out)
    return Storage(file, file.root)


def strings(data: bytes) -> bytes:
    """Return the ASCII and UTF-16 strings of binary data, one on each line."""
    return printable_runs(data) + b"".join(wide_strings().chunks((data,)))
