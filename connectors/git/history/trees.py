"""Tree diffs. A commit introduces the entries of its tree that no parent has at the same path.

The first commit that holds a blob cannot have a parent that holds it. To place a blob it is therefore enough to check
the entries that each commit introduces; identical subtrees are never opened. Each run of consecutive commits can be
walked on its own, and the earliest place over all runs wins.

If all trees were read in advance, two versions are compared through their pack deltas (`packs/versions.py`). Otherwise
they are compared as bytes, and only the part between their common prefix and suffix is parsed.
"""

from __future__ import annotations

import weakref
from collections import OrderedDict
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.git.objects.loose import MissingObjectError
from gossip.connectors.git.objects.store import ObjectStore
from gossip.connectors.git.packs.entries import Tree, differing, paired, parse_entries, without
from gossip.connectors.git.packs.pack import TREE, loss_kind
from gossip.connectors.git.packs.versions import SMALL_BYTES, Versions
from gossip.schemas.errors import PermanentError
from gossip.schemas.selection import EVERYTHING, Selection
from gossip.schemas.summary import Loss

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from gossip.connectors.git.packs.entries import Added

TREE_DEPTH_MAX = 256
_CACHE_BYTES_MAX = 16 * 1024 * 1024
_TYPE_MASK = 0o170000
_TREE_TYPE = 0o040000
_LINK_TYPE = 0o160000
FILE, DIRECTORY, LINK = range(3)
_KINDS_MAX = 64
_PLAIN = b"100644 "
"""The start of the entry of an ordinary file."""
_PLAIN_BYTES = len(_PLAIN)


class TreeEntry(NamedTuple):
    """One entry of a tree."""

    order: bytes
    """Sorts entries as Git does: a directory as if its name ended in a slash."""
    name: bytes
    is_tree: bool
    is_link: bool
    """A submodule: its commit is not in this repository."""
    id: bytes


def tree_entry(raw: bytes) -> TreeEntry:
    """Parse one raw entry."""
    head, _, name = raw.partition(b"\0")
    mode_text, _, path = head.partition(b" ")
    kind = int(mode_text, 8) & _TYPE_MASK
    is_tree = kind == _TREE_TYPE
    return TreeEntry(path + b"/" if is_tree else path, path, is_tree, kind == _LINK_TYPE, name)


def _common_prefix(a: bytes, b: bytes) -> int:
    low, high = 0, min(len(a), len(b))
    if a[:high] == b[:high]:
        return high
    while high - low > 1:
        middle = (low + high) >> 1
        if a[low:middle] == b[low:middle]:
            low = middle
        else:
            high = middle
    return low


def _common_suffix(a: bytes, b: bytes, most: int) -> int:
    """The length of the common suffix, at most `most`."""
    size_a, size_b = len(a), len(b)
    if a[size_a - most :] == b[size_b - most :]:
        return most
    low, high = 0, most
    while high - low > 1:
        middle = (low + high) >> 1
        if a[size_a - middle : size_a - low] == b[size_b - middle : size_b - low]:
            low = middle
        else:
            high = middle
    return low


class TreeReader:
    """Trees with a cache. Each missing or damaged tree becomes one loss, unless its folder is excluded."""

    def __init__(self, store: ObjectStore, selection: Selection = EVERYTHING) -> None:
        self.excludes = selection.excludes
        self._store = store
        self._cache: OrderedDict[bytes, Tree] = OrderedDict()
        self._cached = 0
        # A bound method would make a reference cycle, which keeps the caches until a garbage collection.
        self.versions = Versions(partial(TreeReader._apart, weakref.proxy(self)))
        self._lost: set[bytes] = set()
        self.losses: list[Loss] = []

    def tree(self, name: bytes, where: bytes) -> Tree:
        """A tree object; empty where it cannot be read. `where` is its path, for the loss."""
        found = self._cache.get(name)
        if found is not None:
            self._cache.move_to_end(name)
            return found
        found = Tree(self._read(name, where), len(name))
        if not found.data and self.excludes(where):
            return found  # not cached, so that it is still a loss at another path
        self._cache[name] = found
        self._cached += len(found.data)
        while self._cached > _CACHE_BYTES_MAX and len(self._cache) > 1:
            self._cached -= len(self._cache.popitem(last=False)[1].data)
        return found

    def _apart(self, one: bytes, other: bytes) -> tuple[list[bytes], list[bytes]]:
        ours, theirs = self.tree(one, b""), self.tree(other, b"")
        _, start, rest = _nearest(ours.data, [theirs.data])
        return _differing(ours, theirs, start, rest)

    def _read(self, name: bytes, where: bytes) -> bytes:
        try:
            kind, data = self._store.read(name)
            if kind != TREE:
                raise PermanentError("not a tree")
            return data
        except MissingObjectError:
            if not self.excludes(where):
                self.lose("missing-object", name, f"tree {where.decode('utf-8', 'backslashreplace') or 'of a commit'}")
        except PermanentError as err:
            if not self.excludes(where):
                self.lose(loss_kind(err), name, str(err))
        return b""

    def lose(self, kind: str, name: bytes, detail: str) -> None:
        """Count an object as lost, once."""
        if name not in self._lost:
            self._lost.add(name)
            self.losses.append(Loss(kind, name.hex(), detail))

    def taken(self) -> tuple[Loss, ...]:
        """Return and clear the losses so far. An object that is encountered again is then counted again."""
        losses = tuple(self.losses)
        self.losses.clear()
        self._lost.clear()
        return losses

    def changes(self, tree: bytes, parents: Sequence[bytes], where: bytes) -> list[tuple[TreeEntry, list[bytes]]]:
        """(entry, the parents' directories of that name) of the entries that no parent has, in Git's order."""
        return sorted((tree_entry(raw), before) for raw, before in self.added(tree, parents, where).items())

    def added(self, tree: bytes, parents: Sequence[bytes], where: bytes) -> Added:
        """The entries of `tree` that no parent has. `where` is its path, for a loss."""
        found = self.versions.added(tree, parents)
        if found is not None:
            return found
        ours = self.tree(tree, where)
        theirs = [self.tree(parent, where) for parent in parents]
        try:
            return _added(ours, theirs)
        except PermanentError as err:
            self.lose("damaged-object", tree, str(err))
            return {}


