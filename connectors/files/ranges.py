"""Walks the part of a tree that lies in a range of keys. The keys ascend in the order of a whole walk."""

from __future__ import annotations

import os
from bisect import bisect_right
from collections import deque
from itertools import takewhile
from typing import TYPE_CHECKING

from gossip.connectors.disk.units import ends_unit
from gossip.connectors.files.walk import Folder, Walk
from gossip.connectors.ranges import RangeListing
from gossip.schemas.ranges import Sampled, Span
from gossip.schemas.selection import PathTally, Selection
from gossip.schemas.summary import Totals

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gossip.connectors.files.ignore import Rules
    from gossip.connectors.files.walk import Entries


def path_key(path: bytes) -> bytes:
    r"""Return the key of an entry. With a final slash, it is a prefix of the keys of everything in that folder.

    >>> path_key(b"a/b"), path_key(b"z") < path_key(b"a/") < path_key(b"a/b") < path_key(b"a-b/c")
    (b'\x02a\x00\x01b', True)
    """
    *folders, name = path.split(b"/")
    return b"".join(b"\2" + folder + b"\0" for folder in folders) + (b"\1" + name if name else b"")


class RangeWalk(Walk):
    """A walk that yields and counts only the entries of a span."""

    def __init__(self, root: bytes, listing: RangeListing, span: Span, *, notes: bool = False) -> None:
        super().__init__(root, listing.paths, listing.left, listing.losses, notes=notes)
        self._span = span
        self._uncounted = Walk(root, PathTally(listing.paths.selection), Totals(), listing.losses)

    def _enters(self, prefix: bytes) -> bool:
        key = path_key(prefix)
        return key >= self._span.after[: len(key)] and not self._span.ends_before(key)

    def _wanted(self, folder: Folder) -> Iterable[os.DirEntry[bytes]]:
        start = path_key(folder.prefix) + b"\1"
        first = bisect_right(folder.entries, self._span.after, key=lambda entry: start + entry.name)
        # An earlier range has counted these entries, but the contents of the subfolders among them come later.
        deque(self._uncounted.visit(folder, filter(_may_be_folder, folder.entries[:first])), maxlen=0)
        return takewhile(lambda entry: not self._span.ends_before(start + entry.name), folder.entries[first:])


def _may_be_folder(entry: os.DirEntry[bytes]) -> bool:
    try:
        return entry.is_dir(follow_symlinks=False)
    except OSError:
        return True  # visiting it reports the error


class Sampler(RangeWalk):
    """Takes one sample after another. It remembers the largest folder, which each sample would otherwise read again."""

    def __init__(self, root: bytes, selection: Selection, rules: Rules) -> None:
        super().__init__(root, RangeListing(selection), Span())
        self._rules = rules
        self._largest: tuple[bytes | None, Entries] = None, []

    def sample(self, span: Span) -> Iterator[Sampled]:
        """Yield the keys of a span."""
        self._span = span
        return (Sampled(path_key(path), ends_unit(path, size)) for path, size in self.files(self._rules))

    def _entries(self, prefix: bytes) -> Entries:
        entries = self._largest[1] if prefix == self._largest[0] else super()._entries(prefix)
        if len(entries) > len(self._largest[1]):
            self._largest = prefix, entries
        return entries
