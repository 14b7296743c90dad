"""Tables that are drawn with characters: Markdown, wiki markup, and the output of database clients and shells."""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import pairwise
from typing import NamedTuple

from gossip.engine.structure.entry import Placed, Span
from gossip.engine.structure.rewriting import has_sign
from gossip.engine.structure.rows import Table, line_at, stripped
from gossip.engine.structure.walks import line_start
from gossip.schemas import lazy

_BOX_BAR = rb"\xe2\x94[\x82\x83\x86]|\xe2\x95\x91"
_BOX_SIGNS = (b"\xe2\x94", b"\xe2\x95")
_DOUBLE_BAR = lazy.regex(rb"\|\|?")
_LEADING_BAR = lazy.regex(rb"[^\w|\xe2]{0,80}+(?:\||" + _BOX_BAR + rb")")
_RULER = lazy.regex(rb"(?:\xef\xbb\xbf|[#/*>]*+)[+|: \t]*+(?:[-=]|\xe2[\x94\x95].)(?:[-+|:= \t]|\xe2[\x94\x95].)*")
_COLUMN_RULER = lazy.regex(rb" *+(?:-++(?: ++-++)+|=++(?: ++=++)+) *+")
_DASHES = lazy.regex(rb"[-=]+")
_EMPHASIS = lazy.regex(rb"(?s)(`{1,3}+) ?(.*[^ `]) ?\1|(\*\*|__|\"|\{\{)(.+)(?:\3|\}\})|<(code|b|strong|tt)>(.+)</\5>")
_TEXTILE = lazy.regex(rb"(?:[_<>=^~]|[\\/][0-9]){1,4}\. ")
"""The marks with which Textile makes a cell a heading, aligns it, or lets it span others."""
_EMPHASISED_BYTES_MAX = 4096


class _Bars(NamedTuple):
    """Finds the bars between cells, with one pattern for those in ASCII and one that adds those of box drawing."""

    plain: re.Pattern[bytes]
    boxed: re.Pattern[bytes]

    def finditer(self, line: bytes) -> Iterator[re.Match[bytes]]:
        """Yield the bars. A line can be a whole document, where a pattern with one beginning is ten times as fast."""
        return (self.boxed if has_sign(line, _BOX_SIGNS) else self.plain).finditer(line)

    def search(self, line: bytes) -> re.Match[bytes] | None:
        """Return the first bar, or None."""
        return next(self.finditer(line), None)


_UNESCAPED, _SPACED = rb"\|(?<!\\\|)", rb"\|(?<![^ ]\|)(?![^ ])"
_BAR = _Bars(lazy.regex(_UNESCAPED), lazy.regex(_UNESCAPED + b"|" + _BOX_BAR))
_SPACED_BAR = _Bars(lazy.regex(_SPACED), lazy.regex(_SPACED + b"|" + _BOX_BAR))


def drawn_at(data: bytes, start: int, line: bytes, following: bytes) -> Table | None:
    """Return the table that has the line at `start` as a row, or None. `following` is the next line."""
    if _COLUMN_RULER.fullmatch(following) and not _BAR.search(line):
        return _Aligned(start, [found.start() for found in _DASHES.finditer(following)])
    ruled, leading = _RULER.fullmatch(following) is not None, _LEADING_BAR.match(line.removeprefix(b"\xef\xbb\xbf"))
    if not (leading or _SPACED_BAR.search(line) or (ruled and _BAR.search(line))):
        return None
    before = line_start(data, max(0, start - 1 - data.endswith(b"\r\n", 0, start)))
    earlier = data[max(0, before) : start].strip() if before >= 0 else b""
    first = not _BAR.search(earlier) and not _RULER.fullmatch(earlier)
    return _Piped(start, headed=(ruled and not _is_grid_row(earlier, following)) or bool(leading and first))


def _is_grid_row(earlier: bytes, following: bytes) -> bool:
    """Whether the ruler below a row is only the bottom of a frame."""
    return _BAR.search(earlier) is not None and following.lstrip().startswith((b"+", b"\xe2\x94\x94", b"\xe2\x95\xb0"))


class _Piped(Table):
    def __init__(self, at: int, *, headed: bool) -> None:
        super().__init__(b"drawn", at)
        self._headed = headed
        """Whether the first row may be a heading."""
        self._width = 0

    def row(self, data: bytes, end: int) -> list[Placed]:
        start, line = self.at, line_at(data, self.at, end)
        self.at, first = line.following, not self._width
        if not first and _RULER.fullmatch(line.text):
            return []
        spans = self._spans(data, start, line.stop)
        if len(spans) == 1:
            self.open = False
            return []
        self._width = self._width or len(spans)
        cells = {at: data[low:high].replace(b"\\|", b"|") for at, (low, high) in enumerate(spans) if low < high}
        if _LEADING_BAR.match(line.text.removeprefix(b"\xef\xbb\xbf")):
            cells.pop(0, None)
        following = line_at(data, self.at, end)
        ruled = _RULER.fullmatch(following.text) is not None
        found = self.entries(cells, spans.__getitem__, may_head=self._headed if first else ruled)
        self.open = bool(self.grid.columns)
        return found

    def _spans(self, data: bytes, start: int, end: int) -> list[Span]:
        line = data[start:end]
        bars = list((_DOUBLE_BAR if line.startswith(b"||") and line.endswith(b"||") else _BAR).finditer(line))
        if len(bars) >= self._width > 0:
            # Database clients do not escape a bar in a value, but they put spaces around their own.
            spaced = list(_SPACED_BAR.finditer(line))
            bars = spaced if len(spaced) + 1 == self._width else bars
        edges = [(0, 0), *(bar.span() for bar in bars), (len(line), 0)]
        return [_plain(data, start + left[1], start + right[0]) for left, right in pairwise(edges)]


def _plain(data: bytes, start: int, end: int) -> Span:
    """Return the span of a cell's text without the marks of code or emphasis."""
    if mark := _TEXTILE.match(data, start, end):
        start = mark.end()
    start, end = stripped(data, start, end)
    for _ in range(2):
        found = _EMPHASIS.fullmatch(data, start, end) if end - start <= _EMPHASISED_BYTES_MAX else None
        if found is None:
            break
        start, end = found.span(found.lastindex or 0)
    return start, end


class _Aligned(Table):
    """Columns under runs of dashes, as PowerShell, sqlite3, sqlcmd and reStructuredText write them."""

    def __init__(self, at: int, starts: list[int]) -> None:
        super().__init__(b"aligned", at)
        self._starts = starts[1:]

    def row(self, data: bytes, end: int) -> list[Placed]:
        start, line = self.at, line_at(data, self.at, end)
        self.at = line.following
        if _COLUMN_RULER.fullmatch(line.text):
            return []
        text = line.text.decode("utf-8", "surrogateescape")
        spans: list[Span] = []
        offset, left = start, 0
        for right in (*self._starts, len(text)):
            # A value that is wider than its dashes begins before them or pushes the next column aside.
            edge = max(left, text.rfind(" ", left, right) + 1 if right < len(text) else right)
            size = len(text[left:edge].encode("utf-8", "surrogateescape"))
            spans.append(stripped(data, offset, offset + size))
            offset, left = offset + size, edge
            if left >= len(text):
                break
        cells = {at: data[low:high] for at, (low, high) in enumerate(spans) if low < high}
        found = self.entries(cells, spans.__getitem__)
        self.open = bool(cells and self.grid.columns)
        return found
