"""The input of a gate: the candidate match, and the tools that the gates of a rule set share."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache, cached_property

from gossip.engine.detect.buffer import Buffer
from gossip.engine.detect.gates.allowlist import Allowlists
from gossip.engine.detect.gates.context import window
from gossip.engine.rules.model import Rule, RuleSet
from gossip.engine.scorer.model import Scorer, load_scorer
from gossip.engine.structure.entry import Entry
from gossip.engine.validators import Validator, make_validator
from gossip.schemas.finding import Validation


class Instruments:
    """Tools shared by the gates of one rule set. The scorer and validators are loaded on first use."""

    def __init__(self, rule_set: RuleSet, objection: Callable[[bytes], str]) -> None:
        self.objection = objection
        """Returns the reason why a specific rule that matches a secret rejects it, or an empty string."""
        self.allowlists = Allowlists(rule_set)
        self.allow_comments = rule_set.allow_comments
        self.validator: Callable[[str], Validator] = cache(lambda spec: make_validator(json.loads(spec)))

    @cached_property
    def scorer(self) -> Scorer:
        """The model that judges the candidates of scored rules."""
        return load_scorer()


@dataclass(slots=True, repr=False, eq=False)
class Candidate:
    """A match of a rule's pattern that is being judged. The gates fill in the fields with defaults."""

    number: int
    """Index of the rule in its set."""
    rule: Rule
    buffer: Buffer
    full: tuple[int, int]
    """The half-open span of the whole match in the buffer."""
    span: tuple[int, int]
    """The half-open span of the secret in the buffer."""
    instruments: Instruments
    entry: Entry | None = None
    """The name and value, for a scored rule."""
    pending: tuple[int, ...] = ()
    """The allowlists that cannot be decided until the document's path and commit are known."""
    confidence: int = 0
    validation: Validation = "none"
    facts: tuple[tuple[str, str], ...] = ()
    locked: bool = False
    """Whether the secret is unusable without a separate passphrase."""
    unescaped: bytes = b""
    """The secret, if its reader removed the escapes of its format."""

    @property
    def secret(self) -> bytes:
        """The bytes of the secret."""
        return self.unescaped or self.buffer.data[self.span[0] : self.span[1]]

    @property
    def match(self) -> bytes:
        """The bytes of the whole match."""
        return self.buffer.data[self.full[0] : self.full[1]]

    @property
    def window(self) -> bytes:
        """The match with the text around it."""
        return window(self.buffer.data, *self.full)
