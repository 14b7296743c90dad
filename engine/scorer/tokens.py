"""How well a text reads as words: bytes a token of a language model, which filters of Betterleaks ask for.

There the answer comes from a vocabulary of 100,000 pieces. This one is an estimate from how surprising the letters are,
which the scorer has a table of: what people often write is one piece. Random text has 1 to 2 bytes a token in both,
words have 3 to 8.
"""

from __future__ import annotations

import re
from functools import cache
from typing import TYPE_CHECKING

from gossip.engine.scorer.model import load_scorer
from gossip.engine.scorer.words import UNSEEN

if TYPE_CHECKING:
    from collections.abc import Mapping

WORDS_RATIO = 2.5
"""From here on Betterleaks takes a text for words."""
_PIECE = re.compile(r"([A-Z]+(?![a-z])|[A-Z]?[a-z]+)|([0-9]{1,3})|[^A-Za-z0-9]+")
_TOKEN_BITS = 12.0
_LETTER_TOKENS_MAX = 0.7
"""No letter adds more, however surprising."""
_JOINED_TOKENS = 0.4
"""Of a single mark before letters, which is often part of their token."""


@cache
def _table() -> Mapping[str, int]:
    return load_scorer().lexicon.triples


def token_ratio(text: bytes) -> float:
    """Bytes a token, 0.0 for an empty text."""
    tokens = 0.0
    shown = text.decode("latin-1")
    for found in _PIECE.finditer(shown):
        piece = found[0]
        if found[1]:
            tokens += _of_letters(piece.lower())
        elif found[2]:
            tokens += 1
        elif len(piece) == 1 and shown[found.end() : found.end() + 1].isalpha():
            tokens += _JOINED_TOKENS
        else:
            tokens += max(1.0, len(piece) / 2)
    return len(text) / tokens if tokens else 0.0


def _of_letters(word: str) -> float:
    framed, get = f"^{word}$", _table().get
    bits = sum([get(framed[at : at + 3], UNSEEN) for at in range(len(word))]) / 10
    return max(1.0, min(bits / _TOKEN_BITS, len(word) * _LETTER_TOKENS_MAX))
