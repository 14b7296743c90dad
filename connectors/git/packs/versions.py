"""Comparing the trees of a pack through the deltas between them.

Git stores most trees as deltas of other versions of the same directory. All trees of a pack are read once, in pack
order. Small ones are kept whole; for a large one, only the entries in which it differs from its base are kept. The
difference between any two versions is then the sum along the deltas between them, and neither is read again.

This is a fast path. A tree that cannot be read in this pass is left out; the caller then reads it directly, and gets
the error there.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from itertools import accumulate
from typing import TYPE_CHECKING

from gossip.connectors.git.packs.delta import copies_of
from gossip.connectors.git.packs.entries import Tree, differing, paired, parse_entries, without
from gossip.connectors.git.packs.pack import TREE
from gossip.schemas.errors import PermanentError

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from gossip.connectors.git.packs.entries import Added, Copy
    from gossip.connectors.git.packs.file import PackFile

SMALL_BYTES = 2048
"""Trees up to this size are kept whole: two of them are compared in less time than it takes to follow deltas."""
HELD_BYTES_MAX = 64 * 1024 * 1024
"""Memory for trees kept as delta bases; beyond it they are dropped and their deltas skipped."""
_HELD_ENTRIES_MAX = 100_000
"""Most entries in the cache of differences between root trees."""
_BOUNDS_MAX = 1 << 15


@dataclass(slots=True, repr=False, eq=False)
class Step:
    """A large tree, represented by its difference from its delta base."""

    base: Step | None = None
    depth: int = 0
    new: Sequence[bytes] = ()
    """Raw entries that the base lacks."""
    old: Sequence[bytes] = ()
    """Raw entries that only the base has."""
    name: bytes = b""
    """The tree's id, if it has no base."""


Apart = Callable[[bytes, bytes], "tuple[Collection[bytes], Collection[bytes]]"]
"""Given two tree ids, returns the raw entries that only the first has and those that only the second has."""
Version = bytes | Step
"""A tree: its content if it is small, else a `Step`."""


class Versions:
    """The trees of some packs, in a form that is quick to compare."""

    def __init__(self, roots: Apart) -> None:
        """`roots` reads two large trees and compares them."""
        self.trees: dict[bytes, Version] = {}
        self._roots = roots
        self._apart: dict[tuple[bytes, bytes], tuple[Collection[bytes], Collection[bytes]]] = {}
        """Cached differences between two root trees, by their ids."""
        self._held = 0
        self._bounds: dict[bytes, list[int]] = {}
        """For small trees, by id: the offsets of their entries and of their end."""

    def added(self, tree: bytes, parents: Sequence[bytes]) -> Added | None:
        """The entries that a tree has and no parent has; None if that cannot be determined without reading them."""
        ours = self.trees.get(tree)
        try:
            if isinstance(ours, Step):
                return self._large(ours, parents)
            if ours is None or len(parents) == 1:
                return None if ours is None else self._small(tree, ours, parents[0])
            return self._merged(tree, ours, parents) if parents else {raw: [] for raw in parse_entries(ours, len(tree))}
        except PermanentError:
            return None  # the caller reads the tree itself and reports the error

    def _large(self, ours: Step, parents: Sequence[bytes]) -> Added | None:
        theirs = [other for other in map(self.trees.get, parents) if isinstance(other, Step)]
        if not parents or len(theirs) < len(parents):
            return None
        apart = [between(ours, other, self._between_roots) for other in theirs]
        new = apart[0][0] if len(apart) == 1 else set.intersection(*(set(new) for new, _ in apart))
        return paired(new, [old for _, old in apart])

    def _between_roots(self, one: bytes, other: bytes) -> tuple[Collection[bytes], Collection[bytes]]:
        found = self._apart.get((one, other))
        if found is None:
            found = self._roots(one, other)
            self._held += len(found[0]) + len(found[1])
            if self._held > _HELD_ENTRIES_MAX:
                self._apart.clear()
                self._held = len(found[0]) + len(found[1])
            self._apart[one, other] = found
        return found

    def _small(self, tree: bytes, ours: bytes, parent: bytes) -> Added | None:
        """`added` for a small tree with one parent. Most versions of a directory differ only in ids, which an XOR of
        the two contents as integers finds in a few steps, however many entries there are.
        """
        theirs = self.trees.get(parent)
        if not isinstance(theirs, bytes):
            return None
        size, name_bytes = len(ours), len(tree)
        if size != len(theirs):
            return _compared(ours, theirs, name_bytes)
        bounds = self._bounds.get(parent)
        if bounds is None:
            if len(self._bounds) >= _BOUNDS_MAX:
                self._bounds.clear()
            bounds = self._bounds[parent] = [0, *accumulate(map(len, parse_entries(theirs, name_bytes)))]
        apart = int.from_bytes(ours) ^ int.from_bytes(theirs)
        found: Added = {}
        while apart:
            first = size - (apart.bit_length() + 7) // 8
            place = bisect_right(bounds, first)
            end = bounds[place]
            if first < end - name_bytes:  # a name or a mode
                return _compared(ours, theirs, name_bytes)
            found[ours[bounds[place - 1] : end]] = [theirs[end - name_bytes : end]]
            apart &= (1 << 8 * (size - end)) - 1
        self._bounds[tree] = bounds
        return found

    def _merged(self, tree: bytes, ours: bytes, parents: Sequence[bytes]) -> Added | None:
        """`added` for a small tree of a merge: compares with the closest parent, then looks up the rest in others."""
        theirs = {parent: self.trees.get(parent) for parent in parents}
        small = {parent: other for parent, other in theirs.items() if isinstance(other, bytes)}
        if len(small) < len(theirs):
            return None
        number = int.from_bytes(ours)
        nearest = min(small, key=lambda parent: (number ^ int.from_bytes(small[parent])).bit_count())
        found = self._small(tree, ours, nearest)
        for parent, other in small.items():
            if found and parent != nearest:
                found = without(found, Tree(other, len(tree)))
        return found


