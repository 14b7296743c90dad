"""SQLite databases, read page by page from the bytes.

The SQLite library is not used: it would run the database's own schema, needs the file on disk or a copy in memory, and
does not show deleted rows. Those stay in the file, with any tokens in them, until the space is reused.
"""

from __future__ import annotations

import re
from collections import Counter

from gossip.engine.decode.documents.parts import Output, printable_runs
from gossip.engine.decode.documents.sqlite_pages import Pages, Value, carve, gaps, values
from gossip.engine.decode.documents.sqlite_rows import Rows
from gossip.engine.decode.documents.sqlite_schema import Table, table_of

ROWS_MAX = 1_000_000
"""Rows of a database, deleted ones included."""

TABLE_LEAF, TABLE_INTERIOR, INDEX_LEAF, INDEX_INTERIOR = 13, 5, 10, 2
SCHEMA = Table("sqlite_schema", ("type", "name", "tbl_name", "rootpage", "sql"))
UNKNOWN = Table("", ())
_DELETED = "deleted row"
_WIDE = re.compile(rb"(?:[ -~]\0){12}")
_COLUMNS_GUESSED = 32
"""Columns that a deleted row of an unknown table may have."""


def extract_sqlite(data: bytes, out: Output, _name: str) -> None:
    """Add a part per page, in which each text value stands with the name of its column, or with the name in its row
    if that holds a name and a value. Each has a label such as `table users, column token, row 7`, where the number is
    the rowid. BLOBs that are files are attached. The span of a part is its page, even if a row continues elsewhere.

    Indexes are skipped, as they repeat the tables. If the header is damaged, only printable runs are extracted.
    """
    pages = Pages.of(data)
    if pages is None:
        out.damaged("the header of the database is damaged")
        out.add(printable_runs(data), "remains")
        return
    reader = Reader(pages, out)
    try:
        reader.tables()
        reader.unreached()
    finally:
        if pages.damaged:
            out.damaged("a page or row of the database is damaged")


class Reader:
    """Walks the B-trees of a database and adds their rows to the output."""

    def __init__(self, pages: Pages, out: Output) -> None:
        self.owners: dict[int, Table | None] = {}
        """The table of each page that a walk has reached. It is None for the pages of indexes."""
        self.unnamed_columns = False
        """Whether rows were added whose table is not known."""
        self._pages = pages
        self._out = out
        self._count = 0
        self._numbers: Counter[str] = Counter()
        self._schema: list[tuple[Value, ...]] = []
        self._by_width: dict[int, Table] = {}

    def tables(self) -> None:
        """Add the rows of the schema and of every table."""
        self._walk(1, SCHEMA)
        for root, table in [found for row in self._schema if (found := table_of(row)) is not None]:
            width = len(table.columns)
            self._by_width[width] = UNKNOWN if width in self._by_width else Table("", table.columns)
            self._walk(root, table)
        # Indexes only repeat the tables. Their pages are visited so that `unreached` skips them.
        for row in self._schema:
            if len(row) > 3 and row[0] == b"index" and isinstance(row[3], int):
                self._walk(row[3], None)

    def unreached(self) -> None:
        """Add the readable content of pages that belong to no tree: freed pages, and those of a damaged tree."""
        pages = self._pages
        left = [number for number in range(1, pages.count + 1) if number not in self.owners]
        for number in left:
            if number not in pages.followed and pages.kind(number) == TABLE_LEAF:
                self.rows(number, UNKNOWN, _DELETED)
        for number in left:
            if number not in pages.followed and pages.kind(number) != TABLE_LEAF:
                self._out.add(self.runs(*pages.span(number)), "free page", *pages.span(number))

    def _walk(self, root: int, table: Table | None) -> None:
        """Visit every page of one tree and add its rows. For an index, `table` is None and no rows are read."""
        todo = [root]
        while todo:
            number = todo.pop()
            if number in self.owners or not 1 <= number <= self._pages.highest:
                continue
            self.owners[number] = table
            page = self._pages.find(number)
            if page and self._pages.kind(page) in {TABLE_INTERIOR, INDEX_INTERIOR}:
                todo += reversed(self._pages.children(page))
            if page and table is not None:
                self.rows(page, table)

    def rows(self, page: int, table: Table, place: str = "") -> None:
        """Add the rows of one page, then the remains of deleted ones. `place` replaces the row numbers in labels."""
        kind = self._pages.kind(page)
        if kind not in {TABLE_LEAF, INDEX_LEAF, INDEX_INTERIOR}:
            return
        rows = None
        try:
            for rowid, payload in self._pages.payloads(page):
                self._count += 1
                if self._count > ROWS_MAX:
                    self._out.stop()
                row = values(payload, self._pages.charset)
                if table is SCHEMA:
                    self._schema.append(row)
                if rows is None:
                    # If only one table has rows of this width, a page without an owner probably has its columns.
                    table = self._by_width.get(len(row), table) if table is UNKNOWN and rowid else table
                    self.unnamed_columns |= table is UNKNOWN
                    rows = Rows(self._out, table, self._pages.span(page))
                if rowid is None:
                    self._numbers[table.name] += 1
                rows.add(row, place or f"row {self._numbers[table.name] if rowid is None else rowid}")
        finally:
            if rows is not None:
                rows.flush()
        if kind != INDEX_INTERIOR:
            self._remains(page, table)

    def _remains(self, page: int, table: Table) -> None:
        """Add the rows, or at least the printable runs, in the unreferenced parts of a page."""
        span = self._pages.span(page)
        rows = Rows(self._out, table, span)
        runs = []
        for start, end in gaps(self._pages, page):
            row = carve(self._pages, start, end, len(table.columns) or _COLUMNS_GUESSED)
            if not row:
                runs.append(self.runs(start, end))
            elif self._pages.is_new(self._pages.data[start:end]):
                # The overwritten bytes may have held the first columns, so align the row with the last ones.
                rows.add((None,) * max(0, len(table.columns) - len(row)) + row, _DELETED)
        rows.flush()
        self._out.add(b"".join(runs), f"table {table.name}, {_DELETED}" if table.name else _DELETED, *span)

    def runs(self, start: int, end: int) -> bytes:
        """Return the printable runs of a span."""
        data = self._pages.data[start:end]
        charset = self._pages.charset
        # In UTF-16, removing the zero bytes makes ASCII text readable.
        wide = charset != "utf-8" if charset else _WIDE.search(data) is not None
        found = printable_runs(data.replace(b"\0", b"") if wide else data)
        return b"".join(line for line in found.splitlines(keepends=True) if self._pages.is_new(line))
