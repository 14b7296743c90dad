"""Reads the tables in a text to their ends: recognises the form at each match, and takes the rows in order."""

from __future__ import annotations

from collections.abc import Iterator

from gossip.engine.structure import decorated, html_tables, json_columns, sql
from gossip.engine.structure.delimited import delimited_at
from gossip.engine.structure.drawn import drawn_at
from gossip.engine.structure.entry import Placed, Span, placed
from gossip.engine.structure.rows import Table, line_at
from gossip.engine.structure.walks import Walk, line_start, reach
from gossip.schemas import lazy

_NAMED_CELL = lazy.regex(rb"\x1e([^\x1e\x1f]*+)\x1f\n([^\x1e]*)\n\x1e")
_HTML_CELL_END = lazy.regex(rb"(?i)</?t[dhr]\Z")
_SEPARATOR = lazy.regex(rb"[,;\t|]")
_REGEX = lazy.regex(rb"\(\?[:i]")
_OPEN_TABLES_MAX = 12
_DECORATED_LINE_BYTES_MAX = 16 * 1024
"""A longer line with markup is minified code or a whole page, and no heading."""
_LINES = b"lines"


def named_cell(name: bytes, value: bytes) -> bytes:
    """Return the text for a cell of a document, which this reader reads back as the same entry.

    The value has a line to itself, so other rules see it as they see any cell.
    """
    return b"\x1e%b\x1f\n%b\n\x1e\n" % (b" ".join(name.split()), value.replace(b"\x1e", b" "))


class Tables(Walk):
    """The tables of one text. Several can be open at once, because a cell may hold a table of another form."""

    def __init__(self, *, undecorates: bool = True) -> None:
        super().__init__()
        self._undecorates = undecorates
        self._open: list[Table] = []
        self._read: dict[bytes, int] = {}
        """The offset up to which each form was read. A match before it needs no table of its own."""
        self._statements = sql.Statements()
        self._searched = 0
        """The offset up to which INSERTs without names were looked for. They are too many to be matches."""

    @property
    def unfinished(self) -> bool:
        """See `Walk.unfinished`."""
        return bool(self._open) or self._statements.known

    def shift(self, dropped: int) -> None:
        """See `Walk.shift`."""
        self._read = {form: at - dropped for form, at in self._read.items()}
        self._searched -= dropped
        for table in self._open:
            table.at -= dropped

    def advance(self, data: bytes, limit: int) -> Iterator[Placed]:
        """See `Walk.advance`."""
        while self._statements.known and self._searched <= limit:
            self._searched = at = self._statements.next_insert(data, self._searched, limit)
            if at <= limit:
                self._searched += 1
                yield from self._rows(data, at)
                self._begin(self._statement_at(data, at))
        self._searched = max(self._searched, limit + 1)
        yield from self._rows(data, limit)

    def _rows(self, data: bytes, limit: int) -> Iterator[Placed]:
        for table in self._open:
            while table.open and table.at <= limit and table.at < len(data):
                start, end, named = table.at, reach(data, table.at), bool(table.grid.columns)
                found = table.row(data, end)
                if table.cut or (table.at >= end and end < len(data)):
                    self.lost += named or bool(table.grid.columns) or table.form == sql.FORM
                    table.open = False
                    found = [one for one in found if one[1][1] < end]
                nested = isinstance(table, html_tables.HtmlTable) and table.nested
                self._read[table.form] = max(self._read.get(table.form, 0), start + 1 if nested else table.at)
                yield from found
        self._open = [table for table in self._open if table.open]

    def read(self, data: bytes, match: Span) -> Iterator[Placed]:
        """See `Walk.read`."""
        at = match[0] + (data[match[0] : match[0] + 1] in {b"\r", b"\n"})
        yield from self.advance(data, at)
        if data.startswith(b"\x1e", at):
            cell = _NAMED_CELL.match(data, at, reach(data, at))
            if cell:
                yield placed(cell[1], data, cell.span(2))
            elif data.find(b"\x1e", at + 1, reach(data, at)) < 0 and data.startswith(b"\x1f\n", match[1] - 2):
                self.lost += reach(data, at) < len(data)
            return
        if at >= self._read.get(decorated.ESCAPED, 0):
            self._begin(decorated.escaped_at(data, (at, match[1]), _plain_table))
        self._begin(self.table_at(data, at, match[1]))

    def _begin(self, table: Table | None) -> None:
        if table is not None and len(self._open) < _OPEN_TABLES_MAX:
            self._open.append(table)
        else:
            self.lost += table is not None

    def _statement_at(self, data: bytes, at: int) -> Table | None:
        if at < self._read.get(sql.FORM, 0):
            return None
        forgotten = self._statements.forgotten
        table, self._read[sql.FORM] = self._statements.table_at(data, at)
        self.lost += self._statements.forgotten - forgotten
        return table

    def table_at(self, data: bytes, at: int, end: int) -> Table | None:
        """Return the table at a match, unless it was read already."""
        if sql.KEYWORD.match(data, at, end):
            table = self._statement_at(data, at)
            if table is not None or not _SEPARATOR.search(data, at, end):  # else it may be a cell, as `Create token,`
                return table
        elif (insert := sql.insert_around(data, at)) >= 0 and (table := self._statement_at(data, insert)):
            return table
        if data.endswith(b'":', at, end) and (column := json_columns.column_at(data, at)):
            return column
        if _HTML_CELL_END.search(data, at, end):
            floor = self._read.get(html_tables.FORM, 0)
            start = html_tables.row_start(data, at, floor) if at >= floor else -1
            self._read[html_tables.FORM] = max(floor, at)
            return html_tables.HtmlTable(start) if start >= 0 else None
        return None if at < self._read.get(_LINES, 0) else self._lines_at(data, at)

    def _lines_at(self, data: bytes, at: int) -> Table | None:
        """Return the table that has the line at `at` as a row, unless that row was read already."""
        start, end = line_start(data, at), reach(data, at)
        rest = line_at(data, at, end)
        self._read[_LINES] = rest.following
        if start < 0:
            return None
        line = data[start : rest.stop]
        if at < self._read.get(sql.FORM, 0) or _is_code(line):
            return None
        hidden = self._undecorates and _needs_undecorating(data, start, line)
        table = decorated.decorated_at(data, start, _plain_table) if hidden else _line_table(data, start)
        return table if table is not None and at >= self._read.get(table.form, 0) else None


def _plain_table(text: bytes, at: int, end: int) -> Table | None:
    """Return the table at a match in a text whose decoration was removed."""
    return Tables(undecorates=False).table_at(text, at, end)


def _is_code(line: bytes) -> bool:
    """Whether a line is an indented list of strings or a regex with its bars, like most that match in source code."""
    return (line.startswith((b" ", b"\t")) and line.endswith(b'",')) or _REGEX.search(line) is not None


def _line_table(data: bytes, start: int) -> Table | None:
    end = reach(data, start)
    line = line_at(data, start, end)
    following = line_at(data, line.following, end).text
    return drawn_at(data, start, line.text, following) or delimited_at(data, start, line.text, following)


def _needs_undecorating(data: bytes, start: int, line: bytes) -> bool:
    """Whether decoration keeps a line from being read. If not, what looks like markup may be part of a value."""
    if len(line) > _DECORATED_LINE_BYTES_MAX:
        return False
    if decorated.has_log_marks(line):
        return True
    if not decorated.may_be_decorated(line):
        return False
    trial = _line_table(data, start)
    return trial is None or not (trial.row(data, reach(data, start)) or trial.grid.columns)
