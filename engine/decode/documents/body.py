"""The body of a text document or presentation: numbered paragraphs and tables, which may be nested."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from gossip.engine.decode.documents.cells import Budget, Lines, Table, is_name
from gossip.engine.decode.documents.limits import LABEL_CHARS_MAX
from gossip.engine.decode.documents.parts import Output

_REPEATS_MAX = 32
"""Copies of a repeated cell that are kept. Further ones hold no new text."""

_DEPTH_MAX = 8
"""Tables inside each other that `nest` tells apart. The cells of deeper ones go to the innermost of them."""

_EDGE_TOLERANCE = 100
"""Edges of cells that are this close, in twentieths of a point, are the same edge."""

_EARLIER = ", before tracked changes"


@dataclass(slots=True)
class Paragraph:
    """The pieces of a paragraph that is being read."""

    current: list[str] = field(default_factory=list)
    earlier: list[str] = field(default_factory=list)
    """The text before tracked changes."""
    instructions: list[str] = field(default_factory=list)
    """The instructions of its fields, such as the address of a link. They would separate a name from its value."""

    def add(self, text: str, *, inserted: bool = False, deleted: bool = False) -> None:
        """Append text, which a tracked change may have inserted or deleted."""
        if not deleted:
            self.current.append(text)
        if deleted or not inserted:
            self.earlier.append(text)


@dataclass(slots=True)
class _OpenTable:
    """A table that is being read."""

    table: Table
    start: int
    row: int = 0
    column: int = 1
    paragraphs: list[str] = field(default_factory=list)
    """The text of the current cell."""
    earlier: list[str] = field(default_factory=list)
    """The same before tracked changes."""
    changed: dict[tuple[int, int], str] = field(default_factory=dict)
    """The earlier text of each changed cell."""
    edges: dict[int, Sequence[int]] = field(default_factory=dict)
    """The right edges of the cells of each row, in formats that have no grid of columns."""

    def align(self) -> None:
        """Move the cells of rows with merged cells to the columns that they have in the row with the most cells."""
        widest: Sequence[int] = max(self.edges.values(), key=len, default=())
        grid = sorted(widest)
        for row, edges in self.edges.items():
            if len(edges) < len(grid) and row in self.table.rows:
                columns = [1]
                for edge in edges:
                    columns.append(max(bisect_right(grid, edge + _EDGE_TOLERANCE), columns[-1]) + 1)
                shift = columns[-1] - len(columns)
                cells = self.table.rows[row].items()
                self.table.rows[row] = {columns[at - 1] if at <= len(edges) else at + shift: text for at, text in cells}


class Body:
    """Receives paragraphs, cells and rows in reading order. `close` must be called, even after an error."""

    def __init__(self, out: Output, place: str = "", *, numbered: bool = True) -> None:
        """`place` begins each label, as in `slide 4`. If `numbered`, labels give the number of the paragraph."""
        self._out = out
        self._place = place
        self._numbered = numbered
        self._budget = Budget(out.size)
        self._lines, self._remarks = Lines(out), Lines(out)
        # A string is the label of a comment, note or text box, whose text is no part of the cell around it.
        self._open: list[_OpenTable | str] = []
        self._paragraphs = self._tables = self._start = 0
        self.span: tuple[int, int | None] = (0, None)
        """The bytes that the current paragraph comes from, if the reader knows them."""

    def move_to(self, place: str, *, numbered: bool = False) -> None:
        """Begin another slide or section."""
        self._place, self._numbered = place, numbered
        self._paragraphs = self._tables = 0

    def label(self) -> str:
        """Return the label of the current place."""
        inner = self._open[-1] if self._open else None
        if isinstance(inner, _OpenTable):
            return inner.table.locate(inner.row, inner.column)
        return inner or self.labelled(f"paragraph {self._paragraphs + 1}" if self._numbered else "")

    def labelled(self, detail: str) -> str:
        """Return a label for something in the current slide or section."""
        return f"{self._place}, {detail}" if self._place and detail else self._place or detail

    def add(self, paragraph: Paragraph) -> None:
        """Add a paragraph to the current cell or to the text."""
        text, earlier = "".join(paragraph.current), "".join(paragraph.earlier)
        if paragraph.instructions:
            self._remarks.add("".join(paragraph.instructions).strip(), self.label())
        inner = self._open[-1] if self._open else None
        if isinstance(inner, _OpenTable):
            inner.paragraphs.append(text)
            inner.earlier.append(earlier)
            return
        if text:
            (self._remarks if inner else self._lines).add(text, self.label())
        if earlier != text:
            self._remarks.add(earlier, self.label() + _EARLIER)
        self._paragraphs += inner is None

    def begin_aside(self, label: str) -> None:
        """Begin a comment, note or text box. It lasts until `end`."""
        self._open.append(label[:LABEL_CHARS_MAX] or "text")

    def begin_table(self, locate: Callable[[int, int], str] | None = None) -> None:
        """Begin a table. It lasts until `end`. By default, its cells are labelled with their row and column."""
        self._tables += 1
        name = self.labelled(f"table {self._tables}")
        locate = locate or (lambda row, column: f"{name}, row {row}, column {column}")
        self._open.append(_OpenTable(Table(self._out, self._budget, locate), self.span[0]))

    def nest(self, depth: int) -> None:
        """Begin or end tables until `depth` of them are open, for formats that mark only cells and rows."""
        depth = min(depth, _DEPTH_MAX)
        now = 0
        while now < len(self._open) and isinstance(self._open[-1 - now], _OpenTable):
            now += 1
        for _ in range(depth, now):
            self.end()
        for _ in range(now, depth):
            self.begin_table()
            self.next_row()

    def _table(self) -> _OpenTable | None:
        return self._open[-1] if self._open and isinstance(self._open[-1], _OpenTable) else None

    def next_row(self, count: int = 1, *, to: int = 0) -> None:
        """Go down `count` rows, or to the row `to`, and to its first cell."""
        if inner := self._table():
            inner.row, inner.column = to or inner.row + count, 1

    def end_row(self, edges: Sequence[int]) -> None:
        """Finish a row whose cells have these right edges, and begin the next one."""
        if inner := self._table():
            inner.edges[inner.row] = edges
            self.next_row()

    def next_column(self, count: int = 1, *, to: int = 0) -> None:
        """Go `count` columns to the right, or to the column `to`."""
        if inner := self._table():
            inner.column = to or inner.column + count

    def end_cell(self, span: int = 1, *, repeated: bool = False, numeric: bool = False) -> None:
        """Finish a cell that covers `span` columns: once if they are merged, or in each of them if `repeated`."""
        inner = self._table()
        if inner is None:
            return
        if inner.paragraphs:
            text, earlier = "\n".join(inner.paragraphs), "\n".join(inner.earlier)
            inner.paragraphs, inner.earlier = [], []
            put = inner.table.put_number if numeric else inner.table.put
            for column in range(inner.column, inner.column + (min(span, _REPEATS_MAX) if repeated else 1)):
                put(inner.row, column, text)
            if earlier != text:
                inner.changed[inner.row, inner.column] = earlier
        inner.column += span

    def end(self) -> None:
        """Finish the innermost table or aside."""
        try:
            self.end_cell()
        finally:
            inner = self._open.pop()
            if isinstance(inner, _OpenTable):
                rows = dict(inner.table.rows)
                inner.align()
                inner.table.flush(inner.start, self.span[1])
                if inner.changed:
                    self._add_earlier(inner, rows)

    def _add_earlier(self, inner: _OpenTable, rows: dict[int, dict[int, str]]) -> None:
        """Add the earlier text of the changed cells, as a table with the names that may refer to them."""
        table = Table(self._out, self._budget, lambda row, column: inner.table.locate(row, column) + _EARLIER)
        names = {(row, column): text for row in rows for column, text in rows[row].items() if is_name(text)}
        for (row, column), text in sorted((names | inner.changed).items()):
            table.put(row, column, text)
        table.flush(inner.start, self.span[1])

    def split(self) -> None:
        """Add the paragraphs so far to the output, so that the following ones get a span of their own."""
        start, self._start = self._start, self.span[0]
        self._lines.flush(start, self.span[1])
        self._remarks.flush(start, self.span[1])

    def close(self) -> None:
        """Add all that is still held to the output."""
        try:
            while self._open:
                self.end()
        finally:
            self.split()
