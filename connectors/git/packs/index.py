"""Memory-mapped pack indexes (versions 1 and 2) and multi-pack indexes (https://git-scm.com/docs/gitformat-pack).

A multi-pack index caches the packs' own indexes in one table, and lists each object in just one pack. Its checksum is
verified, and it is ignored if it is damaged, of an unknown kind or out of date. It also replaces the index of a pack
that has lost its own.
"""

from __future__ import annotations

import mmap
import struct
import sys
from array import array
from bisect import bisect_left
from functools import cached_property
from itertools import pairwise
from typing import TYPE_CHECKING, Protocol

from gossip.connectors.git.packs.formats import SHA1, ObjectFormat
from gossip.connectors.git.packs.mapping import mapped
from gossip.schemas.errors import PermanentError

if TYPE_CHECKING:
    from pathlib import Path

_MAGIC_V2 = b"\xfftOc"
LARGE = 0x8000_0000
"""Flags an offset that does not fit in 31 bits. The other bits are then an index into the table of 64-bit offsets."""
NOWHERE = (1 << 63) - 1
"""The offset for an invalid index into that table. It lies past every pack, so only that one object is lost."""
_NEAR = 24
"""Entries searched on each side of a name's estimated position: about the deviation in a bucket of a few thousand."""
_MIDX_HEADER = struct.Struct(">4sBBBBI")
_CHUNK = struct.Struct(">4sQ")
_MIDX_MAGIC, _MIDX_VERSIONS = b"MIDX", (1, 2)
"""Pack names are sorted in version 1, and in any order in version 2."""
_FANOUT_BYTES = 1024
_PLACE_BYTES = 8


class Index(Protocol):
    """Names and offsets of the objects of one pack. Entries are numbered in name order."""

    path: Path
    count: int

    @property
    def pack_checksum(self) -> bytes | None:
        """The checksum that the pack ends with, None if it is not known."""

    def name(self, entry: int) -> bytes:
        """The raw object id of an entry."""

    def names(self, first: int) -> list[bytes]:
        """Ids that begin with this byte, in order."""

    def find(self, name: bytes) -> int | None:
        """The entry of an object id, None if it is not here. Raises PermanentError."""

    def offset(self, entry: int) -> int:
        """Pack offset of one entry; NOWHERE if it is invalid. Raises PermanentError."""

    def offsets(self) -> array[int]:
        """Pack offsets of all entries, in name order. Raises PermanentError."""

    def crc(self, entry: int) -> int | None:
        """CRC-32 of an entry's stored bytes, header included; None if it is not known."""

    def close(self) -> None:
        """Release what is mapped."""


