"""Multi-part rules: a match counts only if its components match nearby, and all are reported as one finding."""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from itertools import accumulate
from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.rules.model import GENERIC_TAG

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gossip.engine.detect.match import Match
    from gossip.engine.rules.model import Component, RuleSet


_Text = tuple[tuple[int, int], ...]
"""Identifies an unpacked text by the spans of the compressed data around it. Empty for the document itself."""


class Lone(NamedTuple):
    """A match that lacks a required component."""

    match: Match
    parts: tuple[Match | None, ...]
    """The components in the order of `Joiner.wanted`, with None for those that are missing."""


class Joiner:
    """Joins matches with their components. It sees all of a document's matches, so segments do not matter."""

    def __init__(self, rule_set: RuleSet) -> None:
        numbers = {rule.id: number for number, rule in enumerate(rule_set.rules)}
        self._wanted = {
            number: tuple((numbers[component.rule], component) for component in rule.components)
            for number, rule in enumerate(rule_set.rules)
            if rule.components
        }
        self._silent = frozenset(number for number, rule in enumerate(rule_set.rules) if rule.skip_report)
        self._generic = frozenset(number for number, rule in enumerate(rule_set.rules) if GENERIC_TAG in rule.tags)
        dependent = {number for number, parts in self._wanted.items() if not all(part.optional for _, part in parts)}
        self.unsure = self._silent | dependent
        """Rules whose matches might not be reported. They do not shadow generic matches until that is decided."""
        self.components = frozenset(part for parts in self._wanted.values() for part, _ in parts)
        """Rules that are components of others, so their matches are needed even if they are not reported."""

    def join(self, matches: Sequence[Match]) -> tuple[list[Match], int]:
        """Return the matches to report, in order and with their parts, and the number dropped for a missing part."""
        joined, alone = self.split(matches)
        return joined, len(alone)

    def split(self, matches: Sequence[Match]) -> tuple[list[Match], list[Lone]]:
        """Like `join`, but returns the dropped matches, with the parts that were found, instead of their number."""
        if not self._wanted:
            return [match for match in matches if match.rule not in self._silent], []
        by_rule: dict[int, list[Match]] = {}
        for match in matches:
            if match.rule in self.components:
                by_rule.setdefault(match.rule, []).append(match)
        near = {rule: _Candidates(found) for rule, found in by_rule.items()}
        joined: list[Match] = []
        alone: list[Lone] = []
        for match in matches:
            if match.rule in self._silent:
                continue
            if match.rule not in self._wanted:
                joined.append(match)
                continue
            parts = [
                near[rule].nearest(match, component) if rule in near else None
                for rule, component in self.wanted(match.rule)
            ]
            whole = self.whole(match, parts)
            if whole is None:
                alone.append(Lone(match, tuple(parts)))
            else:
                joined.append(whole)
        return joined, alone

    def unshadowed(self, joined: list[Match]) -> list[Match]:
        """Return the matches without the generic ones that overlap a specific match or one of its parts."""
        if not self.unsure:
            return joined
        specific = [match for match in joined if match.rule not in self._generic]
        spans: defaultdict[_Text, list[tuple[int, int]]] = defaultdict(list)
        for one in (one for match in specific for one in (match, *match.parts)):
            for text, span in _places(one):
                spans[text].append(span)
        covers = {text: _Cover(found) for text, found in spans.items()}

        def covered(match: Match) -> bool:
            text, span = _places(match)[-1]
            return match.rule in self._generic and text in covers and covers[text].overlaps(*span)

        return [match for match in joined if not covered(match)]

    def wanted(self, rule: int) -> tuple[tuple[int, Component], ...]:
        """Return (rule number, requirements) for each component of a rule."""
        return self._wanted.get(rule, ())

    def whole(self, match: Match, parts: Sequence[Match | None]) -> Match | None:
        """Return the match with its parts, given in the order of `wanted`, or None if a required one is missing."""
        for (_, component), part in zip(self.wanted(match.rule), parts, strict=True):
            if part is None and not component.optional:
                return None
        there = tuple(part for part in parts if part is not None)
        return match._replace(parts=there) if there else match


