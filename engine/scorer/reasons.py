"""Explanations of the model's score for a match, in words that reveal nothing of the value."""

from __future__ import annotations

from collections import Counter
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
    "host": "kind of host",
    "account": "resembles the user, the database or the host",
}
"""The names of facts in JSON output, where they must not change."""
_TOPICS = {
    "the name that the value is assigned to": "k w",
    "how well the value fits that name": "km ks kc kw ky wm named",
    "how random the value looks": "make share r mr cr ru e t up eq digits",
    "the length, format and characters of the value": "c s cs m hex prefix encoded sh ~ ^ $",
    "the words in the value": "v words wy",
    "a word that is typical of examples or technical terms": "stock sy sw",
    "how the value is assigned and quoted": "g gk gm",
    "the rest of the line": "again comment a b l p f",
    "whether the host is local or remote": "host",
    "its likeness to the name of the user, the database or the host": "account",
}
"""The kinds of facts that text output adds up under each topic."""
_TOPIC_OF = {kind: topic for topic, kinds in _TOPICS.items() for kind in kinds.split()}
_LOOKS_LIKE = {
    "public": "a public value, an encrypted value or a hash",
    "about": "information about a secret, such as its path",
    "reference": "a reference to a variable, or a template",
    "code": "source code",
    "pattern": "a regular expression",
    "escaped": "text with escape sequences",
    "binary": "binary data",
    "cut": "a shortened or masked value",
    "repeated": "a repeating or counting sequence",
    "sample": "a well-known example",
    "address": "an address or a path",
    "time": "a date or a duration",
    "encrypted": "an encrypted value",
    "symbol": "an identifier",
    "instruction": "a request to replace it, or a statement that it is not real",
    "signature": "the signature of a link that expires",
}
"""The kinds of look-alikes whose names do not explain themselves."""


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


def objection(entry: Entry) -> str:
    """Say why an entry is not a secret, whatever its score. Returns an empty string if the score decides."""
    kind = ruled_out(entry)
    return kind and f"looks like {_LOOKS_LIKE.get(kind, f'a {kind}')}"


def points_by_topic(scorer: Scorer, entry: Entry) -> list[tuple[str, int]]:
    """Split the score of an entry into parts that add up to it: the largest first, and the bias last."""
    outline, details = facts_of(entry, scorer.lexicon)
    points: Counter[str] = Counter()
    for fact in (*outline, *details):
        kind = fact.partition(":")[0] if fact[0].isalpha() else fact[0]
        points[_TOPIC_OF.get(kind, "other properties")] += scorer.weights.get(fact, 0)
    ranked = sorted(points.items(), key=lambda row: (-abs(row[1]), row[0]))
    return [row for row in (*ranked, ("the score that every value starts with", scorer.bias)) if row[1]]


def _in_words(fact: str) -> str:
    kind, colon, what = fact.partition(":")
    return f"{_WORDS.get(kind, kind)} ({what})" if colon and what else _WORDS.get(kind, kind)
