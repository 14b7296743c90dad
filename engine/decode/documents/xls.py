"""Workbooks of Excel 5 to 2003, as [MS-XLS] specifies them. The records are read once, in their order."""

from __future__ import annotations

import re
import struct
from bisect import bisect_right
from collections.abc import Iterator
from itertools import accumulate

from gossip.engine.decode.documents.cells import (
    Budget,
    Lines,
    SharedStrings,
    Table,
    cell_name,
    flushed,
    margin_text,
    sheet_cell,
)
from gossip.engine.decode.documents.codepages import WESTERN, codec
from gossip.engine.decode.documents.compound import Storage, strings
from gossip.engine.decode.documents.parts import Output
from gossip.engine.decode.documents.xlsb import rk_number

_BOF, _EOF, _CONTINUE, _FILE_PASS, _CODE_PAGE, _SHEET, _SHARED_STRINGS = 0x809, 0x0A, 0x3C, 0x2F, 0x42, 0x85, 0xFC
_LABEL, _RICH_LABEL, _STRING_INDEX, _NUMBER, _RK, _RKS = 0x204, 0xD6, 0xFD, 0x203, 0x27E, 0xBD
_FORMULA, _FORMULA_STRING, _OBJECT, _OBJECT_TEXT, _NOTE = 0x06, 0x207, 0x5D, 0x1B6, 0x1C
_CELLS = frozenset({_LABEL, _RICH_LABEL, _STRING_INDEX, _NUMBER, _RK, _RKS, _FORMULA})
_OTHER_FORMULAS = frozenset({0x18, 0x221, 0x4BC})
"""Defined names, array formulas and shared formulas."""
_MARGINS = {0x14: "header", 0x15: "footer"}
_SWEPT = {
    0xCD: "data connection",
    0x1AE: "link",
    0x1B8: "link",
    0x1BE: "data validation",
    0x803: "data connection",
    0x876: "data connection",
    0x100D: "chart",
}
"""Records whose strings are taken without parsing them, with their labels."""

_LITERAL = re.compile(rb"\x17([\x06-\xff])(?:(\0)|\x01)")
"""The token of a string literal in a formula: its length, and whether its characters have one byte or two."""

_BIFF8 = b"\0\x06"


def read_xls(storage: Storage, out: Output, place: str) -> None:
    """Add each sheet as a table, and the comments, text boxes, formulas and connections as lines."""
    # A file for two versions of Excel has both streams, with the same content.
    older = storage.take("book")
    data = storage.take("workbook") or older
    if data[:2] != _BOF.to_bytes(2, "little"):
        out.add(strings(data), "strings")
        return
    reader = _Reader(out, place, unicode=data[4:6] == _BIFF8)
    with flushed(reader.lines):
        try:
            for offset, kind, pieces in _records(data):
                if kind == _FILE_PASS:
                    out.encrypted("the workbook is protected by a password")
                    return
                reader.read(offset, kind, pieces)
        finally:
            reader.end_sheet()
    reader.strings.add_unused(out)


def _records(data: bytes) -> Iterator[tuple[int, int, list[bytes]]]:
    """Yield the offset and type of each record, and its data followed by that of its `Continue` records."""
    at, start, current = 0, 0, 0
    pieces: list[bytes] = []
    while at + 4 <= len(data):
        kind, size = struct.unpack_from("<HH", data, at)
        if kind != _CONTINUE:
            if current:
                yield start, current, pieces
            start, current, pieces = at, kind, []
        pieces.append(data[at + 4 : at + 4 + size])
        at += 4 + size
    yield start, current, pieces


