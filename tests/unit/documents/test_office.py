"""Paragraphs, tables and their labels in office files of every format."""

from __future__ import annotations

from collections.abc import Mapping

import pytest

from gossip.engine.decode.documents import cells, extract, xlsx, xmlsafe
from gossip.engine.decode.documents.workbook import extract_workbook, is_workbook_member
from tests.support import office
from tests.support.office import labelled, read

VALUE = "Zq9" + "Xw8Vu7Ts6"
NAMED = f'Password = "{VALUE}"'
TEXT = "caf\xe9 \U0001f600 {a} \\ <&>"
ROWS = [["Host", "", "Password"], ["db", "x", VALUE]]

IN_TEXT = ("paragraph 1", "table 1, row 2, column 3")
IN_SHEET = ("sheet Servers, cell A1", "sheet Servers, cell C3")
ON_SLIDE = ("slide 1", "slide 1, table 1, row 2, column 3")
PLACES = {
    **dict.fromkeys(("a.doc", "a.docx", "a.fodt", "a.odt", "a.rtf"), IN_TEXT),
    **dict.fromkeys(("a.fods", "a.ods", "a.xls", "a.xlsb", "a.xlsx", "a.xml"), IN_SHEET),
    **dict.fromkeys(("a.odp", "a.ppt", "a.pptx"), ON_SLIDE),
}


@pytest.mark.parametrize("name", PLACES)
def test_a_paragraph_and_a_table(name: str) -> None:
    """Every format gives the same lines, and says where they are."""
    lines = {text: label for label, text in read(office.FORMATS[name]([TEXT], ROWS))}
    assert set(lines) == {TEXT, "Host", "Password", "db", "x", NAMED}
    assert (lines[TEXT], lines[NAMED]) == PLACES[name]


def member(name: str, body: str) -> list[tuple[str, str]]:
    """The labelled lines of a member whose root holds `body`."""
    return labelled(extract("xml-text", name, f"<root>{body}</root>".encode()))


def run(text: str) -> str:
    """A run of Word."""
    return f"<w:r><w:t>{text}</w:t></w:r>"


def cell(content: str, properties: str = "") -> str:
    """A cell of Word with one paragraph."""
    return f"<w:tc><w:tcPr>{properties}</w:tcPr><w:p>{content}</w:p></w:tc>"


def test_merged_and_nested_cells_of_word() -> None:
    """A cell after merged or omitted ones stays under its heading, and a nested table is a table of its own."""
    inner = f"<w:tc><w:tbl><w:tr>{cell(run('Password'))}{cell(run(VALUE))}</w:tr></w:tbl></w:tc>"
    rows = (
        cell(run("Host")) + cell(run("User")) + cell(run("Password")),
        cell("", '<w:gridSpan w:val="2"/>') + cell(run(VALUE)),
        '<w:trPr><w:gridBefore w:val="1"/></w:trPr>' + inner + cell(run(VALUE)),
    )
    found = member("word/document.xml", "<w:tbl>" + "".join(f"<w:tr>{row}</w:tr>" for row in rows) + "</w:tbl>")
    assert [label for label, text in found if text == NAMED] == [
        "table 2, row 1, column 2",
        "table 1, row 2, column 3",
        "table 1, row 3, column 3",
    ]


def test_tracked_changes_of_word() -> None:
    """A replaced value is not joined with its replacement, and keeps its name in a paragraph and in a table."""
    change = f"<w:del><w:r><w:delText>{VALUE}</w:delText></w:r></w:del><w:ins>{run('new')}</w:ins>"
    table = f"<w:tbl><w:tr>{cell(run('Password'))}</w:tr><w:tr>{cell(change)}</w:tr></w:tbl>"
    assert member("word/document.xml", f"<w:p>{run('pw: ')}{change}</w:p>{table}") == [
        ("table 1, row 1, column 1", "Password"),
        ("table 1, row 2, column 1", 'Password = "new"'),
        ("table 1, row 1, column 1, before tracked changes", "Password"),
        ("table 1, row 2, column 1, before tracked changes", NAMED),
        ("paragraph 1", "pw: new"),
        ("paragraph 1, before tracked changes", f"pw: {VALUE}"),
    ]


def test_fields_and_text_boxes_of_word() -> None:
    """Neither separates a name from its value, and the copy of a text box for older programs is skipped."""
    box = f"<w:txbxContent><w:p>{run('boxed')}</w:p></w:txbxContent>"
    both = f"<mc:AlternateContent><mc:Choice>{box}</mc:Choice><mc:Fallback>{box}</mc:Fallback></mc:AlternateContent>"
    stops = "<w:pPr><w:tabs><w:tab/></w:tabs></w:pPr>"
    body = f"<w:p/><w:p>{stops}{run('pw: ')}<w:r><w:instrText> FORMTEXT </w:instrText></w:r>{both}{run('x')}</w:p>"
    assert member("word/document.xml", body) == [
        ("paragraph 2", "pw: x"),
        ("paragraph 2, text box", "boxed"),
        ("paragraph 2", "FORMTEXT"),
    ]


