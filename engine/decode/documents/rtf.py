"""Rich Text Format, as version 1.9.1 of its specification describes it: text, tables and embedded files."""

from __future__ import annotations

import binascii
import re
from contextlib import closing
from dataclasses import dataclass, replace

from gossip.engine.decode.documents.body import Body, Paragraph
from gossip.engine.decode.documents.codepages import WESTERN, codec
from gossip.engine.decode.documents.embedded import attach_package
from gossip.engine.decode.documents.parts import Output

_TOKENS_MAX = 5_000_000
"""Control words, braces and runs of text of one document."""

_DEPTH_MAX = 1000
"""Groups inside each other."""

_CELLS_MAX = 64
"""Cells of a row in Word. The edges of further ones are ignored."""

_PART_BYTES = 256 * 1024
"""Stored bytes after which a new part begins at the next blank paragraph. A match is placed by a search in its part."""

_TOKEN = re.compile(
    rb"\\(?P<word>[a-zA-Z]{1,32})(?P<number>-?[0-9]{1,10})? ?|\\'(?P<byte>[0-9a-fA-F]{2})|\\(?P<symbol>.)"
    rb"|(?P<brace>[{}])|(?P<text>[^\\{}]+)",
    re.DOTALL,
)
_SKIPPED_TOKEN = re.compile(rb"\\bin([0-9]{1,10}) ?|\\[\\{}]|[{}]")
_NOT_HEX = bytes(byte for byte in range(256) if byte not in b"0123456789abcdefABCDEF")

_CHARACTERS = {
    b"tab": "\t", b"line": "\n", b"emdash": "\u2014", b"endash": "\u2013", b"bullet": "\u2022", b"lquote": "\u2018",
    b"rquote": "\u2019", b"ldblquote": "\u201c", b"rdblquote": "\u201d", b"emspace": " ", b"enspace": " ",
    b"qmspace": " ", b"~": "\xa0", b"_": "-",
}  # fmt: skip
_ENDS = frozenset({b"par", b"sect", b"page", b"\n", b"\r", b"cell", b"nestcell", b"row", b"nestrow"})
_SKIPPED = frozenset({
    b"colortbl", b"stylesheet", b"pict", b"listtext", b"pntext", b"nonesttables", b"shprslt", b"sp", b"ud",
    b"NeXTGraphic", b"filetbl", b"revtbl", b"xe", b"tc",
})  # fmt: skip
"""Groups without text, or with a copy of other text for older programs."""
_TRANSPARENT = frozenset({b"shpinst", b"nesttableprops", b"do", b"cs"})
"""Groups that are marked as optional with `\\*`, but hold text or the end of a row."""
_ASIDES = {
    b"footnote": "footnote", b"annotation": "comment", b"shptxt": "text box", b"dptxbxtext": "text box",
    **{name + side: name.decode() for name in (b"header", b"footer") for side in (b"", b"l", b"r", b"f")},
    **dict.fromkeys((b"info", b"title", b"subject", b"author", b"keywords", b"doccomm", b"company"), "properties"),
}  # fmt: skip
_DESTINATIONS = frozenset({b"fonttbl", b"fldinst", b"objdata"})
_DOCUMENT_CODE_PAGES = {b"mac": 10000, b"pc": 437, b"pca": 850}
_FONT_CODE_PAGES = {
    77: 10000, 128: 932, 129: 949, 134: 936, 136: 950, 161: 1253, 162: 1254, 163: 1258, 177: 1255, 178: 1256,
    186: 1257, 204: 1251, 222: 874, 238: 1250,
}  # fmt: skip
"""By the character set of a font."""


@dataclass(slots=True)
class _Group:
    """The state that a closing brace restores."""

    destination: bytes = b""
    font: int = -1
    fallback: int = 1
    """The characters after `\\u` that stand in for it in programs without Unicode."""
    table_depth: int = 0
    inserted: bool = False
    deleted: bool = False
    outer: tuple[Paragraph, bool] | None = None
    """If the group is an aside: the paragraph that it interrupts, and whether that is in a row."""


