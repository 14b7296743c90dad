"""Content cut into overlapping segments, whatever chunks it arrived in, with line numbers kept along the way."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

_STEP = 1 << 12
_CONTINUING = bytes(range(0x80, 0xC0))
"""What a character of UTF-8 has after its first byte."""
_MARK = b"\xef\xbb\xbf"
"""Of a text in UTF-8, where it begins. Editors do not show it."""


class Spot(NamedTuple):
    """Where in its document a match lies. Lines and columns are 1-based; `column` and `end_column` count bytes."""

    line: int
    column: int
    end_line: int
    end_column: int
    characters: tuple[int, int]
    """Both columns, counted in characters."""


@dataclass(slots=True)
class Segment:
    """A part of a document. Places are asked in any order; what is before them is counted once, up to the furthest one
    asked.
    """

    data: bytes
    base: int
    """Offset of data[0] in the document."""
    lines_before: int
    """Line breaks before `base`."""
    line_start: int
    """Offset in the document at which the line that holds `base` begins."""
    last: bool
    continuing_before: int = 0
    """Bytes of that line before `base` that only continue a character."""
    _breaks: list[int] = field(default_factory=list)
    _continuing: list[int] = field(default_factory=list)

    def spot(self, start: int, end: int) -> Spot:
        """The place of a half-open span of the segment."""
        line, column, character = self._place(start)
        text = self.data[start:end]
        if text.isascii() and b"\n" not in text and start + len(text) == end:
            return Spot(line, column, line, column + len(text), (character, character + len(text)))
        end_line, end_column, end_character = self._place(end)
        return Spot(line, column, end_line, end_column, (character, end_character))

    def _place(self, offset: int) -> tuple[int, int, int]:
        """Line, column in bytes and column in characters of an offset."""
        line_start, continuing = self._line_of(offset)
        lines = self.lines_before + _upto(offset, self._breaks, self._count_breaks)
        column = self.base + offset - line_start + 1
        return lines + 1, column, column - continuing

    def _line_of(self, offset: int) -> tuple[int, int]:
        """Where in the document an offset's line begins, and how many bytes from there only continue a character."""
        begin = self.data.rfind(b"\n", 0, offset) + 1
        if offset - begin <= _STEP:
            continuing = self._count_continuing(begin, offset)
        else:
            upto = [_upto(at, self._continuing, self._count_continuing) for at in (begin, offset)]
            continuing = upto[1] - upto[0]
        return (self.base + begin, continuing) if begin else (self.line_start, self.continuing_before + continuing)

    def _count_breaks(self, start: int, end: int) -> int:
        return self.data.count(b"\n", start, end)

    def _count_continuing(self, start: int, end: int) -> int:
        text = self.data[start:end]
        if text.isascii():
            return 0
        marked = start == self.base == 0 and text.startswith(_MARK)
        return marked + len(text) - len(text.translate(None, _CONTINUING))

    def beyond(self, keep: int) -> tuple[int, int, int, int]:
        """`base`, `lines_before`, `line_start` and `continuing_before` of the next segment; both have `keep` bytes."""
        cut = len(self.data) - keep
        return self.base + cut, self.lines_before + self._count_breaks(0, cut), *self._line_of(cut)


def _upto(offset: int, known: list[int], count: Callable[[int, int], int]) -> int:
    """How many there are before an offset. `known` has the sums at fixed steps: many findings in one large document, or
    in one long line, stay linear.
    """
    while len(known) <= offset // _STEP:
        at = len(known) * _STEP
        known.append(known[-1] + count(at - _STEP, at) if known else 0)
    index = offset // _STEP
    return known[index] + count(index * _STEP, offset)


def segments(chunks: Iterable[bytes], size: int, overlap: int) -> Iterator[Segment]:
    """Segments of at least `size` bytes (but the last), each less than a chunk longer, that share `overlap` bytes.

    A document that comes as one chunk is handed on as it is, whatever its size: it is in memory already.
    """
    base = lines = line_start = continuing = 0
    parts: list[bytes] = []
    held = 0
    for chunk in chunks:
        if held >= size:
            segment = Segment(b"".join(parts), base, lines, line_start, last=False, continuing_before=continuing)
            yield segment
            base, lines, line_start, continuing = segment.beyond(overlap)
            parts, held = [segment.data[-overlap:]], overlap
        parts.append(chunk)
        held += len(chunk)
    if parts:
        data = parts[0] if len(parts) == 1 else b"".join(parts)
        yield Segment(data, base, lines, line_start, last=True, continuing_before=continuing)