@pytest.mark.parametrize(
    ("name", "body", "label"),
    [
        ("word/header2.xml", "<w:p><w:t>a</w:t></w:p>", "header 2"),
        ("word/comments.xml", "<w:comment><w:p><w:t>a</w:t></w:p></w:comment>", "comment"),
        ("ppt/notesSlides/notesSlide1.xml", "<a:p><a:t>a</a:t></a:p>", "speaker notes"),
        ("x/ppt/slides/slide14.xml", "<a:p><a:t>a</a:t></a:p>", "slide 14"),
        ("xl/comments1.xml", '<comment ref="B2"><text><r><t>a</t></r></text></comment>', "comment on cell B2"),
        ("xl/sharedStrings.xml", "<si><t>a</t></si>", "shared strings"),
        (
            "xl/worksheets/sheet2.xml",
            '<row><c t="s"><v>0</v></c><c t="str"><v>a</v></c></row>',
            "sheet sheet2, cell B1",
        ),
    ],
)
def test_other_members(name: str, body: str, label: str) -> None:
    """Each is read on its own."""
    assert member(name, body) == [(label, "a")]


def test_repeated_and_covered_cells_of_opendocument() -> None:
    """Repeats count as rows and columns, but a million of them cost nothing. A comment is no part of its cell."""

    def odf_cell(text: str, attributes: str = "", more: str = "") -> str:
        return f"<table:table-cell {attributes}>{more}<text:p>{text}</text:p></table:table-cell>"

    comment = "<office:annotation><dc:date>2020</dc:date><text:p>a<text:s text:c='2'/>b</text:p></office:annotation>"
    number = "office:value-type='float'"
    rows = (
        ("table:number-rows-repeated='1000000'", "<table:table-cell table:number-columns-repeated='16384'/>"),
        ("", odf_cell("User") + "<table:covered-table-cell/>" + odf_cell("Password")),
        ("", odf_cell("x", "table:number-columns-repeated='2'") + odf_cell(VALUE, more=comment)),
        ("", odf_cell("1", number) + odf_cell("2", number) + odf_cell("83920174", number)),
    )
    table = "".join(f"<table:table-row {repeats}>{row}</table:table-row>" for repeats, row in rows)
    data = office.odf_content("spreadsheet", f"<table:table table:name='S'>{table}</table:table>")
    assert labelled(extract("xml-text", "content.xml", data)) == [
        ("sheet S, cell A1000001", "User"),
        ("sheet S, cell C1000001", "Password"),
        ("sheet S, cell A1000002", "x"),
        ("sheet S, cell B1000002", "x"),
        ("sheet S, cell C1000002", NAMED),
        ("sheet S, cell C1000003", 'Password = "83920174"'),  # gossip:allow
        ("sheet S, cell C1000002, comment", "a  b"),
    ]


def test_tracked_changes_of_opendocument() -> None:
    """Deleted text is stored apart from its paragraph, and is put back there."""
    region = (
        "<text:changed-region text:id='c'><text:deletion><text:p>old</text:p></text:deletion></text:changed-region>"
    )
    text = "<text:p>pw: <text:change text:change-id='c'/><text:change-start/>new<text:change-end/>!</text:p>"
    assert read(office.odf_content("text", region + text, "document")) == [
        ("paragraph 1", "pw: new!"),
        ("deleted text", "old"),
        ("paragraph 1, before tracked changes", "pw: old!"),
    ]


def test_an_encrypted_opendocument_file_is_named() -> None:
    """Only its manifest says so."""
    space = 'xmlns:manifest="urn:oasis:names:tc:opendocument:xmlns:manifest:1.0"'
    data = f"<manifest:manifest {space}><manifest:encryption-data/></manifest:manifest>".encode()
    found = extract("xml-text", "META-INF/manifest.xml", data)
    assert (found.parts, found.cause, bool(found.problem)) == ((), "encrypted", True)


def test_flat_files_as_programs_export_them() -> None:
    """A template, a large picture and a legacy character set are no damage. A member that is cut short is."""
    sheet = office.excel_2003(["\u540d"])
    assert read(b"\n" + sheet.replace(b"</Table>", b"<#list rows as row>")) == [("sheet Servers, cell A1", "\u540d")]
    assert read(sheet.decode().replace("UTF-8", "GBK").encode("gbk")) == [("sheet Servers, cell A1", "\u540d")]
    picture = f"<text:p>a<office:binary-data>{'A' * 3_000_000}</office:binary-data></text:p>"
    assert read(office.odf_content("text", picture, "document")) == [("paragraph 1", "a")]
    found = extract("xml-text", "word/document.xml", b"<w:p><w:t>kept</w:t>")
    assert ([part.text for part in found.parts], found.problem) == ([b"kept\n"], "XML is not well-formed")


