"""Random access to a repository's objects: packed, loose, and those of its alternates.

Delta chains are resolved through a cache, because the trees and commits of neighbouring commits share chains. Nothing
is written and no lock is taken, so Git may repack at any time: mapped packs stay readable, and new packs are looked for
when an object is not found.
"""

from __future__ import annotations

import time
from collections import OrderedDict
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Protocol

from gossip.connectors.git.native import GIT
from gossip.connectors.git.objects.alternates import names_in, object_folders
from gossip.connectors.git.objects.loose import MissingObjectError, loose_names, loose_path, read_loose
from gossip.connectors.git.packs import pack
from gossip.connectors.git.packs.file import PackFile
from gossip.connectors.git.packs.formats import SHA1, ObjectFormat
from gossip.connectors.git.packs.index import MultiPackIndex, PackIndex
from gossip.connectors.git.packs.pack import OFS_DELTA, REF_DELTA, TREE, Entry
from gossip.connectors.git.shortage import raise_if_shortage
from gossip.engine.native import extension
from gossip.schemas.errors import PermanentError
from gossip.schemas.summary import Loss

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

HELD_BYTES_MAX = 16 * 1024 * 1024
"""Size of the shortcut's cache of delta bases and recently read trees."""
_FINAL = ("pack-", "loose-")
"""Name prefixes of finished packs (`loose-` is from `git maintenance`). These are tried even without an index file."""
_MOVE_SECONDS, _MOVE_POLLS = 0.2, 10
CACHE_BYTES_MAX = 24 * 1024 * 1024
READS_PER_RELEASE = 4096
"""Object reads between two releases of mapped pack pages. Each read may page in 64 KiB."""
RETRIES_MAX = 64
"""Most alternative copies of damaged objects, bases included, that are tried to read one object."""


class Shortcut(Protocol):
    """A fast path in C to well-formed packed objects.

    Its results equal those of `ObjectStore.read` and of the walk in Python. For anything damaged, unusual or stored
    elsewhere it returns None, and the Python code then handles the case and reports any error.
    """

    def read(self, name: bytes, /) -> tuple[int, bytes] | None:
        """(kind, content) of an object."""

    def introduce(
        self,
        commits: tuple[tuple[bytes, bytes, tuple[bytes, ...]], ...],
        elsewhere: Callable[[bytes], tuple[int, bytes]],
        /,
    ) -> tuple[tuple[bytes, ...], list[tuple[bytes, bytes]]] | None:
        """`Introduced.added` for a run of commits, and (path, blob id) of its files that these packs lack.

        `elsewhere` reads the trees that the packs cannot supply. Its exceptions propagate.
        """


def shortcut_to(files: Iterable[PackFile], name_bytes: int) -> Shortcut | None:
    """A shortcut over the leading packs that need no checks, or None without the C extension."""
    module = extension(GIT)
    if module is None:
        return None
    mapped = []
    for file in files:
        if file.checks is not None or not isinstance(file.index, PackIndex) or file.index.mapped is None:
            break
        mapped.append((file.pack.map, file.index.mapped))
    made: Shortcut = module.Shortcut(tuple(mapped), name_bytes, pack.OBJECT_BYTES_MAX, HELD_BYTES_MAX)
    return made


