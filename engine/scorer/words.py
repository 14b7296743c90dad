"""The scorer's lexicon: finds the words in a value, and measures how surprising its letters are."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Mapping
from functools import cached_property, lru_cache

UNSEEN = 180
"""The surprisal of a letter triple that is not in the table."""
_JOINING = frozenset("a an as at be by db do go id if in is it me my no of on or to up we".split())
"""The only short words that count, since almost any two letters are a word somewhere."""
_JOINED_CHARS = range(5, 41)
_WORD_CHARS_MAX = 14
_GROUPS_MAX = 1024
"""More than there are pairs of ASCII letters."""
_MEAN_CHARS_MIN = 3.2
"""The minimum mean length of words that are written together. Random letters split into shorter ones."""


class Lexicon:
    """The words that the scorer knows. A short scan needs few of the rare ones, so they are indexed on demand."""

    def __init__(self, triples: Mapping[str, int], usual: str = "", other: str = "") -> None:
        """`triples` has the surprisal of each letter triple in tenths of a bit; `^` and `$` mark the ends of a word.

        `usual` lists the words that are common in programs, and `other` the rest in sorted order, with single spaces.
        """
        self.triples, self.usual, self.other = triples, usual, other
        self._others = lru_cache(_GROUPS_MAX)(self._group)

    @cached_property
    def _usual(self) -> frozenset[str]:
        return _JOINING.union(self.usual.split())

    def _group(self, start: str) -> frozenset[str]:
        """Return the words of `other` that a text with these first two letters can begin with."""
        text = self.other

        def start_at(offset: int) -> str:
            begin = text.rfind(" ", 0, offset) + 1
            return text[begin : begin + 2].rstrip()

        low, high = (find(range(len(text)), start, key=start_at) for find in (bisect_left, bisect_right))
        return frozenset(text[low:high].split()).union(self._others(start[0]) if start[1:] else ())

    @property
    def lists(self) -> tuple[str, str]:
        """The usual words, including the short ones, and the other words."""
        return " ".join((*_JOINING, self.usual)), self.other

    def unusual(self, words: list[str]) -> int:
        """Return the number of distinct words that are not common in programs."""
        return len(set(words) - self._usual)

    def words(self, letters: str) -> list[str]:
        """Split lower-case letters into the fewest known words. Returns an empty list if that is impossible."""
        usual = self._usual
        if letters in usual or letters in self._others(letters[:2]):
            return [letters]
        size = len(letters)
        if size not in _JOINED_CHARS:
            return []
        best: dict[int, list[str]] = {0: []}
        for start in range(size):
            if (so_far := best.get(start)) is not None:
                others = self._others(letters[start : start + 2])
                for end in range(start + 1, min(size, start + _WORD_CHARS_MAX) + 1):
                    word = letters[start:end]
                    if (word in usual or word in others) and (end not in best or len(best[end]) > len(so_far) + 1):
                        best[end] = [*so_far, word]
        found = best.get(size, [])
        return found if len(found) * _MEAN_CHARS_MIN <= size else []

    def surprises(self, pieces: list[str]) -> list[int]:
        """Return the surprisal of each triple in these runs of lower-case letters."""
        get = self.triples.get
        framed = [f"^{piece}$" for piece in pieces if len(piece) > 1]
        return [get(word[at : at + 3], UNSEEN) for word in framed for at in range(len(word) - 2)]
