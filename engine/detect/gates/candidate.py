"""What a gate is asked about, and what it may ask with."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cache, cached_property

from gossip.engine.detect.buffer import Buffer
from gossip.engine.detect.gates.allowlist import Allowlists
from gossip.engine.detect.gates.window import window
from gossip.engine.rules.model import Rule, RuleSet
from gossip.engine.scorer.model import Scorer, load_scorer
from gossip.engine.structure.entry import Entry
from gossip.engine.validators import Validator, make_validator
from gossip.schemas.finding import Validation


class Instruments:
    """What the gates of one rule set share. Scorer and validators are loaded when the first candidate needs them."""

    def __init__(self, rule_set: RuleSet, objection: Callable[[bytes], str]) -> None:
        self.objection = objection
        """What a rule that knows a secret by its form has against it; empty for nothing."""
        self.allowlists = Allowlists(rule_set)
        self.allow_comments = rule_set.allow_comments
        self.validator: Callable[[str], Validator] = cache(lambda spec: make_validator(json.loads(spec)))

    @cached_property
    def scorer(self) -> Scorer:
        """The model that judges the candidates of scored rules."""
        return load_scorer()


@dataclass(slots=True)
class Candidate:
    """A match of a rule's pattern on its way through the gates, which fill in what they learn of it."""

    number: int
    """Index of the rule in its set."""
    rule: Rule
    buffer: Buffer = field(repr=False)
    full: tuple[int, int]
    """The whole match, in half-open bytes of the buffer."""
    span: tuple[int, int]
    """The secret, likewise."""
    instruments: Instruments
    entry: Entry | None = field(default=None, repr=False)
    """Of a scored rule: name and value."""
    pending: tuple[int, ...] = ()
    """Allowlists that wait for the document's place."""
    confidence: int = 0
    validation: Validation = "none"
    facts: tuple[tuple[str, str], ...] = ()
    locked: bool = False
    """The secret needs a passphrase that it does not hold."""

    @property
    def secret(self) -> bytes:
        """The bytes of the secret."""
        return self.buffer.data[self.span[0] : self.span[1]]

    @property
    def match(self) -> bytes:
        """The bytes of the whole match."""
        return self.buffer.data[self.full[0] : self.full[1]]

    @property
    def window(self) -> bytes:
        """The match with the text around it."""
        return window(self.buffer.data, *self.full)
