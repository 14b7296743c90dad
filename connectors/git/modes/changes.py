"""Scans of a change: the staged files, or the commits since a revision.

Each change also describes the state before it (`Before`), which tells new secrets from those that were already there.
"""

from __future__ import annotations

import os
from contextlib import suppress
from functools import cached_property
from itertools import filterfalse, islice, product
from operator import itemgetter
from pathlib import Path
from typing import TYPE_CHECKING

from gossip.connectors.disk.presence import raw_paths
from gossip.connectors.git.checkout.cache_tree import Comparison, quick_comparison
from gossip.connectors.git.detect import small_text
from gossip.connectors.git.history.graph import Graph, commits_at, read_graph, tree_of
from gossip.connectors.git.history.trees import TreeEntry, TreeReader, files_of, introduced, tree_entry
from gossip.connectors.git.packs.entries import parse_entries
from gossip.connectors.git.packs.formats import is_hex_id
from gossip.connectors.git.refs.selection import DETACHED
from gossip.engine.findings import display_path
from gossip.engine.roles import role_of
from gossip.schemas.errors import PermanentError
from gossip.schemas.protocols import Before
from gossip.schemas.roles import SAMPLE_ROLES
from gossip.schemas.selection import PathTally, Selection
from gossip.schemas.summary import Loss

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator

    from gossip.connectors.git.checkout.index import File
    from gossip.connectors.git.objects.store import ObjectStore
    from gossip.connectors.git.repository import Repository

PAIRS_MAX = 1024
"""Most (start, end) pairs of trees that are compared. Beyond that, a secret moved between files may count as new."""
LOOKUP_TREES_MAX = 1024
"""Most trees in which the paths of a change are looked up: its base trees first, then those of other refs."""
INDEX = ".git/index"
"""The location reported for a loss of the index, wherever the worktree really keeps it."""

_ENTRIES_KEPT_MAX = 500_000
"""Most entries of parsed folders in memory; each takes about 250 bytes."""
_MERGED = ("MERGE_HEAD", "CHERRY_PICK_HEAD", "REBASE_HEAD")
"""Files that name the commits of an unfinished merge, cherry-pick or rebase (gitrevisions(7))."""

BlobAt = tuple[bytes, bytes, bytes]
"""Blob id, path, commit id (empty: none)."""


def _is_sample(path: bytes) -> bool:
    return role_of(display_path(path)) in SAMPLE_ROLES


class KnownBlobs:
    """The blobs that a change need not scan again at another path.

    A blob that is known only from tests, documentation and the like is scanned at its first other path, because its
    findings may have passed as `low`.
    """

    def __init__(self, files: Iterable[File] = ()) -> None:
        self._paths: dict[bytes, list[bytes]] = {}
        for path, blob in files:
            self.add(path, blob)

    def add(self, path: bytes, blob: bytes) -> None:
        """Remember a file. Roles are worked out only for the few blobs that come again."""
        self._paths.setdefault(blob, []).append(path)

    def covers(self, path: bytes, blob: bytes) -> bool:
        """Whether the blob is known from a path at which its findings have at least the same level."""
        return blob in self._paths and (not self._in_samples(blob) or _is_sample(path))

    def only_moved(self, path: bytes, blob: bytes) -> bool:
        """Whether the blob is known, and an earlier file at `path` covers all its known paths."""
        return blob in self._paths and (self._in_samples(blob) or not _is_sample(path))

    def _in_samples(self, blob: bytes) -> bool:
        paths = self._paths[blob] = [min(self._paths[blob], key=_is_sample)]
        return _is_sample(paths[0])


def change_of_trees(
    trees: TreeReader, starts: Collection[bytes], ends: Collection[bytes], others: Iterable[bytes] = ()
) -> Before:
    """The state before a range of commits, from its base trees, its final trees, and `others` that are known too."""
    came = [frozenset(introduced(trees, end, tuple(starts))) for end in ends]
    pairs = islice(product(starts, zip(ends, came, strict=True)), PAIRS_MAX)
    gone = {file for start, (end, new) in pairs for file in _unmoved(introduced(trees, start, (end,)), new)}
    return _before(trees, (*starts, *others), gone, came)


def _unmoved(gone: Iterable[File], came: Iterable[File]) -> Iterator[File]:
    """Files that went away, less those that are at another path now and are not scanned again there."""
    moved = KnownBlobs(came)
    return (file for file in gone if not moved.only_moved(*file))