def extract_rtf(data: bytes, out: Output, _name: str) -> None:
    """Add the paragraphs and tables of a document, and attach its embedded files.

    Groups that are not understood are skipped. Their text is not lost, because the raw bytes are scanned too.
    """
    with closing(_Reader(data, out)) as reader:
        reader.read()


class _Reader:
    """Interprets the tokens of one document."""

    def __init__(self, data: bytes, out: Output) -> None:
        self._data, self._out, self._at = data, out, 0
        self._body = Body(out)
        self._paragraph = Paragraph()
        self._group = _Group()
        self._outer: list[_Group] = []
        self._codec = WESTERN
        self._fonts: dict[int, str] = {}
        self._default_font = -1
        # Characters are decoded in runs, because one can take two bytes or two UTF-16 code units.
        self._bytes, self._units, self._object = bytearray(), bytearray(), bytearray()
        self._skip = self._part_start = self._paragraph_start = self._text_start = 0
        self._edges: list[int] = []
        self._optional = self._in_row = False

    def read(self) -> None:
        """Read to the end of the data."""
        for _ in range(_TOKENS_MAX):
            token = _TOKEN.search(self._data, self._at)
            if token is None:
                return
            self._at = token.end()
            if text := token["text"]:
                self._text(text.translate(None, b"\r\n\0"))
            elif token["byte"]:
                self._text(binascii.unhexlify(token["byte"]))
            elif token["brace"]:
                self._brace(opening=token["brace"] == b"{")
            elif token["word"]:
                self._word(token["word"], int(token["number"] or 1))
            elif token["symbol"] in b"\\{}":
                self._text(token["symbol"])
            else:
                self._word(token["symbol"], 1)
        self._out.stop()

    def _text(self, data: bytes) -> None:
        if self._group.destination == b"objdata":
            self._object += data.translate(None, _NOT_HEX)
            return
        data, self._skip = data[self._skip :], max(self._skip - len(data), 0)
        if data and self._units:
            self._decode()
        self._bytes += data

    def _decode(self) -> None:
        if self._bytes:
            font = self._default_font if self._group.font < 0 else self._group.font
            self._add(self._bytes.decode(self._fonts.get(font, self._codec), "replace"))
            self._bytes.clear()
        if self._units:
            # TextEdit writes a line break as U+2028.
            self._add(self._units.decode("utf-16-le", "replace").replace("\u2028", "\n"))
            self._units.clear()

    def _add(self, text: str) -> None:
        group = self._group
        if not group.destination:
            self._paragraph.add(text, inserted=group.inserted, deleted=group.deleted)
        elif group.destination == b"fldinst":
            self._paragraph.instructions.append(text)

    def _brace(self, *, opening: bool) -> None:
        self._decode()
        self._skip, self._optional = 0, False
        if opening:
            if len(self._outer) >= _DEPTH_MAX:
                self._out.stop()
            self._outer.append(self._group)
            self._group = replace(self._group, outer=None)
        elif self._outer:
            closed, self._group = self._group, self._outer.pop()
            if closed.outer:
                self._body.add(self._paragraph)
                self._body.nest(0)
                self._body.end()
                self._paragraph, self._in_row = closed.outer
            if closed.destination == b"objdata" != self._group.destination:
                self._attach_object()

    def _word(self, word: bytes, number: int) -> None:
        optional, self._optional = self._optional, word == b"*"
        if word == b"u":
            if self._bytes:
                self._decode()
            self._units += (number & 0xFFFF).to_bytes(2, "little")
            self._skip = self._group.fallback
            return
        self._decode()
        self._skip = 0
        if word in _CHARACTERS:
            self._add(_CHARACTERS[word])
        elif word in _ENDS:
            self._end_paragraph(word)
        elif word in _ASIDES:
            self._begin_aside(_ASIDES[word])
        elif word in _DESTINATIONS:
            self._group.destination = word
            if word == b"fldinst":
                self._add(" ")
        elif word in _SKIPPED or (optional and word not in _TRANSPARENT):
            self._skip_group()
            if not self._paragraph.current:
                self._text_start = self._at
        elif word == b"bin":
            start, self._at = self._at, self._at + max(number, 0)
            if self._group.destination == b"objdata":
                self._object += binascii.hexlify(self._data[start : self._at])
        else:
            self._set(word, number)

    def _set(self, word: bytes, number: int) -> None:
        """Apply a control word that changes the state of the group."""
        group = self._group
        if word == b"f":
            group.font = number
        elif word == b"plain":
            group.font, group.inserted, group.deleted = -1, False, False
        elif word in {b"pard", b"intbl", b"itap"}:
            group.table_depth = {b"pard": 0, b"intbl": max(group.table_depth, 1), b"itap": max(number, 0)}[word]
        elif word == b"trowd":
            self._in_row, self._edges = True, []
        elif word == b"cellx":
            self._edges.append(number)
        elif word == b"uc":
            group.fallback = max(number, 0)
        elif word == b"revised":
            group.inserted = bool(number)
        elif word == b"deleted":
            group.deleted = bool(number)
        else:
            self._set_encoding(word, number)

    def _set_encoding(self, word: bytes, number: int) -> None:
        if word == b"ansicpg" or word in _DOCUMENT_CODE_PAGES:
            self._codec = codec(_DOCUMENT_CODE_PAGES.get(word, number))
        elif word == b"deff":
            self._default_font = number
        elif word == b"fcharset" and number in _FONT_CODE_PAGES:
            self._fonts[self._group.font] = codec(_FONT_CODE_PAGES[number])
        elif word == b"cpg":
            self._fonts[self._group.font] = codec(number)

    def _skip_group(self) -> None:
        """Move to the brace that closes the current group."""
        depth = 0
        while token := _SKIPPED_TOKEN.search(self._data, self._at):
            depth += (token[0] == b"{") - (token[0] == b"}")
            if depth < 0:
                self._at = token.start()
                return
            self._at = token.end() + int(token[1] or 0)
        self._at = len(self._data)

    def _begin_aside(self, label: str) -> None:
        group = self._group
        if group.outer is None:
            group.outer, group.table_depth, group.destination = (self._paragraph, self._in_row), 0, b""
            self._paragraph, self._in_row = Paragraph(), False
            self._body.begin_aside(label)

    def _end_paragraph(self, word: bytes) -> None:
        body, paragraph, self._paragraph = self._body, self._paragraph, Paragraph()
        body.span = (self._text_start, self._at)
        # A key may span several paragraphs, but neither a blank one nor a large picture.
        between = not paragraph.current or self._at - self._paragraph_start > _PART_BYTES
        self._paragraph_start = self._text_start = self._at
        if between and self._at - self._part_start > _PART_BYTES:
            self._part_start = self._at
            body.split()
        if word in {b"cell", b"row"}:
            body.nest(1)
        elif word in {b"nestcell", b"nestrow"}:
            body.nest(max(self._group.table_depth, 2))
        else:
            body.nest(self._group.table_depth or int(self._in_row))
        body.add(paragraph)
        if word.endswith((b"cell", b"row")):
            body.end_cell()
        if word.endswith(b"row"):
            body.end_row(self._edges[:_CELLS_MAX])
            self._in_row = self._in_row and word != b"row"

    def _attach_object(self) -> None:
        """Attach an embedded object ([MS-OLEDS] 2.2.5). Its data follows a header and three names."""
        data = binascii.unhexlify(self._object[: len(self._object) & ~1])
        self._object.clear()
        at = 8
        for _ in range(3):
            at += 4 + int.from_bytes(data[at : at + 4], "little")
        size = int.from_bytes(data[at : at + 4], "little")
        attach_package(data[at + 4 : at + 4 + size], self._out, self._body.label())

    def close(self) -> None:
        """Add the text that nothing has ended, as if all open groups were closed."""
        self._body.span = (self._text_start, None)
        with closing(self._body):
            while self._outer:
                self._brace(opening=False)
            self._decode()
            self._body.nest(0)
            self._body.add(self._paragraph)
