"""From a pack's headers to units: whole delta families of blobs, in pack order.

A delta family is a root object and all that is stored as a delta of it, directly or not. Read in one go, every base is
rebuilt once. Kinds pass from base to delta, so nothing has to be inflated to know which families are blobs.
"""

from __future__ import annotations

from array import array
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.git.native import in_c
from gossip.connectors.git.packs.layout import FOREIGN, NONE, Headers, Layout
from gossip.connectors.git.packs.pack import BLOB

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from gossip.connectors.git.packs.index import Index
    from gossip.connectors.git.packs.pack import Pack

UNIT_BYTES = 2 * 1024 * 1024
UNIT_NODES_MAX = 4096
_VERSIONS_MIN, _GROWTH_MAX = 64, 12
"""Cutting a family means rebuilding and searching its bases again. A unit of large blobs therefore grows until it holds
_VERSIONS_MIN of them, up to _GROWTH_MAX times UNIT_BYTES.
"""


@dataclass(slots=True, repr=False)
class PackUnit:
    """Blobs of one pack. Parallel arrays in an order in which a base comes before its deltas."""

    pack: str
    """Path of the pack file."""
    entries: array[int]
    """Entry number in the index, for the object id."""
    offsets: array[int]
    ends: array[int]
    bases: array[int]
    """Position of the base in these arrays, -1 for a family's root."""
    wanted: bytes
    """One byte each: 1 to scan, 0 only needed as a base."""


class PackPlan(NamedTuple):
    """The irregular entries found while planning a pack."""

    foreign: list[int]
    """Entries whose base lies elsewhere."""
    damaged: list[tuple[int, str]]
    """(offset, reason) of headers that cannot be read."""


class _Tree(NamedTuple):
    """The delta families of a pack, by position: flat arrays, for a pack may have millions of entries."""

    parents: array[int]
    """The base of each node, or NONE, or FOREIGN for objects that have to be read one by one."""
    last: array[int]
    """The last child of each node, -1 for none."""
    before: array[int]
    """The child of the same parent that lies before the node, -1 for none."""

    def children(self, node: int) -> Iterator[int]:
        """The children of a node, in reverse pack order."""
        child = self.last[node]
        while child >= 0:
            yield child
            child = self.before[child]


def plan_pack(
    pack: Pack, index: Index, skip: Callable[[bytes], bool] | None, found: PackPlan, headers: Headers | None = None
) -> Iterator[tuple[PackUnit, int]]:
    """Yield units for all blobs of a pack, each with its estimated size. Raises PermanentError on invalid offsets.

    `skip` selects objects that another pack has too. Pass `headers` if they have been read already.
    """
    headers = headers or Headers(pack, index, Layout(index, pack.end))
    order, at, bases = headers.layout.order, headers.layout.at, headers.bases
    found.damaged.extend(headers.damaged)
    pack.release_pages()
    if not headers.sound:
        tree = _families(bases)
        for i, parent in enumerate(bases):
            if parent == FOREIGN:
                found.foreign.extend(order[node] for node in _subtree(i, tree))
        found.foreign.extend(order[node] for node in _unrooted(at, tree, found))
    nodes = memoryview(blob_families(headers.kinds, bases)).cast("i")
    first = total = size = most = 0
    wanted, above = bytearray(), list[int]()
    for end, node in enumerate(nodes, 1):
        if bases[node] == NONE:
            size = headers.sizes[node]  # members of a family resemble its root in size
            most = min(max(UNIT_BYTES, size * _VERSIONS_MIN), UNIT_BYTES * _GROWTH_MAX)
        if skip is None or not skip(index.name(order[node])):
            wanted.append(1)
            total += size
        else:
            wanted.append(0)
        full = total >= most or len(wanted) >= UNIT_NODES_MAX or end == len(nodes)
        if full or (total >= UNIT_BYTES and bases[nodes[end]] == NONE):
            yield _unit(str(pack.path), headers, [*above, *nodes[first:end]], bytes(wanted)), total
            # If a family was cut, the next unit repeats the chain of bases without scanning them.
            above = _bases_of(nodes[end], bases) if end < len(nodes) else []
            first, total, wanted = end, 0, bytearray(len(above))


def _unit(pack: str, headers: Headers, nodes: Sequence[int], wanted: bytes) -> PackUnit:
    order, at, bases = headers.layout.order, headers.layout.at, headers.bases
    places = {node: place for place, node in enumerate(nodes)} | {NONE: -1}
    return PackUnit(
        pack,
        array("I", [order[node] for node in nodes]),
        array("Q", [at[node] for node in nodes]),
        array("Q", [at[node + 1] for node in nodes]),
        array("i", [places[bases[node]] for node in nodes]),
        wanted,
    )


def with_wanted(unit: PackUnit, wanted: bytes) -> PackUnit:
    """The part of a unit that has the `wanted` blobs and their bases, so that no other is rebuilt."""
    needed = bytearray(wanted)
    for node in reversed(range(len(needed))):
        if needed[node] and unit.bases[node] >= 0:
            needed[unit.bases[node]] = 1
    nodes = [node for node, yes in enumerate(needed) if yes]
    places = {node: place for place, node in enumerate(nodes)} | {-1: -1}
    return PackUnit(
        unit.pack,
        array("I", [unit.entries[node] for node in nodes]),
        array("Q", [unit.offsets[node] for node in nodes]),
        array("Q", [unit.ends[node] for node in nodes]),
        array("i", [places[unit.bases[node]] for node in nodes]),
        bytes(wanted[node] for node in nodes),
    )


def _bases_of(node: int, bases: array[int]) -> list[int]:
    """The chain of bases of a node, from the root of its family down."""
    chain = []
    while (node := bases[node]) >= 0:
        chain.append(node)
    return chain[::-1]


@in_c
def blob_families(kinds: bytearray, bases: array[int]) -> bytes:
    """The positions of all blobs that descend from a whole blob, as an `array("i")`: depth first, in pack order."""
    tree = _families(bases)
    roots = (root for root, kind in enumerate(kinds) if kind == BLOB and bases[root] == NONE)
    return array("i", (node for root in roots for node in _subtree(root, tree))).tobytes()


def _families(bases: array[int]) -> _Tree:
    blank = array("i", [NONE]) * len(bases)
    tree = _Tree(bases, blank, blank[:])
    _, last, before = tree
    for node, parent in enumerate(bases):
        if 0 <= parent < len(bases):
            before[node] = last[parent]
            last[parent] = node
    return tree


def _unrooted(at: array[int], tree: _Tree, found: PackPlan) -> Iterator[int]:
    """Deltas without a valid root, due to a damaged base or a cycle. Reading them one by one reports the reason."""
    damaged = {offset for offset, _ in found.damaged}
    reached = bytearray(len(tree.parents))
    for i, parent in enumerate(tree.parents):
        if parent < 0 and at[i] not in damaged:
            for node in _subtree(i, tree):
                reached[node] = 1
    for i, parent in enumerate(tree.parents):
        if parent >= 0 and not reached[i]:
            yield i


def _subtree(node: int, tree: _Tree) -> Iterator[int]:
    stack = [node]
    while stack:
        node = stack.pop()
        yield node
        stack.extend(tree.children(node))
