"""All gates, in their order, over one confirmed match."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.detect.gates.candidate import Candidate, Instruments
from gossip.engine.detect.gates.table import Gate, gates_of

if TYPE_CHECKING:
    from gossip.engine.detect.buffer import Buffer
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


class Judge:
    """Leads the candidates of one rule set through their gates."""

    def __init__(self, rule_set: RuleSet, witness: Witness | None = None) -> None:
        self.instruments = Instruments(rule_set)
        self._rules = rule_set.rules
        self._gates = cache(lambda number: gates_of(rule_set.rules[number]))
        self._witness = witness

    def judge(self, number: int, found: Found, buffer: Buffer) -> Judged | Gate:
        """What the gates made of a match of the rule with this index, or the first gate that rejected it."""
        rule = self._rules[number]
        one = Candidate(number, rule, buffer, found.spans[0], secret_span(found, rule.secret_group), self.instruments)
        rejecting = None
        for gate in self._gates(number):
            if not gate.passes(one):
                rejecting = gate
                break
        if self._witness is not None:
            self._witness(one, rejecting)
        return rejecting or Judged(*one.span, one.pending, one.confidence, one.validation, one.facts)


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
