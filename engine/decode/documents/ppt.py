"""Presentations of PowerPoint 97 to 2003, as [MS-PPT] specifies them. Text of earlier saves is read too."""

from __future__ import annotations

import struct
import zlib
from collections.abc import Iterator
from contextlib import closing
from typing import NamedTuple

from gossip.engine.decode.documents.body import Body, Paragraph
from gossip.engine.decode.documents.codepages import WESTERN
from gossip.engine.decode.documents.compound import Storage, strings
from gossip.engine.decode.documents.limits import OUTPUT_BYTES_MAX
from gossip.engine.decode.documents.parts import Output

_DOCUMENT, _SLIDE, _NOTES, _SLIDE_ENTRY, _MASTER, _SLIDE_LIST = 1000, 1006, 1008, 1011, 1016, 4080
_WIDE_TEXT, _TEXT, _STRING, _OBJECT, _TAG_DATA, _DIRECTORY = 4000, 4008, 4026, 4113, 5003, 6002
_GROUP, _SHAPE, _ANCHOR, _MORE_PROPERTIES = 0xF003, 0xF004, 0xF00F, 0xF122
_PLACES = {_NOTES: "speaker notes", _MASTER: "slide master"}
_LIST_PLACES = {1: "slide master", 2: "speaker notes"}
"""By the instance of a list of slides. The list of ordinary slides has instance 0."""

_TABLE_PROPERTY = 0x39F
_ENCRYPTED = bytes.fromhex("dfc4d1f3")
_DEPTH_MAX = 32


class _Record(NamedTuple):
    """A record, whose data is the bytes [start, end) of the stream."""

    kind: int
    instance: int
    start: int
    end: int
    container: bool


def read_ppt(storage: Storage, out: Output, place: str) -> None:
    """Add the text and tables of each slide, and attach the embedded objects."""
    data = storage.take("powerpoint document")
    if storage.take("current user")[12:16] == _ENCRYPTED or "encryptedsummary" in storage:
        out.encrypted("the presentation is protected by a password")
        return
    if data[2:4] != _DOCUMENT.to_bytes(2, "little") and "header" in storage:  # PowerPoint 95
        out.add(strings(data), "strings")
        return
    with closing(Body(out, place, numbered=False)) as body:
        _Reader(data, body, out, place).read()


class _Reader:
    """Walks the tree of records."""

    def __init__(self, data: bytes, body: Body, out: Output, place: str) -> None:
        self._data, self._body, self._out = data, body, out
        self._place = f"{place}, " if place else ""
        self._numbers: dict[int, int] = {}

    def _records(self, start: int, end: int) -> Iterator[_Record]:
        while start + 8 <= end:
            version, kind, size = struct.unpack_from("<HHI", self._data, start)
            start += 8
            yield _Record(kind, version >> 4, start, min(start + size, end), version & 15 == 15 or kind == _TAG_DATA)
            start += size

    def _inside(self, record: _Record, kind: int) -> Iterator[_Record]:
        return (inner for inner in self._records(record.start, record.end) if inner.kind == kind)

    def _integer(self, at: int) -> int:
        return int.from_bytes(self._data[at : at + 4], "little", signed=True)

    def read(self) -> None:
        """Read the whole stream."""
        ids: dict[int, int] = {}
        for record in self._records(0, len(self._data)):
            if record.kind == _DIRECTORY:
                ids.update(self._directory(record))
            elif record.kind == _DOCUMENT:
                lists = (each for each in self._inside(record, _SLIDE_LIST) if each.instance == 0)
                entries = (entry for each in lists for entry in self._inside(each, _SLIDE_ENTRY))
                self._numbers = {self._integer(entry.start): number for number, entry in enumerate(entries, 1)}
        for record in self._records(0, len(self._data)):
            place = self._slide(ids.get(record.start - 8, 0)) if record.kind == _SLIDE else None
            self._body.move_to(self._place + (place or _PLACES.get(record.kind, "presentation")))
            self._walk(record, 0)

    def _directory(self, record: _Record) -> Iterator[tuple[int, int]]:
        """Yield the offset and the id of each object that one save has written."""
        places = iter(range(record.start, record.end - 3, 4))
        for at in places:
            first, count = self._integer(at) & 0xFFFFF, self._integer(at) >> 20 & 0xFFF
            for object_id, offset in zip(range(first, first + count), places, strict=False):
                yield self._integer(offset), object_id

    def _slide(self, object_id: int) -> str:
        return f"slide {self._numbers[object_id]}" if object_id in self._numbers else "deleted slide"

    def _walk(self, record: _Record, depth: int) -> None:
        if not record.container:
            self._read_atom(record)
        elif depth > _DEPTH_MAX:
            self._out.cut()
        elif record.kind == _GROUP and self._is_table(record):
            self._read_table(record, depth)
        else:
            for inner in self._records(record.start, record.end):
                if inner.kind == _SLIDE_ENTRY:
                    place = _LIST_PLACES.get(record.instance) or self._slide(self._integer(inner.start))
                    self._body.move_to(self._place + place)
                self._walk(inner, depth + 1)

    def _read_atom(self, record: _Record) -> None:
        if record.kind in {_WIDE_TEXT, _TEXT, _STRING}:
            data = self._data[record.start : record.end]
            text = data.decode(WESTERN if record.kind == _TEXT else "utf-16-le", "replace")
            text = text.replace("\r", "\n").replace("\v", "\n").replace("\0", "")
            if not text.startswith("___PPT"):  # the name of an extension
                self._body.add(Paragraph([text], [text]))
        elif record.kind == _OBJECT:
            data = self._data[record.start : record.end]
            if record.instance:
                try:
                    # Without the header and the checksum, which PowerPoint does not always get right.
                    data = zlib.decompressobj(-zlib.MAX_WBITS).decompress(data[6:], OUTPUT_BYTES_MAX + 1)
                except zlib.error:
                    self._out.damaged("an embedded object is damaged")
                    return
            self._out.attach(data, "object", f"{self._place}embedded object")

    def _is_table(self, group: _Record) -> bool:
        """Whether a group of shapes is a table. Its first shape describes the group."""
        first = next(self._inside(group, _SHAPE), None)
        return first is not None and any(
            self._integer(at) & 0x3FFF == _TABLE_PROPERTY
            for record in self._inside(first, _MORE_PROPERTIES)
            for at in range(record.start, min(record.start + 6 * record.instance, record.end), 6)
        )

    def _read_table(self, group: _Record, depth: int) -> None:
        """Read a table, whose cells are shapes. Their positions give the rows and columns."""
        cells: list[tuple[int, int, _Record]] = []
        for shape in self._records(group.start, group.end):
            anchor = next(self._inside(shape, _ANCHOR), None) if shape.kind == _SHAPE else None
            left, top, right, bottom = (self._integer(anchor.start + at) if anchor else 0 for at in range(0, 16, 4))
            if left < right and top < bottom:
                cells.append((top, left, shape))
            else:  # a border, or the shape that describes the group
                self._walk(shape, depth + 1)
        rows = {top: number for number, top in enumerate(sorted({cell[0] for cell in cells}), 1)}
        columns = {left: number for number, left in enumerate(sorted({cell[1] for cell in cells}), 1)}
        self._body.begin_table()
        for top, left, shape in sorted(cells):
            self._body.next_row(to=rows[top])
            self._body.next_column(to=columns[left])
            self._walk(shape, depth + 1)
            self._body.end_cell()
        self._body.end()
