"""Tables in HTML, whose end tags may be missing and whose cells may span rows and columns."""

from __future__ import annotations

from functools import lru_cache

from gossip.engine.structure.entry import Placed, Span
from gossip.engine.structure.rows import Table, stripped
from gossip.engine.structure.walks import STEP_BYTES_MAX
from gossip.schemas import lazy

FORM = b"html"
_TAG = lazy.regex(rb"(?i)<(/?)(table|tr|t[dh])(?![\w-])([^<>]*+)>")
_ROW = lazy.regex(rb"(?is).*(<tr[\s>])")
_SPANNING = lazy.regex(rb"""(?i)\b(col|row)span=["']?([0-9]{1,3})""")
_MARKUP = lazy.regex(rb"<[A-Za-z/!?][^<>]*+>")
_BLANK = lazy.regex(rb"(?:\s++|&nbsp;|&#160;|\xc2\xa0|<[A-Za-z/!?][^<>]*+>)*")
_KNOWN_CELLS_MAX, _KNOWN_CELL_BYTES_MAX = 1024, 1024
"""The versions of a page share most cells, so the texts of short ones are cached."""
_SPANNED_MAX = 16
_DEPTH_MAX = 4
"""A row ends at a table that is nested more deeply in it."""


def row_start(data: bytes, at: int, floor: int) -> int:
    """Return the start of the last row that begins from `floor` to `at`, or -1."""
    for distance in (1024, STEP_BYTES_MAX):
        if found := _ROW.match(data, max(floor, at - distance, 0), at):
            return found.start(1)
    return -1


class HtmlTable(Table):
    """The rows of a table from one of them on. Tables inside its cells are skipped: each has its own match."""

    def __init__(self, at: int) -> None:
        super().__init__(FORM, at)
        self.nested = False
        """Whether the last row holds a table."""
        self._spanned: dict[int, int] = {}
        """For each column that a cell of an earlier row covers, the number of rows that are left."""

    def row(self, data: bytes, end: int) -> list[Placed]:
        """See `Table.row`."""
        spans: dict[int, Span] = {}
        ends: dict[int, int] = {}
        covered, self._spanned = self._spanned, {at: left - 1 for at, left in self._spanned.items() if left > 1}
        column = following = depth = 0
        begun, start, self.at, self.nested = -1, self.at, end, False
        for tag in _TAG.finditer(data, start + 1, end):
            closing, name = tag[1], tag[2].lower()
            if begun >= 0:
                spans[column], begun = (begun, tag.start()), -1
            if name == b"table":
                depth += -1 if closing else 1
                self.nested |= not closing
            if not 0 <= depth <= _DEPTH_MAX or (not depth and not closing and name == b"tr"):
                self.at, self.open = tag.start(), not depth
                break
            if not depth and not closing and name != b"table":
                while following in covered:
                    following += 1
                column, begun = following, tag.end()
                following += self._width(column, tag[3])
                ends[column] = min(following, column + _SPANNED_MAX)
        texts = {column: _text(data, *span) for column, span in spans.items()}
        found = self.entries({at: text for at, (text, _) in texts.items() if text}, lambda at: texts[at][1])
        for at, name in list(self.grid.columns.items()):
            if at in texts and texts[at][0] == name:  # a heading names all columns that it spans
                self.grid.columns.update(dict.fromkeys(range(at, ends[at]), name))
        self.open = self.open and bool(self.grid.columns)
        return found

    def _width(self, column: int, attributes: bytes) -> int:
        """Return the number of columns of a cell, and record the rows that it covers."""
        sizes = {axis.lower(): int(size) for axis, size in _SPANNING.findall(attributes)}
        width = max(1, sizes.get(b"col", 1))
        if sizes.get(b"row", 1) > 1:
            self._spanned.update(dict.fromkeys(range(column, column + min(width, _SPANNED_MAX)), sizes[b"row"] - 1))
        return width


def _text(data: bytes, start: int, end: int) -> tuple[bytes, Span]:
    """Return the text of a cell, and its span without the markup around it."""
    text, (first, last) = (_known_cell if end - start <= _KNOWN_CELL_BYTES_MAX else _cell)(data[start:end])
    return text, (start + first, start + last)


def _cell(data: bytes) -> tuple[bytes, Span]:
    start, end = 0, len(data)
    if blank := _BLANK.match(data):
        start = blank.end()
    last, at = start, start
    for edge, after in (*(tag.span() for tag in _MARKUP.finditer(data, start, end)), (end, end)):
        last = last if _BLANK.fullmatch(data, at, edge) else edge
        at = after
    start, end = stripped(data, start, last)
    text = _MARKUP.sub(lambda tag: b"\n" * tag[0].lower().startswith((b"<br", b"</p", b"</div")), data[start:end])
    if b"&" in text:
        from html import unescape

        text = unescape(text.decode("utf-8", "surrogateescape")).strip().encode("utf-8", "surrogateescape")
    return text, (start, end)


_known_cell = lru_cache(_KNOWN_CELLS_MAX)(_cell)
