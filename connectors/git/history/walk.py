"""Placing blobs: walks the commits of one history unit and records every place of a wanted blob.

The files that commits introduce do not depend on which blobs are wanted, so they can be listed while content is still
being scanned. Only the lookup of the wanted blobs is left for the end.
"""

from __future__ import annotations

import re
from collections import Counter
from itertools import islice
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.git.history.graph import tree_of
from gossip.connectors.git.history.trees import DIRECTORY, FILE, TREE_DEPTH_MAX, TreeReader, kind_of
from gossip.connectors.git.packs.entries import TREE_HEAD
from gossip.connectors.git.packs.versions import read_versions
from gossip.schemas.errors import PermanentError
from gossip.schemas.selection import EVERYTHING, Selection
from gossip.schemas.summary import Loss
from gossip.schemas.units import BlobPlace, Place, WalkResult

if TYPE_CHECKING:
    from collections.abc import Callable, Container, Iterator, Sequence

    from gossip.connectors.git.history.graph import Graph
    from gossip.connectors.git.objects.store import ObjectStore

COMMITS_PER_UNIT = 512
OBJECTS_PER_COMMIT, OBJECTS_MAX = 24, 500_000
"""Limits on packed objects, per walked commit and in total, for reading all trees in advance. Each such tree costs half
a KiB of memory; above the limits, trees are read on demand.
"""
PLACES_PER_BLOB_MAX = 4096
"""Distinct paths of one blob that a unit reports, earliest first: path allowlists may reject the first ones."""


class PlannedCommit(NamedTuple):
    """The fields of a commit that a walk needs."""

    name: bytes
    """Raw id; empty for a tree that a tag names directly."""
    tree: bytes
    parents: tuple[bytes, ...]
    """Trees of the parents."""


class History(NamedTuple):
    """A run of commits."""

    first: int
    """The position of the first commit in history order."""
    commits: tuple[tuple[bytes, bytes, tuple[bytes, ...]], ...]
    """The fields of each PlannedCommit as plain tuples, which reach another process three times as fast."""
    files: tuple[tuple[bytes, bytes], ...] = ()
    """(path, blob id) of files that may be in no commit: index entries, and (without a path) blobs named by a ref."""
    many: bool = False
    """Whether the whole history is long enough that most trees of the repository will be visited."""


class Introduced(NamedTuple):
    """A run of commits, with the files that each one introduces."""

    first: int
    commits: tuple[bytes, ...]
    """The ids of the commits."""
    added: tuple[bytes, ...]
    """For each commit, its files concatenated as blob id, path and NUL."""
    files: tuple[tuple[bytes, bytes], ...]
    losses: tuple[Loss, ...]


ADDED_FILES = {20: re.compile(rb"(?s)(.{20})([^\0]*)\0"), 32: re.compile(rb"(?s)(.{32})([^\0]*)\0")}
"""Patterns that split `Introduced.added`, by the size of an id."""


def planned_commits(store: ObjectStore, graph: Graph) -> Iterator[PlannedCommit]:
    """The commits of a graph in its order, then the trees that tags name directly."""
    outside: dict[bytes, bytes | None] = {}
    for name, commit in graph.ordered():
        parents = []
        for parent in commit.parents:
            known = graph.commits.get(parent)
            if known is not None:
                parents.append(known.tree)
                continue
            if parent not in outside:
                outside[parent] = tree_of(store, parent)
            tree = outside[parent]
            if tree is not None:
                parents.append(tree)
        yield PlannedCommit(name, commit.tree, tuple(parents))
    for tree in graph.trees:
        yield PlannedCommit(b"", tree, ())


def histories(store: ObjectStore, graph: Graph, files: tuple[tuple[bytes, bytes], ...]) -> Iterator[History]:
    """The commits of a graph in runs of COMMITS_PER_UNIT, the files with the last one."""
    packed = sum(file.index.count for file in store.packs.files)
    many = packed <= min(len(graph.commits) * OBJECTS_PER_COMMIT, OBJECTS_MAX)
    commits = (commit[:] for commit in planned_commits(store, graph))
    first = 0
    while len(run := tuple(islice(commits, COMMITS_PER_UNIT))) == COMMITS_PER_UNIT:
        yield History(first, run, many=many)
        first += len(run)
    if run or files:
        yield History(first, run, files, many)


class Walker:
    """State shared by the walks of one process: cached trees, and blobs that are known to exist."""

    def __init__(self, store: ObjectStore, selection: Selection = EVERYTHING) -> None:
        self.store = store
        self.trees = TreeReader(store, selection)
        self.present: set[bytes] = set()
        self._all = False

    def read_all(self) -> None:
        """Read all trees of the packs in one go, and the names of all objects."""
        if not self._all:
            self._all = True
            for file in self.store.packs.files:
                names = [name for first in range(256) for name in file.index.names(first)]
                self.present.update(names)
                if file.checks is None:
                    self.trees.versions.trees.update(read_versions(file, names))

    def has(self, blob: bytes) -> bool:
        """Whether an object exists. Cached, because it is called for every blob of every commit."""
        if blob in self.present:
            return True
        if not self.store.has(blob):
            return False
        self.present.add(blob)
        return True

    def check(self, files: list[tuple[bytes, bytes]]) -> None:
        """Record a loss for each (path, blob id) whose blob is missing."""
        for path, blob in files:
            if blob not in self.present and not self.has(blob) and not self.trees.excludes(path):
                self.trees.lose("missing-object", blob, path.decode("utf-8", "backslashreplace"))


