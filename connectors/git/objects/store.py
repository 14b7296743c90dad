"""Random access to a repository's objects: packs, loose objects, and those of its alternates.

Packs are read by us, base by base with a cache, because trees and commits of neighbouring commits lie in the same delta
chains. Nothing is written, and no lock is taken. Where an object is not found, packs that came later are looked for.
"""

from __future__ import annotations

from collections import OrderedDict
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from gossip.connectors.git.objects.alternates import object_folders
from gossip.connectors.git.objects.loose import MissingObjectError, loose_names, loose_path, read_loose
from gossip.connectors.git.objects.packed import Packs
from gossip.connectors.git.objects.shortcut import shortcut_to
from gossip.connectors.git.packs.file import PackFile
from gossip.connectors.git.packs.formats import SHA1, ObjectFormat
from gossip.connectors.git.packs.pack import OFS_DELTA, REF_DELTA, TREE, Entry
from gossip.schemas.errors import PermanentError
from gossip.schemas.summary import Loss

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

CACHE_BYTES_MAX = 24 * 1024 * 1024
READS_PER_RELEASE = 4096
"""Objects read between two times that the pages of packs are let go of; each read may bring in 64 KiB."""
RETRIES_MAX = 64
"""Other copies of damaged objects, bases included, that are tried for one object."""