class _Strings:
    """Reads Unicode strings. Where one continues in the next record, the width of its characters is given again."""

    def __init__(self, pieces: list[bytes], at: int) -> None:
        self.data = b"".join(pieces)
        self.at = at
        self._ends = list(accumulate(map(len, pieces)))

    def _integer(self, size: int) -> int:
        self.at += size
        return int.from_bytes(self.data[self.at - size : self.at], "little")

    def read(self, count: int | None = None) -> str:
        """Return the next string. `count` is its length, if that does not precede it."""
        count = self._integer(2) if count is None else count
        flags = self._integer(1)
        formatting = 4 * self._integer(2) if flags & 8 else 0
        formatting += self._integer(4) if flags & 4 else 0
        units = bytearray()
        while count and self.at < len(self.data):
            end = self._ends[bisect_right(self._ends, self.at - 1)]
            width = 1 + (flags & 1)
            taken = min(count, (end - self.at) // width)
            piece = self.data[self.at : self.at + taken * width]
            units += piece if flags & 1 else piece.decode("latin-1").encode("utf-16-le")
            count -= taken
            self.at += len(piece)
            if count:
                self.at = end
                flags = self._integer(1)
        self.at += formatting
        return units.decode("utf-16-le", "replace")


class _Reader:
    """Follows the records of the workbook and of its sheets."""

    def __init__(self, out: Output, place: str, *, unicode: bool) -> None:
        self.lines = Lines(out)
        self.strings = SharedStrings()
        self._out = out
        self._place = f"{place}, " if place else ""
        self._unicode = unicode
        self._codec = WESTERN
        self._budget = Budget(out.size)
        self._titles: dict[int, str] = {}
        self._sheet = self._place
        self._table = Table(out, self._budget, sheet_cell(""))
        self._cell = (1, 1)
        self._depth = self._object = 0
        # The text of each comment or text box by the id of its object. A later record says which cell a comment is on.
        self._boxes: dict[int, list[str]] = {}

    def read(self, offset: int, kind: int, pieces: list[bytes]) -> None:
        """Handle one record."""
        record = pieces[0]
        if kind in _CELLS:
            # A chart in a sheet has cell records of its own, which repeat the values that it shows.
            if self._depth < 2 and len(record) >= 8:
                self._read_cell(kind, pieces)
        elif kind == _BOF:
            self._begin(offset)
        elif kind == _EOF:
            self._depth = max(self._depth - 1, 0)
        elif kind == _FORMULA_STRING:
            self._table.put(*self._cell, self._text(pieces, 0))
        elif kind == _SHARED_STRINGS:
            shared = _Strings(pieces, 8)
            while shared.at < len(shared.data):
                self.strings.texts.append(shared.read())
        elif kind == _SHEET and len(record) > 7:
            title = _Strings(pieces, 7).read(record[6]) if self._unicode else self._narrow(record[7:][: record[6]])
            self._titles[int.from_bytes(record[:4], "little")] = title
        elif kind == _CODE_PAGE:
            self._codec = codec(int.from_bytes(record[:2], "little"))
        else:
            self._read_other(kind, pieces)

    def _begin(self, offset: int) -> None:
        if offset in self._titles or not self._depth:
            self.end_sheet()
            title, place = self._titles.get(offset, ""), self._place
            locate = sheet_cell(title)
            self._table = Table(self._out, self._budget, lambda row, column: place + locate(row, column))
            self._sheet = f"{place}sheet {title}, " if title else place
            self._depth = 0
        self._depth += 1

    def end_sheet(self) -> None:
        """Add the cells and text boxes of the current sheet."""
        self._table.flush()
        boxes, self._boxes = self._boxes, {}
        for texts in boxes.values():
            self.lines.add("\n".join(texts), f"{self._sheet}text box")

    def _narrow(self, data: bytes) -> str:
        return data.decode(self._codec, "replace")

    def _text(self, pieces: list[bytes], at: int) -> str:
        if self._unicode:
            return _Strings(pieces, at).read()
        data = b"".join(pieces)
        return self._narrow(data[at + 2 : at + 2 + int.from_bytes(data[at : at + 2], "little")])

    def _read_cell(self, kind: int, pieces: list[bytes]) -> None:
        record, table = pieces[0], self._table
        row, column = struct.unpack_from("<HH", record)
        row, column = self._cell = row + 1, column + 1
        if kind == _STRING_INDEX:
            self.strings.put(table, row, column, int.from_bytes(record[6:10], "little"))
        elif kind in {_LABEL, _RICH_LABEL}:
            table.put(row, column, self._text(pieces, 6))
        elif kind == _FORMULA and b"\x17" in record:
            self._add_literals(record[22:], table.locate(row, column))
        if not table.named_rows:
            return
        if kind in {_RK, _RKS}:
            for index, at in enumerate(range(6, len(record) - 3, 6)):
                table.put_number(row, column + index, rk_number(struct.unpack_from("<i", record, at)[0]))
        elif kind in {_NUMBER, _FORMULA} and len(record) >= 14 and record[12:14] != b"\xff\xff":
            table.put_number(row, column, struct.unpack_from("<d", record, 6)[0])

    def _add_literals(self, formula: bytes, label: str) -> None:
        """Add the string literals of a formula. A sweep would join them with the token that follows."""
        if not self._unicode:
            self.lines.add(strings(formula).decode(), label)
            return
        at = 0
        while literal := _LITERAL.search(formula, at):
            end = literal.end() + literal[1][0] * (1 if literal[2] else 2)
            text = formula[literal.end() : end].decode("latin-1" if literal[2] else "utf-16-le", "replace")
            at = literal.start() + 1
            if end <= len(formula) and "\0" not in text:
                self.lines.add(text, label)
                at = end

    def _read_other(self, kind: int, pieces: list[bytes]) -> None:
        record = pieces[0]
        if kind == _OBJECT and self._unicode:
            self._object = int.from_bytes(record[6:8], "little")
        elif kind == _OBJECT_TEXT:
            text = _Strings(pieces[1:], 0).read(int.from_bytes(record[10:12], "little"))
            self._boxes.setdefault(self._object, []).append(text)
        elif kind == _NOTE and len(record) >= 8:
            row, column, _, owner = struct.unpack_from("<4H", record)
            text = "\n".join(self._boxes.pop(owner, ())) if self._unicode else self._narrow(record[6:])
            self.lines.add(text, f"{self._sheet}comment on cell {cell_name(row + 1, column + 1)}")
        elif kind in _MARGINS:
            text = _Strings(pieces, 0).read() if self._unicode else self._narrow(record[1:])
            self.lines.add(margin_text(text), self._sheet + _MARGINS[kind])
        elif kind in _OTHER_FORMULAS:
            self._add_literals(b"".join(pieces), f"{self._sheet}formula")
        elif kind in _SWEPT or kind == _OBJECT:
            self.lines.add(strings(b"".join(pieces)).decode(), self._sheet + _SWEPT.get(kind, "text box"))
