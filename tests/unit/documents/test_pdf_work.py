"""The budget of a PDF: it ends what is repeated, at the same place every time, and ordinary text is not traced."""

from __future__ import annotations

import io
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from pypdf import PdfReader

from gossip.engine.decode.documents import extract, pdf
from gossip.engine.decode.documents.pdf import Budget
from tests.support.documents import pdf_pages, pdf_stream

LINE = b"BT /F1 12 Tf [(a) -20 (b)] TJ ET "
FORM = b"/Subtype /Form /Resources << /Font << /F1 5 0 R >> /XObject << /Y 8 0 R >> >>"
MAPPED = b"<< /Type /Font /Subtype /Type1 /BaseFont /A /ToUnicode 7 0 R >>"
REPEATED = {
    "content": pdf_pages(100, LINE * 200),
    "a long string": pdf_pages(100, LINE + b"(" + b"a" * 20_000 + b") Tj"),
    "operands of nothing": pdf_pages(100, LINE + b"1 " * 2000),
    "a drawing": pdf_pages(100, LINE + b"/X Do " * 10, {7: pdf_stream(LINE * 20, FORM)}),
    "a drawing without text": pdf_pages(100, LINE + b"/X Do", {7: pdf_stream(b" " * 400_000, FORM)}),
    "a font": pdf_pages(100, LINE, {5: MAPPED, 7: pdf_stream(b"beginbfrange\n<1000> <1FFF> <1000>\nendbfrange")}),
}


@pytest.mark.parametrize("what", REPEATED)
def test_what_every_page_names_is_paid_every_time(what: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The first pages are kept; on another thread they are the same."""
    monkeypatch.setattr(pdf, "PDF_STEPS_MAX", 200_000)
    extract("pdf", "", pdf_pages(1, LINE))  # what the library imports late
    tracer = sys.gettrace()
    found = extract("pdf", "", REPEATED[what])
    assert (found.truncated, found.problem, sys.gettrace()) == (True, "", tracer)
    assert 10 < len(found.parts) < 60
    with ThreadPoolExecutor(1) as pool:
        assert pool.submit(extract, "pdf", "", REPEATED[what]).result() == found


def test_the_text_is_the_librarys() -> None:
    """With drawings in drawings, one that draws itself, one that is not there, and fonts that were made before."""
    drawings = {7: pdf_stream(b"BT /F1 9 Tf (outer) Tj ET /Y Do", FORM), 8: pdf_stream(LINE + b"/Y Do", FORM)}
    data = pdf_pages(4, b"/X Do /Z Do " + LINE, drawings)
    texts = [page.extract_text() for page in PdfReader(io.BytesIO(data)).pages]
    assert [text.split() for text in texts] == [["outer", "ab", "ab"]] * 4
    assert [part.text.decode() for part in extract("pdf", "", data).parts[1:]] == texts


def test_content_and_known_fonts_are_not_traced(monkeypatch: pytest.MonkeyPatch) -> None:
    """It is what makes reading fast, and rests on how the library gets at both."""
    calls: list[object] = []
    monkeypatch.setattr(Budget, "_count", lambda _self, frame, *_: calls.append(frame.f_code))
    font = pdf_stream(b"beginbfrange\n<1000> <1FFF> <1000>\nendbfrange")
    content = LINE * 100 + b"/X Do"
    data = pdf_pages(20, content, {5: MAPPED.replace(b"7 0", b"8 0"), 7: pdf_stream(LINE * 100, FORM), 8: font})
    assert len(extract("pdf", "", data).parts) == 21
    assert len(calls) < 60_000, "each of the two would take more than 100,000"