class PackIndex:
    """Object names and pack offsets of one pack. Entries are numbered in name order."""

    def __init__(self, path: Path, form: ObjectFormat = SHA1) -> None:
        """Raises PermanentError if the file is not a valid index, OSError if it cannot be read."""
        self.path = path
        self._form = form
        self._name_bytes = name_bytes = form.size
        with path.open("rb") as file:
            size = path.stat().st_size
            if size < 1024 + 2 * name_bytes:
                raise PermanentError(f"pack index {path.name}: only {size} bytes long")
            self._map = mapped(file.fileno())
        self._v2 = self._map[:4] == _MAGIC_V2
        if self._v2 and self._map[4:8] != b"\0\0\0\x02":
            raise PermanentError(f"pack index {path.name}: version {self._map[4:8].hex()} is not 1 or 2")
        head = 8 if self._v2 else 0
        fanout = big_endian("I", self._map[head : head + 1024])
        self.count: int = fanout[255]
        self._starts = [0, *fanout]
        self._names_at = head + 1024
        self._stride = name_bytes if self._v2 else name_bytes + 4
        self._name_base = self._names_at + (0 if self._v2 else 4)
        least = head + 1024 + self.count * (name_bytes + (8 if self._v2 else 4)) + 2 * name_bytes
        if size < least or any(a > b for a, b in pairwise(self._starts)):
            raise PermanentError(f"pack index {path.name}: cut short or inconsistent")

    @property
    def mapped(self) -> mmap.mmap | None:
        """The whole file, if it is of version 2."""
        return self._map if self._v2 else None

    def name(self, entry: int) -> bytes:
        """The raw object id of an entry."""
        start = self._name_base + entry * self._stride
        return self._map[start : start + self._name_bytes]

    def names(self, first: int) -> list[bytes]:
        """Ids that begin with this byte, in order."""
        low, high = (self._name_base + entry * self._stride for entry in self._starts[first : first + 2])
        raw = self._map[low:high]
        return [raw[at : at + self._name_bytes] for at in range(0, len(raw), self._stride)]

    def find(self, name: bytes) -> int | None:
        """The entry of an object id, None if it is not here."""
        return find_name(self._map, self._starts, self._name_base, self._stride, name)

    def offsets(self) -> array[int]:
        """Pack offsets of all entries, in name order."""
        if not self._v2:
            raw = self._map[self._names_at : self._names_at + self._stride * self.count]
            return array("Q", (int.from_bytes(raw[i : i + 4], "big") for i in range(0, len(raw), self._stride)))
        start = self._names_at + self.count * (self._name_bytes + 4)
        raw, wide = self._map[start : start + 4 * self.count], bytearray(8 * self.count)
        memoryview(wide).cast("I")[1::2] = memoryview(raw).cast("I")  # avoids a loop in Python
        offsets = big_endian("Q", wide)
        if not raw[::4].isascii():  # some are marked as LARGE
            for entry, value in enumerate(offsets):
                if value & LARGE:
                    offsets[entry] = self._large(value)
        return offsets

    def offset(self, entry: int) -> int:
        """Pack offset of one entry."""
        if not self._v2:
            start = self._names_at + self._stride * entry
            return int.from_bytes(self._map[start : start + 4], "big")
        start = self._names_at + self.count * (self._name_bytes + 4) + 4 * entry
        value = int.from_bytes(self._map[start : start + 4], "big")
        return self._large(value) if value & LARGE else value

    @property
    def pack_checksum(self) -> bytes:
        """The checksum that the pack ends with."""
        return self._map[-2 * self._name_bytes : -self._name_bytes]

    def is_sound(self) -> bool:
        """Whether the index's own checksum is correct. Reads the whole file."""
        with memoryview(self._map) as view, view[: -self._name_bytes] as body:
            return self._form.digest(body) == self._map[-self._name_bytes :]

    def crc(self, entry: int) -> int | None:
        """CRC-32 of an entry's stored bytes, header included; None for version 1."""
        if not self._v2:
            return None
        start = self._names_at + self._name_bytes * self.count + 4 * entry
        return int.from_bytes(self._map[start : start + 4], "big")

    def _large(self, value: int) -> int:
        """The 64-bit offset that a 32-bit one refers to."""
        at = self._names_at + self.count * (self._name_bytes + 8) + 8 * (value & ~LARGE)
        if at + 8 > len(self._map) - 2 * self._name_bytes:
            return NOWHERE
        return int.from_bytes(self._map[at : at + 8], "big")

    def close(self) -> None:
        """Release the map."""
        self._map.close()


def find_name(data: mmap.mmap, starts: list[int], base: int, stride: int, name: bytes) -> int | None:
    """The row of `name` in a sorted table at `base` with rows of `stride` bytes, or None. `starts` is the fan-out."""
    low, high, size = starts[name[0]], starts[name[0] + 1], len(name)
    # Ids are evenly distributed, so their second to fourth bytes predict the position in the bucket.
    if high - low > 4 * _NEAR:
        guess = low + ((high - low) * int.from_bytes(name[1:4], "big") >> 24)
        at = data.find(name, base + max(low, guess - _NEAR) * stride, base + min(high, guess + _NEAR) * stride)
        if at >= 0 and (at - base) % stride == 0:
            return (at - base) // stride
    while low < high:
        middle = (low + high) >> 1
        start = base + middle * stride
        found = data[start : start + size]
        if found < name:
            low = middle + 1
        elif found == name:
            return middle
        else:
            high = middle
    return None


def big_endian(code: str, raw: bytes | bytearray) -> array[int]:
    """An array of the big-endian numbers in `raw`. Raises ValueError if the last one is incomplete."""
    values: array[int] = array(code)
    values.frombytes(raw)
    if sys.byteorder == "little":
        values.byteswap()
    return values


