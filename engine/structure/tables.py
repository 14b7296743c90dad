"""Cells of tables in Markdown, CSV and SQL, named by the heading of their column or by the cell before them."""

from __future__ import annotations

import re
from collections.abc import Iterator

from gossip.engine.structure.entry import Placed, Span, placed
from gossip.engine.structure.literals import arguments, past
from gossip.engine.structure.names import read_name
from gossip.schemas import lazy

_VALUES = lazy.regex(rb"(?i)\)\s*values\s*\(\Z")
_NEXT_ROW = lazy.regex(rb"\)\s*,\s*\(")
_HEADING = lazy.regex(rb"[A-Za-z_\x80-\xff (). -]{0,40}[0-9]?")
_PIPED = lazy.regex(rb"(?m)^\W*\|| \| ")
"""A table row with pipes, as opposed to the alternatives of a regex."""
_RULER = lazy.regex(rb"[-+|:= \t\r]{5,}")
_SEPARATED = lazy.regex(rb"(?![ \t]{2}.*, )")
"""Matches unless the line looks like the indented arguments of a call."""
_EMPTY = lazy.regex(rb"[\s,;]*")
_LINE, _QUOTING_LINE = lazy.regex(rb"[^\n]*"), re.compile(rb'[^"\n]*(?:(?:"[^"]*"|")[^"\n]*)*')
_CELL = rb"""[ ]*(?:"([^"]*(?:""[^"]*)*)"|`([^`]*)`|\*\*([^*]*)\*\*|([^@\r]*))[ \r]*(?:[@]|\Z)"""
"""The pattern of one cell, in which `@` stands for the separator."""
_CELLS = {
    b"|": lazy.regex(_CELL.replace(b"@", b"|")),
    b"\t": lazy.regex(_CELL.replace(b"@", b"\t")),
    b";": lazy.regex(_CELL.replace(b"@", b";")),
    b",": lazy.regex(_CELL.replace(b"@", b",")),
}


def table(text: bytes, full: Span, _value: Span) -> Iterator[Placed]:
    """Yield the cells below or beside the matched name."""
    if values := _VALUES.search(text, *full):
        yield from _inserted(text, text[text.rfind(b"(", 0, values.start()) + 1 : values.start()].split(b","), full[1])
        return
    first = next(_lines(text, text.rfind(b"\n", 0, full[0] + 1) + 1))
    mark = max(_CELLS, key=lambda mark: text.count(mark, *first))
    if not (_PIPED.search(text, *first) if mark == b"|" else _SEPARATED.match(text, *first)):
        return
    cells = _cells(text, first, mark)
    names = [text[start:end] for start, end in cells]
    columns = [number for number, name in enumerate(names) if _HEADING.fullmatch(name) and read_name(name).telling]
    ruled = _RULER.fullmatch(text, *next(_lines(text, first[1] + 1), (0, 0)))
    if not all(map(_HEADING.fullmatch, names)) or (mark == b"|" and not ruled):
        yield from (placed(names[at], text, cells[at + 1]) for at in columns if at + 1 < len(cells))
        return
    for row in _rows(text, first[1] + 1, mark, len(cells)) if columns else ():
        yield from (placed(names[at], text, row[at]) for at in columns)


def _rows(text: bytes, at: int, mark: bytes, width: int) -> Iterator[list[Span]]:
    """Yield the cells of each row from `at` on, up to the first line that is not part of this table."""
    for line in _lines(text, at, quoting=mark != b"|"):
        if (_RULER if mark == b"|" else _EMPTY).fullmatch(text, *line):
            continue
        row = _cells(text, line, mark)
        texts = [text[start:end] for start, end in row]
        # Another heading is read by a match of its own.
        if len(row) != width or (all(map(_HEADING.fullmatch, texts)) and any(read_name(t).telling for t in texts)):
            return
        yield row


def _inserted(text: bytes, names: list[bytes], at: int) -> Iterator[Placed]:
    """Yield the secret values of an INSERT statement, whose first row continues at `at`."""
    while True:
        row = list(arguments(text, at))
        for name, (span, _) in zip(names, row, strict=False):
            if span and read_name(name).telling:
                yield placed(name.strip(b' \t\r\n`"[]'), text, span)
        following = _NEXT_ROW.match(text, row[-1][1])
        if following is None:
            return
        at = following.end()


def _lines(text: bytes, at: int, *, quoting: bool = False) -> Iterator[Span]:
    """Yield the spans of the lines from `at` on. With `quoting`, line breaks inside quotes do not end a line."""
    while at <= len(text):
        end = past(_QUOTING_LINE if quoting else _LINE, text, at)
        yield at, end
        at = end + 1


def _cells(text: bytes, line: Span, mark: bytes) -> list[Span]:
    """Return the spans of a row's cells, without surrounding quotes and spaces."""
    at, end = line
    cells = []
    while cell := _CELLS[mark].match(text, at, end):
        group = cell.lastindex or 0
        cells.append((cell.start(group), cell.start(group) + len(cell[group].rstrip())))
        if not cell[0].endswith(mark):
            break
        at = cell.end()
    return cells
