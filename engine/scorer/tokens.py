"""Estimates a text's bytes per language-model token, which Betterleaks filters use to recognise words.

Betterleaks counts tokens with a vocabulary of 100,000 pieces. This estimate uses the scorer's table of letter surprisal
instead, since letters that are often written together form one token. By both methods random text has 1 to 2 bytes per
token, and words have 3 to 8.
"""

from __future__ import annotations

from gossip.engine.scorer.model import shipped_triples
from gossip.engine.scorer.words import UNSEEN
from gossip.schemas import lazy

WORDS_RATIO = 2.5
"""The ratio from which Betterleaks treats a text as words."""
_PIECE = lazy.regex(r"([A-Z]+(?![a-z])|[A-Z]?[a-z]+)|([0-9]{1,3})|[^A-Za-z0-9]+")
_TOKEN_BITS = 12.0
_LETTER_TOKENS_MAX = 0.7
"""The most tokens that one letter adds, however surprising it is."""
_JOINED_TOKENS = 0.4
"""The tokens added by a single punctuation mark before letters, which is often part of their token."""


def token_ratio(text: bytes) -> float:
    """Return the estimated bytes per token, or 0.0 for an empty text."""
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
    framed, get = f"^{word}$", shipped_triples().get
    bits = sum([get(framed[at : at + 3], UNSEEN) for at in range(len(word))]) / 10
    return max(1.0, min(bits / _TOKEN_BITS, len(word) * _LETTER_TOKENS_MAX))