class ObjectStore:
    """All objects that a repository can see. One per thread."""

    def __init__(
        self, objects: Path, borrowed: Iterable[Path] = (), form: ObjectFormat = SHA1, *, verify: bool = False
    ) -> None:
        """`objects` is the repository's object folder; `borrowed` are others that its objects may be in.
        `verify`: check all that is read from packs.
        """
        self.form = form
        """The format of all ids."""
        self.losses: list[Loss] = []
        """Packs and alternates that cannot be read at all."""
        self.folders = object_folders((objects, *borrowed), self.losses)
        self.packs = Packs(self.folders, form, self.losses, verify=verify)
        self.shortcut = shortcut_to(self.packs.files, form.size)
        self._cache: OrderedDict[tuple[int, int], tuple[int, bytes]] = OrderedDict()
        self._cache_bytes = 0
        self._resolving: set[bytes] = set()
        self._reads = 0
        self._retries = 0

    def has(self, name: bytes) -> bool:
        """Whether the object is there, packed or loose."""
        there = self.packs.find(name) is not None or loose_path(self.folders, name) is not None
        return there or (self.packs.look_again() and self.packs.find(name) is not None) or name == self.form.empty_tree

    def own(self, name: bytes) -> bool:
        """Whether the object is there and not only borrowed from an alternate object folder."""
        return self._lies_in(self.folders[:1], name)

    def new(self, name: bytes) -> bool:
        """Whether the object is in the repository's folder and in none that it borrows from."""
        return not self._lies_in(self.folders[1:], name) and self.own(name)

    def _lies_in(self, folders: list[Path], name: bytes) -> bool:
        packs = (file for file in self.packs.files if file.path.parent.parent in folders)
        return any(file.index.find(name) is not None for file in packs) or loose_path(folders, name) is not None

    def loose(self) -> Iterator[bytes]:
        """The id of every loose object, once."""
        return loose_names(self.folders, "[0-9a-f][0-9a-f]", self.form, self.losses)

    def starting_with(self, text: str) -> list[bytes]:
        """Ids whose hexadecimal form begins with `text` (at least two digits), in order."""
        first = bytes.fromhex(text[:2])
        found = {name for file in self.packs.files for name in file.index.names(first[0])}
        found.update(loose_names(self.folders, text[:2], self.form, self.losses))
        return sorted(name for name in found if name.hex().startswith(text))

    def read(self, name: bytes) -> tuple[int, bytes]:
        """(kind, content) of an object. Raises MissingObjectError, or PermanentError where no copy of it is sound."""
        self._reads += 1
        if self._reads % READS_PER_RELEASE == 0:
            self.release_pages()
        if self.shortcut is not None and (known := self.shortcut.read(name)) is not None:
            return known
        if not self._resolving:
            self._retries = 0
        found = self.packs.find(name)
        if found is not None:
            try:
                return self._checked(name, *found)
            except PermanentError:
                other = self._other_copy(name, found[0])
                if other is None:
                    raise
                return other
        path = loose_path(self.folders, name)
        if path is not None:
            with suppress(MissingObjectError):  # packed between the two looks
                return read_loose(path)
        if self.packs.look_again():
            return self.read(name)
        if name == self.form.empty_tree:
            return TREE, b""
        raise MissingObjectError(f"object {name.hex()} is not in the repository")

    def release_pages(self) -> None:
        """Let go of what was read of large packs."""
        for file in self.packs.files:
            file.pack.release_pages()

    def _other_copy(self, name: bytes, damaged: int) -> tuple[int, bytes] | None:
        """The object from another pack, or a loose one, if there is a sound one."""
        for number, file in enumerate(self.packs.files):
            if number == damaged or self._retries >= RETRIES_MAX:
                continue
            with suppress(PermanentError):
                entry = file.index.find(name)
                if entry is not None:
                    self._retries += 1
                    return self._checked(name, number, file.index.offset(entry))
        path = loose_path(self.folders, name)
        if path is not None:
            with suppress(PermanentError):
                return read_loose(path)
        return None

    def _checked(self, name: bytes, number: int, offset: int) -> tuple[int, bytes]:
        kind, data = self._packed(number, offset)
        checks = self.packs.files[number].checks
        if checks is not None:
            checks.content(name, kind, data)
        return kind, data

    def _packed(self, number: int, offset: int) -> tuple[int, bytes]:
        file = self.packs.files[number]
        chain: list[bytes] = []
        offsets: list[int] = []
        seen: set[int] = set()
        while True:
            cached = self._cache.get((number, offset))
            if cached is not None:
                self._cache.move_to_end((number, offset))
                kind, data = cached
                break
            if offset in seen:
                raise PermanentError(f"pack {file.path.name}: deltas at {offset} form a circle")
            seen.add(offset)
            try:
                entry, raw = _stored(file, offset)
            except PermanentError:
                base = file.entry_at(offset) if offsets else None
                if base is None:
                    raise
                kind, data = self._read_base(file.index.name(base))
                break
            if entry.kind == OFS_DELTA:
                chain.append(raw)
                offsets.append(offset)
                offset = entry.base
            elif entry.kind == REF_DELTA:
                chain.append(raw)
                offsets.append(offset)
                base = file.index.find(file.pack.base_name(entry.data))
                if base is None:
                    kind, data = self._read_base(file.pack.base_name(entry.data))
                    break
                offset = file.index.offset(base)
            else:
                kind, data = entry.kind, raw
                self._remember(number, offset, kind, data)
                break
        for at, raw in zip(reversed(offsets), reversed(chain), strict=True):
            data = file.pack.resolve(data, raw)
            self._remember(number, at, kind, data)
        return kind, data

    def _read_base(self, name: bytes) -> tuple[int, bytes]:
        """A base that another pack, or none, holds."""
        if name in self._resolving:
            raise PermanentError(f"object {name.hex()}: its bases form a circle")
        self._resolving.add(name)
        try:
            return self.read(name)
        finally:
            self._resolving.discard(name)

    def _remember(self, number: int, offset: int, kind: int, data: bytes) -> None:
        if len(data) > CACHE_BYTES_MAX // 8:
            return
        self._cache[(number, offset)] = (kind, data)
        self._cache_bytes += len(data)
        while self._cache_bytes > CACHE_BYTES_MAX:
            _, (_, dropped) = self._cache.popitem(last=False)
            self._cache_bytes -= len(dropped)


def _stored(file: PackFile, offset: int) -> tuple[Entry, bytes]:
    """An entry's header, and its data inflated. Raises PermanentError."""
    entry, end = file.pack.entry(offset), file.end_of(offset)
    if file.checks is not None:
        file.checks.stored(offset, end)
    return entry, file.pack.inflate(entry, end)
