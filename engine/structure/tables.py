"""Cells of tables in Markdown, CSV and SQL, named by the heading of their column or by the cell before them."""

from __future__ import annotations

import re
from collections.abc import Iterator

from gossip.engine.structure.entry import Placed, Span, placed
from gossip.engine.structure.literals import arguments
from gossip.engine.structure.names import read_name

_VALUES = re.compile(rb"(?i)\)\s*values\s*\(\Z")
_NEXT_ROW = re.compile(rb"\)\s*,\s*\(")
_HEADING = re.compile(rb"[A-Za-z_\x80-\xff (). -]{0,40}[0-9]?")
_PIPED = re.compile(rb"(?m)^\W*\|| \| ")
"""A row, not the alternatives of a regex."""
_RULER = re.compile(rb"[-+|:= \t\r]{5,}")
_CELLS = {
    mark: re.compile(rb"""[ ]*(?:"([^"]*)"|`([^`]*)`|\*\*([^*]*)\*\*|([^%b\r]*))[ \r]*(?:[%b]|\Z)""" % (mark, mark))
    for mark in (b"|", b"\t", b";", b",")
}


def table(text: bytes, full: Span, _value: Span) -> Iterator[Placed]:
    """The cells below or beside the name in the match."""
    if values := _VALUES.search(text, *full):
        yield from _inserted(text, text[text.rfind(b"(", 0, values.start()) + 1 : values.start()].split(b","), full[1])
        return
    lines = _lines(text, text.rfind(b"\n", 0, full[0] + 1) + 1)
    first = next(lines)
    mark = max(_CELLS, key=lambda mark: text.count(mark, *first))
    if mark == b"|" and not _PIPED.search(text, *first):
        return
    cells = _cells(text, first, mark)
    names = [text[start:end] for start, end in cells]
    columns = [number for number, name in enumerate(names) if _HEADING.fullmatch(name) and read_name(name).telling]
    ruled = _RULER.fullmatch(text, *next(_lines(text, first[1] + 1), (0, 0)))
    if not all(map(_HEADING.fullmatch, names)) or (mark == b"|" and not ruled):
        yield from (placed(names[at], text, cells[at + 1]) for at in columns if at + 1 < len(cells))
        return
    for line in lines if columns else ():
        if _RULER.fullmatch(text, *line):
            continue
        row = _cells(text, line, mark)
        texts = [text[start:end] for start, end in row]
        # Another heading is read by a match of its own.
        if len(row) != len(cells) or any(_HEADING.fullmatch(cell) and read_name(cell).telling for cell in texts):
            return
        yield from (placed(names[at], text, row[at]) for at in columns)


def _inserted(text: bytes, names: list[bytes], at: int) -> Iterator[Placed]:
    """The values of an INSERT, whose first row goes on at `at`."""
    while True:
        row = list(arguments(text, at))
        for name, (span, _) in zip(names, row, strict=False):
            if span and read_name(name).telling:
                yield placed(name.strip(b' \t\r\n`"[]'), text, span)
        following = _NEXT_ROW.match(text, row[-1][1])
        if following is None:
            return
        at = following.end()


def _lines(text: bytes, at: int) -> Iterator[Span]:
    while at <= len(text):
        end = text.find(b"\n", at)
        end = len(text) if end < 0 else end
        yield at, end
        at = end + 1


def _cells(text: bytes, line: Span, mark: bytes) -> list[Span]:
    """The texts of a row, without quotes and blanks around them."""
    at, end = line
    cells = []
    while cell := _CELLS[mark].match(text, at, end):
        group = cell.lastindex or 0
        cells.append((cell.start(group), cell.start(group) + len(cell[group].rstrip())))
        if not cell[0].endswith(mark):
            break
        at = cell.end()
    return cells
