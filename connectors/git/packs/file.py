"""A pack with its index, and the integrity checks for the two."""

from __future__ import annotations

import zlib
from contextlib import suppress
from functools import cached_property
from typing import TYPE_CHECKING

from gossip.connectors.git.packs.formats import SHA1, ObjectFormat
from gossip.connectors.git.packs.index import Index, MultiPackIndex, PackIndex, PartIndex
from gossip.connectors.git.packs.pack import BLOB, COMMIT, TAG, TREE, Pack
from gossip.schemas.errors import PermanentError

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from gossip.connectors.git.packs.layout import Headers, Layout

_WORDS = {COMMIT: b"commit", TREE: b"tree", BLOB: b"blob", TAG: b"tag"}


class PackFile:
    """A pack with its index, opened when first used."""

    def __init__(
        self, path: Path, multi: MultiPackIndex | None = None, form: ObjectFormat = SHA1, *, verify: bool = False
    ) -> None:
        """`multi` replaces the pack's own index if that is missing. `verify` checks everything that is read."""
        self.path = path
        self.form = form
        self._multi = multi
        self.verify = verify

    @cached_property
    def pack(self) -> Pack:
        """The mapped pack. Raises PermanentError, OSError."""
        return Pack(self.path, self.form)

    @cached_property
    def index(self) -> Index:
        """The mapped index. Raises PermanentError, OSError."""
        try:
            return PackIndex(self.path.with_suffix(".idx"), self.form)
        except FileNotFoundError:
            if self._multi is None or self.path.stem not in self._multi.packs:
                raise
            return PartIndex(self._multi, self._multi.packs.index(self.path.stem))

    @cached_property
    def layout(self) -> Layout:
        """The positions of the pack's entries. Raises PermanentError."""
        from gossip.connectors.git.packs.layout import Layout

        return Layout(self.index, self.pack.end)

    @cached_property
    def headers(self) -> Headers:
        """The parsed headers of the pack's entries. Raises PermanentError."""
        from gossip.connectors.git.packs.layout import Headers

        return Headers(self.pack, self.index, self.layout)

    @cached_property
    def doubt(self) -> str:
        """The reason to suspect that the pack is truncated or the index belongs to another pack; empty if none.

        Objects of a suspect pack are checked against their ids, or a secret could be reported in the wrong object.
        """
        ends = self.index.pack_checksum
        if ends is None or ends == self.pack.checksum:
            return ""
        if self.index.count != self.pack.count:
            return f"pack {self.path.name}: of {self.pack.count} objects, its index of {self.index.count}"
        return (
            f"pack {self.path.name}: its end is not what its index says; it was cut short, or the index is of another"
        )

    @cached_property
    def checks(self) -> Checks | None:
        """The checks to apply to each object that is read, or None if none are needed."""
        return Checks(self) if self.verify or self.doubt else None

    def drop_caches(self) -> None:
        """Release the tables that were computed from the pack."""
        for name in ("layout", "headers", "checks"):
            vars(self).pop(name, None)

    def close(self) -> None:
        """Unmap the pack and its index."""
        self.drop_caches()
        for name in ("pack", "index"):
            with suppress(KeyError, BufferError):  # a reader that still has a view unmaps it when it ends
                vars(self).pop(name).close()

    def problems(self) -> Iterator[str]:
        """Yield a message for each of the two files whose checksum is wrong. Reads both in full."""
        if isinstance(self.index, PackIndex) and not self.index.is_sound():
            yield f"pack index {self.index.path.name}: its checksum does not fit its content"
        if not self.doubt and not self.pack.is_sound():
            yield f"pack {self.path.name}: its checksum does not fit its content"

    def end_of(self, offset: int) -> int:
        """The offset at which the entry at `offset` ends."""
        if offset >= self.pack.end:
            raise PermanentError(f"pack {self.path.name}: its index points past the end, to {offset}")
        return self.layout.end_of(offset)

    def entry_at(self, offset: int) -> int | None:
        """The index entry number of the object at `offset`, or None."""
        position = self.layout.position(offset)
        return None if position < 0 else self.layout.order[position]


class Checks:
    """Checks the objects of a pack against its index: by CRC if the index has them, else by object id."""

    def __init__(self, file: PackFile) -> None:
        self._file = file
        self._doubted = bool(file.doubt)

    def stored(self, offset: int, end: int) -> None:
        """Raises PermanentError if the bytes of an entry do not have the CRC that the index says."""
        if not self._file.verify:
            return
        entry = self._file.entry_at(offset)
        crc = None if entry is None else self._file.index.crc(entry)
        if crc is not None and zlib.crc32(self._file.pack.stored(offset, end)) != crc:
            raise PermanentError(f"pack {self._file.path.name}: the entry at {offset} does not have its CRC")

    @property
    def by_name(self) -> bool:
        """Whether content must be hashed and compared with its id."""
        return self._doubted or self._file.index.crc(0) is None

    def content(self, name: bytes, kind: int, data: bytes) -> None:
        """Raises PermanentError if the content does not hash to `name`."""
        if self.by_name:
            hashed = self._file.form.new(b"%s %d\0" % (_WORDS[kind], len(data)), usedforsecurity=False)
            hashed.update(data)
            self._compare(name, hashed.digest())

    def streamed(self, name: bytes, size: int, pieces: Iterator[bytes]) -> Iterator[bytes]:
        """Yield the pieces of a blob, then raise PermanentError if they do not hash to `name`."""
        if not self.by_name:
            yield from pieces
            return
        hashed = self._file.form.new(b"blob %d\0" % size, usedforsecurity=False)
        for piece in pieces:
            hashed.update(piece)
            yield piece
        self._compare(name, hashed.digest())

    def _compare(self, name: bytes, found: bytes) -> None:
        if found != name:
            where = f"pack {self._file.path.name}"
            raise PermanentError(f"{where}: under the name {name.hex()} is the content of another object")