class MultiPackIndex:
    """Objects of many packs, in name order."""

    def __init__(self, path: Path, form: ObjectFormat = SHA1) -> None:
        """Raises PermanentError if the file is not a valid index, OSError if it cannot be read."""
        self.path = path
        self._name_bytes = name_bytes = form.size
        with path.open("rb") as file:
            if path.stat().st_size < _MIDX_HEADER.size + _CHUNK.size + name_bytes:
                raise self._error("cut short")
            self._map = mapped(file.fileno())
        data = self._map
        signature, version, kind, chunks, bases, packs = _MIDX_HEADER.unpack_from(data)
        if (signature, kind, bases) != (_MIDX_MAGIC, form.number, 0) or version not in _MIDX_VERSIONS:
            raise self._error(f"not one of version 1 or 2 with {form.name}")
        with memoryview(data) as view, view[:-name_bytes] as body:
            if form.digest(body) != data[-name_bytes:]:
                raise self._error("its checksum does not fit its content")
        parts = self._chunks(chunks)
        raw = data[slice(*parts.get(b"OIDF", (0, 0)))]
        if len(raw) != _FANOUT_BYTES:
            raise self._error("no fan-out")
        fanout = big_endian("I", raw)
        self.count: int = fanout[255]
        self.starts = [0, *fanout]
        self.names_at, names_end = parts.get(b"OIDL", (0, 0))
        self._places_at, places_end = parts.get(b"OOFF", (0, 0))
        self._large_at, self._large_end = parts.get(b"LOFF", (0, 0))
        names = data[slice(*parts.get(b"PNAM", (0, 0)))].split(b"\0")[:packs]
        self.packs = [name.decode("ascii", "replace").removesuffix(".idx") for name in names]
        """Names of the pack files, without an extension."""
        if (
            names_end - self.names_at != name_bytes * self.count
            or places_end - self._places_at != _PLACE_BYTES * self.count
            or len(self.packs) != packs
            or any(a > b for a, b in pairwise(self.starts))
        ):
            raise self._error("its tables are inconsistent")

    def _error(self, why: str) -> PermanentError:
        return PermanentError(f"multi-pack index {self.path}: {why}")

    def _chunks(self, count: int) -> dict[bytes, tuple[int, int]]:
        if len(self._map) < _MIDX_HEADER.size + (count + 1) * _CHUNK.size + self._name_bytes:
            raise self._error("cut short")
        marks = [_CHUNK.unpack_from(self._map, _MIDX_HEADER.size + number * _CHUNK.size) for number in range(count + 1)]
        if any(not 0 < start <= end <= len(self._map) - self._name_bytes for (_, start), (_, end) in pairwise(marks)):
            raise self._error("its tables lie outside")
        return {name: (start, end) for (name, start), (_, end) in pairwise(marks)}

    def name(self, entry: int) -> bytes:
        """The raw object id of an entry."""
        start = self.names_at + self._name_bytes * entry
        return self._map[start : start + self._name_bytes]

    def entry(self, name: bytes) -> int | None:
        """The entry of an object id, None if it is not here."""
        return find_name(self._map, self.starts, self.names_at, self._name_bytes, name)

    def place(self, entry: int) -> tuple[int, int]:
        """(number of the pack, offset in it) of an entry."""
        start = self._places_at + _PLACE_BYTES * entry
        pack, offset = struct.unpack_from(">II", self._map, start)
        if offset & LARGE and self._large_at:
            at = self._large_at + 8 * (offset & ~LARGE)
            offset = int.from_bytes(self._map[at : at + 8], "big") if at + 8 <= self._large_end else NOWHERE
        return pack, offset

    def find(self, name: bytes) -> tuple[int, int] | None:
        """(number of the pack, offset in it) of an object id, None if it is not here."""
        entry = self.entry(name)
        return None if entry is None else self.place(entry)

    @cached_property
    def entries_of(self) -> list[array[int]]:
        """The entry numbers of each pack, in ascending order."""
        found: list[array[int]] = [array("I") for _ in self.packs]
        for entry in range(self.count):
            pack, _ = self.place(entry)
            if pack >= len(found):
                raise self._error("an object lies in a pack that it does not name")
            found[pack].append(entry)
        return found

    def close(self) -> None:
        """Release the map."""
        self._map.close()


class PartIndex:
    """An `Index` of one pack, taken from a multi-pack index. It lacks objects that are listed under another pack."""

    pack_checksum = None

    def __init__(self, multi: MultiPackIndex, number: int) -> None:
        """Raises PermanentError."""
        self.path = multi.path
        self._multi = multi
        self._number = number
        self._entries = multi.entries_of[number]
        self.count = len(self._entries)

    def name(self, entry: int) -> bytes:
        """The raw object id of an entry."""
        return self._multi.name(self._entries[entry])

    def names(self, first: int) -> list[bytes]:
        """Ids that begin with this byte, in order."""
        low, high = (bisect_left(self._entries, start) for start in self._multi.starts[first : first + 2])
        return [self._multi.name(entry) for entry in self._entries[low:high]]

    def find(self, name: bytes) -> int | None:
        """The entry of an object id, None if it is not here."""
        found = self._multi.entry(name)
        if found is None or self._multi.place(found)[0] != self._number:
            return None
        return bisect_left(self._entries, found)

    def offsets(self) -> array[int]:
        """Pack offsets of all entries, in name order."""
        return array("Q", map(self.offset, range(self.count)))

    def offset(self, entry: int) -> int:
        """Pack offset of one entry."""
        return self._multi.place(self._entries[entry])[1]

    def crc(self, entry: int) -> int | None:
        """None: a multi-pack index has no CRCs."""
        return None

    def close(self) -> None:
        """The multi-pack index stays open: other packs use it."""
