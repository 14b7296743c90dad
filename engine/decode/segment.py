"""Splitting of a stream of chunks into overlapping segments, with tracking of lines and columns."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.decode.transforms.compressed import ends_in_packed
from gossip.engine.limits import PACKED_SPAN_BYTES_MAX

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

_STEP = 1 << 12
_CONTINUING = bytes(range(0x80, 0xC0))
"""The continuation bytes of UTF-8."""
_MARK = b"\xef\xbb\xbf"
"""The UTF-8 byte order mark. Editors do not show it, so it does not count as a character."""


class Spot(NamedTuple):
    """The position of a match in its document. Lines and columns are 1-based; `column` and `end_column` count bytes."""

    line: int
    column: int
    end_line: int
    end_column: int
    characters: tuple[int, int]
    """Both columns, counted in characters."""


@dataclass(slots=True, repr=False, eq=False)
class Segment:
    """A part of a document. Positions can be requested in any order; the bytes before them are counted only once."""

    data: bytes
    base: int
    """Offset of data[0] in the document."""
    lines_before: int
    """Line breaks before `base`."""
    line_start: int
    """Offset in the document at which the line that holds `base` begins."""
    last: bool
    continuing_before: int = 0
    """The number of UTF-8 continuation bytes in that line before `base`."""
    _breaks: list[int] = field(default_factory=list)
    _continuing: list[int] = field(default_factory=list)
    _begins: list[int] = field(default_factory=lambda: [0])

    def spot(self, start: int, end: int) -> Spot:
        """Return the lines and columns of a half-open span of the segment."""
        line, column, character = self._place(start)
        text = self.data[start : min(end, start + _STEP)]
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
        """Return the document offset of the line that holds `offset`, and its continuation bytes up to `offset`."""
        begin = self._line_begin(offset)
        if offset - begin <= _STEP:
            continuing = self._count_continuing(begin, offset)
        else:
            upto = [_upto(at, self._continuing, self._count_continuing) for at in (begin, offset)]
            continuing = upto[1] - upto[0]
        return (self.base + begin, continuing) if begin else (self.line_start, self.continuing_before + continuing)

    def _line_begin(self, offset: int) -> int:
        """Return where the line that holds `offset` begins in the data, without searching a long line every time."""
        near = max(0, offset - _STEP)
        begin = self.data.rfind(b"\n", near, offset) + 1
        if begin or not near:
            return begin
        while len(self._begins) <= offset // _STEP:
            at = len(self._begins) * _STEP
            self._begins.append(self.data.rfind(b"\n", at - _STEP, at) + 1 or self._begins[-1])
        return self._begins[offset // _STEP]

    def _count_breaks(self, start: int, end: int) -> int:
        return self.data.count(b"\n", start, end)

    def _count_continuing(self, start: int, end: int) -> int:
        text = self.data[start:end]
        if text.isascii():
            return 0
        marked = start == self.base == 0 and text.startswith(_MARK)
        return marked + len(text) - len(text.translate(None, _CONTINUING))

    def beyond(self, keep: int) -> tuple[int, int, int, int]:
        """Return `base`, `lines_before`, `line_start` and `continuing_before` after all but the last `keep` bytes."""
        cut = len(self.data) - keep
        return self.base + cut, self.lines_before + self._count_breaks(0, cut), *self._line_of(cut)


def _upto(offset: int, known: list[int], count: Callable[[int, int], int]) -> int:
    """Return `count(0, offset)`. `known` caches the totals at fixed steps, so that the cost stays linear for many
    findings in one large document or one long line.
    """
    while len(known) <= offset // _STEP:
        at = len(known) * _STEP
        known.append(known[-1] + count(at - _STEP, at) if known else 0)
    index = offset // _STEP
    return known[index] + count(index * _STEP, offset)


def segments(chunks: Iterable[bytes], size: int, overlap: int) -> Iterator[Segment]:
    """Yield segments that overlap by `overlap` bytes. All but the last have `size` bytes plus less than one chunk.

    A document that arrives as one chunk becomes one segment, whatever its size: it is in memory already. A segment
    that would end inside an encoded compressed file is extended, because the rest could not be unpacked by itself.
    """
    base = lines = line_start = continuing = 0
    parts: list[bytes] = []
    held, wanted = 0, size
    for chunk in chunks:
        if held >= wanted and held < size + PACKED_SPAN_BYTES_MAX:
            parts = [b"".join(parts)]
            wanted = held + held // 4 if ends_in_packed(parts[0]) else wanted
        if held >= wanted:
            segment = Segment(b"".join(parts), base, lines, line_start, last=False, continuing_before=continuing)
            yield segment
            base, lines, line_start, continuing = segment.beyond(overlap)
            parts, held, wanted = [segment.data[-overlap:]], overlap, size
        parts.append(chunk)
        held += len(chunk)
    if parts:
        data = parts[0] if len(parts) == 1 else b"".join(parts)
        yield Segment(data, base, lines, line_start, last=True, continuing_before=continuing)
