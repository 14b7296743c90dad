"""Office documents of every format. Each builder takes paragraphs and the rows of a table that follows them."""

from __future__ import annotations

import io
import re
import struct
import zipfile
from collections.abc import Callable, Mapping, Sequence
from xml.sax.saxutils import escape

from gossip.engine.decode.documents import Extracted, extract, extractor_for
from gossip.engine.decode.documents.workbook import extract_workbook, is_workbook_member
from tests.support.archives import zipped
from tests.support.compound import Rows, doc, msg, ppt, sheet_cells, xls

_OPEN_XML = "http://schemas.openxmlformats.org"
_ODF = "urn:oasis:names:tc:opendocument:xmlns"
_DECLARATION = '<?xml version="1.0" encoding="UTF-8"?>\n'


def _package(members: Mapping[str, str | bytes]) -> bytes:
    types = f'<Types xmlns="{_OPEN_XML}/package/2006/content-types"/>'
    every = {"[Content_Types].xml": types, **members}
    return zipped([(name, data if isinstance(data, bytes) else data.encode()) for name, data in every.items()])


def _open_xml(prefix: str, paragraphs: Sequence[str], rows: Rows) -> str:
    """Paragraphs and a table in Word's or PowerPoint's markup. Each line is split over two runs."""

    def paragraph(text: str) -> str:
        halves = (half for line in text.split("\n") for half in (line[: len(line) // 2], line[len(line) // 2 :]))
        runs = [f"<{prefix}:r><{prefix}:t>{escape(half)}</{prefix}:t></{prefix}:r>" for half in halves]
        lines = map(str.__add__, runs[::2], runs[1::2])
        return f"<{prefix}:p>{f'<{prefix}:br/>'.join(lines)}</{prefix}:p>"

    cells = ("".join(f"<{prefix}:tc>{paragraph(cell)}</{prefix}:tc>" for cell in row) for row in rows)
    table = "".join(f"<{prefix}:tr>{row}</{prefix}:tr>" for row in cells)
    return "".join(map(paragraph, paragraphs)) + (f"<{prefix}:tbl>{table}</{prefix}:tbl>" if rows else "")


def docx(paragraphs: Sequence[str] = (), rows: Rows = ()) -> bytes:
    """A Word document."""
    body = f"<w:body>{_open_xml('w', paragraphs, rows)}</w:body>"
    root = f'<w:document xmlns:w="{_OPEN_XML}/wordprocessingml/2006/main">{body}</w:document>'
    return _package({"word/document.xml": _DECLARATION + root})


def pptx(paragraphs: Sequence[str] = (), rows: Rows = ()) -> bytes:
    """A PowerPoint presentation of one slide."""
    spaces = f'xmlns:a="{_OPEN_XML}/drawingml/2006/main" xmlns:p="{_OPEN_XML}/presentationml/2006/main"'
    root = f"<p:sld {spaces}><p:cSld>{_open_xml('a', paragraphs, rows)}</p:cSld></p:sld>"
    return _package({"ppt/slides/slide1.xml": _DECLARATION + root})


def _relationships(target: str) -> str:
    return f'<Relationships><Relationship Id="rId1" Target="{target}"/></Relationships>'


def workbook_members(sheet: str, strings: str = "") -> dict[str, bytes]:
    """The members of a workbook with the hidden sheet `Servers`, given the XML in that sheet and in the strings."""
    space = f'xmlns="{_OPEN_XML}/spreadsheetml/2006/main"'
    index = '<sheets><sheet name="Servers" sheetId="1" state="hidden" r:id="rId1"/></sheets>'
    members = {
        "xl/worksheets/sheet1.xml": f"<worksheet {space}>{sheet}</worksheet>",
        "xl/sharedStrings.xml": f"<sst {space}>{strings}</sst>",
        "xl/workbook.xml": f'<workbook {space} xmlns:r="{_OPEN_XML}/officeDocument/2006/relationships">{index}</workbook>',
        "xl/_rels/workbook.xml.rels": _relationships("worksheets/sheet1.xml"),
    }
    return {name: (_DECLARATION + text).encode() for name, text in members.items()}


def xlsx(paragraphs: Sequence[str] = (), rows: Rows = ()) -> bytes:
    """An Excel workbook with shared strings, of up to 26 columns."""
    cells = sheet_cells(paragraphs, rows)
    lines: dict[int, str] = {}
    for at, (row, column, _) in enumerate(cells):
        lines[row + 1] = lines.get(row + 1, "") + f'<c r="{chr(65 + column)}{row + 1}" t="s"><v>{at}</v></c>'
    sheet = "".join(f'<row r="{row}">{line}</row>' for row, line in lines.items())
    strings = "".join(f"<si><t>{escape(text)}</t></si>" for _, _, text in cells)
    return _package(workbook_members(f"<sheetData>{sheet}</sheetData>", strings))


def xlsb(paragraphs: Sequence[str] = (), rows: Rows = ()) -> bytes:
    """A binary Excel workbook."""

    def varint(value: int) -> bytes:
        return bytes([value]) if value < 0x80 else bytes([value & 0x7F | 0x80]) + varint(value >> 7)

    def record(kind: int, data: bytes) -> bytes:
        return varint(kind) + varint(len(data)) + data

    def wide(text: str) -> bytes:
        return struct.pack("<I", len(text.encode("utf-16-le")) // 2) + text.encode("utf-16-le")

    cells = sheet_cells(paragraphs, rows)
    sheet = (
        record(0, struct.pack("<I13x", row)) + record(7, struct.pack("<I4xI", column, at))
        for at, (row, column, _) in enumerate(cells)
    )
    return _package(
        {
            "xl/workbook.bin": record(156, bytes(8) + wide("rId1") + wide("Servers")),
            "xl/_rels/workbook.bin.rels": _relationships("worksheets/sheet1.bin"),
            "xl/worksheets/sheet1.bin": b"".join(sheet),
            "xl/sharedStrings.bin": b"".join(record(19, b"\0" + wide(text)) for _, _, text in cells),
        }
    )


def excel_2003(paragraphs: Sequence[str] = (), rows: Rows = ()) -> bytes:
    """An XML spreadsheet of Excel 2003."""
    lines = (
        "".join(f'<Cell><Data ss:Type="String">{escape(cell)}</Data></Cell>' for cell in row)
        for row in (*([text] for text in paragraphs), *rows)
    )
    table = "".join(f"<Row>{line}</Row>" for line in lines)
    space = '"urn:schemas-microsoft-com:office:spreadsheet"'
    sheet = f'<Worksheet ss:Name="Servers"><Table>{table}</Table></Worksheet>'
    return f"{_DECLARATION}<Workbook xmlns={space} xmlns:ss={space}>{sheet}</Workbook>".encode()


def _odf_text(paragraphs: Sequence[str], rows: Rows) -> str:
    def paragraph(text: str) -> str:
        return "<text:p>" + escape(text).replace("\n", "<text:line-break/>") + "</text:p>"

    cells = ("".join(f"<table:table-cell>{paragraph(cell)}</table:table-cell>" for cell in row) for row in rows)
    table = "".join(f"<table:table-row>{row}</table:table-row>" for row in cells)
    return "".join(map(paragraph, paragraphs)) + f'<table:table table:name="Servers">{table}</table:table>' * bool(rows)


def odf_content(kind: str, body: str, root: str = "document-content") -> bytes:
    """The XML of an OpenDocument `text`, `spreadsheet` or `presentation`. The root of a flat file is `document`."""
    spaces = " ".join(f'xmlns:{name}="{_ODF}:{name}:1.0"' for name in ("office", "text", "table", "draw"))
    inner = f"<office:body><office:{kind}>{body}</office:{kind}></office:body>"
    return f"{_DECLARATION}<office:{root} {spaces}>{inner}</office:{root}>".encode()


def _odf(kind: str, body: str) -> bytes:
    media_type = f"application/vnd.oasis.opendocument.{kind}".encode()
    return zipped([("mimetype", media_type), ("content.xml", odf_content(kind, body))])


def odt(paragraphs: Sequence[str] = (), rows: Rows = ()) -> bytes:
    """An OpenDocument text."""
    return _odf("text", _odf_text(paragraphs, rows))


def ods(paragraphs: Sequence[str] = (), rows: Rows = ()) -> bytes:
    """An OpenDocument spreadsheet."""
    return _odf("spreadsheet", _odf_text((), [*([text] for text in paragraphs), *rows]))


def odp(paragraphs: Sequence[str] = (), rows: Rows = ()) -> bytes:
    """An OpenDocument presentation of one slide."""
    return _odf("presentation", f"<draw:page>{_odf_text(paragraphs, rows)}</draw:page>")


def fodt(paragraphs: Sequence[str] = (), rows: Rows = ()) -> bytes:
    """A flat OpenDocument text."""
    return odf_content("text", _odf_text(paragraphs, rows), "document")


def fods(paragraphs: Sequence[str] = (), rows: Rows = ()) -> bytes:
    """A flat OpenDocument spreadsheet."""
    return odf_content("spreadsheet", _odf_text((), [*([text] for text in paragraphs), *rows]), "document")


def rtf(paragraphs: Sequence[str] = (), rows: Rows = ()) -> bytes:
    """Rich text, as WordPad writes it."""

    def escaped(text: str) -> str:
        units = (unit for (unit,) in struct.iter_unpack("<h", text.encode("utf-16-le")))
        special = {9: "\\tab ", 10: "\\line ", 92: "\\\\", 123: "\\{", 125: "\\}"}
        return "".join(special.get(unit) or (chr(unit) if 32 <= unit < 127 else f"\\u{unit}?") for unit in units)

    text = "".join(f"\\pard {escaped(line)}\\par\r\n" for line in paragraphs)
    for row in rows:
        edges = "".join(f"\\cellx{2000 * (column + 1)}" for column in range(len(row)))
        text += f"\\trowd{edges}\\pard\\intbl " + "".join(f"{escaped(cell)}\\cell " for cell in row) + "\\row\r\n"
    return f"{{\\rtf1\\ansi\\ansicpg1252\\deff0{{\\fonttbl{{\\f0\\fnil Calibri;}}}}\r\n{text}}}\r\n".encode()


FORMATS: dict[str, Callable[[Sequence[str], Rows], bytes]] = {
    "a.doc": doc, "a.docx": docx, "a.fods": fods, "a.fodt": fodt, "a.msg": msg, "a.odp": odp, "a.ods": ods,
    "a.odt": odt, "a.ppt": ppt, "a.pptx": pptx, "a.rtf": rtf, "a.xls": xls, "a.xlsb": xlsb, "a.xlsx": xlsx,
    "a.xml": excel_2003,
}  # fmt: skip
"""The builder of each format, by the name of its file."""


def labelled(found: Extracted) -> list[tuple[str, str]]:
    """The label and the text of each line of a document that was read whole. Embedded files are left out.

    A cell that its table names is shown as `name = "value"`.
    """
    assert (found.problem, found.truncated) == ("", False)
    return [
        (part.label_at(line.start()), (b'%b = "%b"' % line.groups() if line[1] else line[0]).decode())
        for part in found.parts
        if not part.file
        for line in re.finditer(rb"\x1e(.*)\x1f\n(.*)\n\x1e|[^\r\n]+", part.text)
    ]


def read(data: bytes) -> list[tuple[str, str]]:
    """The labelled lines of an office file, which is recognised by its content."""
    members = {"": data}
    if data.startswith(b"PK"):
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            members = {name: archive.read(name) for name in archive.namelist()}
    texts = [found for _, found in extract_workbook(members)]
    for name, content in members.items():
        if not is_workbook_member(name) and (kind := extractor_for(name, content)):
            texts.append(extract(kind, name, content))
    return [line for found in texts for line in labelled(found)]
