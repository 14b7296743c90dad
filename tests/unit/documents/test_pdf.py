"""PDFs: what is read besides the text, tables, and the bounds on the child process."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from gossip.engine.decode.documents import extract, pdf
from gossip.engine.decode.documents.pdf_records import Kind, Record, send
from gossip.schemas.errors import Interruption
from tests.support.carriers import ROWS_PER_PAGE, pdf_content, pdf_document, pdf_of, pdf_string
from tests.support.documents import TOKEN, pdf_pages, pdf_stream

ONE_PAGE = pdf_document([["text"]])
HEADING = [(40, 40, "Host"), (140, 40, "Password"), (260, 40, "Notes")]


def parts(data):
    """The label, file name and text of each part of a PDF that is read completely."""
    found = extract("pdf", "", data)
    assert (found.problem, found.truncated) == ("", False)
    return [(part.label, part.file, part.text.decode()) for part in found.parts]


def tables(data, monkeypatch):
    """The tables of a PDF, as the label and the cells of each row."""
    found = []
    monkeypatch.setattr(pdf, "add_table", lambda _, rows, locate: found.append([(locate(n, 0), r) for n, r in rows]))
    parts(data)
    return found


def test_pages_fields_and_attachments():
    """Each has its label."""
    data = pdf_document([["one"], [], ["three", "lines"]], attachments={"a/é.env": b"A=1"}, fields={"pin": "12"})
    assert parts(data) == [
        ("page 1", "", "one"),
        ("page 3", "", "three\nlines"),
        ("attachment", "é.env", "A=1"),
        ("field pin", "", 'pin = "12"\n'),
    ]


def test_annotations_bookmarks_scripts_and_xfa():
    """A widget inherits its name and value, and a ring of bookmarks ends."""
    extra = {
        7: b"<< /Subtype /Text /Contents %s /RC (<p>rich <b>te</b>xt</p>) >>" % pdf_string("a note"),
        8: b"<< /Subtype /Link /A << /S /URI /URI (https://example.org/\\(a\\)) >> >>",
        9: b"<< /Subtype /FileAttachment /FS << /F (b.txt) /EF << /F 10 0 R >> >> >>",
        10: b"<< /Length 5 /Filter /ASCIIHexDecode >>\nstream\n4142>\nendstream",
        11: b"<< /Subtype /Widget /Parent 12 0 R >>",
        12: b"<< /FT /Tx /T (f1) /TU (Password:) /V (typed) /Kids [11 0 R] /Parent << /T (form) >> >>",
        13: b"<< /Title (marked) /Next 13 0 R >>",
        14: pdf_stream(b"var a;"),
        15: pdf_stream(b"<data><pin\n>1&amp;2</pin\n></data>"),
    }
    catalog = b"/Outlines << /First 13 0 R >> /OpenAction << /JS 14 0 R >> /AcroForm << /Fields [12 0 R] /XFA 15 0 R >>"
    assert parts(pdf_of([b"", b""], catalog, b"/Annots [7 0 R 8 0 R 9 0 R 11 0 R]", extra)) == [
        ("page 2, attachment", "b.txt", "AB"),
        ("page 2, note", "", "a note\nrich text\n\n"),
        ("page 2, link", "", "https://example.org/(a)\n"),
        ("page 2, field form.f1", "", 'form.f1 = "typed"\nPassword = "typed"\n'),
        ("page 2, tooltip", "", "Password:\n"),
        ("tooltip", "", "Password:\n"),
        ("bookmark", "", "marked\n"),
        ("script", "", "var a;\n"),
        ("form data", "", '<data><pin\n>1&amp;2</pin\n></data>\npin = "1&2"\n'),
    ]


def test_an_attachment_that_cannot_be_decoded_is_a_loss():
    """The pages are still read."""
    extra = {7: b"<< /Length 1 /Filter /LZWDecode >>\nstream\nx\nendstream"}
    found = extract("pdf", "", pdf_of([pdf_content([(9, 9, "a")])], b"/AF [<< /EF << /F 7 0 R >> >>]", extra=extra))
    assert ([part.text for part in found.parts], found.cause) == ([b"a"], "unsupported")


def test_a_table_continues_on_the_next_page(monkeypatch):
    """Its heading is not repeated there, and some cells are empty."""
    rows = [["Host", "User name", "Password"], *([f"h{n}", "ann" * (n % 2), f"p{n}"] for n in range(ROWS_PER_PAGE + 2))]
    cells = [{at: cell for at, cell in enumerate(row) if cell} for row in rows]
    expected = [(f"page {1 + n // ROWS_PER_PAGE}", row) for n, row in enumerate(cells)]
    assert tables(pdf_document(table=rows), monkeypatch) == [expected]


@pytest.mark.parametrize("turn", [b"", b"0 1 -1 0 792 0 cm ", b"0 -1 1 0 0 612 cm ", b"-1 0 0 -1 612 792 cm "])
def test_cells_of_several_lines(turn, monkeypatch):
    """A broken word is joined, and a paragraph directly above is no part of the table."""
    above = [(40, 28, "These are the servers of the test network and their logins")]
    row = [(40, 64, "db"), (140, 58, "Xk29dLq0Pz"), (140, 70, "7Tw"), (260, 58, "ask"), (260, 70, "first")]
    data = pdf_of([turn + pdf_content(above + HEADING + row)])
    expected = [{0: "Host", 1: "Password", 2: "Notes"}, {0: "db", 1: "Xk29dLq0Pz7Tw", 2: "ask first"}]
    assert tables(data, monkeypatch) == [[("page 1", cells) for cells in expected]]


def test_a_row_that_is_split_between_pages(monkeypatch):
    """Its cells are joined, and the next row is one of its own."""
    first = [(40, 58, "a"), (140, 58, "Xk29dLq0Pz"), (140, 70, "7Tw"), (40, 88, "b"), (140, 88, "Ym38cKp1Qa")]
    second = [(140, 40, "8Uv"), (40, 58, "c"), (140, 58, "short")]
    assert tables(pdf_of([pdf_content(HEADING[:2] + first), pdf_content(second)]), monkeypatch) == [
        [
            ("page 1", {0: "Host", 1: "Password"}),
            ("page 1", {0: "a", 1: "Xk29dLq0Pz7Tw"}),
            ("page 1", {0: "b", 1: "Ym38cKp1Qa8Uv"}),
            ("page 2", {0: "c", 1: "short"}),
        ]
    ]


def test_a_later_table_has_headings_of_its_own(monkeypatch):
    """Even if its columns are the same."""
    texts = [*HEADING, (40, 58, "a"), (140, 58, "b"), (40, 120, "Host"), (140, 120, "Room")]
    assert [len(table) for table in tables(pdf_of([pdf_content(texts)]), monkeypatch)] == [2, 1]


def test_values_drawn_after_their_labels(monkeypatch):
    """As in a form that was filled in and printed."""
    texts = [(40, 40, "User"), (40, 70, "Password"), (140, 40, "ann"), (140, 70, "b")]
    expected = [("page 1", {0: "User", 1: "ann"}), ("page 1", {0: "Password", 1: "b"})]
    assert tables(pdf_of([pdf_content(texts)]), monkeypatch) == [expected]


def test_a_wrapped_token_is_joined():
    """But a plain word on the next line is not joined to a token."""
    lines = [f"The token is {TOKEN[:25]}", f"{TOKEN[25:]} for now"]
    assert parts(pdf_document([lines]))[1:] == [("page 1", "", f"The token is {TOKEN}\n")]
    assert parts(pdf_document([[f"The token is {TOKEN}", "Keep it safe"]]))[1:] == []


def test_damaged_files():
    """The child serves the next document all the same."""
    assert extract("pdf", "", b"%PDF-1.7\n").problem == "the structure of the PDF is damaged"
    assert extract("pdf", "", ONE_PAGE[: ONE_PAGE.rindex(b"xref\n0")]).problem != ""
    broken = b"<< /Length 4 /Filter /FlateDecode >>\nstream\nx\x9c\xff\xff\nendstream"
    assert extract("pdf", "", pdf_of([b""], extra={101: broken})).problem == "a page is damaged"
    assert parts(ONE_PAGE) == [("page 1", "", "text")]


def test_work_is_counted(monkeypatch):
    """Reading stops at the same page every time."""
    monkeypatch.setattr(pdf, "WORK_MIN", 1000)
    monkeypatch.setattr(pdf, "WORK_PER_BYTE", 0)
    found = extract("pdf", "", pdf_pages(100, b"BT /F1 9 Tf (" + b"a" * 99 + b") Tj ET"))
    assert ([part.label for part in found.parts], found.truncated) == (
        [*(f"page {n}" for n in range(1, 7)), "properties"],
        True,
    )


def _drawings(levels):
    """A PDF of one page whose drawings each draw the next one ten times."""
    form = b"/Subtype /Form /Resources << /Font << /F1 5 0 R >> /XObject << /X %d 0 R >> >>"
    extra = {7 + n: pdf_stream(b"/X Do " * 10, form % (8 + n)) for n in range(levels)}
    return pdf_pages(1, b"/X Do", extra | {7 + levels: pdf_stream(b"BT /F1 9 Tf (a) Tj ET", form % 5)})


@pytest.mark.parametrize(
    ("limit", "value", "problem"),
    [
        ("SECONDS_MIN", 0.05, "reading the PDF takes too long"),
        pytest.param(
            "MEMORY_BYTES",
            48 << 20,
            "PDFium crashed or ran out of memory",
            marks=pytest.mark.skipif(sys.platform != "linux", reason="only Linux enforces the limit"),
        ),
    ],
)
def test_endless_work_is_a_loss_of_one_file(limit, value, problem, monkeypatch):
    """The next file gets a new child."""
    with monkeypatch.context() as patch:
        patch.setattr(pdf, limit, value)
        assert extract("pdf", "", _drawings(12)).problem == problem
    assert parts(ONE_PAGE) == [("page 1", "", "text")]


def test_a_child_that_died_while_idle_is_replaced():
    """No document is lost."""
    parts(ONE_PAGE)
    process = pdf._idle[-1]._process
    os.kill(process.pid, signal.SIGKILL)
    process.wait()
    assert parts(ONE_PAGE) == [("page 1", "", "text")]


def test_a_busy_child_exits_with_its_parent():
    """A parent that is killed only closes the pipe. The child would otherwise work until it reaches a limit."""
    child = pdf._take()
    send(child._input, Record(Kind.DOCUMENT, json.dumps([1000, 60, pdf.MEMORY_BYTES]), _drawings(12)))
    child._input.close()
    assert child._process.wait() == 0
    child.release()


def test_ctrl_c_stops_the_scan_and_the_child(monkeypatch):
    """It is not taken for damage of the document."""

    def interrupted(_pipe):
        raise Interruption

    parts(ONE_PAGE)
    child = pdf._idle[-1]
    monkeypatch.setattr(pdf, "receive", interrupted)
    with pytest.raises(Interruption):
        extract("pdf", "", ONE_PAGE)
    assert not child.alive


def test_no_interpreter(monkeypatch):
    """An embedded Python may have no executable."""
    pdf.end_idle()
    monkeypatch.setattr(sys, "executable", "/nonexistent")
    assert extract("pdf", "", ONE_PAGE).problem == "the process that reads PDFs could not be started"


def test_threads_get_their_own_answers():
    """No two share a child at the same time."""
    with ThreadPoolExecutor(2) as pool:
        found = list(pool.map(lambda n: parts(pdf_document([[str(n)]])), range(20)))
    assert found == [[("page 1", "", str(n))] for n in range(20)]


def test_forks_and_the_working_directory(tmp_path):
    """A fork starts its own child, no module comes from a scanned folder, and only the child loads PDFium."""
    (tmp_path / "pypdfium2_raw.py").write_text("raise SystemExit(9)")
    (tmp_path / "a.pdf").write_bytes(ONE_PAGE)
    program = """
import os, sys
from pathlib import Path
from gossip.engine.decode.documents import extract, pdf
def read():
    print(len(pdf._idle), extract("pdf", "", Path("a.pdf").read_bytes()).parts[0].text, flush=True)
read()
if os.fork() == 0:
    read()
    sys.exit()
os.wait()
read()
print("pypdfium2_raw" in sys.modules)
"""
    done = subprocess.run([sys.executable, "-W", "error", "-c", program], cwd=tmp_path, capture_output=True, check=True)
    assert (done.stdout, done.stderr) == (b"0 b'text'\n0 b'text'\n1 b'text'\nFalse\n", b"")
