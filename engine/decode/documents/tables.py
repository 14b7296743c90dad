"""Turns a table of a document into text in which each cell stands with the name that the table gives it."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterable, Mapping

from gossip.engine.decode.documents.parts import Output, assignment
from gossip.engine.structure.names import read_name

Row = tuple[int, Mapping[int, str]]
"""The number of a row, and the text of its cells by the number of their column. Empty cells may be missing."""


def add_table(
    out: Output, rows: Iterable[Row], locate: Callable[[int, int], str], start: int = 0, end: int | None = None
) -> None:
    """Add the text of all cells of a table. `locate` returns the label of a cell, given its row and column."""
    lines: list[bytes] = []
    offsets: list[int] = []
    places: list[tuple[int, int]] = []
    size = 0
    headings: dict[int, str] = {}
    try:
        for number, cells in rows:
            for column, text in cells.items():
                name = headings.get(column)
                if name is None and read_name(text.encode()).telling:
                    headings[column] = text
                lines.append((f"{text}\n" if name is None else assignment(name, text)).encode("utf-8", "replace"))
                offsets.append(size)
                places.append((number, column))
                size += len(lines[-1])
    finally:
        out.add(b"".join(lines), "", start, end, locate=lambda at: locate(*places[bisect_right(offsets, at) - 1]))