def _compared(ours: bytes, theirs: bytes, name_bytes: int) -> Added:
    new, old = (set(parse_entries(data, name_bytes)) for data in (ours, theirs))
    return paired(new - old, [old - new])


def read_versions(file: PackFile, names: list[bytes]) -> dict[bytes, Version]:
    """All trees of a pack that can be read in one pass, by id. `names` holds the ids of all its objects."""
    from gossip.connectors.git.packs.layout import NONE

    headers, order, at = file.headers, file.layout.order, file.layout.at
    bases, skips, sizes = headers.bases, headers.skips, headers.sizes
    inflate, resolve = file.pack.inflate_at, file.pack.resolve
    places = [place for place, kind in enumerate(headers.kinds) if kind == TREE]
    waiting = Counter(map(bases.__getitem__, places))
    versions: dict[bytes, Version] = {}
    held: dict[int, tuple[Tree, Version]] = {}
    size, name_bytes = 0, file.form.size
    for place in places:
        base = bases[place]
        try:
            data = raw = inflate(at[place] + skips[place], at[place + 1], sizes[place])
            if base != NONE:
                waiting[base] -= 1
                if base not in held:
                    continue
                old, other = held[base]
                if not waiting[base]:
                    del held[base]
                    size -= len(old.data)
                data = resolve(old.data, raw)
            version: Version = data
            if len(data) > SMALL_BYTES:
                new = Tree(data, name_bytes)
                if base == NONE:
                    version = Step(name=names[order[place]])
                else:
                    over = other if isinstance(other, Step) else Step(name=names[order[base]])
                    version = _step(new, old, copies_of(raw, len(data)), over)
        except PermanentError:
            continue
        if place in waiting and size < HELD_BYTES_MAX:
            held[place] = new if version is not data else Tree(data, name_bytes), version
            size += len(data)
        versions[names[order[place]]] = version
    file.pack.release_pages()
    return versions


def _step(new: Tree, old: Tree, copies: list[Copy], base: Step) -> Step:
    more, less = differing(new, old, copies)
    both = set(more).intersection(less)
    if both:
        more, less = ([entry for entry in entries if entry not in both] for entries in (more, less))
    return Step(base, base.depth + 1, more, less)


def between(ours: Step, theirs: Step, roots: Apart) -> tuple[Collection[bytes], Collection[bytes]]:
    """The raw entries that only `ours` has, and those that only `theirs` has. `roots` compares two root trees."""
    if ours.base is theirs:
        return ours.new, ours.old
    if theirs.base is ours:
        return theirs.old, theirs.new
    # On the way from ours to the common base, what a step adds is new and what it removes is old. On the way from
    # theirs, the roles are reversed.
    more: list[bytes] = []
    less: list[bytes] = []
    while ours is not theirs:
        if ours.base is not None and ours.depth >= theirs.depth:
            more += ours.new
            less += ours.old
            ours = ours.base
        elif theirs.base is not None:
            more += theirs.old
            less += theirs.new
            theirs = theirs.base
        else:
            new, old = roots(ours.name, theirs.name)
            more += new
            less += old
            break
    new, old = set(more), set(less)
    if len(new) == len(more) and len(old) == len(less):
        return new - old, old - new
    # Some entry was added or removed more than once.
    came, went = Counter(more), Counter(less)
    return [x for x, n in came.items() if n > went.get(x, 0)], [x for x, n in went.items() if n > came.get(x, 0)]
