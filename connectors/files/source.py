"""A file or a tree of files on this machine."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from blake3 import blake3

from gossip.connectors.disk.presence import DiskHead
from gossip.connectors.disk.reading import open_file, weak_version
from gossip.connectors.disk.units import batched, read_ahead
from gossip.connectors.files.ignore import EveryFile, IgnoreRules, Rules, worktree_rules
from gossip.connectors.files.walk import GIT_FOLDER, GIT_OBJECTS, GIT_PARTS, INNER, Walk
from gossip.schemas.errors import MisuseError
from gossip.schemas.selection import EVERYTHING, PathTally, Selection
from gossip.schemas.summary import Loss, Totals
from gossip.schemas.units import HistoryUnit, PlanReport, ScanUnit, Target

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gossip.connectors.files.ranges import Sampler
    from gossip.schemas.protocols import Head, Opened
    from gossip.schemas.ranges import ListedUnit, Sampled, Span

__all__ = ["GIT_FOLDER", "GIT_OBJECTS", "GIT_PARTS", "INNER", "NOTE", "ONLY", "FileSource"]

ONLY = "only"
"""Target option: NUL-separated paths in the folder. Only these are scanned."""
NOTE = "folder"
"""Note kind for a folder inside a Git worktree: its files were scanned, but not the history."""


class FileSource:
    """Every regular file below a folder, or one file. Symlinks are not followed; hidden files are not special."""

    connector = "fslocal"

    def __init__(self, target: Target) -> None:
        self._index = target.index
        self._root = os.fsencode(target.location)
        self._gitignore = target.option("gitignore") == "yes"
        self._only = target.option(ONLY)
        self._ignored = target.option("ignored") == "yes"
        self._no_git = target.option("no_git") == "yes"
        self._selection = EVERYTHING
        self._in_worktree = False
        self._sampler: Sampler | None = None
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
        unread = () if self._no_git else ((NOTE, int(self._in_worktree)), (INNER, left.notes[INNER]))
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
        yield from Walk(self._root, paths, left, losses).files(self._rules())

    def _rules(self) -> Rules:
        """The ignore rules: Git's inside a worktree; elsewhere none, unless the `gitignore` option is set."""
        found = worktree_rules(self._root)
        self._in_worktree = found is not None
        if found is None or self._ignored or isinstance(found, EveryFile):
            return IgnoreRules().within(self._root, b"") if self._gitignore else EveryFile()
        return found

    @property
    def key_orders(self) -> int:
        """One for a whole folder. Anything else is not divided."""
        return int(self._is_folder and not self._only)

    def list_range(self, span: Span) -> Iterator[ListedUnit]:
        """Yield the units of a range of keys. Only the folders that reach into it are read."""
        from gossip.connectors.files.ranges import RangeWalk, path_key
        from gossip.connectors.ranges import RangeListing

        listing, rules = RangeListing(self._selection), self._rules()
        walk = RangeWalk(self._root, listing, span, notes=not self._no_git)
        if self._in_worktree and not (self._no_git or span.after):
            listing.left.notes[NOTE] = 1
        for paths, size, work in batched(listing.tracked(walk.files(rules)), incremental=True):
            yield listing.listed(
                path_key(paths[-1]), ScanUnit(self._index, "files", paths, size, work=work), len(paths)
            )
        yield listing.listed()

    def sample(self, span: Span) -> Iterator[Sampled]:
        """Yield the keys of a range."""
        from gossip.connectors.files.ranges import Sampler

        self._sampler = self._sampler or Sampler(self._root, self._selection, self._rules())
        return self._sampler.sample(span)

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


def _size(path: bytes) -> int:
    try:
        return os.stat(path).st_size
    except OSError:
        return 0  # opening it will report the error
