"""SQLite databases, read page by page from the bytes.

The SQLite library is not used: it would run the database's own schema, needs the file on disk or a copy in memory, and
does not show deleted rows. Those stay in the file, with any tokens in them, until the space is reused.
"""

from __future__ import annotations

import re
from typing import NamedTuple

from gossip.engine.decode.documents.limits import (
    NAME_CHARS_MAX,
    SQLITE_BLOB_PART_BYTES,
    SQLITE_CELLS_MAX,
    SQLITE_COLUMNS_MAX,
)
from gossip.engine.decode.documents.parts import Output, printable_runs
from gossip.engine.decode.documents.sqlite_pages import Pages, Value, carve, gaps, values

_SQL_BYTES_MAX = 64 * 1024
"""Most bytes of a CREATE TABLE statement that are parsed."""

_SQL_TOKEN = re.compile(
    r"--[^\n]*+|/\*.*?\*/|'[^']*+(?:''[^']*+)*'(?!')|\"([^\"]*+(?:\"\"[^\"]*+)*)\"(?!\")|`([^`]*+)`|\[([^\]]*+)\]"
    r"|([\w$]++)|([(),])",
    re.DOTALL,
)
_CONSTRAINTS = frozenset({"CONSTRAINT", "PRIMARY", "UNIQUE", "CHECK", "FOREIGN"})

_GROUP_BYTES = 256 * 1024
"""Bytes of row lines that are buffered before they become a part."""

_TABLE_LEAF, _TABLE_INTERIOR, _INDEX_LEAF, _INDEX_INTERIOR = 13, 5, 10, 2
_PAIR_FIELDS = frozenset({"content", "data", "secret", "val", "value"})
_DELETED = "deleted"
_COLUMNS_GUESSED = 32
"""Columns that a deleted row of an unknown table may have."""


class Table(NamedTuple):
    """The table and column names that label rows in the output."""

    name: str
    columns: tuple[str, ...]
    """Names in record order. Some are missing if the CREATE TABLE statement could not be parsed."""


def table_of(row: tuple[Value, ...]) -> tuple[int, Table] | None:
    """Return the root page and table that a schema row describes, or None if the object stores no rows of its own."""
    if len(row) < 5 or row[0] != b"table":
        return None
    name, root, sql = row[1], row[3], row[4]
    if not isinstance(name, bytes) or not isinstance(root, int) or root < 1:
        return None
    text = sql.decode("utf-8", "replace") if isinstance(sql, bytes) else ""
    return root, Table(name.decode("utf-8", "replace")[:NAME_CHARS_MAX], columns(text))


def columns(sql: str) -> tuple[str, ...]:
    """Return the column names of `CREATE TABLE name (column type, ...)` in order. This ignores that a WITHOUT ROWID
    table stores its primary key first.
    """
    found: list[str] = []
    depth, first = 0, False
    # Unterminated comments or quotes make the search quadratic, so only the beginning of a long statement is read.
    for token in _SQL_TOKEN.finditer(sql[:_SQL_BYTES_MAX]):
        quoted = token[1] if token[1] is not None else token[2] if token[2] is not None else token[3]
        mark, word = token[5], token[4] if quoted is None else quoted
        if mark == "(":
            depth += 1
            first = depth == 1
        elif mark == ")":
            depth -= 1
            if depth == 0:
                break
        elif mark == ",":
            first = depth == 1
        elif word is not None and depth == 1 and first:
            first = False
            if quoted is not None or word.upper() not in _CONSTRAINTS:
                found.append(word[:NAME_CHARS_MAX])
    return tuple(found[:SQLITE_COLUMNS_MAX])


def extract_sqlite(data: bytes, out: Output, _name: str) -> None:
    """Add a part per page, labelled with the table (`users`, or `users.token` if only one column has text). It has a
    line `token = "..."` per text value, row by row, or `name = "value"` if the row is a name and a value. Large BLOBs
    become parts of their own. Remains of deleted rows are labelled `deleted`, after the table's name if that is known.
    The span of a part is its page, even if a row continues elsewhere.

    Indexes are skipped, as they repeat the tables. If the header is damaged, only printable runs are extracted.
    """
    pages = Pages.of(data)
    if pages is None:
        out.damaged("the header of the database is damaged")
        out.add(printable_runs(data), "remains")
        return
    reader = _Reader(pages, out)
    try:
        reader.tables()
        reader.unreached()
    finally:
        if pages.damaged:
            out.damaged("a page or row of the database is damaged")