def test_the_limit_of_a_large_member_is_on_its_text(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its markup does not count."""
    monkeypatch.setattr(xmlsafe, "OUTPUT_BYTES_MAX", 10)
    assert member("word/document.xml", f"<w:p>{run('a') * 10}</w:p>") == [("paragraph 1", "a" * 10)]
    found = extract("xml-text", "word/document.xml", f"<w:p>{run('a') * 11}</w:p>".encode())
    assert ([part.text for part in found.parts], found.truncated) == ([b"a" * 10 + b"\n"], True)


def workbook(members: Mapping[str, bytes]) -> list[tuple[str, str]]:
    """The labelled lines of all members."""
    return [line for _, found in extract_workbook(members) for line in labelled(found)]


@pytest.mark.parametrize("prefix", ["", "x:"])
def test_the_kinds_of_cells_in_a_workbook(prefix: str) -> None:
    """Rich text is joined, only a whole number counts, under a name, and a string that no cell uses is still read."""
    strings = "<si><r><t>Pass</t></r><r><t>word</t></r><rPh><t>no</t></rPh></si><si><t>un_x000A_used</t></si>"
    sheet = (
        '<row r="1"><c r="A1" t="inlineStr"><is><t>Port</t></is></c><c r="B1" t="s"><v>0</v></c></row>'
        '<row r="2"><c r="A2"><v>22</v></c><c r="B2" s="1"><v>83920174</v></c></row>'
        f'<row r="3"><c r="A3" t="b"><v>1</v></c><c r="B3" t="str"><f>T("a")</f><v>{VALUE}</v></c></row>'
        '<row r="4"><c r="B4"><v>136651.39</v></c></row><dataValidation sqref="A9" prompt="Ask first"/>'
        "<oddFooter>&amp;C&amp;12R&amp;&amp;D</oddFooter>"
    )
    sheet = sheet.replace("<", f"<{prefix}").replace(f"<{prefix}/", f"</{prefix}")
    assert workbook(office.workbook_members(sheet, strings)) == [
        ("sheet Servers, cell A1", "Port"),
        ("sheet Servers, cell B1", "Password"),
        ("sheet Servers, cell B2", 'Password = "83920174"'),  # gossip:allow
        ("sheet Servers, cell B3", NAMED),
        ("sheet Servers, cell B3", 'T("a")'),
        ("sheet Servers, message of A9", "Ask first"),
        ("sheet Servers, footer", "R&D"),
        ("shared strings", "un"),
        ("shared strings", "used"),
    ]


def test_cells_without_a_reference() -> None:
    """They follow the cell before them, even if that holds a number."""
    sheet = '<row/><row><c r="Z2"><v>1</v></c><c/><c t="s"><v>0</v></c></row>'
    assert workbook(office.workbook_members(sheet, "<si><t>a</t></si>")) == [("sheet Servers, cell AB2", "a")]


def test_numbers_are_not_parsed(monkeypatch: pytest.MonkeyPatch) -> None:
    """Only the rows count against the limit on elements."""
    monkeypatch.setattr(xlsx, "_ELEMENTS_MAX", 101)
    numbers = '<c r="A{0}"><v>-1.5E3</v></c><c r="B{0}" s="2"><f>A{0}*2</f><v>3</v></c><c r="C{0}" s="1"/>'
    sheet = "".join(f"<row>{numbers.format(row)}</row>" for row in range(1, 101))
    assert list(extract_workbook(office.workbook_members(sheet))) == []


def test_a_shared_string_cannot_multiply_the_output(monkeypatch: pytest.MonkeyPatch) -> None:
    """Repeats are skipped in a large workbook, except under a name, where reaching the limit is a loss."""
    monkeypatch.setattr(cells, "OUTPUT_BYTES_MAX", 1000)
    monkeypatch.setattr(cells, "_REPEATS_CHARS_MAX", 0)
    strings = f"<si><t>{'a' * 1000}</t></si><si><t>Password</t></si>"
    row = '<row><c t="s"><v>%d</v></c></row>'
    assert workbook(office.workbook_members(row % 0 * 50, strings)) == [
        ("sheet Servers, cell A1", "a" * 1000),
        ("shared strings", "Password"),
    ]
    found = extract_workbook(office.workbook_members(row % 1 + row % 0 * 50, strings))
    assert [(name, text.truncated) for name, text in found] == [("xl/worksheets/sheet1.xml", True)]


def test_a_damaged_member_does_not_stop_the_others() -> None:
    """The sheet is then named after its member."""
    members = office.workbook_members('<row><c t="str"><v>a</v></c></row>') | {"xl/workbook.xml": b"<a"}
    assert [
        (name, found.problem, [part.label_at(0) for part in found.parts]) for name, found in extract_workbook(members)
    ] == [
        ("xl/workbook.xml", "XML is not well-formed", []),
        ("xl/worksheets/sheet1.xml", "", ["sheet sheet1, cell A1"]),
    ]


def test_the_members_of_a_workbook() -> None:
    """Names are compared without case."""
    needed = [*office.workbook_members(""), "XL/SharedStrings.bin", "xl/comments1.bin", "xl\\worksheets\\a.xml"]
    others = ["xl/styles.xml", "xl/comments1.xml", "xl/vbaProject.bin", "xl/worksheets/_rels/sheet1.xml.rels"]
    assert list(filter(is_workbook_member, needed + others)) == needed
