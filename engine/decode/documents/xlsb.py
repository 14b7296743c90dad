"""The members of a binary Excel workbook (XLSB), as [MS-XLSB] specifies them. A damaged record raises an error."""

from __future__ import annotations

import struct
from collections.abc import Iterator

from gossip.engine.decode.documents.cells import Lines, SharedStrings, Table, cell_name, flushed
from gossip.engine.decode.documents.parts import Output

_ROW, _SHARED_STRING, _SHEET, _COMMENT, _COMMENT_TEXT = 0, 19, 156, 635, 637
_RK, _REAL, _STRING, _STRING_INDEX, _FORMULA_STRING, _FORMULA_NUMBER, _RICH_STRING = 2, 5, 6, 7, 8, 9, 62
_CELLS = frozenset({*range(1, 12), _RICH_STRING})
_SHORT_CELLS = range(12, 19)
"""The records 1 to 7 without their column, which is that after the previous cell."""


def rk_number(value: int) -> float:
    """Decode the 30-bit form in which Excel stores most numbers. `value` is read as a signed integer."""
    number: float = value >> 2 if value & 2 else struct.unpack("<d", struct.pack("<ii", 0, value & ~3))[0]
    return number / 100 if value & 1 else number


def _records(data: bytes) -> Iterator[tuple[int, bytes]]:
    at = 0
    while at < len(data):
        kind, at = _varint(data, at, 2)
        size, at = _varint(data, at, 4)
        if at + size > len(data):
            raise EOFError
        yield kind, data[at : at + size]
        at += size


def _varint(data: bytes, at: int, bytes_max: int) -> tuple[int, int]:
    value = 0
    for shift in range(0, 7 * bytes_max, 7):
        byte = data[at]
        at += 1
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            break
    return value, at


def _string(record: bytes, at: int) -> tuple[str, int]:
    """Return the string at an offset, and the offset after it. A length of -1 stands for no string."""
    end = at + 4 + 2 * max(struct.unpack_from("<i", record, at)[0], 0)
    return record[at + 4 : end].decode("utf-16-le", "replace"), end


def sheet_names(data: bytes) -> Iterator[tuple[str, str]]:
    """Yield the relationship id and the name of each sheet in `workbook.bin`."""
    for kind, record in _records(data):
        if kind == _SHEET:
            relationship, at = _string(record, 8)
            if at + 4 <= len(record):
                yield relationship, _string(record, at)[0]


def shared_strings(data: bytes) -> Iterator[str]:
    """Yield the strings in `sharedStrings.bin`."""
    return (_string(record, 1)[0] for kind, record in _records(data) if kind == _SHARED_STRING)


def read_comments(data: bytes, out: Output) -> None:
    """Add the comments of one sheet."""
    lines, label = Lines(out), "comment"
    with flushed(lines):
        for kind, record in _records(data):
            if kind == _COMMENT:
                row, _, column = struct.unpack_from("<III", record, 4)
                label = f"comment on cell {cell_name(row + 1, column + 1)}"
            elif kind == _COMMENT_TEXT:
                lines.add(_string(record, 1)[0], label)


def read_sheet(data: bytes, table: Table, strings: SharedStrings) -> None:
    """Put the cells of a sheet into `table`."""
    row = column = 0
    for kind, record in _records(data):
        if kind == _ROW:
            row, column = int.from_bytes(record[:4], "little") + 1, 0
        elif kind in _CELLS:
            column = int.from_bytes(record[:4], "little") + 1
            _read_cell(kind, record[8:], table, strings, (row, column))
        elif kind in _SHORT_CELLS:
            column += 1
            _read_cell(kind - _SHORT_CELLS.start + 1, record[4:], table, strings, (row, column))


def _read_cell(kind: int, value: bytes, table: Table, strings: SharedStrings, place: tuple[int, int]) -> None:
    if kind == _STRING_INDEX:
        strings.put(table, *place, int.from_bytes(value[:4], "little"))
    elif kind in {_STRING, _FORMULA_STRING, _RICH_STRING}:
        table.put(*place, _string(value, int(kind == _RICH_STRING))[0])
    elif not table.is_named(*place):
        return
    elif kind == _RK:
        table.put_number(*place, rk_number(struct.unpack_from("<i", value)[0]))
    elif kind in {_REAL, _FORMULA_NUMBER}:
        table.put_number(*place, struct.unpack_from("<d", value)[0])
