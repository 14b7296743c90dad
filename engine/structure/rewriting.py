"""Rewriting a text in several passes, and mapping the spans of the result back to the stored bytes."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator
from functools import cached_property, partial
from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.native import in_c

if TYPE_CHECKING:
    import re

Origin = Callable[[int, int], tuple[int, int]]
"""Maps a half-open span of a text to the bytes that it was made from."""
Edit = tuple[int, int, int]
"""A half-open span that was replaced, and the length of its replacement."""


@in_c
def has_sign(text: bytes, signs: tuple[bytes, ...]) -> bool:
    """Whether a text contains one of these literals."""
    # The search for a single byte is many times as fast.
    return any(sign[:1] in text and sign in text for sign in signs)


class Rewrite(NamedTuple):
    """One pass, which replaces every match of a pattern."""

    signs: tuple[bytes, ...]
    """A text with a match contains one of these. Looking for them is much faster than a search for the pattern."""
    pattern: re.Pattern[bytes]
    value: bytes | Callable[[bytes], bytes] | None = b""
    """The replacement, which has no backslash; or a function of the match, which must be the pattern's only group. None
    keeps the match's last group alone.
    """

    def applied(self, text: bytes) -> bytes:
        """Return the text after this pass."""
        if not has_sign(text, self.signs):
            return text
        value = self.value
        if value is None:
            return self.pattern.sub(lambda found: found[found.lastindex or 0], text)
        if isinstance(value, bytes):
            return self.pattern.sub(value, text)
        # A text has many matches but few distinct ones, and this calls no Python code for each match.
        pieces = self.pattern.split(text)
        found = pieces[1::2]
        values = {one: value(one) for one in set(found)}
        pieces[1::2] = map(values.__getitem__, found)
        return b"".join(pieces)

    def edits(self, text: bytes) -> Iterator[Edit]:
        """Yield the changes that `applied` makes, in order."""
        for found in self.pattern.finditer(text):
            if self.value is None:
                start, end = found.span(found.lastindex or 0)
                yield from ((found.start(), start, 0), (end, found.end(), 0))
            elif (new := self.value if isinstance(self.value, bytes) else self.value(found[0])) != found[0]:
                yield found.start(), found.end(), len(new)


class Rewritten:
    """A text and the way back to the stored bytes. Few texts hold a secret, so offsets are computed on first use."""

    def __init__(self, data: bytes, source: Rewritten | int, edits: Callable[[], Iterable[Edit]] = tuple) -> None:
        """`source` is the text that `edits` turned into `data`, or the offset at which `data` itself is stored."""
        self.data = data
        self._source = source
        self._edits = edits

    def through(self, rewrites: Iterable[Rewrite]) -> Rewritten:
        """Return the text after these passes; this object itself if they change nothing."""
        text = self
        for rewrite in rewrites:
            if (new := rewrite.applied(text.data)) != text.data:
                text = Rewritten(new, text, partial(rewrite.edits, text.data))
        return text

    def lines(self, spans: list[tuple[int, int]]) -> Rewritten:
        """Return the text that has one line for each of these ascending spans, and nothing else."""
        ends = [0, *(end for _, end in spans)]
        gaps = zip(ends, [*(start for start, _ in spans), len(self.data)], strict=True)
        edits = [(start, end, min(number, 1)) for number, (start, end) in enumerate(gaps)]
        return Rewritten(b"".join([self.data[start:end] + b"\n" for start, end in spans]), self, edits.copy)

    def origin(self, start: int, end: int) -> tuple[int, int]:
        """Map a half-open span of `data` to the stored bytes."""
        if isinstance(self._source, int):
            return start + self._source, end + self._source
        return self._source.origin(*self._back(start, end))

    @cached_property
    def _back(self) -> Origin:
        assert isinstance(self._source, Rewritten)
        return edited_origin(self._edits(), 0, len(self._source.data))


def edited_origin(edits: Iterable[Edit], low: int, size: int) -> Origin:
    """Return the origin of a text that was made by ascending `edits` of `size` bytes, which are stored at `low`."""
    here, there = [0], [low]
    shift = 0
    for start, end, length in edits:
        here += (start + shift, start + shift + length)
        there += (low + start, low + end)
        shift += length - (end - start)

    def outer(position: int, *, end: bool) -> int:
        mark = bisect_right(here, position - 1 if end else position) - 1
        ceiling = there[mark + 1] if mark + 1 < len(there) else low + size
        # An odd mark starts an edit. A position inside one maps to its start or, for a span's end, to its end.
        if mark % 2 == 1:
            return ceiling if end else there[mark]
        return min(there[mark] + position - here[mark], ceiling)

    return lambda start, end: (outer(start, end=False), outer(max(end, start), end=True))
