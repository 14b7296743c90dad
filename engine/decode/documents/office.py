"""Text and tables of office files in XML: the members of Word, PowerPoint and OpenDocument files, and flat files."""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from contextlib import closing

from gossip.engine.decode.documents.body import Body, Paragraph
from gossip.engine.decode.documents.cells import sheet_cell
from gossip.engine.decode.documents.parts import Output
from gossip.engine.decode.documents.xlsx import extract_alone, role_of, unescape
from gossip.engine.decode.documents.xmlsafe import attribute, number, read_xml

_MEMBER = re.compile(r"(?:^|[/\\!:])((word|xl|ppt)[/\\](?:[\w.-]+[/\\]){0,2}([\w.-]+)\.xml)\Z", re.IGNORECASE)
_PLACES = {
    "document": "",
    "notesslide": "speaker notes",
    "slidelayout": "slide layout",
    "slidemaster": "slide master",
    "data": "diagram",
}
"""The labels of members whose file name does not serve as one."""

_PACKAGED = ("content.xml", "styles.xml", "manifest.xml")
"""The members of an OpenDocument file."""

_SNIFFED_BYTES = 8192

_SPACES_MAX = 64
"""Spaces that one OpenDocument element may stand for."""

_ELEMENTS_MAX = 5_000_000
"""Elements of one member or flat file."""


def extract_office(data: bytes, out: Output, name: str) -> None:
    """Add the paragraphs and tables of the member or flat file `name`.

    The runs of a paragraph are joined, because a font change or spelling mark can split a token over several elements.
    """
    member = _MEMBER.search(name)
    if member and role_of(member[1]):
        extract_alone(data, out, member[1])
        return
    reader: _Reader
    head = data[:_SNIFFED_BYTES].replace(b"\0", b"")
    if member:
        place = _place(member[3].lower())
        reader = _OpenXml(Body(out, place, numbered=member[2].lower() == "word" and not place), out)
    elif b"urn:oasis:names:tc:opendocument" in head or b"schemas" not in head:
        reader = _OpenDocument(Body(out), out)
    elif re.search(rb"<(?:\w+:)?Workbook\b", head):
        reader = _Excel2003(Body(out, numbered=False), out)
    else:
        reader = _OpenXml(Body(out), out)
    with closing(reader):
        # Flat files that are not well-formed are mostly templates in source code. They are still scanned as text.
        flat = not (member or name.lower().endswith(_PACKAGED))
        read_xml(data.lstrip() if flat else data, reader, out, _ELEMENTS_MAX, tolerant=flat)


def _place(stem: str) -> str:
    """Return the label of a member, such as `slide 4` for `slide4`."""
    word = stem.rstrip("0123456789")
    return "comments" if "comment" in word else _PLACES.get(word, f"{word} {stem[len(word) :]}".strip())


class _Reader(ABC):
    """The base of the readers of all dialects."""

    def __init__(self, body: Body, out: Output) -> None:
        self._body = body
        self._out = out
        self._paragraphs: list[Paragraph] = []

    @abstractmethod
    def start(self, name: str, attributes: dict[str, str]) -> None:
        """Handle the beginning of an element."""

    @abstractmethod
    def end(self, name: str) -> None:
        """Handle the end of an element."""

    def text(self, data: str) -> None:
        """Add characters to the innermost open paragraph."""
        if self._paragraphs:
            self._paragraphs[-1].add(data)

    def _end_paragraph(self) -> None:
        self._body.add(self._paragraphs.pop())

    def close(self) -> None:
        """Add what is still open, as after damage."""
        with closing(self._body):
            while self._paragraphs:
                self._end_paragraph()


