"""Tables with a separator between their cells: CSV (RFC 4180), TSV and their relatives."""

from __future__ import annotations

from codecs import BOM_UTF8
from collections.abc import Callable
from itertools import islice, pairwise, takewhile
from typing import NamedTuple

from gossip.engine.structure.entry import Placed, Span
from gossip.engine.structure.grid import WIDE_CHARACTER, is_label, is_secret_name
from gossip.engine.structure.rows import Table, filled, line_at, split_spans, stripped
from gossip.engine.structure.walks import reach
from gossip.schemas import lazy

_MARKS = (b"\t", b";", b",")
_RARE_MARKS = (b"|", b":", b"^", b"~")
"""Separators that usually mean something else. They make a table only with a heading, and rows of the same width."""
_QUOTED = {
    b'"': lazy.regex(rb' *+"((?:[^"]++|"")*)(?:"(?!") *+|\Z)'),
    b"'": lazy.regex(rb" *+'((?:[^']++|'')*)(?:'(?!') *+|\Z)"),
}
_SINGLE_QUOTED = lazy.regex(rb"(?:\xef\xbb\xbf)?'[^']*+'(?:[,;\t]'[^']*+')+")
"""Single quotes count only if all headings have them, and no spaces between them as a list in source code has."""
_MARGIN = lazy.regex(rb"(?:\xef\xbb\xbf)?([+-](?![ -])|(?:#|//|>) ?(?!define)|)")
"""The prefix that a diff, a comment or a quotation puts before each line."""
_CODE = lazy.regex(rb"""[(){}\[\]"`]|[=;\\]\Z|\A[^:]*=|\A(?:#define|(?:from|import) |r?'|/\*|<\w+>)""")
_WORDED = lazy.regex(rb"[A-Za-z\x80-\xff]")
_REMARK = lazy.regex(rb"\([^(){}]*\)|\[[^\[\]{}]*\]")
_MINIFIED = lazy.regex(rb"[)=]\{|\}\)|\);")
_JSON = lazy.regex(rb'[\w.(]{0,64}+\{"\w')
"""The beginning of JSON, which a script may pass to a function."""
_SHORT_LINE_BYTES, _EARLIER_BYTES = 400, 512
_INSIDE_QUOTES = lazy.regex(rb'[^"\r\n]*[^"\r\n,;\t ]"(?:[,;\t\r\n]|\Z)')
_LONE_CELL = lazy.regex(rb"(?=\W*+\w)\S++(?<!:)")
_NOT_ALONE = lazy.regex(rb"[,;\t|:#/*]")
"""A table of one column is known only at the start of a text, by a bare name above a value without spaces."""
_HEADING_LINES_MAX = 16
_CLOSER = lazy.regex(rb"""[ \t]*(?:```|~~~|"{3}\W*\Z|'{3}|EOF\Z|diff --git )""")
_STRAYS_PER_ROW, _STRAYS_MAX = 4, 200
"""Each row allows some lines that are not rows, such as titles and comments. The table ends when they are used up."""


class _Record(NamedTuple):
    texts: list[bytes]
    span: Callable[[int], Span]
    end: int
    """The start of the next record."""
    bare: list[bytes]
    """The cells that are not in quotes."""


def _record(data: bytes, at: int, end: int, mark: bytes, quote: bytes) -> _Record:
    line = line_at(data, at, end)
    if quote not in line.text:
        texts = line.text.split(mark)
        return _Record(texts, split_spans(data, at, texts), line.following, texts)
    texts, bare, spans = [], [], []
    while at <= line.stop:
        cell = _QUOTED[quote].match(data, at, end)
        # A quote that is not closed at the end of a cell is an ordinary character.
        if cell and cell.end(1) < len(data) and (cell.end() == end or data[cell.end()] in b"\r\n" + mark):
            texts.append(cell[1].replace(quote + quote, quote))
            spans.append(cell.span(1))
            stop = cell.end()
            line = line if stop <= line.stop else line_at(data, stop, end)
        else:
            stop = data.find(mark, at, line.stop)
            stop = line.stop if stop < 0 else stop
            texts.append(data[at:stop])
            bare.append(texts[-1])
            spans.append((at, stop))
        at = stop + 1
    return _Record(texts, lambda column: stripped(data, *spans[column]), line.following, bare)


