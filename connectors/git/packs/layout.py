"""Where the entries of a pack lie, in flat arrays: a pack may have millions, and every process looks at them."""

from __future__ import annotations

from array import array
from bisect import bisect_left, bisect_right
from typing import TYPE_CHECKING

from gossip.connectors.git.native import in_c

if TYPE_CHECKING:
    from gossip.connectors.git.packs.index import Index


@in_c
def in_pack_order(offsets: array[int], order: array[int], at: array[int]) -> None:
    """Fill `order` with the numbers of the offsets, the lowest first, and all of `at` but its last with these."""
    order[:] = array("I", sorted(range(len(offsets)), key=offsets.__getitem__))
    at[:-1] = array("Q", map(offsets.__getitem__, order))


class Layout:
    """A pack's entries in its own order, by position."""

    __slots__ = ("at", "order")

    def __init__(self, index: Index, end: int) -> None:
        """`end` is where the last entry ends. Raises PermanentError for an index without sound offsets."""
        offsets = index.offsets()
        self.order: array[int] = array("I", [0]) * len(offsets)
        """Entry number in the index, by position."""
        self.at: array[int] = array("Q", [end]) * (len(offsets) + 1)
        """Offset in the pack, by position; and the end, which also stands for all that is said to lie past it."""
        in_pack_order(offsets, self.order, self.at)
        inside = bisect_left(self.at, end, 0, len(offsets))
        self.at[inside:] = array("Q", [end]) * (len(self.at) - inside)

    def position(self, offset: int) -> int:
        """The position of the entry at an offset, -1 if none begins there."""
        found = bisect_left(self.at, offset)
        return found if found < len(self.order) and self.at[found] == offset else -1

    def end_of(self, offset: int) -> int:
        """Where the entry after the one at `offset` begins: an offset before the end."""
        return self.at[bisect_right(self.at, offset, 0, len(self.at) - 1)]
