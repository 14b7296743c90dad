"""What a change started from, and what it made of that: enough to tell a new secret from one that was there already."""

from __future__ import annotations

from itertools import islice, product
from typing import TYPE_CHECKING

from gossip.connectors.disk.presence import raw_paths
from gossip.connectors.git.history.trees import files_of, introduced, tree_entry
from gossip.connectors.git.history.walk import tree_of
from gossip.connectors.git.packs.entries import parse_entries
from gossip.engine.findings import display_path
from gossip.schemas.errors import PermanentError
from gossip.schemas.protocols import Before

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator

    from gossip.connectors.git.checkout.index import File
    from gossip.connectors.git.history.trees import TreeReader
    from gossip.connectors.git.objects.store import ObjectStore

PAIRS_MAX = 1024
"""Of a beginning and an end that are compared: between more, a move from one file to another is not recognised."""
REFS_ASKED_MAX = 1024
"""Trees beside those that a change started from, in which its paths are looked up."""


def change_of_trees(
    trees: TreeReader, starts: Collection[bytes], ends: Collection[bytes], others: Iterable[bytes] = ()
) -> Before:
    """Of commits: the trees that the first of them stand on, and those that the last ones have. `others`: what is known
    beside that.
    """
    came = [frozenset(introduced(trees, end, tuple(starts))) for end in ends]
    pairs = islice(product(starts, zip(ends, came, strict=True)), PAIRS_MAX)
    gone = {file for start, (end, new) in pairs for file in _unmoved(introduced(trees, start, (end,)), new)}
    return _before(trees, (*starts, *others), gone, came)


def change_of_index(trees: TreeReader, starts: Collection[bytes], files: Iterable[File]) -> Before:
    """Of a commit in the making: the trees of its parents, and the files of the index."""
    held: set[File] = set().union(*(files_of(trees, start) for start in starts))
    staged = frozenset(files)
    new = staged - held
    return _before(trees, starts, _unmoved(held - staged, new), [new])


def _unmoved(gone: Iterable[File], came: Iterable[File]) -> Iterator[File]:
    """Files that went away, less those that are at another path now."""
    moved = {blob for _, blob in came}
    return (file for file in gone if file[1] not in moved)


def trees_of(store: ObjectStore, commits: Iterable[bytes]) -> list[bytes]:
    """The trees of commits that are here, each once."""
    found = (tree_of(store, name) for name in commits)
    return list(dict.fromkeys(tree for tree in found if tree is not None))


def _before(trees: TreeReader, known: Iterable[bytes], gone: Iterable[File], came: Iterable[frozenset[File]]) -> Before:
    asked = tuple(known)[:REFS_ASKED_MAX]

    def at(path: str) -> Iterator[File]:
        for raw in raw_paths(path):
            for blob in dict.fromkeys(blob_at(trees, tree, raw) for tree in asked):
                if blob is not None:
                    yield raw, blob

    brought = tuple(frozenset((display_path(path), blob.hex()) for path, blob in files) for files in came)
    return Before(at, tuple(gone), brought)


def blob_at(trees: TreeReader, tree: bytes, path: bytes) -> bytes | None:
    """The id of the file at a path of a tree, None where there is none."""
    parts = path.split(b"/")
    where = b""
    for left, part in zip(range(len(parts) - 1, -1, -1), parts, strict=True):
        try:
            entries = map(tree_entry, parse_entries(trees.tree(tree, where).data, len(tree)))
            found = next((entry for entry in entries if entry.name == part), None)
        except PermanentError:
            return None
        if found is None or found.is_link or found.is_tree != bool(left):
            return None
        tree, where = found.id, where + part + b"/"
    return tree