def introduce(walker: Walker, history: History, wanted: Container[bytes] | None = None) -> Introduced:
    """The files that a run of commits introduces, each checked for presence. Unwanted blobs may be left out."""
    added = _by_shortcut(walker, history)
    if added is None:
        if history.many:
            walker.read_all()
        walk = _Walk(walker, wanted)
        added = tuple(walk.added(tree, parents) for _, tree, parents in history.commits)
    for path, blob in history.files:
        if not walker.has(blob):
            walker.trees.lose("missing-object", blob, path.decode("utf-8", "backslashreplace") or "named by a ref")
    names = tuple(name for name, _, _ in history.commits)
    return Introduced(history.first, names, added, history.files, walker.trees.taken())


def files_in(walker: Walker, graph: Graph) -> Iterator[tuple[bytes, bytes]]:
    """Yield (path, blob id) of the files that the commits of a graph introduce. Losses are not reported."""
    files = ADDED_FILES[walker.store.form.size]
    for history in histories(walker.store, graph, ()):
        for added in introduce(walker, history).added:
            yield from ((path, blob) for blob, path in files.findall(added))


def _by_shortcut(walker: Walker, history: History) -> tuple[bytes, ...] | None:
    """The files of each commit from the C implementation; None if it is unavailable or meets an irregular tree."""
    store = walker.store
    try:
        found = None if store.shortcut is None else store.shortcut.introduce(history.commits, store.read)
    except PermanentError:
        return None
    if found is None:
        return None
    store.release_pages()
    added, elsewhere = found
    walker.check(elsewhere)
    return added


def walk_commits(
    walker: Walker,
    target: int,
    history: History | Introduced,
    wanted: frozenset[bytes],
    place_of: Callable[[bytes, bytes], Place],
    path_wanted: Callable[[bytes], bool] | None,
) -> WalkResult:
    """The places of the wanted blobs in ascending order, and the places whose path a rule matches."""
    if isinstance(history, History):
        history = introduce(walker, history, wanted if path_wanted is None else None)
    places: dict[tuple[bytes, bytes], BlobPlace] = {}
    counts: Counter[bytes] = Counter()
    by_path: list[BlobPlace] = []
    files = ADDED_FILES[walker.store.form.size]
    for number, (commit, added) in enumerate(zip(history.commits, history.added, strict=True), history.first):
        here: Place | None = None
        for blob, path in files.findall(added) if added else ():
            new = blob in wanted and (blob, path) not in places and counts[blob] < PLACES_PER_BLOB_MAX
            by_rule = path_wanted is not None and path_wanted(path)
            if (new or by_rule) and not walker.trees.excludes(path):
                here = here._replace(path=path) if here else place_of(path, commit)  # a commit is read once
                place = BlobPlace(blob, (number, path), here)
                if new:
                    places[blob, path] = place
                    counts[blob] += 1
                if by_rule:
                    by_path.append(place)
    last = history.first + len(history.commits)
    found = list(places.values())
    for number, (path, blob) in enumerate(history.files):
        place = BlobPlace(blob, (last, b"%010d" % number), Place(path))
        if blob in wanted:
            found.append(place)
        if path and path_wanted is not None and path_wanted(path):
            by_path.append(place)
    return WalkResult(target, tuple(found), history.losses, tuple(by_path))


class _Walk:
    """One pass over consecutive commits. Each directory is opened once at each path."""

    def __init__(self, walker: Walker, wanted: Container[bytes] | None) -> None:
        self._trees = walker.trees
        self._walker = walker
        self._wanted = wanted
        self._seen: set[bytes] = set()

    def added(self, tree: bytes, parents: Sequence[bytes]) -> bytes:
        """The `hits` of a commit, as `Introduced` holds them."""
        return b"" if tree in parents else b"".join([blob + path + b"\0" for path, blob in self.hits(tree, parents)])

    def hits(self, tree: bytes, parents: Sequence[bytes]) -> list[tuple[bytes, bytes]]:
        """(path, blob id) of the wanted files that a commit introduces, sorted by path. Agrees with `introduced`."""
        known, seen = self._trees.versions.added, self._seen
        files: list[tuple[bytes, bytes]] = []
        name_bytes = len(tree)
        stack: list[tuple[bytes, bytes, Sequence[bytes]]] = [(b"", tree, parents)]
        while stack:
            prefix, tree, parents = stack.pop()
            added = known(tree, parents)
            if added is None:
                added = self._trees.added(tree, parents, prefix)
            for raw, before in added.items():
                blob = raw[-name_bytes:]
                if raw.startswith(TREE_HEAD):
                    kind, name = DIRECTORY, raw[len(TREE_HEAD) : -name_bytes - 1]
                else:
                    mode, _, name = raw[: -name_bytes - 1].partition(b" ")
                    kind = kind_of(mode)
                path = prefix + name
                if kind == FILE:
                    files.append((path, blob))
                elif kind == DIRECTORY:
                    key = blob + path
                    if key in seen:
                        continue
                    seen.add(key)
                    if len(path) >= 2 * TREE_DEPTH_MAX - 1 and path.count(b"/") + 1 >= TREE_DEPTH_MAX:
                        self._trees.lose("tree-too-deep", blob, f"over {TREE_DEPTH_MAX} levels")
                    else:
                        stack.append((path + b"/", blob, before))
        files.sort()
        self._walker.check(files)
        wanted = self._wanted
        return files if wanted is None else [file for file in files if file[1] in wanted]