def trees_of(store: ObjectStore, commits: Iterable[bytes]) -> list[bytes]:
    """The distinct trees of the readable ones among `commits`."""
    found = (tree_of(store, name) for name in commits)
    return list(dict.fromkeys(tree for tree in found if tree is not None))


def _before(trees: TreeReader, known: Iterable[bytes], gone: Iterable[File], came: Iterable[frozenset[File]]) -> Before:
    searched, folders = tuple(known)[:LOOKUP_TREES_MAX], _Folders(trees)

    def at(path: str) -> Iterator[File]:
        for raw in raw_paths(path):
            for blob in dict.fromkeys(folders.blob_at(tree, raw) for tree in searched):
                if blob is not None:
                    yield raw, blob

    brought = (frozenset((display_path(path), blob.hex()) for path, blob in scanned(trees, files)) for files in came)
    return Before(at, tuple(scanned(trees, gone)), tuple(brought))


def scanned(trees: TreeReader, files: Iterable[File]) -> Iterator[File]:
    """The files that are not excluded. Only these count as known, so a secret that leaves an excluded path is new."""
    return (file for file in files if not trees.excludes(file[0]))


class _Folders:
    """Looks up paths in trees. Each folder is parsed once, because a change may touch thousands of its files."""

    def __init__(self, trees: TreeReader) -> None:
        self._trees = trees
        self._folders: dict[bytes, dict[bytes, TreeEntry]] = {}
        self._entries = 0

    def blob_at(self, tree: bytes, path: bytes) -> bytes | None:
        """The id of the file at a path of a tree, None where there is none."""
        parts = path.split(b"/")
        where = b""
        for left, part in zip(range(len(parts) - 1, -1, -1), parts, strict=True):
            found = self._folder(tree, where).get(part)
            if found is None or found.is_link or found.is_tree != bool(left):
                return None
            tree, where = found.id, where + part + b"/"
        return tree

    def _folder(self, tree: bytes, where: bytes) -> dict[bytes, TreeEntry]:
        """The entries of a tree by name; none if it is damaged."""
        if tree not in self._folders:
            if self._entries > _ENTRIES_KEPT_MAX:
                self._folders, self._entries = {}, 0
            entries = self._folders[tree] = {}
            with suppress(PermanentError):
                for entry in map(tree_entry, parse_entries(self._trees.tree(tree, where).data, len(tree))):
                    entries.setdefault(entry.name, entry)
            self._entries += len(entries)
        return self._folders[tree]


class StagedChange:
    """The files that the index adds to the parents of the next commit."""

    def __init__(self, repository: Repository, store: ObjectStore) -> None:
        self._repository, self._store = repository, store
        self._complete: Comparison | None = None
        """The comparison that `blobs` has made, if it could read HEAD and the index."""
        self.losses: list[Loss] = []
        """The losses, complete once `blobs` is exhausted."""

    def blobs(self, paths: PathTally) -> Iterator[BlobAt]:
        """The staged files whose blob no parent has at any path that is scanned. See `KnownBlobs`."""
        trees, self.losses = TreeReader(self._store, paths.selection), []
        quick = self._quick()
        compared = quick or Comparison(self._held(trees), self._repository.indexed)
        try:
            new = [file for file in filterfalse(compared.held.__contains__, compared.indexed()) if paths.keeps(file[0])]
        except PermanentError as err:
            new = []
            self.losses.append(Loss("unreadable", INDEX, str(err)))
        self._complete = None if self.losses else compared
        # Files that were only moved or copied are skipped.
        unknown = {blob for _, blob in new}.difference(map(itemgetter(1), compared.held), compared.left_out())
        if moved := {blob for _, blob in new} - unknown:
            known = KnownBlobs(scanned(trees, (file for file in compared.held if file[1] in moved)))
            if quick and not all(known.covers(*file) for file in new if file[1] in moved):
                # The quick comparison does not have the paths of the folders that it leaves out.
                known = KnownBlobs(scanned(trees, (file for file in self._held(trees) if file[1] in moved)))
            new = [file for file in new if not known.covers(*file)]
        yield from ((blob, path, b"") for path, blob in new)
        self.losses.extend(trees.losses)

    def before(self, selection: Selection) -> Before:
        """The state before the change."""
        head, trees = self._repository.head(), TreeReader(self._store, selection)
        parents = trees_of(self._store, [*([head] if head else []), *self._merged()])
        compared = self._complete or self._quick()  # another process may have made the plan
        if compared is None:
            compared = Comparison(set().union(*(files_of(trees, tree) for tree in parents)), self._repository.indexed)
        new = frozenset(filterfalse(compared.held.__contains__, compared.indexed()))
        return _before(trees, parents, _unmoved(compared.held.difference(compared.indexed()), new), [new])

    def _quick(self) -> Comparison | None:
        """The comparison without unchanged folders, which needs a commit with one parent."""
        try:
            head = self._repository.head()
        except PermanentError:
            return None
        tree = tree_of(self._store, head) if head and not self._merged() else None
        return None if tree is None else quick_comparison(self._repository.index_file, self._store, tree)

    def _held(self, trees: TreeReader) -> set[File]:
        """All files of the parents. If HEAD cannot be read, that is a loss."""
        known: set[File] = set()
        try:
            known = self._repository.head_files(self._store, trees)
            for tree in trees_of(self._store, self._merged()):
                known.update(files_of(trees, tree))
        except PermanentError as err:
            self.losses.append(Loss("unreadable", "HEAD", f"{err}; all of the index was scanned"))
        return known

    def _merged(self) -> list[bytes]:
        """The commits that are being merged, cherry-picked or rebased onto HEAD."""
        folder = Path(self._repository.git.path)
        names = (name for file in _MERGED for name in small_text(folder / file).split())
        return [bytes.fromhex(name) for name in names if is_hex_id(name)]


