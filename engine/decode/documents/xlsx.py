"""Readers for the members of an Excel workbook in a zip: its sheets, their names, and the shared strings."""

from __future__ import annotations

import re
from functools import lru_cache

from gossip.engine.decode.documents import xlsb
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
from gossip.engine.decode.documents.parts import Output
from gossip.engine.decode.documents.xmlsafe import attribute, number, read_xml

_ELEMENTS_MAX = 5_000_000
"""Elements of one sheet, apart from the cells that `_without_numbers` removes."""

_MEMBER = re.compile(
    r"[/\\]?xl[/\\](?:(?P<book>workbook)|(?P<strings>sharedstrings\d*)|(?P<links>_rels[/\\]workbook)"
    r"|(?P<comments>comments\d*(?=\.bin))|(?P<sheet>(?:(?:work|macro)sheets[/\\][^/\\]+|sheet\d*)))"
    r"\.(?:xml|bin)(?(links)\.rels)",
    re.IGNORECASE,
)
_ESCAPE = re.compile(r"_x([0-9A-Fa-f]{4})_")
_REFERENCE = re.compile(r"([A-Za-z]{1,3})([0-9]{1,9})")
_CELL_WITHOUT_REFERENCE = re.compile(rb'<(?:\w{1,16}:)?c(?:[>/]|\s(?!r="))')
_NUMBER_CELL = re.compile(
    rb'<c r="([A-Z]{1,3})([0-9]{1,9})"(?: s="[0-9]++"| t="n"){0,2} ?'
    rb'(?:/>|>(?:<f(?: [^<>/]*+)?(?:/>|>[^<"&]*+</f>))?(?:<v>([-+.0-9Ee]*+)</v>|<v ?/>)?</c>)'
)


def role_of(name: str) -> str | None:
    """Return what a member is to a workbook: `book`, `links`, `strings`, `sheet`, `comments`, or None."""
    member = _MEMBER.fullmatch(name)
    return member.lastgroup if member else None


def extract_alone(data: bytes, out: Output, name: str) -> None:
    """Add the text of a sheet or of the shared strings, where the other members are not at hand."""
    book = Workbook(len(data))
    if "sharedstrings" in name.lower():
        try:
            book.read_strings(data, name, out)
        finally:
            book.add_unused_strings(data, name, out)
    else:
        book.read_sheet(data, name, out)


def _base(path: str) -> str:
    return path.replace("\\", "/").rpartition("/")[2].lower()


def _is_binary(name: str) -> bool:
    return name.lower().endswith(".bin")


class Workbook:
    """The names of the sheets and the shared strings of one workbook."""

    def __init__(self, size: int) -> None:
        """`size` is the length of all members in bytes."""
        self._budget = Budget(size)
        self._strings = SharedStrings()
        self._index = _Index()

    def read_index(self, data: bytes, name: str, out: Output) -> None:
        """Learn the names of the sheets, or the members that hold them."""
        if _is_binary(name):
            self._index.names.update(xlsb.sheet_names(data))
        else:
            read_xml(data, self._index, out)

    def read_strings(self, data: bytes, name: str, out: Output) -> None:
        """Learn the shared strings."""
        if _is_binary(name):
            self._strings.texts.extend(xlsb.shared_strings(data))
        else:
            read_xml(data, _StringsReader(self._strings.texts), out, _ELEMENTS_MAX)

    def add_unused_strings(self, _data: bytes, _name: str, out: Output) -> None:
        """Add the shared strings that no sheet has used."""
        self._strings.add_unused(out)

    def read_sheet(self, data: bytes, name: str, out: Output) -> None:
        """Add the cells of a sheet as a table, and its formulas and page headers as lines."""
        base = _base(name)
        title = self._index.names.get(self._index.ids.get(base, "")) or base.rpartition(".")[0]
        table, lines = Table(out, self._budget, sheet_cell(title)), Lines(out)
        with flushed(table, lines):
            if _is_binary(name):
                xlsb.read_sheet(data, table, self._strings)
                return
            rest = _without_numbers(data)
            read_xml(rest, _SheetReader(table, lines, self._strings, title), out, _ELEMENTS_MAX)
            if table.named_rows and len(rest) < len(data):
                _put_numbers(data, table)


def _put_numbers(data: bytes, table: Table) -> None:
    """Put back those numbers that `_without_numbers` removed and that the name of a secret may refer to."""
    rows = {b"%d" % row for row in table.named_rows}
    columns = {cell_name(0, column)[:-1].encode() for column in table.named_columns}
    for cell in _NUMBER_CELL.finditer(data):
        letters, row, value = cell.groups()
        if value and (letters in columns or row in rows):
            table.put_number(int(row), _column(letters.decode()), value.decode())


