"""Parsing tree objects, and finding the entries in which two trees differ."""

from __future__ import annotations

from bisect import bisect_right
from typing import TYPE_CHECKING

from gossip.connectors.git.packs.formats import SHA1
from gossip.schemas import lazy
from gossip.schemas.errors import PermanentError

if TYPE_CHECKING:
    from collections.abc import Iterable

_ENTRY = {20: lazy.regex(rb"(?s)[0-7]+ [^\0/]+\0.{20}"), 32: lazy.regex(rb"(?s)[0-7]+ [^\0/]+\0.{32}")}
_ENTRIES = {
    20: lazy.regex(rb"(?s)(?:[0-7]++ [^\0/]++\0.{20})*"),
    32: lazy.regex(rb"(?s)(?:[0-7]++ [^\0/]++\0.{32})*"),
}
"""Patterns for one entry and for a run of entries, by the size of an id."""

TREE_HEAD, OLD_TREE_HEAD = b"40000 ", b"040000 "  # some tools write the second form

Added = dict[bytes, "list[bytes]"]
"""The raw entries that a tree has and its parents lack. A directory maps to the ids of its namesakes in the parents."""
Copy = tuple[int, int, int]
"""Start in the new content, start in the old one, size of a range that both have."""


def parse_entries(data: bytes, name_bytes: int = SHA1.size) -> list[bytes]:
    """The raw entries of a tree object. Raises PermanentError unless they make up all of it."""
    entries: list[bytes] = _ENTRY[name_bytes].findall(data)
    if sum(map(len, entries)) != len(data):
        raise PermanentError("a tree that cannot be parsed")
    return entries


def paired(new: Iterable[bytes], olds: Iterable[Iterable[bytes]]) -> Added:
    """`new` as `Added`. `olds` holds, for each parent, at least the entries that the new tree lacks."""
    found: Added = {raw: [] for raw in new}
    heads: dict[bytes, list[bytes]] = {}
    at = 0  # the negative index at which an entry's id begins
    for raw, ids in found.items():
        if is_directory(raw):
            name = raw[raw.index(b" ") + 1 : raw.index(b"\0") + 1]
            at = raw.index(b"\0") + 1 - len(raw)
            heads[TREE_HEAD + name] = heads[OLD_TREE_HEAD + name] = ids
    if heads:
        for old in olds:
            for raw in old:
                if raw[:at] in heads:
                    heads[raw[:at]].append(raw[at:])
    return found


def is_directory(raw: bytes) -> bool:
    """Whether an entry is a directory."""
    return raw.startswith((TREE_HEAD, OLD_TREE_HEAD))


class Tree:
    """The content of a tree object, and the entry boundaries that are known so far.

    Most trees are compared with another version of themselves and inherit its boundaries, shifted after the change. Few
    trees therefore have to be parsed from their first byte.
    """

    __slots__ = ("_entries", "data", "marks", "name_bytes")

    def __init__(self, data: bytes, name_bytes: int = SHA1.size) -> None:
        self.data = data
        self.name_bytes = name_bytes
        self.marks = [0]
        self._entries: frozenset[bytes] | None = None

    @property
    def entries(self) -> frozenset[bytes]:
        """All raw entries, parsed once. Raises PermanentError."""
        if self._entries is None:
            self._entries = frozenset(parse_entries(self.data, self.name_bytes))
        return self._entries

    def boundary(self, limit: int) -> int:
        """The last boundary at or before `limit` and any unparsable byte. Cached: the same entries change often."""
        place = bisect_right(self.marks, limit)
        at = self.marks[place - 1]
        found = _ENTRIES[self.name_bytes].match(self.data, at, limit)
        assert found is not None  # the pattern also matches zero entries
        if found.end() > at:
            at = found.end()
            self.marks.insert(place, at)
        return at

    def inherit(self, old: Tree, low: int, high: int, shift: int) -> None:
        """Take over the boundaries of `old` after `low`, up to `high`."""
        if len(old.marks) > 1:
            marks = old.marks[bisect_right(old.marks, low) : bisect_right(old.marks, high)]
            self.marks += [mark + shift for mark in marks] if shift else marks


def entry_at(tree: Tree, text: bytes) -> int:
    """The offset of the entry that begins with `text`, or -1."""
    at = tree.data.find(text)
    while at >= 0:
        if tree.boundary(at) == at:
            return at
        at = tree.data.find(text, at + 1)
    return -1


def subtree_of(tree: Tree, raw: bytes) -> list[bytes]:
    """The id of a tree's directory that has the name of an entry, if there is one."""
    name = raw[raw.index(b" ") + 1 : -tree.name_bytes]
    for head in (TREE_HEAD + name, OLD_TREE_HEAD + name):
        at = entry_at(tree, head) if is_directory(raw) else -1
        if at >= 0:
            return [tree.data[at + len(head) : at + len(head) + tree.name_bytes]]
    return []


def without(added: Added, other: Tree) -> Added:
    """`added`, less the entries that one more parent has."""
    return {raw: [*ids, *subtree_of(other, raw)] for raw, ids in added.items() if entry_at(other, raw) < 0}


def differing(new: Tree, old: Tree, copies: Iterable[Copy]) -> tuple[list[bytes], list[bytes]]:
    """The raw entries of two trees that lie outside their common ranges. Some may still be in both.

    Boundaries are exact: the gap between two ranges is parsed from a known boundary until both sides reach a boundary
    at the same offset of a range. Raises PermanentError.
    """
    only_new: list[bytes] = []
    only_old: list[bytes] = []
    at = was = 0  # boundaries in the new and old content up to which the comparison is done
    end = source = 0  # the end of the last range in the new and old content
    fresh = len(new.marks) == 1
    for begin, first, length in (*copies, (len(new.data), len(old.data), 0)):
        again = max(source - first, 0)  # bytes that an earlier range has, or that lie before it
        if again >= length > 0:
            continue
        start, origin, size = begin + again, first + again, length - again
        if start != end or origin != source or at - was != end - source:
            if was < source and at - was == end - source:
                known, was = was, old.boundary(source)
                at = was + end - source
                if fresh:
                    new.inherit(old, known, was, end - source)
            at = _parse(new, at, start, only_new)
            was = _parse(old, was, origin, only_old)
            while at < start or was < origin or at - start != was - origin:
                if max(at - start, was - origin) > size:
                    break  # the range is within one entry
                if at - start <= was - origin:
                    at = _next(new, at, only_new)
                else:
                    was = _next(old, was, only_old)
        end, source = start + size, origin + size
    if fresh:
        new.inherit(old, was, source, end - source)
    return only_new, only_old


def _parse(tree: Tree, at: int, end: int, entries: list[bytes]) -> int:
    """Append the entries between the boundary `at` and `end` to `entries`. Returns where the last one ends."""
    data = tree.data
    found = _ENTRY[tree.name_bytes].findall(data, at, end)
    size = sum(map(len, found))
    if at + size != end and data[at : at + size] != b"".join(found):
        raise PermanentError("a tree that cannot be parsed")
    entries += found
    return at + size


def _next(tree: Tree, at: int, entries: list[bytes]) -> int:
    found = _ENTRY[tree.name_bytes].match(tree.data, at)
    if found is None:
        raise PermanentError("a tree that cannot be parsed")
    entries.append(found[0])
    return found.end()
