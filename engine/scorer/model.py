"""The model: a weight for each fact, their sum, and the confidence that it stands for."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from functools import cache, lru_cache
from hashlib import blake2b
from pathlib import Path
from typing import Any

from gossip.engine.scorer.features import Outline, Value, detail_facts, line_facts, name_facts, read_value
from gossip.engine.scorer.lookalikes import by_form, by_place
from gossip.engine.scorer.words import Lexicon
from gossip.engine.structure.entry import Entry
from gossip.engine.structure.names import read_name

WEIGHTS_FILE = Path(__file__).parent / "weights.json"
_DIGEST_BYTES = 16
_MEMO_MAX = 4096
"""Values, names and whole entries repeat: so many of each are remembered."""


def ruled_out(entry: Entry) -> str:
    """What settles that an entry is no secret, whatever else is known; empty if nothing does."""
    return read_name(entry.name).against or by_form(entry.value) or by_place(entry)


class Scorer:
    """Weights in hundredths of a nat, and the least sum for each confidence."""

    def __init__(
        self, bias: int, weights: Mapping[str, int], lexicon: Lexicon, steps: tuple[tuple[int, int], ...], floor: int
    ) -> None:
        self.bias, self.weights, self.lexicon = bias, weights, lexicon
        self.steps = steps
        """(least sum, confidence), the highest sum first. Below all of them an entry is dropped."""
        self._floor = floor
        """Below this sum of the first stage, an entry is dropped without a look at the rest."""
        remembered = lru_cache(_MEMO_MAX)
        self._value, self._name = remembered(self._weigh_value), remembered(self._weigh_name)
        self.confidence = remembered(self._confidence)
        """Of an entry: 0 for what is no secret, else 1 to 10."""

    def _confidence(self, entry: Entry) -> int:
        if read_name(entry.name).against:
            return 0
        value, total = self._value(entry.value)
        if value is None:
            return 0
        total += self.bias + self._name(entry.name, entry.glue, value.outline)
        if total < self._floor or by_place(entry):
            return 0
        total += self._sum(detail_facts(value, self.lexicon)) + self._sum(line_facts(entry, value))
        return next((confidence for least, confidence in self.steps if total >= least), 0)

    def _weigh_value(self, raw: bytes) -> tuple[Value | None, int]:
        if by_form(raw):
            return None, 0
        value = read_value(raw, self.lexicon)
        return value, self._sum(value.facts)

    def _weigh_name(self, name: bytes, glue: bytes, outline: Outline) -> int:
        return self._sum(name_facts(name, glue, outline))

    def _sum(self, facts: Iterable[str]) -> int:
        return sum(filter(None, map(self.weights.get, facts)))


@lru_cache(1)  # the gates and the measure of words both ask for the shipped ones
def _fields(stored: bytes) -> Any:
    return json.loads(stored)


def read_scorer(stored: bytes) -> Scorer:
    """The model in a file of weights."""
    fields = _fields(stored)
    steps = tuple((int(least), int(confidence)) for least, confidence in fields["steps"])
    return Scorer(fields["bias"], fields["weights"], Lexicon(**fields["lexicon"]), steps, fields["floor"])


@cache
def _shipped() -> bytes:
    return WEIGHTS_FILE.read_bytes()


def load_scorer() -> Scorer:
    """The model that ships with Gossip, with a memory of its own."""
    return read_scorer(_shipped())


@cache
def scorer_version() -> str:
    """Changes with the weights: part of the identity of every rule that is judged by them."""
    return blake2b(_shipped(), digest_size=_DIGEST_BYTES).hexdigest()
