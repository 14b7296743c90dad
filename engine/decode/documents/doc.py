"""Documents of Word 97 to 2003, as [MS-DOC] specifies them. Of Word 6 and 95, the text is read without its tables."""

from __future__ import annotations

import re
import struct
from bisect import bisect_right
from collections.abc import Iterator
from contextlib import closing
from itertools import pairwise
from typing import NamedTuple

from gossip.engine.decode.documents.body import Body, Paragraph
from gossip.engine.decode.documents.codepages import WESTERN
from gossip.engine.decode.documents.compound import Storage, strings
from gossip.engine.decode.documents.parts import Output

_WORD_97 = 0xC0
"""The first version (`nFib`) with Unicode and a table stream."""
_ENCRYPTED, _SECOND_TABLE = 0x100, 0x200
_STORY_LENGTHS, _CHARACTER_PAGES, _PARAGRAPH_PAGES, _PIECE_TABLE = 0x4C, 0xFA, 0x102, 0x1A2
"""Offsets in the file information block."""
_STORIES = ("", "footnotes", "header or footer", "macros", "comments", "endnotes", "text box", "text box")

_DELETED, _INSERTED = 0x0800, 0x0801
_IN_TABLE, _ROW_END, _INNER_CELL_END, _INNER_ROW_END, _DEPTH = 0x2416, 0x2417, 0x244B, 0x244C, 0x6649
_ELSEWHERE = (0x6645, 0x6646, 0x646B)
"""Properties that give the offset of further properties in the `Data` stream."""
_TABLE_DEFINITION = 0xD608
_KEPT = (_DELETED, _INSERTED, _IN_TABLE, _ROW_END, _INNER_CELL_END, _INNER_ROW_END, _DEPTH, _TABLE_DEFINITION)
_OPERAND_BYTES = (1, 1, 2, 4, 2, 2, 0, 3)
"""By the top three bits of a property's code. 0 means that the length precedes the operand."""

_PAGE_BYTES = 512
_MARK = re.compile("[\r\x07\x0c\x13\x14\x15]")
"""The ends of paragraphs, cells and sections, and the beginning, separator and end of a field."""
_CHARACTERS = dict.fromkeys((*range(9), 0x1F)) | {0x0B: "\n", 0x0E: "\n", 0x1E: "-"}

_Properties = dict[int, bytes]
"""The operand of each property, by its code."""


class _Piece(NamedTuple):
    """A run of the text, and where the `WordDocument` stream stores it."""

    position: int
    offset: int
    length: int
    width: int
    """The bytes of one character."""


def read_doc(storage: Storage, out: Output, place: str) -> None:
    """Add the paragraphs and tables of a document, and the strings that earlier saves have left in the file."""
    data = storage.take("worddocument")
    version, flags = struct.unpack_from("<H6xH", data, 2)
    if flags & _ENCRYPTED:
        out.encrypted("the document is protected by a password")
        for name in ("0table", "1table", "data"):
            storage.take(name)
        return
    if version < _WORD_97:
        start, end = struct.unpack_from("<II", data, 0x18)
        pieces = [_Piece(0, start, max(min(end, len(data)) - start, 0), 1)]
        characters = paragraphs = _Formatting()
        lengths: tuple[int, ...] = ()
    else:
        table = storage.peek("1table" if flags & _SECOND_TABLE else "0table")
        pieces = list(_pieces(_section(data, table, _PIECE_TABLE), len(data)))
        characters, paragraphs = _Formatting(), _Formatting(storage.peek("data"))
        characters.load(data, _section(data, table, _CHARACTER_PAGES), paragraphs=False)
        paragraphs.load(data, _section(data, table, _PARAGRAPH_PAGES), paragraphs=True)
        lengths = struct.unpack_from("<8I", data, _STORY_LENGTHS)
    unused = bytearray(data)
    with closing(_Reader(Body(out, place), place, lengths, paragraphs)) as reader:
        for piece in pieces:
            size = piece.length * piece.width
            unused[piece.offset : piece.offset + size] = bytes(size)
            for start, end, properties in characters.runs(piece.offset, piece.offset + size):
                reader.read(data, piece, (start, end), properties)
    out.add(strings(bytes(unused)), "unused space")