def delimited_at(data: bytes, start: int, line: bytes, following: bytes) -> Table | None:
    """Return the table whose heading is the line at `start`, or None if the line does not look like a row."""
    if len(line) > _SHORT_LINE_BYTES and (_JSON.match(line) or _MINIFIED.search(line)):
        return None
    if not start and _LONE_CELL.fullmatch(following) and not is_label(following.strip(b'"')) and _is_lone_heading(line):
        return _Delimited(b",", len(line) - len(line.removeprefix(BOM_UTF8)), b"", 1, strict=True)
    later, start = start, _record_start(data, start, line)
    line = data[start:later] + line
    if line.startswith(b'{"'):  # the first cell is code, and a source map has thousands more
        return None
    margin = _MARGIN.match(data, start)
    assert margin is not None, "it matches nothing, too"
    quote = b"'" if _SINGLE_QUOTED.fullmatch(line) else b'"'
    for mark in (*sorted(_MARKS, key=line.count, reverse=True), *_RARE_MARKS):
        if mark not in line:
            continue
        record = _record(data, margin.end(), reach(data, start), mark, quote)
        worded = list(islice(filter(_WORDED.search, record.texts), 2))
        if len(worded) == 1 or not any(map(is_secret_name, map(bytes.strip, record.texts))):
            continue
        if mark in _RARE_MARKS and not all(is_label(text) for text in record.texts):
            return None
        spaced = mark + b" " in line and all(text[:1] in b" " for text in record.bare[1:])
        if (spaced and line.startswith((b"  ", b"\t"))) or _has_code(record, spaced=spaced):
            return None
        table = _Delimited(mark, margin.start(1), margin[1], len(record.texts), strict=spaced or mark in _RARE_MARKS)
        table.quote = quote
        # A cell can have several lines, so the widest of the earlier lines stand for the rows.
        earlier = reversed(data[max(0, start - _EARLIER_BYTES) : start].splitlines())
        for width in sorted(takewhile(bool, (len(filled(one.split(mark))) for one in earlier)))[-2:]:
            table.grid.follow(width)
        return table
    return None


def _is_lone_heading(line: bytes) -> bool:
    name = line.removeprefix(BOM_UTF8).strip(b'"')
    return not _NOT_ALONE.search(name) and is_secret_name(name)


def _has_code(record: _Record, *, spaced: bool) -> bool:
    """Whether an unquoted cell is source code. A minified line has thousands of cells, so it stops at the first."""
    before: dict[bytes, list[bytes]] = {text: [] for text in record.bare}
    for left, text in () if spaced else pairwise(record.texts):
        if text in before:
            before[text].append(left.strip())
    return any(_is_code(text, is_value=any(map(is_secret_name, names))) for text, names in before.items())


def _is_code(text: bytes, *, is_value: bool) -> bool:
    """Whether an unquoted cell is a piece of source code. The value beside a name may have any punctuation inside."""
    if is_value:
        closes = text.endswith(b")") and b"(" not in text
        return closes or text.endswith((b";", b"{", b"(")) or text.startswith((b"= ", b":= "))
    return _CODE.search(_REMARK.sub(b"", WIDE_CHARACTER.sub(b"a", text)).strip()) is not None


def _record_start(data: bytes, start: int, line: bytes) -> int:
    """Return the start of an earlier line if this one begins inside a quoted heading with a line break."""
    if not _INSIDE_QUOTES.match(line):
        return start
    earlier = start
    for _ in range(_HEADING_LINES_MAX):
        earlier = max(data.rfind(b"\n", max(0, earlier - 4096), max(0, earlier - 1)) + 1, 0)
        if start - earlier > 4096:
            break
        quotes = data.count(b'"', earlier, start)
        if quotes % 2 and not _INSIDE_QUOTES.match(data, earlier, start):
            return earlier
    return start


class _Delimited(Table):
    def __init__(self, mark: bytes, at: int, margin: bytes, width: int, *, strict: bool) -> None:
        super().__init__(mark, at)
        self.quote = b'"'
        self._margin = margin
        self._strict = strict
        """Whether rows must be as wide as the heading, because prose and code have such lines too."""
        self._widths = (width, width)
        """The widths of the heading and of the last row. Some programs leave out the empty cells at the end."""
        self._first, self._after_stray = True, False
        self._allowed_strays = 0

    def row(self, data: bytes, end: int) -> list[Placed]:
        start = self.at + len(self._margin) * data.startswith(self._margin, self.at)
        texts, span, self.at, _ = _record(data, start, end, self.form, self.quote)
        cells = filled(texts)
        if not cells:
            self.grid.gap()
            return []
        setting = self.form == b":" and texts[-1].startswith(b" ")  # as in YAML, where `kind: Secret` is no heading
        if setting or (not self._first and len(texts) not in self._widths and not self._is_ragged_row(texts)):
            self.grid.gap()
            self._allowed_strays, self._after_stray = self._allowed_strays - 1, True
            self.open = self._allowed_strays >= 0 and not _CLOSER.match(data, start, self.at)
            return self._other_heading(texts, span)
        found, first = self.entries(cells, span), self._first
        self._first, self._after_stray, self._widths = False, False, (self._widths[0], len(texts))
        self._allowed_strays = min(_STRAYS_MAX, self._allowed_strays + _STRAYS_PER_ROW)
        self.open = bool(self.grid.columns)
        return [] if first and self.form in _RARE_MARKS else found

    def _is_ragged_row(self, texts: list[bytes]) -> bool:
        """Whether a line of another width is a row, and not a title, a sentence or code."""
        if self._strict or self._after_stray or len(texts) == 1:
            return False
        return not (all(text.startswith(b" ") for text in texts[1:]) or texts[-1].endswith((b");", b"{")))

    def _other_heading(self, texts: list[bytes], span: Callable[[int], Span]) -> list[Placed]:
        """Read a line that is not a row of this table, but may begin another or hold a name and its value."""
        cells = filled(texts)
        if len(cells) == 1 or self.form in _RARE_MARKS or not any(map(is_secret_name, cells.values())):
            return []
        if any(_is_code(text, is_value=text == texts[-1]) for text in texts):
            return []
        self._widths, self._after_stray, self.open = (len(texts), self._widths[0]), False, True
        return self.entries(cells, span)
