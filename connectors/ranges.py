"""The part of listing a range of keys that buckets and folders have in common."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TypeVar

from gossip.engine.limits import KEY_BYTES_MAX
from gossip.schemas.ranges import ListedUnit, Unlisted
from gossip.schemas.selection import EXCLUDED, PathTally, Selection
from gossip.schemas.summary import Loss, Totals
from gossip.schemas.units import ScanUnit

_T = TypeVar("_T")


class RangeListing:
    """Collects what a listing leaves out, and attaches it to the next unit. A resumed listing then counts it once."""

    def __init__(self, selection: Selection) -> None:
        self.paths, self.left, self.losses = PathTally(selection), Totals(), list[Loss]()
        self._exhausted = False

    def tracked(self, entries: Iterable[_T]) -> Iterator[_T]:
        """Yield the entries that are to be batched, and note their end."""
        try:
            yield from entries
        finally:
            self._exhausted = True

    def listed(self, key: bytes = b"", unit: ScanUnit | None = None, objects: int = 0) -> ListedUnit:
        """Return the item for a unit that has just been batched, or without arguments the last item."""
        unlisted = Unlisted()
        unlisted.add(Unlisted(self.left, self.losses))
        if excluded := self.paths.take_excluded():
            unlisted.totals.skipped[EXCLUDED] += excluded
        for collected in (self.left.skipped, self.left.skipped_named, self.left.notes, self.losses):
            collected.clear()
        resumable = not self._exhausted and len(key) < KEY_BYTES_MAX
        return ListedUnit(key if resumable else b"", unit, objects, unlisted)


def shown_key(key: bytes) -> bytes:
    """Return the path that a key of a bucket or folder stands for."""
    return key.replace(b"\0", b"/").translate(None, b"\1\2")
