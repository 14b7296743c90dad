"""The linear model: sums the weights of an entry's facts and maps the sum to a confidence."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from functools import cache, lru_cache
from pathlib import Path
from typing import Any

from gossip.engine.scorer.features import Outline, Value, detail_facts, line_facts, name_facts, read_value
from gossip.engine.scorer.lookalikes import by_form, by_place
from gossip.engine.scorer.words import Lexicon
from gossip.engine.structure.entry import Entry
from gossip.engine.structure.names import read_name

WEIGHTS_FILE = Path(__file__).parent / "weights.json"
_VOCABULARY_FILE = Path(__file__).parent.parent / "structure" / "vocabulary.py"
_DIGEST_BYTES = 16
_MEMO_MAX = 4096
"""The size of each cache of values, names and whole entries, all of which repeat often."""


def ruled_out(entry: Entry) -> str:
    """Return the reason that rules out an entry regardless of its score, or an empty string."""
    return read_name(entry.name).against or by_form(entry.value) or by_place(entry)


class Scorer:
    """The model: weights in hundredths of a nat, and the minimum sum for each confidence."""

    def __init__(
        self, bias: int, weights: Mapping[str, int], lexicon: Lexicon, steps: tuple[tuple[int, int], ...], floor: int
    ) -> None:
        self.bias, self.weights, self.lexicon = bias, weights, lexicon
        self.steps = steps
        """(minimum sum, confidence) pairs, highest first. An entry below all of them is dropped."""
        self._floor = floor
        """An entry whose first-stage sum is below this is dropped without computing the second stage."""
        cached = lru_cache(_MEMO_MAX)
        self._value, self._name = cached(self._weigh_value), cached(self._weigh_name)
        self.confidence = cached(self._confidence)
        """Returns the confidence of an entry: 0 if it is not a secret, else 1 to 10."""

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


@lru_cache(1)  # the gates and `token_ratio` both load the shipped weights
def _fields(stored: bytes) -> Any:
    return json.loads(stored)


def read_scorer(stored: bytes) -> Scorer:
    """Build the model from the content of a weights file."""
    fields = _fields(stored)
    steps = tuple((int(least), int(confidence)) for least, confidence in fields["steps"])
    return Scorer(fields["bias"], fields["weights"], Lexicon(**fields["lexicon"]), steps, fields["floor"])


@cache
def _shipped() -> bytes:
    return WEIGHTS_FILE.read_bytes()


def load_scorer() -> Scorer:
    """Return a new instance of the model that ships with Gossip, with its own caches."""
    return read_scorer(_shipped())


@cache
def scorer_version() -> str:
    """Return a hash of the weights and the vocabulary of names. It is part of the identity of every scored rule."""
    from hashlib import blake2b

    return blake2b(_shipped() + _VOCABULARY_FILE.read_bytes(), digest_size=_DIGEST_BYTES).hexdigest()
