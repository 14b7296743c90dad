"""Turns a table of a document into text in which each cell stands with the name that the table gives it."""

from __future__ import annotations

from array import array
from bisect import bisect_right
from collections.abc import Callable, Iterable, Mapping

from gossip.engine.decode.documents.limits import PART_BYTES
from gossip.engine.decode.documents.parts import Output
from gossip.engine.structure.grid import Grid
from gossip.engine.structure.tables import named_cell

Row = tuple[int, Mapping[int, str]]
"""The number of a row, and the text of its cells by the number of their column. Empty cells may be missing."""


def add_table(
    out: Output,
    rows: Iterable[Row],
    locate: Callable[[int, int], str],
    start: int = 0,
    end: int | None = None,
    *,
    has_names: bool = True,
) -> None:
    """Add the text of all cells of a table. `locate` returns the label of a cell, given its row and column.

    A caller that knows that no cell is the name of a secret saves half of the time with `has_names=False`.
    """
    grid, part = Grid(), _Part(locate)
    previous = None
    try:
        for number, texts in rows:
            if previous is not None and number > previous + 1:
                grid.gap()
            previous = number
            cells = {at: cell for at in sorted(texts) if (cell := texts[at].encode("utf-8", "replace").strip())}
            names = dict(grid.named(cells)) if has_names else {}
            for column, cell in cells.items():
                part.add(named_cell(names[column], cell) if column in names else cell + b"\n", number, column)
            if len(part.text) >= PART_BYTES:
                full, part = part, _Part(locate)
                out.add(bytes(full.text), "", start, end, locate=full.finished())
    finally:
        out.add(bytes(part.text), "", start, end, locate=part.finished())


class _Part:
    """The text of some rows, and the place of each of their cells."""

    def __init__(self, locate: Callable[[int, int], str]) -> None:
        self.text = bytearray()
        self._locate = locate
        self._offsets, self._rows, self._columns = array("I"), array("q"), array("i")

    def add(self, text: bytes, row: int, column: int) -> None:
        self._offsets.append(len(self.text))
        self._rows.append(row)
        self._columns.append(column)
        self.text += text

    def finished(self) -> Callable[[int], str]:
        """Release the text, and return the function that labels an offset in it."""
        self.text = bytearray()
        return self._label

    def _label(self, offset: int) -> str:
        cell = bisect_right(self._offsets, offset) - 1
        return self._locate(self._rows[cell], self._columns[cell])