class _OpenXml(_Reader):
    """Reads WordprocessingML and DrawingML (slides, shapes), whose elements have the same names, and comments."""

    _PARAGRAPHS = frozenset({"p", "text"})
    _TEXTS = frozenset({"t", "text", "delText"})
    _INSTRUCTIONS = frozenset({"instrText", "delInstrText"})
    _CHARACTERS = {"tab": "\t", "ptab": "\t", "br": "\n", "cr": "\n", "noBreakHyphen": "-"}  # noqa: RUF012
    _SILENT = frozenset({"rPh", "rt", "tabs", "tabLst", "tcPrChange", "trPrChange"})
    """Pronunciation guides, tab stops and earlier layouts."""
    _INSERTED = frozenset({"ins", "moveTo"})
    _DELETED = frozenset({"del", "moveFrom"})

    def __init__(self, body: Body, out: Output) -> None:
        super().__init__(body, out)
        self._inner = ""
        self._spans: list[int] = []
        self._silent = self._inserted = self._deleted = self._pieces = 0
        # For each open `AlternateContent`, the number of pieces of text before it.
        self._alternatives: list[int] = []

    def start(self, name: str, attributes: dict[str, str]) -> None:
        """Begin a paragraph, a change or a part of a table, or add the character that an element stands for."""
        self._inner = name
        if self._silent or name in self._SILENT or (name == "Fallback" and self._has_choice()):
            self._silent += 1
        elif name in self._PARAGRAPHS:
            self._paragraphs.append(Paragraph())
        elif name in self._CHARACTERS:
            self._add(self._CHARACTERS[name])
        elif name in self._INSERTED:
            self._inserted += 1
        elif name in self._DELETED:
            self._deleted += 1
        elif name == "fldChar" and self._paragraphs:
            self._paragraphs[-1].instructions.append(" ")
        elif name == "AlternateContent":
            self._alternatives.append(self._pieces)
        else:
            self._start_block(name, attributes)

    def _has_choice(self) -> bool:
        """Whether the preferred form of the content had text. The fallback for older programs repeats it."""
        return bool(self._alternatives) and self._pieces > self._alternatives[-1]

    def _start_block(self, name: str, attributes: dict[str, str]) -> None:
        body = self._body
        if name == "tbl":
            body.begin_table()
        elif name == "tr":
            body.next_row()
        elif name == "tc":
            self._spans.append(1)
        elif name == "gridSpan" and self._spans:
            self._spans[-1] = number(attribute(attributes, "val"), 1) or 1
        elif name == "gridBefore":
            body.next_column(number(attribute(attributes, "val"), 0))
        elif name == "txbxContent":
            body.begin_aside(f"{body.label().removesuffix(', text box')}, text box")
        elif name in {"comment", "threadedComment"}:
            cell = attributes.get("ref", "")[:20]
            body.begin_aside(f"comment on cell {cell}" if cell else "comment")

    def end(self, name: str) -> None:
        """Finish what `start` began."""
        self._inner = ""
        if self._silent:
            self._silent -= 1
        elif name in self._PARAGRAPHS:
            self._end_paragraph()
        elif name in self._INSERTED:
            self._inserted -= 1
        elif name in self._DELETED:
            self._deleted -= 1
        elif name == "tc":
            self._body.end_cell(self._spans.pop())
        elif name in {"tbl", "txbxContent", "comment", "threadedComment"}:
            self._body.end()
        elif name == "AlternateContent":
            self._alternatives.pop()

    def text(self, data: str) -> None:
        """Add characters to the paragraph, or to the instructions of its fields."""
        if self._silent or not self._paragraphs:
            return
        if self._inner in self._TEXTS:
            self._pieces += 1
            self._add(data)
        elif self._inner in self._INSTRUCTIONS:
            self._paragraphs[-1].instructions.append(data)

    def _add(self, text: str) -> None:
        if self._paragraphs:
            deleted = self._deleted > 0 or self._inner == "delText"
            self._paragraphs[-1].add(unescape(text), inserted=self._inserted > 0, deleted=deleted)


