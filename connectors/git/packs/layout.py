"""The offsets and headers of a pack's entries. Flat arrays, since there may be millions, read once and shared."""

from __future__ import annotations

from array import array
from bisect import bisect_left, bisect_right
from typing import TYPE_CHECKING

from gossip.connectors.git.native import in_c
from gossip.connectors.git.packs.pack import OFS_DELTA, TAG, header_at
from gossip.schemas.errors import PermanentError

if TYPE_CHECKING:
    import mmap

    from gossip.connectors.git.packs.index import Index
    from gossip.connectors.git.packs.pack import Pack
NONE, FOREIGN = -1, -2
"""Special values for a base: the object is stored whole, or its base is not in this pack."""
UNKNOWN = 0
"""The kind of an entry that is damaged, or whose base comes later or lies elsewhere."""
SIZE_MAX = 0xFFFF_FFFF

Columns = tuple[bytearray, bytearray, "array[int]", "array[int]"]
"""Kinds, skips, sizes and bases, as `Headers` has them."""


@in_c
def in_pack_order(offsets: array[int], order: array[int], at: array[int]) -> None:
    """Fill `order` with the indexes that sort `offsets`, and `at`, except its last item, with the sorted offsets."""
    order[:] = array("I", sorted(range(len(offsets)), key=offsets.__getitem__))
    at[:-1] = array("Q", map(offsets.__getitem__, order))


class Layout:
    """A pack's entries in its own order, by position."""

    __slots__ = ("at", "order")

    def __init__(self, index: Index, end: int) -> None:
        """`end` is where the last entry ends. Raises PermanentError if the index has invalid offsets."""
        offsets = index.offsets()
        self.order: array[int] = array("I", [0]) * len(offsets)
        """Entry number in the index, by position."""
        self.at: array[int] = array("Q", [end]) * (len(offsets) + 1)
        """Offset in the pack by position, followed by `end`. Offsets past the end are clamped to it."""
        in_pack_order(offsets, self.order, self.at)
        inside = bisect_left(self.at, end, 0, len(offsets))
        self.at[inside:] = array("Q", [end]) * (len(self.at) - inside)

    def position(self, offset: int) -> int:
        """The position of the entry at an offset, -1 if none begins there."""
        found = bisect_left(self.at, offset)
        return found if found < len(self.order) and self.at[found] == offset else -1

    def end_of(self, offset: int) -> int:
        """The offset at which the entry at `offset` ends. `offset` must lie before the end of the pack."""
        return self.at[bisect_right(self.at, offset, 0, len(self.at) - 1)]


@in_c
def plain_headers(data: mmap.mmap | bytes, name_bytes: int, at: array[int], first: int, columns: Columns) -> int:
    """Fill the columns from position `first` on, for whole objects and offset deltas whose base has a known kind.

    Returns the position of the first other entry, or the number of entries.
    """
    kinds, skips, sizes, bases = columns
    for place in range(first, len(kinds)):
        try:
            kind, size, start, offset = header_at(data, name_bytes, at[place])
        except PermanentError:
            return place
        base = NONE
        if kind > TAG:
            base = bisect_left(at, offset, 0, place)
            if kind != OFS_DELTA or base == place or at[base] != offset or kinds[base] == UNKNOWN:
                return place
            kind = kinds[base]
        kinds[place], skips[place], sizes[place], bases[place] = kind, start - at[place], min(size, SIZE_MAX), base
    return len(kinds)


class Headers:
    """The entry headers of a pack, by position. A delta inherits its base's kind, so nothing has to be inflated."""

    __slots__ = ("bases", "damaged", "kinds", "layout", "sizes", "skips", "sound")

    def __init__(self, pack: Pack, index: Index, layout: Layout) -> None:
        self.layout = layout
        count = len(layout.order)
        self.kinds = bytearray(count)
        self.skips = bytearray(count)
        """The length of each header, after which the compressed data begins."""
        self.sizes: array[int] = array("I", [0]) * count
        """The inflated size of the object or delta, capped at SIZE_MAX."""
        self.bases: array[int] = array("i", [NONE]) * count
        self.damaged: list[tuple[int, str]] = []
        """(offset, reason) of headers that cannot be read."""
        self.sound = True
        """Whether every delta is known to lead to a whole object in this pack, as in most packs. Only ref deltas,
        invalid offsets and damaged headers can make it False, since an offset delta follows its base.
        """
        columns, place = (self.kinds, self.skips, self.sizes, self.bases), 0
        while (place := plain_headers(pack.map, pack.form.size, layout.at, place, columns)) < count:
            try:
                self._read_delta(pack, index, place)
            except PermanentError as err:
                self.damaged.append((layout.at[place], str(err)))
            self.sound = self.sound and self.kinds[place] != UNKNOWN
            place += 1

    def _read_delta(self, pack: Pack, index: Index, place: int) -> None:
        """Record a ref delta, or an offset delta with an irregular base. Raises PermanentError."""
        kind, size, data, base = pack.entry(self.layout.at[place])
        parent = self.layout.position(base) if kind == OFS_DELTA else self._named(pack, index, data)
        self.kinds[place] = self.kinds[parent] if 0 <= parent < place else UNKNOWN
        self.bases[place] = parent if parent >= 0 else FOREIGN
        self.skips[place] = data - self.layout.at[place]
        self.sizes[place] = min(size, SIZE_MAX)

    def _named(self, pack: Pack, index: Index, data: int) -> int:
        """The position of a ref delta's base, whose id ends at offset `data`."""
        entry = index.find(pack.base_name(data))
        return FOREIGN if entry is None else self.layout.position(index.offset(entry))
