"""Runs the gates, in order, on each confirmed match."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import cache, lru_cache
from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.detect.buffer import Buffer
from gossip.engine.detect.gates.candidate import Candidate, Instruments
from gossip.engine.detect.gates.table import Gate, gates_of
from gossip.engine.structure.readers import READERS, is_value, judged_part
from gossip.engine.structure.surroundings import is_expression, name_before

if TYPE_CHECKING:
    from gossip.engine.matching import Found
    from gossip.engine.rules.model import RuleSet
    from gossip.engine.structure.entry import Placed
    from gossip.schemas.finding import Validation


class Judged(NamedTuple):
    """A match that passed every gate."""

    start: int
    """`start` and `end` are the half-open span of the secret in its buffer."""
    end: int
    pending: tuple[int, ...]
    confidence: int
    validation: Validation
    facts: tuple[tuple[str, str], ...]
    name: bytes = b""
    expression: bool = False


Witness = Callable[[Candidate, Gate | None], None]
"""A callback that receives each judged candidate, and the gate that rejected it, if any."""
Specific = Callable[[bytes], Iterable[tuple[int, "Found"]]]
"""Returns (rule index, match) for each match of a specific (not generic) rule in a text."""
_OBJECTIONS_MAX = 4096
_OBJECTING = ("allowlist", "validator")


class Judge:
    """Runs the candidates of one rule set through their gates."""

    def __init__(self, rule_set: RuleSet, specific: Specific, witness: Witness | None = None) -> None:
        self.instruments = Instruments(rule_set, lru_cache(_OBJECTIONS_MAX)(self._objection))
        self._specific = specific
        self._rules = rule_set.rules
        self._gates = cache(lambda number: gates_of(rule_set.rules[number]))
        self._witness = witness
        self.full_reads = 0
        """The number of times that a reader needed more than a glance (see `Reader.glances`)."""
        self.lost = 0
        """The number of matches whose values may lie beyond the reach of their readers, until it is reset."""

    def candidates(
        self, number: int, found: Found, buffer: Buffer, rejected: dict[str, int] | None = None
    ) -> list[Candidate]:
        """Return the candidates of a match of rule `number`: the match itself or, if scored, the entries there.

        The scorer rejects nearly all entries. If `rejected` is given, they may be counted there and left out. Those
        of a copy without decoration are not counted, because most were already rejected in its parent.
        """
        rule = self._rules[number]
        full, group = found.spans[0], secret_span(found, rule.secret_group)
        if not rule.scorer:
            return [Candidate(number, rule, buffer, full, group, self.instruments)]
        read, enough, lost = READERS[rule.reader].entries(buffer.data, full, group)
        self.full_reads += not enough
        self.lost += lost
        candidates = []
        for entry, whole, span in read:
            if rejected is None or self._witness is not None or self.instruments.scorer.confidence(entry):
                candidates.append(Candidate(number, rule, buffer, whole, span, self.instruments, entry))
            elif not buffer.undecorated:
                rejected["scorer"] = rejected.get("scorer", 0) + 1
        return candidates

    def walked(self, number: int, entries: Iterable[Placed], buffer: Buffer) -> Iterator[Candidate]:
        """Yield the candidates for the entries that the walk of rule `number` has read."""
        rule, instruments = self._rules[number], self.instruments
        uncounted = buffer.undecorated and self._witness is None  # as in `candidates`
        for entry, span in entries:
            judged = judged_part(entry)
            if is_value(span) and (not uncounted or instruments.scorer.confidence(judged)):
                yield Candidate(number, rule, buffer, span, span, instruments, judged, unescaped=entry.value)

    def judge(self, one: Candidate) -> Judged | Gate:
        """Return the accepted match, or the first gate that rejected the candidate."""
        rejecting = self._rejecting(one)
        if self._witness is not None:
            self._witness(one, rejecting)
        if rejecting is not None:
            return rejecting
        name = one.entry.name if one.entry else name_before(one.buffer.data, one.span[0])
        expression = one.entry is not None and not one.buffer.depth and is_expression(one.entry)
        return Judged(*one.span, one.pending, one.confidence, one.validation, one.facts, name, expression)

    def _rejecting(self, one: Candidate) -> Gate | None:
        for gate in self._gates(one.number):
            if not gate.passes(one):
                return gate
        return None

    def _objection(self, secret: bytes) -> str:
        whole = [(number, found) for number, found in self._specific(secret) if found.span() == (0, len(secret))]
        for number, found in whole:
            for one in self.candidates(number, found, Buffer(secret)):
                if (gate := self._rejecting(one)) and gate.name in _OBJECTING:
                    return f"rejected by the {gate.name} of {one.rule.id}"
        return ""


def secret_span(found: Found, group: int) -> tuple[int, int]:
    """The configured group if it took part and is not empty, else the first such group, else the whole match."""
    if group:
        start, end = found.spans[group]
        if start < end:
            return start, end
    for start, end in found.spans[1:]:
        if 0 <= start < end:
            return start, end
    return found.spans[0]