class _Reader:
    """Walks the B-trees of a database and adds their rows to the output."""

    def __init__(self, pages: Pages, out: Output) -> None:
        self._pages = pages
        self._out = out
        self._seen: set[int] = set()
        self._cells = 0
        self._schema: list[tuple[Value, ...]] = []

    def tables(self) -> None:
        """Add the rows of the schema and of every table."""
        self._walk(1, Table("schema", ("type", "name", "tbl_name", "rootpage", "sql")))
        tables = [found for row in self._schema if (found := table_of(row)) is not None]
        for root, table in tables:
            self._walk(root, table)
        # Indexes only repeat the tables. Mark their pages as seen, so that `unreached` skips them.
        for row in self._schema:
            if row[0] == b"index" and len(row) > 3 and isinstance(row[3], int):
                self._walk(row[3], None)

    def unreached(self) -> None:
        """Add the readable content of pages that belong to no tree: freed pages, and those of a damaged tree."""
        for number in range(1, self._pages.count + 1):
            if number not in self._seen and number not in self._pages.followed:
                start, end = self._pages.span(number)
                if self._pages.kind(number) == _TABLE_LEAF:
                    self._rows(number, Table(_DELETED, ()))
                else:
                    self._out.add(self._runs(start, end), _DELETED, start, end)

    def _walk(self, root: int, table: Table | None) -> None:
        """Visit every page of one tree and add its rows. For an index, `table` is None and no rows are read."""
        todo = [root]
        while todo:
            number = todo.pop()
            if number in self._seen or not 1 <= number <= self._pages.count:
                continue
            self._seen.add(number)
            kind = self._pages.kind(number)
            if kind in {_TABLE_INTERIOR, _INDEX_INTERIOR}:
                todo += reversed(self._pages.children(number))
            if table is not None:
                self._rows(number, table)

    def _rows(self, number: int, table: Table) -> None:
        """Add the live rows of one page, then the remains of deleted ones."""
        kind = self._pages.kind(number)
        group = _Group(self._out, table, self._pages.span(number))
        if kind in {_TABLE_LEAF, _INDEX_LEAF, _INDEX_INTERIOR}:
            for payload in self._pages.payloads(number):
                self._cells += 1
                if self._cells > SQLITE_CELLS_MAX:
                    group.flush()
                    self._out.stop()
                row = values(payload, self._pages.charset)
                if table.name == "schema":
                    self._schema.append(row)
                group.add(row)
        group.flush()
        if kind in {_TABLE_LEAF, _INDEX_LEAF}:
            self._remains(number, table)

    def _remains(self, number: int, table: Table) -> None:
        """Add the rows, or at least the printable runs, in the unreferenced parts of a page."""
        label = _DELETED if table.name == _DELETED else f"{table.name} ({_DELETED})"
        group = _Group(self._out, Table(label, table.columns), self._pages.span(number))
        runs = []
        for start, end in gaps(self._pages, number):
            row = carve(self._pages, start, end, len(table.columns) or _COLUMNS_GUESSED)
            if row:
                # The overwritten bytes may have held the first columns, so align the row with the last ones.
                group.add((None,) * max(0, len(table.columns) - len(row)) + row)
            else:
                runs.append(self._runs(start, end))
        group.flush()
        start, end = self._pages.span(number)
        self._out.add(b"".join(runs), label, start, end)

    def _runs(self, start: int, end: int) -> bytes:
        """Printable runs of a span."""
        if self._pages.charset == "utf-8":
            return printable_runs(self._pages.data, start, end)
        # In UTF-16, removing the zero bytes makes ASCII text readable.
        return printable_runs(self._pages.data[start:end].replace(b"\0", b""))


class _Group:
    """The lines of one page."""

    def __init__(self, out: Output, table: Table, span: tuple[int, int]) -> None:
        self._out = out
        self._table = table
        self._span = span
        self._lines: list[bytes] = []
        self._size = 0
        self._columns: set[str] = set()

    def add(self, row: tuple[Value, ...]) -> None:
        """Add the text and BLOB values of a row."""
        names = self._table.columns
        pair = self._pair(row)
        for index, value in enumerate(row):
            if not isinstance(value, (bytes, bytearray)) or not value:
                continue
            name = names[index] if index < len(names) else f"column {index + 1}"
            if isinstance(value, bytearray) and len(value) >= SQLITE_BLOB_PART_BYTES:
                self._out.add(bytes(value), f"{self._table.name}.{name}", *self._span)
                continue
            self._columns.add(name)
            key = pair.encode() if pair and index == 1 else name.encode()
            self._lines.append(key + b' = "' + value + b'"\n')
            self._size += len(self._lines[-1])
        if self._size > _GROUP_BYTES:
            self.flush()

    def flush(self) -> None:
        """Add the buffered lines to the output as one part."""
        label = self._table.name
        if len(self._columns) == 1:
            label += f".{next(iter(self._columns))}"
        self._out.add(b"".join(self._lines), label, *self._span)
        self._lines.clear()
        self._columns.clear()
        self._size = 0

    def _pair(self, row: tuple[Value, ...]) -> str:
        """Return the name in a two-column row of name and value, or an empty string for any other row."""
        columns = self._table.columns
        if len(row) != 2 or len(columns) < 2 or columns[1].lower() not in _PAIR_FIELDS:
            return ""
        name = row[0].decode("utf-8", "replace") if isinstance(row[0], bytes) else ""
        return name if len(name) <= 64 and name.replace("-", "_").replace(".", "_").isidentifier() else ""
