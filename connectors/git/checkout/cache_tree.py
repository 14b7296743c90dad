"""Compares the index with a commit without parsing the folders that are the same in both.

The index's cache tree (https://git-scm.com/docs/index-format#_cache_tree) has the tree id of each folder in which
nothing was staged. `git commit` writes those ids without looking at the entries, so a folder whose id the commit has
at the same path adds nothing. This is a fast path: whatever is unusual or damaged is left to the full comparison.
"""

from __future__ import annotations

import struct
from bisect import bisect_left
from operator import itemgetter
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.git.checkout.index import HEADER, Index, entries_in, extensions_in, is_whole, read_body
from gossip.connectors.git.history.trees import TREE_DEPTH_MAX, TreeReader, files_of
from gossip.connectors.git.packs.pack import TREE
from gossip.schemas import lazy
from gossip.schemas.errors import PermanentError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator
    from pathlib import Path

    from gossip.connectors.git.checkout.index import File
    from gossip.connectors.git.objects.store import ObjectStore

_ID_AT = 40
"""Offset of the blob id in an entry. Two bytes of flags follow it, and two more if the first has `_EXTENDED`."""
_EXTENDED = 0x40
_ENTRY = {
    20: lazy.regex(rb"(?s).{60}(?:[\x00-\x3f\x80-\xbf].{2}|[\x40-\x7f\xc0-\xff].{10})(?:[^\0].{7})*\0|.+"),
    32: lazy.regex(rb"(?s).{79}(?:[^\0].{7})*\0|.+"),
}
"""An entry of version 2 or 3, by the size of an id. NULs pad it to a multiple of 8 bytes, so it ends with the first
such block after its flags that ends in a NUL. `.+` takes whatever is left, which keeps the search linear.
"""
_NODE = {
    20: lazy.regex(rb"(?s)([^\0/]*)\0(?:-[0-9]+ ([0-9]+)\n|([0-9]+) ([0-9]+)\n(.{20}))"),
    32: lazy.regex(rb"(?s)([^\0/]*)\0(?:-[0-9]+ ([0-9]+)\n|([0-9]+) ([0-9]+)\n(.{32}))"),
}
"""A folder of the cache tree: its name, its numbers of entries (negative if it has changed) and subfolders, its id."""
_PATH_BYTES_MAX = 1024
"""Bounds the memory for the paths of folders, of which the cache tree stores only the last names."""


class Comparison(NamedTuple):
    """The two sides of the next commit. Folders that are the same in both may be left out of both."""

    held: set[File]
    """The files of the parents."""
    indexed: Callable[[], Iterable[File]]
    """Returns the files of the index, in path order."""
    left_out: Callable[[], Iterable[bytes]] = tuple
    """Returns the blob ids in the folders that were left out."""


class _Folder(NamedTuple):
    tree: bytes
    """Empty if something in the folder was staged since its id was computed."""
    entries: int


def quick_comparison(index: Path, store: ObjectStore, tree: bytes) -> Comparison | None:
    """Compare an index file with the tree of a commit. None means that all files must be compared."""
    try:
        return _compared(index, store, tree)
    except (OSError, ValueError, IndexError, struct.error, PermanentError):
        return None


def _compared(index: Path, store: ObjectStore, tree: bytes) -> Comparison | None:
    size = store.form.size
    body, version, count = read_body(index, store.form)
    if version == 4:  # each path depends on the one before it
        return None
    entries = _ENTRY[size].findall(body, HEADER.size)[:count]
    extensions = extensions_in(body, HEADER.size + sum(map(len, entries)))
    if len(entries) != count or b"TREE" not in extensions or not is_whole(extensions):
        return None
    folders, same, trees = dict(_folders(extensions[b"TREE"], size)), set[bytes](), TreeReader(store)

    def is_same(prefix: bytes, name: bytes) -> bool:
        if prefix not in folders or folders[prefix].tree != name:
            return False
        same.add(prefix)
        return True

    held = files_of(trees, tree, is_same)
    if trees.losses or not all(store.read(name)[0] == TREE for name in _trees_within(same, folders)):
        return None  # the full comparison reports damage
    changed, unchanged = _divided(entries, {prefix: folders[prefix].entries for prefix in same}, size)
    rest = b"".join((body[: HEADER.size], *changed))
    parsed, end = entries_in(rest, version, len(changed), size)
    blob_of = itemgetter(slice(_ID_AT, _ID_AT + size))
    return Comparison(held, Index(tuple(parsed)).files, lambda: map(blob_of, unchanged)) if end == len(rest) else None


def _folders(extension: bytes, size: int) -> Iterator[tuple[bytes, _Folder]]:
    """Yield the folders of a cache tree, each before those in it, by their paths with a final slash."""
    node = _NODE[size].match
    at, above = 0, list[tuple[bytes, int]]()  # the open folders, with the number of their subfolders still to come
    while at < len(extension):
        found = node(extension, at)
        if found is None or bool(at) != bool(above) or len(above) >= TREE_DEPTH_MAX - 1:
            raise ValueError("an unusual cache tree")
        name, changed_subfolders, entries, subfolders, tree = found.groups(b"")
        prefix = b""
        if above:
            parent, left = above[-1]
            prefix, above[-1] = b"%s%s/" % (parent, name), (parent, left - 1)
        if len(prefix) > _PATH_BYTES_MAX:
            raise ValueError("an unusual cache tree")
        yield prefix, _Folder(tree, int(entries or -1))
        above.append((prefix, int(subfolders or changed_subfolders)))
        while above and not above[-1][1]:
            above.pop()
        at = found.end()


def _trees_within(chosen: set[bytes], folders: dict[bytes, _Folder]) -> set[bytes]:
    """The tree ids of the chosen folders and of all folders in them."""
    found, outer = set(), None
    for prefix, folder in folders.items():
        if outer is None or not prefix.startswith(outer):
            outer = prefix if prefix in chosen else None
        if outer is not None:
            found.add(folder.tree)
    if b"" in found:
        raise ValueError("a changed folder within an unchanged one")
    return found


def _divided(entries: list[bytes], counts: dict[bytes, int], size: int) -> tuple[list[bytes], list[bytes]]:
    """The raw entries outside some folders and those inside. `counts` says how many each folder must have."""
    flags = _ID_AT + size

    def path_of(entry: bytes) -> bytes:
        return entry[flags + (4 if entry[flags] & _EXTENDED else 2) :].rstrip(b"\0")

    outside, inside, at = [], [], 0
    for prefix, count in sorted(counts.items()):
        start = bisect_left(entries, prefix, at, key=path_of)
        # "0" is the byte after "/".
        end = bisect_left(entries, prefix[:-1] + b"0", start, key=path_of) if prefix else len(entries)
        if end - start != count:
            raise ValueError("the cache tree does not fit the entries")
        outside += entries[at:start]
        inside += entries[start:end]
        at = end
    return outside + entries[at:], inside
