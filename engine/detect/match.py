"""A confirmed match in a document whose location is not yet known, and the removal of overlapping matches."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gossip.schemas.finding import Validation


class Match(NamedTuple):
    """One secret found. Holds the secret: it never leaves the worker that scanned the document."""

    rule: int
    """Index into the rule set."""
    start: int
    """The secret is the document's bytes [start, end). For an encoded secret these are the encoded bytes."""
    end: int
    full_start: int
    """The whole regex match is the document's bytes [full_start, full_end)."""
    full_end: int
    secret: bytes
    """The secret after decoding."""
    line: int
    column: int
    end_line: int
    end_column: int
    pending: tuple[int, ...] = ()
    """The allowlists that cannot be decided until the document's path and commit are known."""
    confidence: int = 0
    validation: Validation = "none"
    facts: tuple[tuple[str, str], ...] = ()
    """The facts that the validator read from the secret. They are safe to show."""
    decode_path: tuple[str, ...] = ()
    escaped: bool = False
    """Whether every step of the decode path only unescaped a few bytes of readable text."""
    parts: tuple[Match, ...] = ()
    """The matches of the rule's components."""
    characters: tuple[int, int] = (1, 1)
    """`column` and `end_column`, counted in characters."""
    inner: tuple[tuple[int, int], ...] = ()
    """The spans of the secret in the unpacked texts around it, outermost first. All secrets in a compressed text have
    the same `start` and `end`, and only these spans tell them apart.
    """
    name: bytes = b""
    """The name that the secret is assigned to, if it has one."""
    expression: bool = False
    """Whether the value has no quotes and stands where source code has a variable."""

    def overlaps(self, other: Match) -> bool:
        """Whether the two secrets share a byte of the document."""
        return self.start < other.end and other.start < self.end

    def unpacked(self) -> Match:
        """Return this match with its offsets in the outermost unpacked text around it."""
        (start, end), *deeper = self.inner
        return self._replace(start=start, end=end, inner=tuple(deeper))


def by_place(match: Match) -> tuple[object, ...]:
    """Return the sort key for the matches of one document."""
    return match.start, match.end, match.rule, len(match.decode_path), match.decode_path, match.secret, match.inner


def without_shadowed(matches: Iterable[Match], generic: frozenset[int]) -> tuple[list[Match], int]:
    """Return the matches in order of position, without those that another one shadows, and the number dropped.

    A second finding for the same leak is a false alarm. A match is shadowed by one that overlaps it if
    - it is generic and the other is specific;
    - both are generic and in the same text, and the other begins later (like the password in a connection string),
      or else is longer, or else has a higher confidence;
    - both are generic, and it was found only in an unescaped copy of the other's text;
    - both are generic, it covers encoded text, and the other was decoded from that text;
    - both have the same rule, and either the same secret (a reader can reach one value from two matches) or texts
      that differ only by escapes.

    Matches in compressed text are compared by their places in the unpacked text. A secret that occurs there several
    times is reported once, because all occurrences have the same place in the document.
    """
    ordered = sorted(matches, key=by_place)
    if len(ordered) < 2:
        return ordered, 0
    kept = [ordered[at] for at in _unshadowed(ordered, generic)]
    return kept, len(ordered) - len(kept)


def _unshadowed(ordered: Sequence[Match], generic: frozenset[int]) -> list[int]:
    """Return the ascending indexes of the matches that are kept."""
    places = [at for at, match in enumerate(ordered) if not match.inner]
    plain = [ordered[at] for at in places]
    widest = max((match.end - match.start for match in plain), default=0)
    kept = [places[at] for at, match in enumerate(plain) if not _is_shadowed(match, at, plain, widest, generic)]
    if len(plain) == len(ordered):
        return kept
    starts, ends, groups = _packed_spans(ordered)
    # The members of an uncompressed archive are found twice: in its bytes, and unpacked.
    visible: defaultdict[int, set[tuple[int, bytes]]] = defaultdict(set)
    result = []
    for at in kept:
        match = ordered[at]
        touched = range(bisect_right(ends, match.start), bisect_left(starts, match.end))
        if not (touched and match.rule in generic):
            result.append(at)
            for number in touched:
                visible[number].add((match.rule, match.secret))
    for number, group in enumerate(groups):
        inside = sorted(((ordered[at].unpacked(), at) for at in group), key=lambda pair: by_place(pair[0]))
        for index in _unshadowed([match for match, _ in inside], generic):
            match, at = inside[index]
            if (match.rule, match.secret) not in visible[number]:
                visible[number].add((match.rule, match.secret))
                result.append(at)
    return sorted(result)


def _packed_spans(ordered: Sequence[Match]) -> tuple[list[int], list[int], list[list[int]]]:
    """Return the starts and the ends of the disjoint compressed spans, and the indexes of the matches in each."""
    starts: list[int] = []
    ends: list[int] = []
    groups: list[list[int]] = []
    for at, match in enumerate(ordered):
        if match.inner:
            if not ends or match.start >= ends[-1]:
                starts.append(match.start)
                ends.append(match.end)
                groups.append([])
            ends[-1] = max(ends[-1], match.end)
            groups[-1].append(at)
    return starts, ends, groups


def _is_shadowed(one: Match, at: int, ordered: Sequence[Match], widest: int, generic: frozenset[int]) -> bool:
    for step in (-1, 1):
        index = at + step
        while 0 <= index < len(ordered):
            other = ordered[index]
            # Sorted by start: past these, none can reach `one`.
            if (other.start <= one.start - widest) if step < 0 else (other.start >= one.end):
                break
            if one.overlaps(other) and _shadows(other, one, index < at, generic):
                return True
            index += step
    return False


def _rank(match: Match) -> tuple[int, ...]:
    return match.start, match.end, match.confidence, -match.rule


def _shadows(other: Match, one: Match, first: bool, generic: frozenset[int]) -> bool:  # noqa: FBT001
    if one.rule in generic and other.rule not in generic:
        return True
    both = one.rule in generic and other.rule in generic
    if both and one.decode_path == other.decode_path and (one.secret in other.secret or other.secret in one.secret):
        return (_rank(other), first) > (_rank(one), False)
    if both and one.escaped and len(other.decode_path) < len(one.decode_path):
        return True
    deeper = len(other.decode_path) > len(one.decode_path)
    if both and deeper and not other.escaped:
        return True
    if one.rule != other.rule or deeper:
        return False
    if len(other.decode_path) == len(one.decode_path):
        return first and other.secret == one.secret
    return other.secret == one.secret or one.escaped
