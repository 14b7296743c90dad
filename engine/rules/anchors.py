"""Derives a pattern's anchors from its tree: literals of which every match must contain one.

Sound by structural induction: each node is summarised by what its matches are, begin with, end with and contain. A fact
that would grow too large is weakened (a shorter prefix, or nothing at all), never narrowed. Case is a flag of a whole
set rather than two spellings of every letter: otherwise six letters alone would fill the largest set.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from gossip.engine.rules.syntax.classes import ALPHA, fold
from gossip.engine.rules.syntax.nodes import Alternate, Atom, Concat, Group, Look, Node, Repeat

LITERAL_BYTES_MIN = 3
SET_MAX = 64
"""Most members in a set of whole matches, prefixes or suffixes."""
ALTERNATIVES_MAX = 512
"""Most members in a set of anchors, which grows with each alternative."""
LITERAL_BYTES_MAX = 256
CLASS_MEMBERS_MAX = 16
"""A larger class is treated as any byte. If it has both cases of its letters, each letter counts once."""
COPIES_MAX = 16
"""Most copies of a repeated item that are written out at either end of the repetition."""
_CHOICE_WEIGHT = 3


@dataclass(frozen=True, slots=True)
class Anchors:
    """Every match of a pattern contains at least one of `literals`, a non-empty, sorted tuple without repeats.

    No literal contains another. With `caseless` they are lower case and match in any ASCII case.
    """

    literals: tuple[bytes, ...]
    caseless: bool


def derive(node: Node, *, least: int = LITERAL_BYTES_MIN) -> Anchors | None:
    """Return the best anchors of a pattern, each of at least `least` bytes (1 or more).

    Returns None if the pattern matches the empty string, or one of its alternatives has no literal that long.
    """
    found = mandatory(node, least=least)
    return found[0] if found else None


def beginnings(node: Node) -> Anchors:
    """Return literals of which every match begins with one. They may be empty, and one may contain another."""
    head = _facts(node, LITERAL_BYTES_MIN).head
    return Anchors(tuple(sorted(head.texts)), head.caseless)


def mandatory(node: Node, *, least: int = LITERAL_BYTES_MIN) -> tuple[Anchors, ...]:
    """Return sets of anchors that a match must all satisfy, taken from disjoint parts of the pattern.

    The sets are sorted best first: the best of the whole pattern, then those to the left and right of it.
    """
    islands: list[_Words] = []
    parts = [_joined([_facts(item, least) for item in _sequence(node)], least)]
    while parts:
        part = parts.pop()
        run = _best_run(part, least)
        if run is not None:
            islands.append(run.words)
            parts += [part[: run.start], part[run.stop :]]
    islands.sort(key=_rank, reverse=True)
    return tuple(dict.fromkeys(Anchors(tuple(sorted(words.texts)), words.caseless) for words in islands))


@dataclass(frozen=True, slots=True)
class _Words:
    """A set of strings. With `caseless` they are lower case and match in any case."""

    texts: frozenset[bytes]
    caseless: bool = False

    def caseless_form(self) -> _Words:
        return self if self.caseless else _Words(frozenset(map(bytes.lower, self.texts)), caseless=True)

    def least(self) -> int:
        return min(map(len, self.texts))


_NOTHING = _Words(frozenset((b"",)))


@dataclass(frozen=True, slots=True)
class _Facts:
    """Facts about every match of a node: it equals a member of `whole`, begins with one of `head`, ends with one of
    `tail` and contains one of `inside`. None means unknown; `head` and `tail` are never empty.
    """

    whole: _Words | None
    head: _Words
    tail: _Words
    inside: _Words | None


_UNKNOWN = _Facts(None, _NOTHING, _NOTHING, None)
_EMPTY = _Facts(_NOTHING, _NOTHING, _NOTHING, None)


@dataclass(frozen=True, slots=True)
class _Run:
    """Anchors taken from `items[start:stop]`."""

    words: _Words
    start: int
    stop: int


def _facts(node: Node, least: int) -> _Facts:
    if isinstance(node, Atom):
        return _of_class(node.mask, least)
    if isinstance(node, Look):
        return _EMPTY
    if isinstance(node, Repeat):
        return _of_repeat(node, least)
    if isinstance(node, Alternate):
        return _of_alternatives([_facts(item, least) for item in node.items])
    return _of_sequence(_joined([_facts(item, least) for item in _sequence(node)], least), least)


def _sequence(node: Node) -> list[Node]:
    """Return the node as a flat sequence of items, without the groups around them."""
    if isinstance(node, Group):
        return _sequence(node.item)
    if isinstance(node, Concat):
        return [part for item in node.items for part in _sequence(item)]
    return [node]


def _joined(items: Iterable[_Facts], least: int) -> list[_Facts]:
    """Merge adjacent characters, so that a pattern's literal text is one item, however long."""
    joined: list[_Facts] = []
    for item in items:
        before = joined[-1].whole if joined else None
        both = _cross(before, item.whole) if before is not None and _alike(before, item.whole) else None
        if both is None:
            joined.append(item)
        else:
            joined[-1] = _exactly(both, least)
    return joined


def _alike(left: _Words, right: _Words | None) -> bool:
    """Whether both sets are single strings that can be concatenated without one becoming caseless."""
    if right is None or len(left.texts) > 1 or len(right.texts) > 1:
        return False
    return left.caseless == right.caseless or not all(_letters(*words.texts) for words in (left, right))


def _of_class(mask: int, least: int) -> _Facts:
    caseless = bool(mask & ALPHA) and fold(mask) == mask
    texts = frozenset(
        bytes((value,)).lower() if caseless else bytes((value,)) for value in range(256) if mask >> value & 1
    )
    if not 0 < len(texts) <= CLASS_MEMBERS_MAX:
        return _UNKNOWN
    return _exactly(_Words(texts, caseless), least)


