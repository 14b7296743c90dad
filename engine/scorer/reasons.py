"""Explanations of the model's score for a match, in words that reveal nothing of the value."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.scorer.features import facts_of
from gossip.engine.scorer.model import ruled_out
from gossip.engine.structure.entry import Entry

if TYPE_CHECKING:
    from gossip.engine.scorer.model import Scorer

REASONS_MAX = 6
_OF_VALUE = ("v:", "~", "^", "$", "sh:")
"""The prefixes of facts whose names contain characters of the value. Only their total weight is shown."""
_RULED_OUT_WEIGHT = -10_000
"""The weight shown for a reason that rules out a secret."""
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
    """The explanation of a score. Weights are in hundredths of a nat, and positive ones indicate a secret."""

    total: int
    needed: int
    """The minimum total for a finding."""
    value: int
    """The part of the total that comes from the value's characters and words, which are not listed."""
    strongest: tuple[tuple[str, int], ...]
    """Descriptions of the facts with the largest weights, each with its weight."""


def reasons(scorer: Scorer, entry: Entry) -> Reasons:
    """Weigh all facts of an entry and explain the result. Only facts that the model knows are named, so any word shown
    is one that is common to many texts, not specific to this one.
    """
    outline, details = facts_of(entry, scorer.lexicon)
    value, kind = 0, ruled_out(entry)
    told = [(_RULED_OUT.get(kind, f"no secret by its form ({kind})"), _RULED_OUT_WEIGHT)] if kind else []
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
