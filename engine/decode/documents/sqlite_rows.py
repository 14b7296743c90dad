"""Turns the rows of a SQLite page into text in which each value stands with its name, and finds the files in them."""

from __future__ import annotations

import re
import zlib
from bisect import bisect_right
from functools import lru_cache

from gossip.engine.decode.archives.kinds import archive_kind
from gossip.engine.decode.binary import description
from gossip.engine.decode.documents.limits import OUTPUT_BYTES_MAX
from gossip.engine.decode.documents.parts import Output
from gossip.engine.decode.documents.recognise import extractor_for
from gossip.engine.decode.documents.sqlite_pages import Value
from gossip.engine.decode.documents.sqlite_schema import Table
from gossip.engine.decode.encodings import text_reader
from gossip.engine.structure.grid import Grid, is_secret_name
from gossip.engine.structure.tables import named_cell
from gossip.schemas.summary import MEDIA

BLOB_PART_BYTES = 1024
"""A BLOB of at least this size is not a value with a name, even if its format is unknown."""

_GROUP_BYTES = 256 * 1024
"""Bytes of lines that are buffered before they become a part."""
_HEAD_BYTES = 8192
_NARROW_COLUMNS_MAX = 3

_NAME_COLUMN = re.compile(r"(?i)(?:name|key|setting|option|param(?:eter)?|property|variable|field|label)\Z|\Ak\Z")
_VALUE_COLUMN = re.compile(r"(?i)(?:value|val|content|data)\Z|\A(?:v|secret|setting|text)\Z")
_NAME = re.compile(rb"[A-Za-z_\x80-\xff][\w.:/ \x80-\xff-]{0,79}")
_FILE_COLUMN = re.compile(r"(?i)(?:\Aname|file_?name|file|path)\Z")
_FILE_NAME = re.compile(rb"(?:[^\n]{0,400}[/\\])?([^\n/\\@]{0,100}\.[A-Za-z]\w{0,15})")
_MARKS = (b"\xff\xfe", b"\xfe\xff")
_WIDE = re.compile(rb"(?:\xff\xfe)?(?:[\t-~]\0)+|(?:\xfe\xff)?(?:\0[\t-~])+")
"""ASCII text in UTF-16, as browsers keep their local storage."""
_CONTROL = re.compile(rb"[\0-\x08\x0e-\x1a]")
_ZLIB = re.compile(rb"(?:\0...)??(?=\x78[\x01\x5e\x9c\xda])", re.DOTALL)
"""A zlib stream. Fossil and Qt put the uncompressed length before it."""


