"""A file or a tree of files on this machine."""

from __future__ import annotations

import os
from operator import attrgetter
from typing import TYPE_CHECKING

from blake3 import blake3

from gossip.connectors.disk.presence import DiskHead
from gossip.connectors.disk.reading import open_file, weak_version
from gossip.connectors.disk.units import batched, read_ahead
from gossip.connectors.files.ignore import EveryFile, IgnoreRules, Rules, worktree_rules
from gossip.engine.findings import display_path
from gossip.schemas.errors import MisuseError
from gossip.schemas.selection import EVERYTHING, PathTally, Selection
from gossip.schemas.summary import Loss, Totals
from gossip.schemas.units import HistoryUnit, PlanReport, ScanUnit, Target

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gossip.schemas.protocols import Head, Opened

GIT_FOLDER = b".git"
GIT_PARTS = frozenset({b"HEAD", b"objects", b"refs"})
"""The entries that identify a Git directory, whatever its name."""
GIT_OBJECTS = frozenset({b"objects", b"lfs", b"modules"})
"""Skipped inside a Git directory: they are compressed or huge, and a scan of the repository covers them."""
ONLY = "only"
"""Target option: NUL-separated paths in the folder. Only these are scanned."""
INNER = "repositories"
"""Note kind for repositories inside the folder: their files were scanned, but not their history."""
NOTE = "folder"
"""Note kind for a folder inside a Git worktree: its files were scanned, but not the history."""


