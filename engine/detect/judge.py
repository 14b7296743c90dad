"""All gates, in their order, over one confirmed match."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import cache, lru_cache
from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.detect.buffer import Buffer
from gossip.engine.detect.gates.candidate import Candidate, Instruments
from gossip.engine.detect.gates.table import Gate, gates_of
from gossip.engine.structure.readers import READERS

if TYPE_CHECKING:
    from gossip.engine.rules.model import RuleSet
    from gossip.engine.rules.patterns import Found
    from gossip.schemas.finding import Validation


class Judged(NamedTuple):
    """A match that every gate let pass."""

    start: int
    """The secret, half-open bytes of its buffer; so `end`."""
    end: int
    pending: tuple[int, ...]
    confidence: int
    validation: Validation
    facts: tuple[tuple[str, str], ...]


Witness = Callable[[Candidate, Gate | None], None]
"""Is shown every candidate once it was judged, with the gate that rejected it."""
Specific = Callable[[bytes], Iterable[tuple[int, "Found"]]]
"""Gives the matches that rules which are not generic have in a text, each with the index of its rule."""
_OBJECTIONS_MAX = 4096
_OBJECTING = ("allowlist", "validator")


class Judge:
    """Leads the candidates of one rule set through their gates."""

    def __init__(self, rule_set: RuleSet, specific: Specific, witness: Witness | None = None) -> None:
        self.instruments = Instruments(rule_set, lru_cache(_OBJECTIONS_MAX)(self._objection))
        self._specific = specific
        self._rules = rule_set.rules
        self._gates = cache(lambda number: gates_of(rule_set.rules[number]))
        self._witness = witness
        self.read_on = 0
        """How often a reader has seen more than a glance."""

    def candidates(self, number: int, found: Found, buffer: Buffer) -> list[Candidate]:
        """What a match of the rule with this index puts before the gates: itself, or the entries read there."""
        rule = self._rules[number]
        full, group = found.spans[0], secret_span(found, rule.secret_group)
        if not rule.scorer:
            return [Candidate(number, rule, buffer, full, group, self.instruments)]
        read, enough = READERS[rule.reader].entries(buffer.data, full, group)
        self.read_on += not enough
        return [Candidate(number, rule, buffer, whole, span, self.instruments, entry) for entry, whole, span in read]

    def judge(self, one: Candidate) -> Judged | Gate:
        """What the gates made of a candidate, or the first gate that rejected it."""
        rejecting = self._rejecting(one)
        if self._witness is not None:
            self._witness(one, rejecting)
        return rejecting or Judged(*one.span, one.pending, one.confidence, one.validation, one.facts)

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