def _places(match: Match) -> list[tuple[_Text, tuple[int, int]]]:
    """Return the span of a match in the document, and in each unpacked text around it."""
    spans = ((match.start, match.end), *match.inner)
    return [(spans[:level], span) for level, span in enumerate(spans)]


class _Cover:
    """A set of spans."""

    def __init__(self, spans: list[tuple[int, int]]) -> None:
        spans.sort()
        self._starts = [start for start, _ in spans]
        self._reach = list(accumulate((end for _, end in spans), max))

    def overlaps(self, start: int, end: int) -> bool:
        """Whether one of the spans shares a byte with [start, end)."""
        before = bisect_left(self._starts, end)
        return before > 0 and self._reach[before - 1] > start


class _Candidates:
    """The matches of one component rule, by start."""

    def __init__(self, matches: Sequence[Match]) -> None:
        self._matches = matches
        # The largest extents of any candidate, which tell when the search to the left can stop.
        self._widest = max(one.end - one.start for one in matches)
        self._tallest = max(one.end_line - one.line for one in matches)
        self._unpacked: defaultdict[_Text, list[Match]] = defaultdict(list)
        for one in sorted((one for one in matches if one.inner), key=lambda one: one.inner):
            self._unpacked[_places(one)[-1][0]].append(one)

    def nearest(self, match: Match, component: Component) -> Match | None:
        """Return the candidate in range with the smallest gap to `match` (the earlier one on a tie), or None."""
        text, (start, end) = _places(match)[-1]
        if beside := self._unpacked.get(text):
            # The lines of unpacked text are not known, so every candidate in the same text is in range.
            at = bisect_left(beside, match.inner, key=lambda candidate: candidate.inner)
            return min(
                beside[max(0, at - 1) : at + 1], key=lambda one: max(one.inner[-1][0] - end, start - one.inner[-1][1])
            )
        best: tuple[int, int] | None = None
        # From the match outwards, the gap to the right only grows.
        at = bisect_left(self._matches, match.start, key=lambda candidate: candidate.start)
        for index in range(at, len(self._matches)):
            gap = max(0, self._matches[index].start - match.end)
            if (best is not None and gap >= best[0]) or _past(match, self._matches[index], component):
                break
            if _within(match, self._matches[index], component):
                best = gap, index
        for index in range(at - 1, -1, -1):
            if self._before_all(match, self._matches[index], component, best):
                break
            gap = max(0, match.start - self._matches[index].end)
            if _within(match, self._matches[index], component):
                best = min(best or (gap, index), (gap, index))
        return self._matches[best[1]] if best is not None else None

    def _before_all(self, match: Match, part: Match, component: Component, best: tuple[int, int] | None) -> bool:
        """Whether `part` and all earlier candidates are out of range to the left, or farther away than `best`."""
        reach = match.start - part.start - self._widest
        if best is not None and reach > best[0]:
            return True
        if component.within_bytes is not None and reach > component.within_bytes:
            return True
        return component.within_lines is not None and match.line - part.line - self._tallest > component.within_lines


def _past(match: Match, part: Match, component: Component) -> bool:
    """Whether `part` and all later candidates are out of range to the right."""
    if component.within_bytes is not None and part.start - match.end > component.within_bytes:
        return True
    return component.within_lines is not None and part.line - match.end_line > component.within_lines


def _within(match: Match, part: Match, component: Component) -> bool:
    first, last = (match, part) if match.start <= part.start else (part, match)
    if component.within_lines is not None and max(0, last.line - first.end_line) > component.within_lines:
        return False
    if component.within_bytes is not None and max(0, last.start - first.end) > component.within_bytes:
        return False
    return component.within_columns is None or abs(match.column - part.column) <= component.within_columns
