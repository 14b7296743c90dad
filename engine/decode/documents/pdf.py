"""Text of PDF documents, by pypdf."""

from __future__ import annotations

import io
import logging
from typing import Any

from pypdf import PdfReader, apply_configuration
from pypdf.errors import PyPdfError
from pypdf.generic import IndirectObject

from gossip.engine.decode.documents.limits import (
    NAME_CHARS_MAX,
    PDF_FORMS_MAX,
    PDF_INPUT_BYTES_MAX,
    PDF_OBJECTS_MAX,
    PDF_OPERANDS_MAX,
    PDF_PAGES_MAX,
    PDF_STEPS_MAX,
    PDF_STREAM_BYTES_MAX,
)
from gossip.engine.decode.documents.parts import Output, assignment
from gossip.engine.decode.documents.pdf_work import Budget, SpentError, page_text


def extract_pdf(data: bytes, out: Output, _name: str) -> None:
    """A part per page with text, `page 2`, and one for the document's properties. Spans are the whole document.

    Documents that are encrypted with an empty password, as many with restrictions are, are read.
    """
    if len(data) > PDF_INPUT_BYTES_MAX:
        out.damaged(f"PDF of {len(data)} bytes, at most {PDF_INPUT_BYTES_MAX} are opened")
        return
    try:
        with Budget(PDF_STEPS_MAX) as budget:
            _read(data, out, budget)
    except SpentError:
        out.cut()


def _read(data: bytes, out: Output, budget: Budget) -> None:
    # The library reports damage to the log, in words that quote the document.
    logging.getLogger("pypdf").setLevel(logging.CRITICAL + 1)
    # Images are no text, and the library would start a program to decode some.
    with apply_configuration(
        jbig2dec_binary=None,
        maximum_declared_stream_length=PDF_STREAM_BYTES_MAX,
        array_based_stream_maximum_output_length=PDF_STREAM_BYTES_MAX,
        lzw_maximum_output_length=PDF_STREAM_BYTES_MAX,
        run_length_maximum_output_length=PDF_STREAM_BYTES_MAX,
        zlib_maximum_output_length=PDF_STREAM_BYTES_MAX,
        stream_decoding_work_maximum_length=4 * PDF_STREAM_BYTES_MAX,
        stream_parsing_work_maximum_count=PDF_OPERANDS_MAX,
        page_tree_maximum_entries=PDF_PAGES_MAX * 20,
        page_tree_maximum_page_entries=PDF_PAGES_MAX * 400,
        xform_maximum_invocations_per_extraction=PDF_FORMS_MAX,
    ):
        try:
            reader = PdfReader(io.BytesIO(data), xref_stream_maximum_entries=PDF_OBJECTS_MAX)
            if reader.is_encrypted and not reader.decrypt(""):
                out.damaged("encrypted with a password")
                return
            _properties(reader, out)
            _pages(reader, out, budget)
        except PyPdfError as err:
            out.damaged(f"damaged: reading stopped with {type(err).__name__}")


def _properties(reader: PdfReader, out: Output) -> None:
    """Add title, author and whatever else a program left there."""
    found: dict[Any, Any] = reader.metadata or {}  # asked by key, it follows references
    lines = [assignment(str(key).lstrip("/")[:NAME_CHARS_MAX], _said(found[key])) for key in found]
    out.add("".join(lines), "properties")


def _said(value: object) -> str:
    """A property as text. One that holds others says what they say, less references, whose text is an address."""
    if isinstance(value, dict | list):
        return " ".join(map(_said, value.values() if isinstance(value, dict) else value))
    return "" if isinstance(value, IndirectObject) else str(value)


def _pages(reader: PdfReader, out: Output, budget: Budget) -> None:
    """Add the text of each page; one that is damaged does not keep the others from being read."""
    for number, page in enumerate(reader.pages, 1):
        if number > PDF_PAGES_MAX:
            out.stop()
        try:
            text = page_text(page, budget)
        except Exception as err:
            # Broad as in `extract`: fonts and encodings fail in every way there is.
            out.damaged(f"a page is damaged: reading stopped with {type(err).__name__}")
            continue
        out.add(text, f"page {number}")
