"""The tree of `(?&secret-name)`, which matches the names of secrets in languages other than English."""

from __future__ import annotations

from functools import cache
from itertools import groupby
from typing import TYPE_CHECKING

from gossip.engine.rules.syntax.nodes import Alternate, Atom, Concat, Group, Node, Repeat, concat

if TYPE_CHECKING:
    from collections.abc import Sequence

SECRET_NAME = "(?&secret-name)"  # noqa: S105 it is syntax
"""PCRE calls a named pattern in this way. RE2 refuses it, so it cannot change the meaning of a valid regex."""


@cache
def secret_name() -> Node:
    """Return the tree that matches the longest spelling at a place."""
    from gossip.engine.structure.languages import spellings  # a start that finds its program on disk does not need it

    return _trie(spellings())


def _trie(words: Sequence[bytes]) -> Node:
    """Return the alternatives of sorted, distinct words, with common beginnings written once."""
    first, last = words[0], words[-1]
    shared = next((at for at, byte in enumerate(first) if byte != last[at]), len(first))
    start = [Atom(1 << byte) for byte in first[:shared]]
    if len(words) == 1:
        return concat(start)
    # A word that ends here sorts first, and must be tried last.
    groups = [list(group) for _, group in groupby((word[shared:] for word in words), lambda rest: rest[:1])]
    return concat((*start, Alternate(tuple(map(_trie, reversed(groups))))))


def needs_secret_name(node: Node) -> bool:
    """Whether every match of a pattern contains a match of `(?&secret-name)`."""
    if node is secret_name():
        return True
    if isinstance(node, Concat | Alternate):
        return (any if isinstance(node, Concat) else all)(map(needs_secret_name, node.items))
    if isinstance(node, Group) or (isinstance(node, Repeat) and node.least):
        return needs_secret_name(node.item)
    return False


def secret_name_literals() -> list[bytes]:
    """Return literals of which every match of `(?&secret-name)` contains one."""
    from gossip.engine.structure.languages import spellings

    kept: list[bytes] = []
    for word in spellings():
        if not kept or not word.startswith(kept[-1]):
            kept.append(word)
    return kept