class CommittedChange:
    """The files added by the commits since a revision, on HEAD, on selected refs, or on all refs."""

    def __init__(self, repository: Repository, store: ObjectStore, since: str, *, every_ref: bool) -> None:
        """Raises MisuseError if `since` names no commit."""
        self._repository, self._store = repository, store
        self._since = repository.commit_id(since, store)
        self._every_ref = every_ref
        self.losses: list[Loss] = []
        """The losses, complete once `blobs` is exhausted."""

    def blobs(self, paths: PathTally) -> Iterator[BlobAt]:
        """Every new blob at its first place, and once more if it leaves the samples. See `KnownBlobs`."""
        from gossip.connectors.git.history.walk import planned_commits

        trees = TreeReader(self._store, paths.selection)
        # A file that was only moved or copied is not new, so the blobs of the base trees count as seen.
        seen = KnownBlobs(file for tree in self._starts() for file in scanned(trees, files_of(trees, tree)))
        for commit in planned_commits(self._store, self.graph):
            for path, blob in introduced(trees, commit.tree, commit.parents):
                if paths.keeps(path) and not seen.covers(path, blob):
                    seen.add(path, blob)
                    yield blob, path, commit.name
        self.losses.extend((*self._repository.refs.losses, *self.graph.losses, *trees.losses))

    def before(self, selection: Selection) -> Before:
        """The state before the change."""
        ends = commits_at(self._store, (name for name, _ in self._tips))
        return change_of_trees(TreeReader(self._store, selection), self._starts(), trees_of(self._store, ends))

    @property
    def cut_off(self) -> bool:
        """Whether the range reaches the boundary of a shallow clone, so that its base is unknown."""
        return not self._repository.shallow().isdisjoint(self.graph.commits)

    @cached_property
    def _tips(self) -> list[tuple[bytes, str]]:
        if self._every_ref:
            return self._repository.tips()
        detached = self._repository.refs.ids.get(os.fsencode(DETACHED))  # set in a mirror
        try:
            head = detached or self._repository.head()
        except PermanentError as err:
            self.losses.append(Loss("unreadable", "HEAD", str(err)))
            return []
        if not head and self._repository.workdir is None:  # in a checkout, it is a new branch
            self.losses.append(
                Loss("unreadable", "HEAD", "names a branch that does not exist; choose one with --branch")
            )
        return [(head, "HEAD")] if head else []

    @cached_property
    def graph(self) -> Graph:
        """The commits of the change."""
        return read_graph(self._store, self._tips, self._repository.shallow(), (self._since,) if self._tips else ())

    def _starts(self) -> list[bytes]:
        """The base trees: those of the revision and of the parents just outside the range."""
        return trees_of(self._store, [self._since, *self.graph.outside()])