class _OpenDocument(_Reader):
    """Reads texts, spreadsheets and presentations in OpenDocument format, and the manifest of their package."""

    _CHARACTERS = {"tab": "\t", "line-break": "\n"}  # noqa: RUF012
    _CELLS = frozenset({"table-cell", "covered-table-cell"})
    _NUMERIC = frozenset({"float", "percentage", "currency", "date", "time", "boolean"})
    _ASIDES = {"annotation": "comment", "note": "note", "notes": "notes", "deletion": "deleted text"}  # noqa: RUF012
    _SHAPES = frozenset({"text-box", "custom-shape", "rect"})
    _SILENT = frozenset({"binary-data", "creator", "date", "date-string", "creator-initials", "note-citation"})

    def __init__(self, body: Body, out: Output) -> None:
        super().__init__(body, out)
        # For each open cell, how often it is repeated and whether it holds a number.
        self._cells: list[tuple[int, bool]] = []
        self._row_repeats: list[int] = []
        self._slides = self._silent = 0
        self._spreadsheet = self._inserted = False
        # The deleted text of each tracked change by its id. The changes are listed before the text that refers to them.
        self._deletions: dict[str, list[str]] = {}
        self._deletion: list[str] | None = None

    def start(self, name: str, attributes: dict[str, str]) -> None:
        """Begin a paragraph, an aside or a part of a table, or add the characters that an element stands for."""
        body = self._body
        if name in {"p", "h"}:
            self._paragraphs.append(Paragraph())
        elif name in self._CELLS:
            repeats = number(attribute(attributes, "number-columns-repeated"), 1)
            self._cells.append((repeats, attribute(attributes, "value-type") in self._NUMERIC))
        elif name == "s":
            self.text(" " * min(number(attribute(attributes, "c"), 1), _SPACES_MAX))
        elif name in self._CHARACTERS:
            self.text(self._CHARACTERS[name])
        elif name == "table-row":
            body.next_row()
            self._row_repeats.append(number(attribute(attributes, "number-rows-repeated"), 1) or 1)
        elif name == "table":
            body.begin_table(sheet_cell(attribute(attributes, "name")) if self._spreadsheet else None)
        elif name in self._SILENT:
            self._silent += 1
        elif name.startswith("change"):
            self._start_change(name, attributes)
        else:
            self._start_section(name)

    def _start_change(self, name: str, attributes: dict[str, str]) -> None:
        if name == "changed-region":
            self._deletion = self._deletions[attribute(attributes, "id")] = []
        elif name == "change" and self._paragraphs:
            deleted = self._deletions.pop(attribute(attributes, "change-id"), ())
            self._paragraphs[-1].add("".join(deleted), deleted=True)
        elif name in {"change-start", "change-end"}:
            self._inserted = name == "change-start"

    def _start_section(self, name: str) -> None:
        body = self._body
        if name == "deletion":
            body.begin_aside(self._ASIDES[name])
        elif name in self._ASIDES:
            body.begin_aside(f"{body.label()}, {self._ASIDES[name]}".removeprefix(", "))
        elif name in self._SHAPES and self._cells:
            body.begin_aside(f"{body.label()}, text box")
        elif name == "shapes":
            body.begin_aside(body.label().rpartition("cell ")[0] + "drawing")
        elif name == "page":
            self._slides += 1
            body.move_to(f"slide {self._slides}")
        elif name == "master-styles":
            body.move_to("header or footer")
        elif name == "body":
            body.move_to("", numbered=True)
        elif name == "spreadsheet":
            self._spreadsheet = True
        elif name == "encryption-data":
            self._out.encrypted("the document is protected by a password")

    def end(self, name: str) -> None:
        """Finish what `start` began."""
        if name in {"p", "h"}:
            self._end_paragraph()
        elif name in self._CELLS:
            repeats, numeric = self._cells.pop()
            self._body.end_cell(repeats, repeated=True, numeric=numeric and self._spreadsheet)
        elif name == "table-row":
            self._body.next_row(self._row_repeats.pop() - 1)
        elif name in {"table", "shapes"} or name in self._ASIDES or (name in self._SHAPES and self._cells):
            self._body.end()
        elif name == "changed-region":
            self._deletion = None
        elif name in self._SILENT:
            self._silent -= 1

    def text(self, data: str) -> None:
        """Add characters to the innermost open paragraph."""
        if self._paragraphs and not self._silent:
            self._paragraphs[-1].add(data, inserted=self._inserted)
            if self._deletion is not None:
                self._deletion.append(data)


class _Excel2003(_Reader):
    """Reads the XML spreadsheets of Excel 2003, which many programs still export."""

    def __init__(self, body: Body, out: Output) -> None:
        super().__init__(body, out)
        self._span = 1
        self._numeric = False

    def start(self, name: str, attributes: dict[str, str]) -> None:
        """Begin a sheet, a row, a cell, a comment or a value."""
        body = self._body
        if name == "Cell":
            body.next_column(0, to=number(attribute(attributes, "Index"), 0))
            self._span, self._numeric = number(attribute(attributes, "MergeAcross"), 0) + 1, False
        elif name == "Data":
            self._numeric = self._numeric or attribute(attributes, "Type", "String") != "String"
            self._paragraphs.append(Paragraph())
        elif name == "Row":
            body.next_row(to=number(attribute(attributes, "Index"), 0))
        elif name == "Worksheet":
            body.begin_table(sheet_cell(attribute(attributes, "Name")))
        elif name == "Comment":
            body.begin_aside(f"{body.label()}, comment")

    def end(self, name: str) -> None:
        """Finish what `start` began."""
        if name == "Data":
            self._end_paragraph()
        elif name == "Cell":
            self._body.end_cell(self._span, numeric=self._numeric)
        elif name in {"Worksheet", "Comment"}:
            self._body.end()