def _without_numbers(data: bytes) -> bytes:
    """Remove the cells that are empty or hold a number, which is many times faster than parsing them.

    A cell without a reference gets its column from the cell before it, so such a sheet is left as it is.
    """
    return data if _CELL_WITHOUT_REFERENCE.search(data) else _NUMBER_CELL.sub(b"", data)


@lru_cache(maxsize=1024)
def _column(letters: str) -> int:
    column = 0
    for letter in letters.upper():
        column = column * 26 + ord(letter) - ord("A") + 1
    return column


def unescape(text: str) -> str:
    """Decode the `_x000D_` escapes in which Excel writes control characters."""
    return _ESCAPE.sub(lambda escape: chr(int(escape[1], 16)), text) if "_x" in text else text


class _Index:
    """Reads `workbook.xml` and its relationships."""

    def __init__(self) -> None:
        # The name of each sheet by the id of its relationship, and that id by the file name of the sheet's member.
        self.names: dict[str, str] = {}
        self.ids: dict[str, str] = {}

    def start(self, name: str, attributes: dict[str, str]) -> None:
        """Note a sheet or a relationship."""
        if name == "sheet":
            self.names[attribute(attributes, "id")] = unescape(attributes.get("name", ""))
        elif name == "Relationship" and not attributes.get("Type", "").endswith("/chartsheet"):
            self.ids[_base(attributes.get("Target", ""))] = attributes.get("Id", "")

    def end(self, name: str) -> None:
        """Do nothing."""

    def text(self, data: str) -> None:
        """Do nothing."""


class _StringsReader:
    """Reads the shared strings. The runs of rich text are joined, and pronunciation guides (`rPh`) are skipped."""

    def __init__(self, texts: list[str]) -> None:
        self._texts = texts
        self._pieces: list[str] = []
        self._wanted = self._phonetic = False

    def start(self, name: str, attributes: dict[str, str]) -> None:
        """Begin a run or a pronunciation guide."""
        self._phonetic = self._phonetic or name == "rPh"
        self._wanted = name == "t" and not self._phonetic

    def end(self, name: str) -> None:
        """Finish a string."""
        self._wanted = False
        if name == "si":
            self._texts.append(self._take())
        elif name == "rPh":
            self._phonetic = False

    def text(self, data: str) -> None:
        """Add characters to the string."""
        if self._wanted:
            self._pieces.append(data)

    def _take(self) -> str:
        text = "".join(self._pieces)
        self._pieces.clear()
        return unescape(text)


class _SheetReader(_StringsReader):
    """Reads the cells of a sheet. Inline strings have the form of shared ones."""

    _MARGINS = frozenset({"oddHeader", "oddFooter", "evenHeader", "evenFooter", "firstHeader", "firstFooter"})

    def __init__(self, table: Table, lines: Lines, strings: SharedStrings, title: str) -> None:
        super().__init__([])
        self._table, self._lines, self._strings, self._title = table, lines, strings, title
        self._row = self._column = 0
        self._type = ""

    def start(self, name: str, attributes: dict[str, str]) -> None:
        """Move to a row or a cell, or begin a text."""
        if name == "c":
            self._type = attributes.get("t", "n")
            if reference := _REFERENCE.fullmatch(attributes.get("r", "")):
                self._row, self._column = int(reference[2]), _column(reference[1])
            else:
                self._column += 1
        elif name == "row":
            self._row, self._column = number(attributes.get("r", ""), self._row + 1), 0
        elif name in {"v", "f"} or name in self._MARGINS:
            self._wanted = True
        elif name == "dataValidation":
            cells = attributes.get("sqref", "")[:20]
            for key in ("prompt", "error"):
                self._lines.add(unescape(attributes.get(key, "")), f"sheet {self._title[:60]}, message of {cells}")
        else:
            super().start(name, attributes)

    def end(self, name: str) -> None:
        """Finish a value, a formula or a page header."""
        self._wanted = False
        if name == "v":
            self._value(self._take())
        elif name in {"is", "c"}:
            if self._pieces:
                self._table.put(self._row, self._column, self._take())
        elif name == "f":
            # Only a string literal can hold a secret.
            if '"' in (formula := self._take()):
                self._lines.add(formula, self._table.locate(self._row, self._column))
        elif name == "rPh":
            self._phonetic = False
        elif name in self._MARGINS:
            self._lines.add(margin_text(self._take()), f"sheet {self._title[:60]}, {name[-6:].lower()}")

    def _value(self, value: str) -> None:
        if self._type == "s":
            self._strings.put(self._table, self._row, self._column, number(value.strip(), -1))
        elif self._type == "n":
            self._table.put_number(self._row, self._column, value)
        elif self._type not in {"b", "d", "e"}:
            self._table.put(self._row, self._column, value)
