"""The scorer's lexicon: finds the words in a value, and measures how surprising its letters are."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property

UNSEEN = 180
"""The surprisal of a letter triple that is not in the table."""
_JOINING = frozenset("a an as at be by db do go id if in is it me my no of on or to up we".split())
"""The only short words that count, since almost any two letters are a word somewhere."""
_JOINED_CHARS = range(5, 41)
_WORD_CHARS_MAX = 14
_MEAN_CHARS_MIN = 3.2
"""The minimum mean length of words that are written together. Random letters split into shorter ones."""


@dataclass(repr=False, eq=False)
class Lexicon:
    """The words that the scorer knows. The lists are split when the first value needs them."""

    triples: Mapping[str, int]
    """The surprisal of each letter triple in tenths of a bit. `^` and `$` mark the ends of a word."""
    usual: str = ""
    """Words that are common in programs, separated by spaces."""
    other: str = ""

    @cached_property
    def _usual(self) -> frozenset[str]:
        return _JOINING.union(self.usual.split())

    @cached_property
    def _all(self) -> frozenset[str]:
        return self._usual.union(self.other.split())

    @property
    def lists(self) -> tuple[str, str]:
        """The usual words, including the short ones, and the other words."""
        return " ".join((*_JOINING, self.usual)), self.other

    def unusual(self, words: list[str]) -> int:
        """Return the number of distinct words that are not common in programs."""
        return len(set(words) - self._usual)

    def words(self, letters: str) -> list[str]:
        """Split lower-case letters into the fewest known words. Returns an empty list if that is impossible."""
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
        """Return the surprisal of each triple in these runs of lower-case letters."""
        get = self.triples.get
        framed = [f"^{piece}$" for piece in pieces if len(piece) > 1]
        return [get(word[at : at + 3], UNSEEN) for word in framed for at in range(len(word) - 2)]
