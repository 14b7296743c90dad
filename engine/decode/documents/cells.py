"""Collects the paragraphs and table cells of an office document, each with the label of its place."""

from __future__ import annotations

import re
from bisect import bisect_right
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from gossip.engine.decode.documents.limits import OUTPUT_BYTES_MAX
from gossip.engine.decode.documents.parts import Output
from gossip.engine.decode.documents.tables import add_table
from gossip.engine.structure.grid import is_secret_name

_REPEATS_CHARS_MAX = 1 << 20
"""After this much text, a cell that repeats another one is skipped, unless the name of a secret refers to it."""

_CELL_COST = 4
"""The cost of a cell besides its characters. It bounds the number of cells that are held."""

_MARGIN_CODE = re.compile(r'&(?:"[^"&]*"|K[-+0-9A-F]{6}|[0-9]+|[A-Z])')


def cell_name(row: int, column: int) -> str:
    """Return a cell's name in A1 notation. Rows and columns count from 1."""
    letters = ""
    while column > 0:
        column, last = divmod(column - 1, 26)
        letters = chr(ord("A") + last) + letters
    return f"{letters}{row}"


def sheet_cell(sheet: str) -> Callable[[int, int], str]:
    """Return a function that labels the cells of a sheet. A long name is shortened, so that the cell stays visible."""
    place = f"sheet {sheet[:60]}, " if sheet else ""
    return lambda row, column: f"{place}cell {cell_name(row, column)}"


def margin_text(text: str) -> str:
    """Return the header or footer of a sheet without its formatting codes, such as `&C` and `&"Arial,Bold"`."""
    return "&".join(_MARGIN_CODE.sub(" ", piece) for piece in text.split("&&")).strip()


def is_name(text: str) -> bool:
    """Whether the text of a cell is the name of a secret."""
    return is_secret_name(text.encode("utf-8", "replace"))


class Budget:
    """The text that the tables of one document may still hold. Shared strings and repeated cells multiply the input."""

    def __init__(self, size: int) -> None:
        """`size` is the length of the document in bytes."""
        self.room = OUTPUT_BYTES_MAX + size
        self.used = 0
        self.seen: set[str] = set()


class Table:
    """The cells of one table or sheet."""

    def __init__(self, out: Output, budget: Budget, locate: Callable[[int, int], str]) -> None:
        """`locate` returns the label of a cell, given its row and column."""
        self.locate = locate
        self.rows: dict[int, dict[int, str]] = {}
        self._out = out
        self._budget = budget
        self.named_rows: set[int] = set()
        self.named_columns: set[int] = set()

    def is_named(self, row: int, column: int) -> bool:
        """Whether a cell in the same row or column names a secret. Numbers elsewhere are not worth keeping."""
        return column in self.named_columns or row in self.named_rows

    def put(self, row: int, column: int, text: str) -> None:
        """Keep the text of a cell, unless it is blank."""
        budget = self._budget
        budget.used += _CELL_COST
        if budget.used > _REPEATS_CHARS_MAX and text in budget.seen and not self.is_named(row, column):
            budget.used -= _CELL_COST
            return
        budget.used += len(text)
        if budget.used > budget.room:
            self._out.stop()
        kept = text.strip()
        if kept and is_name(kept):
            self.named_rows.add(row)
            self.named_columns.add(column)
        else:
            budget.seen.add(text)
        if kept:
            cells = self.rows.setdefault(row, {})
            if column in cells:  # a faulty file may give a cell twice
                kept = f"{cells[column]}\n{kept}"
                budget.used += len(kept)
            cells[column] = kept

    def put_number(self, row: int, column: int, number: str | float) -> None:
        """Keep a number if the name of a secret refers to its cell, and it could be a password that was typed there."""
        if self.is_named(row, column):
            text = number if isinstance(number, str) else f"{number:.16g}"
            if text.strip().isdecimal():
                self.put(row, column, text)

    def flush(self, start: int = 0, end: int | None = None) -> None:
        """Add the table to the output, and empty it. It came from the document's bytes [start, end)."""
        rows, self.rows = self.rows, {}
        if rows:
            add_table(self._out, sorted(rows.items()), self.locate, start, end, has_names=bool(self.named_rows))


class Lines:
    """Text outside tables. It becomes one part, because a key or a command may span several paragraphs."""

    def __init__(self, out: Output) -> None:
        """Lines are added to `out` by `flush`."""
        self._out = out
        self._text = bytearray()
        self._offsets: list[int] = []
        self._labels: list[str] = []

    def add(self, text: str, label: str) -> None:
        """Keep a paragraph, unless it is blank."""
        text = text.rstrip()
        if not text:
            return
        if len(self._text) > OUTPUT_BYTES_MAX:
            self._out.stop()
        if not self._labels or label != self._labels[-1]:
            self._offsets.append(len(self._text))
            self._labels.append(label)
        self._text += text.encode("utf-8", "replace") + b"\n"

    def flush(self, start: int = 0, end: int | None = None) -> None:
        """Add the lines to the output, and forget them. They came from the document's bytes [start, end)."""
        text, offsets, labels = bytes(self._text), self._offsets, self._labels
        self._text, self._offsets, self._labels = bytearray(), [], []
        if text:
            self._out.add(text, labels[0], start, end, locate=lambda at: labels[bisect_right(offsets, at) - 1])


@contextmanager
def flushed(*collectors: Table | Lines) -> Iterator[None]:
    """Add what was collected to the output, even if the reading fails."""
    try:
        yield
    finally:
        for collector in collectors:
            collector.flush()


class SharedStrings:
    """The strings of a workbook, to which its cells refer by their index."""

    def __init__(self) -> None:
        """The reader appends the strings to `texts`."""
        self.texts: list[str] = []
        self._used: set[int] = set()

    def put(self, table: Table, row: int, column: int, index: int) -> None:
        """Put a string into a cell. An index without a string is ignored."""
        if 0 <= index < len(self.texts):
            table.put(row, column, self.texts[index])
            self._used.add(index)

    def add_unused(self, out: Output) -> None:
        """Add the strings that no cell has used, such as those of deleted cells."""
        lines = Lines(out)
        texts, self.texts = self.texts, []
        with flushed(lines):
            for index, text in enumerate(texts):
                if index not in self._used:
                    lines.add(text, "shared strings")