class Rows:
    """Collects the lines of one page, and adds them to the output."""

    def __init__(self, out: Output, table: Table, span: tuple[int, int]) -> None:
        self._out = out
        self._table = table
        self._span = span
        self._pairs = _pairs(table.columns)
        self._lines: list[bytes] = []
        self._size = 0
        self._offsets: list[int] = []
        self._places: list[tuple[int, str]] = []

    def add(self, row: tuple[Value, ...], place: str) -> None:
        """Add the text and BLOB values of a row. `place` is the end of their labels: `row 7`, `deleted row`."""
        for index, value in enumerate(row):
            if not isinstance(value, (bytes, bytearray)) or not value:
                continue
            text = value if isinstance(value, bytes) else self._blob(bytes(value), row, index, place)
            if text:
                line = _line(self._name(row, index), text)
                self._lines.append(line)
                self._offsets.append(self._size)
                self._places.append((index, place))
                self._size += len(line)
        if self._size > _GROUP_BYTES:
            self.flush()

    def flush(self) -> None:
        """Add the buffered lines to the output as one part."""
        table, lines, offsets, places = self._table, self._lines, self._offsets, self._places
        self._lines, self._offsets, self._places, self._size = [], [], [], 0
        self._out.add(
            b"".join(lines),
            f"table {table.name}" if table.name else "",
            *self._span,
            locate=lambda at: _label(table, *places[bisect_right(offsets, at) - 1]),
        )

    def _name(self, row: tuple[Value, ...], index: int) -> bytes:
        """Return the name of a value: what another cell of its row calls it, or else the name of its column."""
        columns = self._table.columns
        column = columns[index].encode() if index < len(columns) else b"column %d" % (index + 1)
        paired = index in self._pairs
        # In a wide table, neighbouring cells have nothing to do with each other.
        at = self._pairs[index] if paired else index - 1 if len(columns) <= _NARROW_COLUMNS_MAX else -1
        name = row[at] if at >= 0 else None
        if not isinstance(name, bytes) or not _NAME.fullmatch(name):
            return column
        return name if (paired and not is_secret_name(column)) or is_secret_name(name) else column

    def _blob(self, blob: bytes, row: tuple[Value, ...], index: int, place: str) -> bytes:
        """Return a BLOB that is a short value. Add any other to the output, and return nothing."""
        # The magic numbers that begin with zeros also begin serialised objects.
        if blob[0] and description(blob) == MEDIA and not _is_text(blob[:_HEAD_BYTES]):
            return b""
        blob = self._inflated(blob)
        head = blob[:_HEAD_BYTES]
        name, short = _file_name(row, self._table.columns), len(blob) < BLOB_PART_BYTES
        if short and not name and _WIDE.fullmatch(blob):
            return blob.lstrip(b"\xfe\xff").replace(b"\0", b"")
        is_file = archive_kind(name, head) is not None or extractor_for(name, head) is not None
        if short and not is_file and not (_is_text(blob) and b"\n" in blob) and not blob.startswith(_MARKS):
            return blob
        label = _label(self._table, index, place)
        if is_file or name or text_reader(head) is not None:
            self._out.attach(blob, name or "blob", label, *self._span)
        else:
            self._out.add(blob, label, *self._span)
        return b""

    def _inflated(self, blob: bytes) -> bytes:
        """Return the content of a BLOB that is a zlib stream, and any other BLOB as it is."""
        found = _ZLIB.match(blob)
        if found is None:
            return blob
        stream = zlib.decompressobj()
        try:
            content = stream.decompress(blob[found.end() :], OUTPUT_BYTES_MAX)
        except zlib.error:
            return blob
        if len(content) == OUTPUT_BYTES_MAX:
            self._out.cut()
            return content
        return content if stream.eof else blob


def _line(name: bytes, value: bytes) -> bytes:
    """Return the text for a value. One that is named as a secret is judged like a cell of any other table."""
    if not is_secret_name(name):
        return b'%b = "%b"\n' % (name, value)
    grid = Grid()
    grid.head({0: name})
    return named_cell(name, value) if grid.named({0: value}, may_head=False) else value + b"\n"


def _is_text(data: bytes) -> bool:
    return _CONTROL.search(data) is None and data.decode("utf-8", "replace").count("\ufffd") <= len(data) // 8


def _label(table: Table, index: int, place: str) -> str:
    column = table.columns[index] if index < len(table.columns) else index + 1
    return ", ".join(filter(None, (table.name and f"table {table.name}", f"column {column}", place)))


@lru_cache(maxsize=64)
def _pairs(columns: tuple[str, ...]) -> dict[int, int]:
    """Map each column of values, such as `option_value`, to the nearest column of names before it."""
    found = {}
    names = 0 if len(columns) == 2 else -1
    for index, column in enumerate(columns):
        if 0 <= names < index and _VALUE_COLUMN.search(column):
            found[index] = names
        elif _NAME_COLUMN.search(column):
            names = index
    return found


def _file_name(row: tuple[Value, ...], columns: tuple[str, ...]) -> str:
    """Return the file name that a row gives, or an empty string. It is shown with findings, so it is taken only from
    a column that is meant for it.
    """
    for column, value in zip(columns[:16], row, strict=False):
        if isinstance(value, bytes) and _FILE_COLUMN.search(column) and (found := _FILE_NAME.fullmatch(value)):
            return found[1].decode("utf-8", "replace")
    return ""