def _added(ours: Tree, theirs: list[Tree]) -> Added:
    """The entries of `ours` that none of `theirs` has. Raises PermanentError.

    Only the most similar parent is compared entry by entry, since one side of a merge is often very different. The few
    remaining entries are looked up in the other parents.
    """
    if not theirs:
        return {raw: [] for raw in ours.entries}
    if len(theirs) == 1 and len(ours.data) <= SMALL_BYTES and len(theirs[0].data) <= SMALL_BYTES:
        return paired(ours.entries - theirs[0].entries, [theirs[0].entries - ours.entries])
    nearest, start, rest = _nearest(ours.data, [other.data for other in theirs])
    new, old = _differing(ours, theirs[nearest], start, rest)
    found = paired(set(new).difference(old), [old])
    for other in theirs[:nearest] + theirs[nearest + 1 :]:
        found = without(found, other)
    return found


def _differing(ours: Tree, theirs: Tree, start: int, rest: int) -> tuple[list[bytes], list[bytes]]:
    """`differing` for trees whose common prefix and suffix have the lengths `start` and `rest`."""
    return differing(ours, theirs, ((0, 0, start), (len(ours.data) - rest, len(theirs.data) - rest, rest)))


def _nearest(data: bytes, others: list[bytes]) -> tuple[int, int, int]:
    """(index, common prefix length, common suffix length) of the item in `others` that is closest to `data`."""
    best = (0, 0, 0)
    least: int | None = None
    for number, other in enumerate(others):
        start = _common_prefix(data, other)
        rest = _common_suffix(data, other, min(len(data), len(other)) - start)
        apart = len(data) + len(other) - 2 * (start + rest)
        if least is None or apart < least:
            least, best = apart, (number, start, rest)
    return best


_KINDS: dict[bytes, int] = {}


def kind_of(mode: bytes) -> int:
    """DIRECTORY, LINK (a submodule) or FILE, by the mode of an entry."""
    kind = _KINDS.get(mode)
    if kind is None:
        form = int(mode, 8) & _TYPE_MASK
        kind = DIRECTORY if form == _TREE_TYPE else LINK if form == _LINK_TYPE else FILE
        if len(_KINDS) < _KINDS_MAX:
            _KINDS[mode] = kind
    return kind


def introduced(
    trees: TreeReader, tree: bytes, parents: Sequence[bytes], seen: set[bytes] | None = None
) -> Iterator[tuple[bytes, bytes]]:
    """(path, blob id) of every file entry of `tree` that no tree of `parents` has at that path, in Git's order.

    `seen` records the directories that were opened, by id and path, since rebased and cherry-picked branches introduce
    the same ones again. Directories that an earlier call with the same set has handled are skipped.
    """
    if tree in parents:
        return
    stack = [_below(trees, b"", tree, parents)]
    while stack:
        for path, entry, against in stack[-1]:
            if not entry.is_tree:
                yield path, entry.id
                continue
            if seen is not None:
                key = entry.id + path
                if key in seen:
                    continue
                seen.add(key)
            if len(stack) >= TREE_DEPTH_MAX:
                trees.lose("tree-too-deep", entry.id, f"over {TREE_DEPTH_MAX} levels")
            else:
                stack.append(_below(trees, path + b"/", entry.id, against))
                break
        else:
            stack.pop()


def files_of(
    trees: TreeReader, tree: bytes, skip: Callable[[bytes, bytes], bool] | None = None
) -> set[tuple[bytes, bytes]]:
    """(path, blob id) of every file in `tree`. Equal to `introduced` without parents, but three times as fast.

    A folder is left out if `skip` holds for its path, with a final slash unless it is the root, and its id.
    """
    found: set[tuple[bytes, bytes]] = set()
    size, add = len(tree), found.add
    waiting = [(b"", tree, 1)]
    while waiting:
        prefix, name, depth = waiting.pop()
        if skip is not None and skip(prefix, name):
            continue
        try:
            entries = parse_entries(trees.tree(name, prefix).data, size)
        except PermanentError as err:
            trees.lose("damaged-object", name, str(err))
            continue
        for raw in entries:
            if raw[:_PLAIN_BYTES] == _PLAIN:  # nearly all entries
                add((prefix + raw[_PLAIN_BYTES : -size - 1], raw[-size:]))
                continue
            mode, _, rest = raw.partition(b" ")
            path, kind = prefix + rest[: -size - 1], kind_of(mode)
            if kind == FILE:
                add((path, rest[-size:]))
            elif kind == DIRECTORY and depth < TREE_DEPTH_MAX:
                waiting.append((path + b"/", rest[-size:], depth + 1))
            elif kind == DIRECTORY:
                trees.lose("tree-too-deep", rest[-size:], f"over {TREE_DEPTH_MAX} levels")
    return found


def _below(
    trees: TreeReader, prefix: bytes, tree: bytes, parents: Sequence[bytes]
) -> Iterator[tuple[bytes, TreeEntry, list[bytes]]]:
    """(path, entry, the parents' trees of that name) of the entries that no parent has, less submodules."""
    for entry, against in trees.changes(tree, parents, prefix):
        if not entry.is_link:
            yield prefix + entry.name, entry, against