class FileSource:
    """Every regular file below a folder, or one file. Symlinks are not followed; hidden files are not special."""

    connector = "fslocal"

    def __init__(self, target: Target) -> None:
        self._index = target.index
        self._root = os.fsencode(target.location)
        self._above = os.path.join(self._root, b"")
        self._gitignore = target.option("gitignore") == "yes"
        self._only = target.option(ONLY)
        self._ignored = target.option("ignored") == "yes"
        self._no_git = target.option("no_git") == "yes"
        self._selection = EVERYTHING
        self._in_worktree = False
        self._inner = 0
        """The number of nested repositories found."""
        self._is_folder = os.path.isdir(self._root)
        if not os.path.lexists(self._root):
            raise MisuseError(f"{target.name}: no such file or folder")

    def select(self, selection: Selection) -> None:
        """Plan no excluded file, and enter no excluded folder."""
        from gossip.connectors.files.spellings import below, excludes_file

        if self._is_folder:
            self._selection = below(selection, self._root)
        else:
            self._selection = selection._replace(excludes=lambda typed: excludes_file(selection, typed))

    @property
    def instance(self) -> bytes:
        """The real path: two spellings of one folder are one target."""
        return os.path.realpath(self._root)

    def plan(self) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        """Files in path order, batched."""
        return self._plan(incremental=False)

    def _plan(self, *, incremental: bool) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        left, paths = Totals(), PathTally(self._selection)
        losses: list[Loss] = []
        units = total = 0
        for payload, size, work in batched(self._files(paths, left, losses), incremental=incremental):
            yield ScanUnit(self._index, "files", payload, size, work=work)
            units += 1
            total += size
        unread = () if self._no_git else ((NOTE, int(self._in_worktree)), (INNER, self._inner))
        notes = tuple((kind, count) for kind, count in unread if count)
        skipped = tuple(sorted(left.skipped.items()))
        named = tuple((reason, one.where) for reason, _ in skipped for one in left.named(reason))
        report = PlanReport(self._index, units, 0, total, tuple(losses), skipped, notes=notes, skipped_named=named)
        yield paths.added_to(report)

    def _files(self, paths: PathTally, left: Totals, losses: list[Loss]) -> Iterator[tuple[bytes, int]]:
        if not self._is_folder:
            if paths.keeps(self._root):
                yield b"", _size(self._root)
            return
        if self._only:
            named = filter(paths.keeps, map(os.fsencode, self._only.split("\0")))
            yield from ((path, _size(os.path.join(self._root, path))) for path in named)
            return
        yield from self._below(paths, left, losses)

    def _below(self, paths: PathTally, left: Totals, losses: list[Loss]) -> Iterator[tuple[bytes, int]]:
        stack: list[tuple[bytes, Rules]] = [(b"", self._rules())]
        while stack:
            prefix, rules = stack.pop()
            folders = []
            entries = self._entries(prefix, losses)
            for entry in entries:
                path = prefix + entry.name
                try:
                    is_file = entry.is_file(follow_symlinks=False)
                    is_folder = not is_file and entry.is_dir(follow_symlinks=False)
                    if not paths.keeps(path + b"/" if is_folder else path):
                        continue
                    if not is_file and entry.is_symlink():
                        left.skip("symlink", display_path(path))
                    elif rules.ignored(path, is_folder=is_folder):
                        left.skip("ignored", display_path(path))
                    elif is_folder:
                        if entry.name in GIT_OBJECTS and _is_repository(prefix, entries):
                            left.skip("git-objects", display_path(path))
                            self._inner += entry.name == b"objects"
                        else:
                            folders.append(path + b"/")
                    elif is_file:
                        yield path, entry.stat(follow_symlinks=False).st_size
                    else:
                        left.skip("special", display_path(path))
                except OSError as err:
                    losses.append(Loss("unreadable", display_path(path), err.strerror or str(err)))
            stack.extend((path, rules.within(self._above + path, path)) for path in reversed(folders))

    def _rules(self) -> Rules:
        """The ignore rules: Git's inside a worktree; elsewhere none, unless the `gitignore` option is set."""
        found = worktree_rules(self._root)
        self._in_worktree = found is not None
        if found is None or self._ignored or isinstance(found, EveryFile):
            return IgnoreRules().within(self._root, b"") if self._gitignore else EveryFile()
        return found

    def _entries(self, prefix: bytes, losses: list[Loss]) -> list[os.DirEntry[bytes]]:
        try:
            with os.scandir(self._above + prefix) as found:
                return sorted(found, key=attrgetter("name"))
        except OSError as err:
            losses.append(Loss("unreadable", display_path(prefix) or ".", err.strerror or str(err)))
            return []

    reach = ""
    """Empty, because the place of a file does not depend on refs."""

    def plan_beyond(self, covered: frozenset[str]) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        """Plan all files. The content key of each unit shows whether its files have changed."""
        return self._plan(incremental=True)

    def fresh(self) -> FileSource:
        """This same source, since it caches nothing between plans."""
        return self

    def outdated(self, covered: frozenset[str], missing: Iterable[str]) -> bool:
        """Always False: only commits can be covered."""
        return False

    def fingerprint(self) -> bytes:
        """A digest of the names, sizes and times of all files."""
        digest = blake3()
        for item in self._plan(incremental=True):
            if isinstance(item, ScanUnit):
                digest.update(self.content_key(item))
            else:
                digest.update(repr(item).encode("utf-8", "surrogateescape"))
        return digest.digest()

    def head(self) -> Head:
        """The files as they are now."""
        return DiskHead(self._root, folder=self._is_folder)

    def content_key(self, unit: ScanUnit) -> bytes:
        """The names, sizes and times of the unit's files. No content is read."""
        assert isinstance(unit.payload, tuple)
        return b"\0\0".join(
            weak_version(os.path.join(self._root, path) if path else self._root, path) for path in unit.payload
        )

    def open(self, unit: ScanUnit) -> Iterator[Opened]:
        """The files of a unit."""
        assert isinstance(unit.payload, tuple)
        if unit.payload == (b"",):
            yield from open_file(self._root, os.path.basename(self._root), follow=True)
            return
        for full, path in read_ahead(self._root, unit.payload):
            yield from open_file(full, path)

    def reopen(self, path: bytes, object_id: str) -> Iterator[Opened]:
        """The current document at `path`. Yields nothing for a pipe, which cannot be read twice."""
        if self._is_folder:
            yield from open_file(os.path.join(self._root, path), path)
        elif os.path.isfile(self._root):
            yield from open_file(self._root, path, follow=True)


def _is_repository(prefix: bytes, entries: list[os.DirEntry[bytes]]) -> bool:
    """Whether a folder is a Git directory."""
    return prefix.endswith(GIT_FOLDER + b"/") or {entry.name for entry in entries} >= GIT_PARTS


def _size(path: bytes) -> int:
    try:
        return os.stat(path).st_size
    except OSError:
        return 0  # opening it will report the error
