"""How a value reads: which of its letters are words, and how surprising the others are."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property

UNSEEN = 180
"""Surprise of a triple that the table does not have."""
_JOINING = frozenset("a an as at be by db do go id if in is it me my no of on or to up we".split())
"""Any two letters are a word somewhere; only these count."""
_JOINED_CHARS = range(5, 41)
_WORD_CHARS_MAX = 14
_MEAN_CHARS_MIN = 3.2
"""Of words that are written as one: random letters fall into shorter ones."""


@dataclass
class Lexicon:
    """The words that the scorer knows. The lists are split when the first value needs them."""

    triples: Mapping[str, int]
    """For each three letters, `^` and `$` at the ends of a word, how surprising they are, in tenths of a bit."""
    usual: str = ""
    """Words that many programs have, blanks between them."""
    other: str = ""

    @cached_property
    def _usual(self) -> frozenset[str]:
        return _JOINING.union(self.usual.split())

    @cached_property
    def _all(self) -> frozenset[str]:
        return self._usual.union(self.other.split())

    def unusual(self, words: list[str]) -> int:
        """How many of these words are not the ones that things in programs are named with."""
        return len(set(words) - self._usual)

    def words(self, letters: str) -> list[str]:
        """The fewest words that spell these small letters; none where none do."""
        known = self._all
        if letters in known:
            return [letters]
        size = len(letters)
        if size not in _JOINED_CHARS:
            return []
        best: dict[int, list[str]] = {0: []}
        for start in range(size):
            if (so_far := best.get(start)) is not None:
                for end in range(start + 1, min(size, start + _WORD_CHARS_MAX) + 1):
                    if letters[start:end] in known and (end not in best or len(best[end]) > len(so_far) + 1):
                        best[end] = [*so_far, letters[start:end]]
        found = best.get(size, [])
        return found if len(found) * _MEAN_CHARS_MIN <= size else []

    def surprises(self, pieces: list[str]) -> list[int]:
        """Of each triple of these runs of small letters."""
        get = self.triples.get
        framed = [f"^{piece}$" for piece in pieces if len(piece) > 1]
        return [get(word[at : at + 3], UNSEEN) for word in framed for at in range(len(word) - 2)]