def _exactly(words: _Words, least: int) -> _Facts:
    return _Facts(words, words, words, _anchors(words, least))


def _of_alternatives(branches: Sequence[_Facts]) -> _Facts:
    wholes = [branch.whole for branch in branches if branch.whole is not None]
    insides = [branch.inside for branch in branches if branch.inside is not None]
    return _Facts(
        _union(wholes, SET_MAX) if len(wholes) == len(branches) else None,
        _union([branch.head for branch in branches], SET_MAX) or _NOTHING,
        _union([branch.tail for branch in branches], SET_MAX) or _NOTHING,
        _minimal(_union(insides, ALTERNATIVES_MAX)) if len(insides) == len(branches) else None,
    )


def _of_repeat(node: Repeat, least: int) -> _Facts:
    if node.most == 0:
        return _EMPTY
    item = _facts(node.item, least)
    if item.whole is not None and node.most is not None and node.most <= COPIES_MAX:
        whole = _powers(item.whole, node.least, node.most)
        if whole is not None:
            return _exactly(whole, least)
    if node.least == 0:
        return _UNKNOWN
    copies = [item] * min(node.least, COPIES_MAX)
    if node.least == node.most and node.most <= COPIES_MAX:
        return _of_sequence(copies, least)
    # The copies at the two ends may overlap. Each fact still holds; `_UNKNOWN` keeps them from being concatenated.
    return _of_sequence([*copies, _UNKNOWN, *copies], least)


def _powers(words: _Words, least: int, most: int) -> _Words | None:
    """Return all concatenations of `least` to `most` members, or None if there are too many."""
    power: _Words | None = _NOTHING
    seen: list[_Words] = []
    for count in range(most + 1):
        if power is None:
            return None
        if count >= least:
            seen.append(power)
        power = _cross(power, words)
    return _union(seen, SET_MAX)


def _of_sequence(items: Sequence[_Facts], least: int) -> _Facts:
    whole: _Words | None = _NOTHING
    for item in items:
        whole = _cross(whole, item.whole) if whole is not None and item.whole is not None else None
    run = _best_run(items, least)
    inside = run.words if run is not None else None
    if whole is not None:
        return _Facts(whole, whole, whole, inside)
    head = tail = _NOTHING
    for item in items:
        longer = _cross(head, item.head)
        head = longer or head
        if longer is None or item.whole is None:
            break
    for item in reversed(items):
        longer = _cross(item.tail, tail)
        tail = longer or tail
        if longer is None or item.whole is None:
            break
    return _Facts(None, head, tail, inside)


def _best_run(items: Sequence[_Facts], least: int) -> _Run | None:
    """Return the best anchors within one item, or across adjacent ones: a suffix, whole items and a prefix."""
    best: _Run | None = None
    for run in _runs(items):
        words = _anchors(run.words, least)
        if words is not None and (best is None or _rank(words) > _rank(best.words)):
            best = _Run(words, run.start, run.stop)
    return best


def _runs(items: Sequence[_Facts]) -> Iterable[_Run]:
    for start, first in enumerate(items):
        if first.inside is not None:
            yield _Run(first.inside, start, start + 1)
        else:
            yield _Run(first.tail, start, start + 1)
            yield _Run(first.head, start, start + 1)
        words: _Words | None = first.tail
        if words == _NOTHING:
            continue
        for stop in range(start + 1, len(items)):
            item = items[stop]
            words = _cross(words, item.head) if words is not None else None
            if words is None:
                break
            yield _Run(words, start, stop + 1)
            if item.whole is None:
                break


def _anchors(words: _Words | None, least: int) -> _Words | None:
    """Return the set without members that contain another one, or None if a member is too short."""
    if words is None or words.least() < least:
        return None
    return _minimal(words)


def _minimal(words: _Words | None) -> _Words | None:
    if words is None or len(words.texts) == 1:
        return words
    kept: list[bytes] = []
    for text in sorted(words.texts, key=len):
        if not any(short in text for short in kept):
            kept.append(text)
    return _Words(frozenset(kept), words.caseless)


def _cross(left: _Words | None, right: _Words | None) -> _Words | None:
    """Concatenate every member of `left` with every one of `right`; None if the result would be too large."""
    if left is None or right is None or len(left.texts) * len(right.texts) > SET_MAX:
        return None
    if left.caseless != right.caseless:
        left, right = left.caseless_form(), right.caseless_form()
    if max(map(len, left.texts)) + max(map(len, right.texts)) > LITERAL_BYTES_MAX:
        return None
    return _Words(frozenset(a + b for a, b in itertools.product(left.texts, right.texts)), left.caseless)


def _union(sets: Sequence[_Words], most: int) -> _Words | None:
    """Return the union of the sets, or None if it is empty or has more than `most` members."""
    caseless = any(words.caseless for words in sets)
    texts = frozenset[bytes]().union(*((words.caseless_form() if caseless else words).texts for words in sets))
    return _Words(texts, caseless) if 0 < len(texts) <= most else None


def _rank(words: _Words) -> tuple[int, int, int, int]:
    """Return a sort key, greater for better anchors: bits fixed by the shortest member less bits of choice, then size.

    The choice among members weighs more than that among the cases of one, because each member is an expression of its
    own: ten digits after a prefix are not worth ten expressions.
    """
    sizes = [len(text) for text in words.texts]
    bits = 8 * min(sizes) - _CHOICE_WEIGHT * (len(sizes) - 1).bit_length()
    if words.caseless:
        bits -= max(map(_letters, words.texts))
    return bits, min(sizes), -len(sizes), max(sizes)


def _letters(text: bytes) -> int:
    return sum(ALPHA >> value & 1 for value in text)