def _section(data: bytes, table: bytes, at: int) -> bytes:
    """Return the part of the table stream whose offset and size stand at `at` in the file information block."""
    offset, size = struct.unpack_from("<II", data, at)
    return table[offset : offset + size]


def _pieces(table: bytes, size: int) -> Iterator[_Piece]:
    """Yield the pieces of the text in reading order. `size` is the length of the stream that holds them."""
    at = 0
    while table[at] == 1:  # formatting of pieces
        at += 3 + struct.unpack_from("<H", table, at + 1)[0]
    count = (struct.unpack_from("<I", table, at + 1)[0] - 4) // 12
    positions = struct.unpack_from(f"<{count + 1}I", table, at + 5)
    room = 2 * size
    for index, (start, end) in enumerate(pairwise(positions)):
        offset = struct.unpack_from("<I", table, at + 9 + 4 * count + 8 * index + 2)[0]
        offset, width = ((offset & 0x3FFFFFFF) // 2, 1) if offset & 0x40000000 else (offset, 2)
        room -= end - start
        if end < start or offset + (end - start) * width > size or room < 0:
            raise ValueError("a piece lies outside the stream")
        yield _Piece(start, offset, end - start, width)


def _properties(data: bytes) -> _Properties:
    """Parse a list of properties."""
    found = {}
    at = 0
    while at + 2 < len(data):
        code = data[at] | data[at + 1] << 8
        at += 2
        length = _integer(data[at : at + 2]) if code == _TABLE_DEFINITION else data[at]
        size = _OPERAND_BYTES[code >> 13] or 1 + length
        found[code] = data[at : at + size]
        at += size
    return found


def _integer(data: bytes) -> int:
    return int.from_bytes(data, "little")


def _edges(definition: bytes) -> list[int]:
    """Return the right edges of a row's cells. They follow the length, the number of cells and the left edge."""
    end = min(5 + 2 * _integer(definition[2:3]), len(definition) - 1)
    return [struct.unpack_from("<h", definition, at)[0] for at in range(5, end, 2)]


class _Formatting:
    """The properties of characters or of paragraphs, by their offset in the `WordDocument` stream."""

    def __init__(self, overflow: bytes = b"") -> None:
        self._overflow = overflow
        self._overflow_room = 2 * len(overflow)
        self._parsed: dict[bytes, _Properties] = {}
        self._starts = [0]
        self._properties: list[_Properties] = [{}]

    def load(self, data: bytes, index: bytes, *, paragraphs: bool) -> None:
        """Read the pages that `index` lists, and keep the properties that concern tables and tracked changes."""
        count = max(len(index) - 4, 0) // 8
        numbers = struct.unpack_from(f"<{count}I", index, 4 * count + 4) if count else ()
        for number in dict.fromkeys(number & 0x3FFFFF for number in numbers):
            page = data[number * _PAGE_BYTES : (number + 1) * _PAGE_BYTES]
            entry_bytes = 13 if paragraphs else 1
            runs = page[-1] if len(page) == _PAGE_BYTES and page[-1] * (4 + entry_bytes) < _PAGE_BYTES - 4 else 0
            for run, start in enumerate(struct.unpack_from(f"<{runs}I", page)):
                at = 2 * page[4 * runs + 4 + run * entry_bytes]
                if not at:
                    raw = b""
                elif not paragraphs:
                    raw = page[at + 1 : at + 1 + page[at]]
                else:  # the length in words, in the first or second byte, and the style
                    raw = page[at + 3 : at + 2 * page[at]] if page[at] else page[at + 4 : at + 2 + 2 * page[at + 1]]
                properties = self._parse(raw)
                if start >= self._starts[-1] and properties != self._properties[-1]:
                    self._starts.append(start)
                    self._properties.append(properties)

    def _parse(self, raw: bytes) -> _Properties:
        if raw not in self._parsed:
            found = _properties(raw)
            for code in _ELSEWHERE:
                if code in found and self._overflow_room > 0:
                    at = _integer(found[code])
                    size = _integer(self._overflow[at : at + 2])
                    self._overflow_room -= size
                    found = _properties(self._overflow[at + 2 : at + 2 + size]) | found
            # 0x80 means "as in the style", which is off for all of these.
            self._parsed[raw] = {code: found[code] for code in _KEPT if found.get(code, b"").strip(b"\0\x80")}
        return self._parsed[raw]

    def at(self, offset: int) -> _Properties:
        """Return the properties at an offset."""
        return self._properties[bisect_right(self._starts, offset) - 1]

    def runs(self, start: int, end: int) -> Iterator[tuple[int, int, _Properties]]:
        """Split the offsets [start, end) where the properties change."""
        changes = self._starts[bisect_right(self._starts, start) : bisect_right(self._starts, end - 1)]
        for first, last in pairwise((start, *dict.fromkeys(changes), end)):
            yield first, last, self.at(first)


class _Reader:
    """Splits the text into paragraphs, cells and rows."""

    def __init__(self, body: Body, place: str, lengths: tuple[int, ...], paragraphs: _Formatting) -> None:
        self._body, self._place, self._formatting = body, place, paragraphs
        # The main text, the footnotes, the headers and so on follow each other.
        self._stories = [(sum(lengths[:index]), name) for index, name in enumerate(_STORIES[: len(lengths)]) if name]
        self._paragraph = Paragraph()
        # For each open field, whether its instruction is still being read.
        self._fields: list[bool] = []
        self._instructions = 0

    def read(self, data: bytes, piece: _Piece, span: tuple[int, int], properties: _Properties) -> None:
        """Read the part of a piece that is stored at the offsets `span`, and whose characters have `properties`."""
        start, end = span
        text = data[start:end].decode(WESTERN if piece.width == 1 else "utf-16-le", "replace")
        at = 0
        for mark in _MARK.finditer(text):
            before = text[at : mark.start()]
            self._add(before, properties)
            start += len(before) if piece.width == 1 else len(before.encode("utf-16-le"))
            if mark[0] in "\x13\x14\x15":
                self._field(mark[0])
            else:
                self._enter_story(piece.position + (start - piece.offset) // piece.width)
                self._end_paragraph(self._formatting.at(start), in_cell=mark[0] == "\x07")
            start += piece.width
            at = mark.end()
        self._add(text[at:], properties)

    def _add(self, text: str, properties: _Properties) -> None:
        text = text.translate(_CHARACTERS)
        if self._instructions:
            self._paragraph.instructions.append(text)
        else:
            self._paragraph.add(text, inserted=_INSERTED in properties, deleted=_DELETED in properties)

    def _field(self, mark: str) -> None:
        if mark == "\x13":
            self._paragraph.instructions.append(" ")
            self._fields.append(True)
            self._instructions += 1
        elif self._fields:
            self._instructions -= self._fields.pop()
            if mark == "\x14":
                self._fields.append(False)

    def _enter_story(self, position: int) -> None:
        while self._stories and position >= self._stories[0][0]:
            name = self._stories.pop(0)[1]
            self._body.nest(0)
            self._body.move_to(f"{self._place}, {name}" if self._place else name)

    def _end_paragraph(self, properties: _Properties, *, in_cell: bool) -> None:
        body, paragraph, self._paragraph = self._body, self._paragraph, Paragraph()
        body.nest(_integer(properties.get(_DEPTH, b"")) or int(_IN_TABLE in properties))
        body.add(paragraph)
        if in_cell or _INNER_CELL_END in properties or _INNER_ROW_END in properties:
            body.end_cell()
        if _ROW_END in properties or _INNER_ROW_END in properties:
            body.end_row(_edges(properties.get(_TABLE_DEFINITION, b"")))

    def close(self) -> None:
        """Add the text that no mark has ended."""
        with closing(self._body):
            self._body.add(self._paragraph)
