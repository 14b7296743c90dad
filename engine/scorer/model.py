"""The linear model: sums the weights of an entry's facts and maps the sum to a confidence."""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Iterable, Mapping
from functools import cache, lru_cache
from typing import Any, NamedTuple

from gossip.engine.native import in_c
from gossip.engine.scorer.features import (
    SAMPLE_WORDS,
    SENTENCE_WORDS,
    Outline,
    Value,
    detail_facts,
    line_facts,
    name_facts,
    read_value,
)
from gossip.engine.scorer.logins import is_login, login_facts
from gossip.engine.scorer.lookalikes import by_form, by_place
from gossip.engine.scorer.words import Lexicon
from gossip.engine.structure.entry import Entry
from gossip.engine.structure.names import Name, read_name

WEIGHTS_FILE = os.path.join(os.path.dirname(__file__), "weights.json")
_VOCABULARY_FILE = os.path.join(os.path.dirname(os.path.dirname(__file__)), "structure", "vocabulary.py")
_DIGEST_BYTES = 16
_MEMO_MAX = 4096
"""The size of each cache of values, names and whole entries, all of which repeat often."""


def ruled_out(entry: Entry) -> str:
    """Return the reason that rules out an entry regardless of its score, or an empty string."""
    return read_name(entry.name).against or by_form(entry.value) or by_place(entry)


class Tables(NamedTuple):
    """The data of a model, for the C implementation of `summation`."""

    weights: Mapping[str, int]
    triples: Mapping[str, int]
    words: tuple[str, str, str, str]
    """The usual words, the other words, sample words and the words of sentences, each separated by spaces."""
    bias: int
    floor: int


Summation = Callable[[Entry, Name], int | None]
"""Returns the bias plus the weights of all facts of an entry, given the result of `read_name` for it. Returns None if
the value is empty, or the sum of the first stage is below the floor. The facts of logins are rare, and are added later.
"""


@in_c
def summation(_tables: Tables, in_python: Summation) -> Summation:
    """Return the fastest summation for a model, given the one in Python."""
    return in_python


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
        self._value, self._name, self._by_form = cached(self._weigh_value), cached(self._weigh_name), cached(by_form)
        words = *lexicon.lists, " ".join(SAMPLE_WORDS), " ".join(SENTENCE_WORDS)
        self.total = summation(Tables(weights, lexicon.triples, words, bias, floor), self.total_in_python)
        self.confidence = cached(self._confidence)
        """Returns the confidence of an entry: 0 if it is not a secret, else 1 to 10."""

    def _confidence(self, entry: Entry) -> int:
        name = read_name(entry.name)
        if not name.against and (total := self.total(entry, name)) is not None:
            if is_login(entry):
                total += self._sum(login_facts(entry, self._value(entry.value)[0].outline.make))
            for least, confidence in self.steps:
                if total >= least:
                    # Looking for look-alikes takes longer than the sum, which rejects most entries.
                    return 0 if self._by_form(entry.value) or by_place(entry) else confidence
        return 0

    def total_in_python(self, entry: Entry, _name: Name) -> int | None:
        """See `Summation`."""
        if not entry.value:
            return None
        value, total = self._value(entry.value)
        total += self.bias + self._name(entry.name, entry.glue, value.outline)
        if total < self._floor:
            return None
        return total + self._sum(detail_facts(value, self.lexicon)) + self._sum(line_facts(entry, value))

    def _weigh_value(self, raw: bytes) -> tuple[Value, int]:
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
    return _content(WEIGHTS_FILE)


def _content(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()


def load_scorer() -> Scorer:
    """Return a new instance of the model that ships with Gossip, with its own caches."""
    return read_scorer(_shipped())


def shipped_triples() -> Mapping[str, int]:
    """Return the surprisal of letter triples in the shipped model."""
    triples: Mapping[str, int] = _fields(_shipped())["lexicon"]["triples"]
    return triples


@cache
def scorer_version() -> str:
    """Return a hash of the weights and the vocabulary of names. It is part of the identity of every scored rule."""
    from hashlib import blake2b

    return blake2b(_shipped() + _content(_VOCABULARY_FILE), digest_size=_DIGEST_BYTES).hexdigest()
