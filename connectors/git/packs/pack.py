"""Packs: entry headers, inflation, deltas. Positions are byte offsets in the pack file."""

from __future__ import annotations

import mmap
import sys
import zlib as strict_zlib
from typing import TYPE_CHECKING, Any, NamedTuple, cast

from gossip.connectors.git.native import in_c
from gossip.connectors.git.packs.delta import patched, sizes_of
from gossip.connectors.git.packs.formats import SHA1, ObjectFormat
from gossip.connectors.git.packs.mapping import mapped
from gossip.schemas.errors import PermanentError

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

try:
    from isal import isal_zlib as zlib
except ImportError:  # no wheel for this platform: correct, only slower
    import zlib  # type: ignore[no-redef]

_InflateError = cast("type[Exception]", zlib.error)  # the stub says that it is an instance

COMMIT, TREE, BLOB, TAG, OFS_DELTA, REF_DELTA = 1, 2, 3, 4, 6, 7
_KINDS = frozenset((COMMIT, TREE, BLOB, TAG))
_HEADER_BYTES = 12
_DONTNEED: int | None = getattr(mmap, "MADV_DONTNEED", None) if sys.platform == "linux" else None
"""Used only on Linux, since its meaning differs elsewhere."""
_PAGES_KEPT_BYTES = 64 << 20
"""Packs up to this size keep their pages: the memory saved would not be worth faulting them in again."""
_SIZE_MAX = (1 << 63) - 1
_SHIFT_MAX = 63
"""Longer size fields are rejected unread: decoding one of a million bytes would be extremely slow."""
OBJECT_BYTES_MAX = 1 << 30
"""Size limit for objects and deltas held in memory. Larger blobs are read only if they can be streamed."""
STREAM_CHUNK_BYTES = 1 << 20
_AT_ONCE_BYTES = 1 << 14
"""Compressed data up to this size is inflated in one call. At worst it expands a thousandfold."""
_SMALL_BYTES = 1 << 11
"""Stored entries up to this size go to `entry_data`. For larger ones, ISA-L's set-up cost pays off."""
_SLACK_BYTES = 1 << 10
"""Bytes by which compressed data may be longer than its content."""


class TooLargeError(PermanentError):
    """The object is over OBJECT_BYTES_MAX, and cannot be streamed."""


def loss_kind(err: PermanentError) -> str:
    """The loss kind for an error raised while reading an object."""
    return "too-large" if isinstance(err, TooLargeError) else "damaged-object"


class Entry(NamedTuple):
    """One object's header."""

    kind: int
    size: int
    """Inflated bytes: the object's, or its delta's."""
    data: int
    """The offset of the compressed data."""
    base: int
    """OFS_DELTA: the base's offset; else 0. REF_DELTA: the base's id lies before `data`."""


def header_at(data: mmap.mmap | bytes, name_bytes: int, offset: int) -> tuple[int, int, int, int]:
    """The fields of the `Entry` at `offset`. Raises PermanentError if the header is invalid."""
    try:
        byte = data[offset]
        at = offset + 1
        kind, size, base = byte >> 4 & 7, byte & 15, 0
        shift = 4
        while byte & 0x80 and shift < _SHIFT_MAX:
            byte = data[at]
            size |= (byte & 0x7F) << shift
            shift += 7
            at += 1
        if byte & 0x80 or size > _SIZE_MAX:
            raise PermanentError(f"impossible size at {offset}")
        if kind == OFS_DELTA:
            byte = data[at]
            at += 1
            distance = byte & 0x7F
            while byte & 0x80 and distance <= offset:
                byte = data[at]
                distance = ((distance + 1) << 7) | (byte & 0x7F)
                at += 1
            if byte & 0x80 or distance > offset:
                raise PermanentError(f"impossible base at {offset}")
            base = offset - distance
        elif kind == REF_DELTA:
            at += name_bytes
        elif kind not in _KINDS:
            raise PermanentError(f"object kind {kind} at {offset}")
    except IndexError:
        at = len(data) + 1
    if at > len(data) - name_bytes:
        raise PermanentError(f"header at {offset} runs past the end")
    return kind, size, at, base


@in_c
def entry_data(data: mmap.mmap | bytes, name_bytes: int, offset: int, end: int, most: int) -> bytes | None:
    """The inflated data of the entry from `offset` to `end`; None if it is damaged, or has more than `most` bytes."""
    inflater = strict_zlib.decompressobj()  # ISA-L accepts some streams that the format forbids
    try:
        _, size, start, _ = header_at(data, name_bytes, offset)
        if size > most:
            return None
        made = inflater.decompress(data[start:end], size + 1)
    except (PermanentError, strict_zlib.error):
        return None
    return made if inflater.eof and len(made) == size else None


