"""Why the model judged a match as it did, in words that hold nothing of the value."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.scorer.features import facts_of
from gossip.engine.scorer.model import ruled_out
from gossip.engine.structure.entry import Entry

if TYPE_CHECKING:
    from gossip.engine.scorer.model import Scorer

REASONS_MAX = 6
_OF_VALUE = ("v:", "~", "^", "$", "sh:")
"""Facts whose names hold characters of the value. Only their sum is told."""
_SETTLED = -10_000
"""Shown as the weight of what rules a secret out."""
_RULED_OUT = {
    "public": "public, encrypted or a hash, by its name or form",
    "about": "a name of something about a secret, such as its path",
    "name": "the value of another name of the line, or a name itself",
}
_WORDS = {
    "make": "make of the value",
    "c": "kinds of characters",
    "s": "length",
    "cs": "kinds of characters, and length",
    "share": "tenths of its letters that are words, and length",
    "words": "words, and unusual ones",
    "wy": "words, and how they are written",
    "stock": "a word of samples",
    "sy": "a word of samples, and how it is written",
    "sw": "a word of samples, and the name",
    "prefix": "a prefix before a random part",
    "encoded": "text in base64",
    "r": "reads unlike words, at least",
    "mr": "make, and how it reads",
    "cr": "kinds of characters, and how it reads",
    "ru": "parts that no word has, and length",
    "e": "length and entropy",
    "t": "changes between kinds of characters",
    "digits": "a number: whether it counts up, and whether it is round",
    "hex": "hexadecimal digits, so many",
    "m": "mark in the value",
    "up": "characters that follow one another in the alphabet",
    "eq": "characters that repeat the one before",
    "k": "kind of name",
    "km": "kind of name, and make of the value",
    "ks": "kind of name, and length",
    "kc": "kind of name, and kinds of characters",
    "kw": "kind of name, and words",
    "ky": "kind of name, and how words are written",
    "w": "word of the name",
    "wm": "last word of the name, and make of the value",
    "named": "the value repeats its name",
    "again": "the value stands on its line once more",
    "g": "between name and value",
    "gk": "how it is assigned",
    "gm": "how it is assigned, and its make",
    "a": "after the value",
    "b": "before the name",
    "l": "word of the line before",
    "p": "word right before",
    "f": "word of the line after",
}


class Reasons(NamedTuple):
    """A judgement. Weights are in hundredths of a nat: what speaks for a secret is above 0."""

    total: int
    needed: int
    """The least total of a finding."""
    value: int
    """Of the total, what the characters and words of the value contribute, which are not named."""
    strongest: tuple[tuple[str, int], ...]
    """The facts that weigh most, in words, with their weights."""


def reasons(scorer: Scorer, entry: Entry) -> Reasons:
    """All facts about an entry, weighed. Only names of facts that the model knows are told: its words are those of many
    texts, not of this one.
    """
    outline, details = facts_of(entry, scorer.lexicon)
    value, kind = 0, ruled_out(entry)
    told = [(_RULED_OUT.get(kind, f"no secret by its form ({kind})"), _SETTLED)] if kind else []
    for fact in (*outline, *details):
        weight = scorer.weights.get(fact, 0)
        if fact.startswith(_OF_VALUE):
            value += weight
        elif weight:
            told.append((_in_words(fact), weight))
    total = scorer.bias + value + sum(weight for _, weight in told)
    told.sort(key=lambda row: (-abs(row[1]), row[0]))
    return Reasons(total, scorer.steps[-1][0], value, tuple(told[:REASONS_MAX]))


def _in_words(fact: str) -> str:
    kind, colon, what = fact.partition(":")
    return f"{_WORDS.get(kind, kind)} ({what})" if colon and what else _WORDS.get(kind, kind)
