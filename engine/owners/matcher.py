"""Matches a path against all entries of a CODEOWNERS file at once.

The patterns form a tree with one edge for each of their parts. A path is read once, name by name, while the set of
nodes that it has reached is kept. So nothing backtracks, and entries for other folders cost nothing.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from functools import cache, lru_cache

from gossip.engine.matching import PatternError
from gossip.engine.owners.dialects import ANY_DEPTH, OWNERS_MAX, Entry, entries_of
from gossip.engine.owners.location import OwnersFile
from gossip.engine.paths.globs import glob_of
from gossip.schemas.errors import MisuseError, PermanentError

NODES_MAX = 500_000
TESTS_MAX = 10_000
"""Most sections and parts with wildcards. Unlike plain names, each may have to be tested for every path."""
_SPECIAL = re.compile(r"[*?\[\\]")


class CodeOwners:
    """The entries of one file. Raises PermanentError if they exceed the limits."""

    def __init__(self, entries: Iterable[Entry]) -> None:
        self._children: dict[tuple[int, str], int] = {}
        """Nodes are numbers, and the root is 0."""
        self._globs: dict[int, list[str]] = {}
        self._any_depth: set[int] = set()
        self._ends: dict[int, dict[str, tuple[bool, int, tuple[str, ...]]]] = {}
        """By node and section: whether an entry excludes, its position, and its owners. The greatest one applies."""
        self._test, self._wildcards = cache(_test_of), 0
        sections = set()
        for position, entry in enumerate(entries):
            ends = self._ends.setdefault(self._node_of(entry.parts), {})
            end = entry.excludes, position, () if entry.excludes else entry.owners
            ends[entry.section] = max(end, ends.get(entry.section, end))
            sections.add(entry.section)
            if self._wildcards + len(sections) > TESTS_MAX or len(self._children) > NODES_MAX:
                raise PermanentError("it has too many patterns")

    def _node_of(self, parts: Iterable[str]) -> int:
        node = 0
        for part in parts:
            if part == ANY_DEPTH and node in self._any_depth:
                continue
            if (node, part) not in self._children:
                self._children[node, part] = len(self._children) + 1
                if part == ANY_DEPTH:
                    self._any_depth.add(self._children[node, part])
                elif _SPECIAL.search(part):
                    self._globs.setdefault(node, []).append(part)
                    self._wildcards += part != "*"
            node = self._children[node, part]
        return node

    def of(self, path: str) -> tuple[str, ...]:
        """Return the sorted owners of a file: those of the last entry that matches in each section."""
        nodes = self._with_any_depth({0})
        for name in path.split("/"):
            raw, plain = name.encode(errors="replace"), not _SPECIAL.search(name)
            edges = [(node, glob) for node in nodes for glob in self._globs.get(node, ()) if self._test(glob)(raw)]
            edges += ((node, name) for node in nodes if plain)
            nodes = self._with_any_depth(self._followed(edges) | (nodes & self._any_depth))
        ends = sorted((end, section) for node in nodes for section, end in self._ends.get(node, {}).items())
        return merged({section: end[2] for end, section in ends}.values())

    def _followed(self, edges: Iterable[tuple[int, str]]) -> set[int]:
        return set(filter(None, map(self._children.get, edges)))

    def _with_any_depth(self, nodes: set[int]) -> set[int]:
        return nodes | self._followed((node, ANY_DEPTH) for node in nodes)


def merged(groups: Iterable[Iterable[str]]) -> tuple[str, ...]:
    """Return the sorted owners of all groups, each once."""
    return tuple(sorted({owner for group in groups for owner in group})[:OWNERS_MAX])


def _test_of(glob: str) -> Callable[[bytes], bool]:
    if glob == "*":  # most files have no other glob, and compiling one imports a library
        return bool
    try:
        return glob_of(b"/" + glob.encode(errors="surrogateescape")).regex.holds
    except PatternError:
        return lambda _name: False


@lru_cache(4)
def code_owners(file: OwnersFile) -> CodeOwners:
    """Parse a file, or return the result for an equal one. Raises PermanentError, which says why it is unusable."""
    if file.problem:
        raise PermanentError(file.problem)
    try:
        return CodeOwners(entries_of(file))
    except MisuseError as err:
        raise PermanentError("it is not valid text; save it as UTF-8") from err