class Pack:
    """One pack file, mapped. Not thread-safe to close while in use."""

    def __init__(self, path: Path, form: ObjectFormat = SHA1) -> None:
        """Raises PermanentError if the file is not a pack, OSError if it cannot be read."""
        self.path = path
        self.form = form
        with path.open("rb") as file:
            try:
                self.map = mapped(file.fileno())
            except ValueError as err:
                raise PermanentError(f"pack {path.name}: empty file") from err
        if len(self.map) < _HEADER_BYTES + form.size:
            raise PermanentError(f"pack {path.name}: only {len(self.map)} bytes long")
        if self.map[:4] != b"PACK" or self.map[4:8] not in (b"\0\0\0\x02", b"\0\0\0\x03"):
            raise PermanentError(f"pack {path.name}: not a pack of version 2 or 3")
        self.end = len(self.map) - form.size
        self.count = int.from_bytes(self.map[8:12], "big")
        """The number of objects according to the pack's header."""
        self._view = memoryview(self.map)

    def entry(self, offset: int) -> Entry:
        """The header at an offset. Raises PermanentError if it is invalid."""
        try:
            return Entry(*header_at(self.map, self.form.size, offset))
        except PermanentError as err:
            raise PermanentError(f"pack {self.path.name}: {err}") from None

    @property
    def checksum(self) -> bytes:
        """The checksum that the pack ends with."""
        return self.map[self.end :]

    def is_sound(self) -> bool:
        """Whether the pack's checksum is correct. Reads the whole file."""
        hashed = self.form.new(usedforsecurity=False)
        for start in range(0, self.end, STREAM_CHUNK_BYTES):
            hashed.update(self._view[start : min(start + STREAM_CHUNK_BYTES, self.end)])
            self.release_pages()
        return hashed.digest() == self.checksum

    def stored(self, offset: int, end: int) -> memoryview:
        """The bytes of an entry as they are stored, header included."""
        return self._view[offset:end]

    def base_name(self, data: int) -> bytes:
        """The id of the base of the REF_DELTA whose compressed data begins at `data`."""
        return self.map[data - self.form.size : data]

    def data_at(self, offset: int, end: int) -> bytes:
        """The inflated data of the entry at `offset`; see `inflate`."""
        if end - offset <= _SMALL_BYTES:
            data = entry_data(self.map, self.form.size, offset, end, OBJECT_BYTES_MAX)
            if data is not None:
                return data
        return self.inflate(self.entry(offset), end)

    def inflate(self, entry: Entry, end: int) -> bytes:
        """The inflated data of an entry that ends at `end`. Raises PermanentError if it is damaged or too large.

        At most one byte more than the announced size is inflated, to detect a wrong size.
        """
        return self.inflate_at(entry.data, end, entry.size)

    def inflate_at(self, start: int, end: int, size: int) -> bytes:
        """Like `inflate`, for compressed data that begins at `start`."""
        if end - start <= _AT_ONCE_BYTES and size <= OBJECT_BYTES_MAX:
            try:
                data: bytes = zlib.decompress(self._view[start:end])
                if len(data) == size:
                    return data
            except _InflateError:
                pass  # the slower path below reports the reason
        self._check_size(size, f" at {start}")
        inflater: Any = zlib.decompressobj()
        try:
            data = inflater.decompress(self._view[start:end], size + 1)
            if not inflater.eof and len(data) <= size:
                # An index can list another entry inside this one. Git reads on, so we must too or miss a secret.
                rest = self._view[end : end + size + _SLACK_BYTES]
                data += inflater.decompress(rest, size + 1 - len(data))
        except _InflateError as err:
            raise PermanentError(f"pack {self.path.name}: damaged data at {start}: {err}") from err
        if len(data) != size or not inflater.eof:
            raise self._wrong_size(len(data), start, size)
        return data

    def _check_size(self, size: int, at: str) -> None:
        if size > OBJECT_BYTES_MAX:
            raise TooLargeError(f"pack {self.path.name}: {size} bytes announced{at}, over {OBJECT_BYTES_MAX}")

    def _wrong_size(self, found: int, start: int, size: int) -> PermanentError:
        what = f"over {size}" if found > size else f"only {found}" if found < size else "unfinished"
        return PermanentError(f"pack {self.path.name}: {what} bytes at {start}, {size} announced")

    def inflate_chunks(self, entry: Entry, end: int) -> Iterator[bytes]:
        """Like `inflate`, in pieces of about STREAM_CHUNK_BYTES, for objects too large to hold in memory."""
        inflater: Any = zlib.decompressobj()
        total = 0
        try:
            pending: Any = self._view[entry.data : end]
            while not inflater.eof:
                piece = inflater.decompress(pending, STREAM_CHUNK_BYTES)
                pending = inflater.unconsumed_tail
                if not piece and not pending:
                    break
                total += len(piece)
                if total > entry.size:
                    break
                yield piece
        except _InflateError as err:
            raise PermanentError(f"pack {self.path.name}: damaged data at {entry.data}: {err}") from err
        if total != entry.size or not inflater.eof:
            raise self._wrong_size(total, entry.data, entry.size)

    def resolve(self, base: bytes, delta: bytes) -> bytes:
        """Apply a delta to its base. Raises PermanentError if it does not fit or the result is too large."""
        data = patched(base, delta, OBJECT_BYTES_MAX)
        if data is None:
            size, _ = sizes_of(delta) or (0, 0)
            self._check_size(size, " by a delta")
            raise PermanentError(f"pack {self.path.name}: a delta does not fit its base")
        return data

    def release_pages(self, kept_bytes: int = _PAGES_KEPT_BYTES) -> None:
        """Drop the pages read so far from this process's resident memory. The system's page cache keeps them."""
        if _DONTNEED is not None and len(self.map) > kept_bytes:
            self.map.madvise(_DONTNEED)

    def close(self) -> None:
        """Release the map."""
        self._view.release()
        self.map.close()
