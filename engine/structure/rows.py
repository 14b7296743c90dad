"""The base of the tables in text, each of which reads one row at a time."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable
from itertools import accumulate
from typing import NamedTuple

from gossip.engine.structure.entry import Entry, Placed, Span
from gossip.engine.structure.grid import Cells, Grid
from gossip.schemas import lazy

_LINE = lazy.regex(rb"([^\r\n]*+)(?:\r*+\n|\r)?")
"""Python's CSV writer ends lines with CR CR LF if its file is in text mode on Windows."""
_STRIDE_BYTES = 2048


class Table(ABC):
    """A table that is being read."""

    def __init__(self, form: bytes, at: int) -> None:
        self.form = form
        """The format or separator. A match inside a table belongs to it if it has the same form."""
        self.at = at
        """The offset of the next row."""
        self.open = True
        self.cut = False
        """Whether the table was closed because a row was too long."""
        self.grid = Grid()

    @abstractmethod
    def row(self, data: bytes, end: int) -> list[Placed]:
        """Read the next row from the bytes before `end`, and return its entries. Either moves `at` or closes the table.

        A row that does not end before `end` moves `at` there.
        """

    def entries(self, cells: Cells, span: Callable[[int], Span], *, may_head: bool = True) -> list[Placed]:
        """Return the entries of a row. `span` returns where the cell of a column is."""
        return [(Entry(name, cells[at]), span(at)) for at, name in self.grid.named(cells, may_head=may_head)]


class Line(NamedTuple):
    """The rest of a line from some offset on."""

    text: bytes
    """Its bytes without the line break."""
    stop: int
    """The offset of the line break."""
    following: int
    """The offset of the next line."""


def line_at(data: bytes, at: int, end: int) -> Line:
    """Return the line from `at` on, as far as it lies before `end`."""
    near = at
    # The expression reads a hundred times more slowly than `find`, so it is used only near the line break.
    while (far := near + _STRIDE_BYTES) < end and data.find(b"\n", near, far) < 0 and data.find(b"\r", near, far) < 0:
        near = far
    line = _LINE.match(data, near, end)
    assert line is not None, "it matches nothing, too"
    stop = line.end(1)
    return Line(data[at:stop], stop, line.end())


def filled(texts: list[bytes]) -> dict[int, bytes]:
    """Return the cells that are not empty, by column, without the spaces around them."""
    return {column: bare for column, text in enumerate(texts) if (bare := _bare(text))}


def _bare(text: bytes) -> bytes:
    return text.strip() if text.isascii() else text[slice(*stripped(text, 0, len(text)))]


def stripped(data: bytes, start: int, end: int) -> Span:
    """Return a span without the spaces and no-break spaces at its ends."""
    text = data[start:end]
    text = (text.replace(b"\xc2\xa0", b"  ") if 0xA0 in text else text).rstrip()
    return start + len(text) - len(text.lstrip()), start + len(text)


def split_spans(data: bytes, start: int, texts: list[bytes]) -> Callable[[int], Span]:
    """Return a function for the span of a cell, given the pieces of a line that was split at separators of one byte."""
    sizes = [0, *accumulate(map(len, texts))]
    return lambda column: stripped(data, start + sizes[column] + column, start + sizes[column + 1] + column)