class Packs:
    """The packs of some object folders, by number. Numbers are stable: packs that appear later are appended."""

    def __init__(self, folders: Sequence[Path], form: ObjectFormat, losses: list[Loss], *, verify: bool) -> None:
        """Unreadable packs are added to `losses`. With `verify`, everything that is read is checked."""
        self._folders, self._form, self._losses, self._verify = folders, form, losses, verify
        self._stamps = self._pack_stamps()
        self._multi = {folder: multi for folder in self._folders if (multi := _multi_of(folder, form)) is not None}
        self.files = [pack for folder in self._folders for pack in self._usable(self._pack_paths(folder))]
        # Suspect packs go last, so that other copies of an object are preferred.
        self.files.sort(key=lambda file: bool(file.doubt))
        self._tables = self._complete_tables()
        covered = {number for _, numbers in self._tables for number in numbers}
        self._others = [number for number in range(len(self.files)) if number not in covered]
        """The packs that no multi-pack index covers."""

    def find(self, name: bytes) -> tuple[int, int] | None:
        """(pack number, offset) of a packed object."""
        for multi, numbers in self._tables:
            found = multi.find(name)
            if found is not None and found[0] < len(numbers):
                return numbers[found[0]], found[1]
        for number in self._others:
            index = self.files[number].index
            entry = index.find(name)
            if entry is not None:
                return number, index.offset(entry)
        return None

    def at(self, path: Path) -> PackFile | None:
        """The pack of a path; None if it was removed before the packs were listed."""
        found = next((file for file in self.files if file.path == path), None)
        return self.at(path) if found is None and self.refresh() else found

    def refresh(self) -> bool:
        """Add any new packs, and return whether there were some. Deleted packs stay, since they are still mapped."""
        stamps = self._pack_stamps()
        if stamps == self._stamps:
            return False
        known = {file.path for file in self.files}
        new = [path for folder in self._folders for path in self._pack_paths(folder) if path not in known]
        self.files += list(self._usable(new))  # all or none, so that a failed attempt can be repeated
        self._stamps = stamps
        self._others.extend(range(len(known), len(self.files)))
        return len(self.files) > len(known)

    def prepare(self) -> None:
        """Read the headers of all packs, once for the processes that are forked later."""
        for file in self.files:
            with suppress(PermanentError):  # reported as a loss when the pack is planned
                file.headers  # noqa: B018

    def close(self) -> None:
        """Unmap all packs and indexes."""
        for file in self.files:
            file.close()
        for multi in self._multi.values():
            multi.close()

    def _complete_tables(self) -> list[tuple[MultiPackIndex, list[int]]]:
        """The multi-pack indexes whose packs are all present and not suspect, each with its packs' numbers."""
        numbers = {(file.path.parent.parent, file.path.stem): n for n, file in enumerate(self.files) if not file.doubt}
        found = []
        for folder, multi in self._multi.items():
            if all((folder, name) in numbers for name in multi.packs):
                found.append((multi, [numbers[folder, name] for name in multi.packs]))
        return found

    def _pack_paths(self, folder: Path) -> list[Path]:
        names = names_in(folder / "pack", self._losses)
        # Git reads any pack that has an index, whatever its name (prepare_pack in its odb/source-packed.c).
        packs = (name for name in names if name.endswith(".pack"))
        there = set(names)
        return sorted(
            folder / "pack" / name for name in packs if name.startswith(_FINAL) or f"{name[:-5]}.idx" in there
        )

    def _usable(self, paths: Iterable[Path]) -> Iterator[PackFile]:
        for path in paths:
            file = PackFile(path, self._multi.get(path.parent.parent), self._form, verify=self._verify)
            try:
                doubt = file.doubt  # opened here, so that a damaged one is reported once
            except (PermanentError, OSError) as err:
                raise_if_shortage(err)
                if isinstance(err, FileNotFoundError):
                    # Git ignores a pack without an index, which an interrupted fetch can leave behind. The walk will
                    # show whether any object is missing.
                    if _is_moving(path):
                        yield from self._usable([path] if path.exists() else ())
                elif isinstance(err, OSError):
                    self._losses.append(Loss("unreadable", str(path), err.strerror or str(err)))
                else:
                    self._losses.append(Loss("damaged-object", str(path), str(err)))
            else:
                if doubt:
                    self._losses.append(Loss("damaged-object", str(path), doubt))
                yield file

    def _pack_stamps(self) -> list[int]:
        """The modification times of the pack folders, which change when a pack is added or removed."""
        found = []
        for folder in self._folders:
            try:
                found.append((folder / "pack").stat().st_mtime_ns)
            except OSError:
                found.append(0)
        return found


def _multi_of(folder: Path, form: ObjectFormat) -> MultiPackIndex | None:
    """The multi-pack index of an object folder, or None if there is no valid one. Packs have their own indexes."""
    try:
        return MultiPackIndex(folder / "pack" / "multi-pack-index", form)
    except (PermanentError, OSError) as err:
        raise_if_shortage(err)
        return None


def _is_moving(pack: Path) -> bool:
    """Whether a pack without an index soon vanishes or gets one: Git removes the index first and writes it last."""
    for _ in range(_MOVE_POLLS):
        if pack.with_suffix(".idx").exists() or not pack.exists():
            return True
        time.sleep(_MOVE_SECONDS / _MOVE_POLLS)
    return False


class ObjectStore:
    """All objects that a repository can see. One per thread."""

    def __init__(
        self, objects: Path, borrowed: Iterable[Path] = (), form: ObjectFormat = SHA1, *, verify: bool = False
    ) -> None:
        """`objects` is the main object folder, and `borrowed` are further ones. `verify` checks all reads of packs."""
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
        return there or (self.packs.refresh() and self.packs.find(name) is not None) or name == self.form.empty_tree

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
        """(kind, content) of an object. Raises MissingObjectError, or PermanentError if every copy is damaged."""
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
            with suppress(MissingObjectError):  # it was packed just now
                return read_loose(path)
        if self.packs.refresh():
            return self.read(name)
        if name == self.form.empty_tree:
            return TREE, b""
        raise MissingObjectError(f"object {name.hex()} is not in the repository")

    def release_pages(self) -> None:
        """Release the resident pages of large packs."""
        for file in self.packs.files:
            file.pack.release_pages()

    def drop_caches(self) -> None:
        """Release the memory of everything that was read. The packs stay mapped."""
        self.shortcut = self.shortcut and shortcut_to(self.packs.files, self.form.size)
        self._cache.clear()
        self._cache_bytes = 0
        for file in self.packs.files:
            file.drop_caches()
            file.pack.release_pages(kept_bytes=0)

    def close(self) -> None:
        """Release all memory and maps. The store must not be used afterwards."""
        self.shortcut = None
        self._cache.clear()
        self.packs.close()

    def _other_copy(self, name: bytes, damaged: int) -> tuple[int, bytes] | None:
        """An intact copy of the object from another pack or a loose file, or None."""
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
        """Read a delta base by id, wherever it is stored. Raises PermanentError on a cycle."""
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
