"""Text of PDF documents, extracted by pypdf with a bound on the work.

A file can keep its reader busy for hours, with forms that draw each other, or long streams or fonts that every page
uses. A timeout would stop at a different point on each machine, so steps are counted instead, in two ways. The cost of
a page's content is computed from its bytes and charged in advance. The cost of objects and fonts cannot be (twenty
bytes may stand for 65,536 characters), so for those each function call is a step. Tracing calls makes the reader three
times slower, but most of its time goes to content and to fonts that it has built before, which are not traced.
"""

from __future__ import annotations

import io
import logging
import sys
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Self

from pypdf import PageObject, PdfReader, apply_configuration
from pypdf.errors import PyPdfError
from pypdf.generic import ContentStream, DictionaryObject, IndirectObject, NameObject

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

if TYPE_CHECKING:
    from collections.abc import Iterator

_SEPARATORS = b"\0\t\n\f\r ()<>[]{}/%'\""
"""Every operand or operator, or its neighbour, has one of these bytes, so counting them estimates the tokens."""
_TEXT_MARKS = b"(<T'\""
"""The first bytes of strings and text operators, which cost more than numbers and lines."""
_STEPS_PER_TEXT_MARK = 5
_BYTES_PER_STEP = 4
"""Strings and comments are read byte by byte."""
_INFLATED_BYTES_PER_STEP = 64
"""Content without text is inflated and searched, but not parsed."""


class SpentError(BaseException):
    """The budget is exhausted. Not an Exception, because pypdf catches many of those and continues."""


class Budget:
    """A context manager that limits the steps of this thread. Raises SpentError when they run out."""

    def __init__(self, steps: int) -> None:
        self._left = steps
        self._before = sys.gettrace()
        self._fonts: dict[int, tuple[object, list[int]]] = {}
        """By `id`: the font (kept alive so that its id is not reused) and the steps of each traced build."""

    def spend(self, steps: int) -> None:
        """Charge steps for work that is not traced."""
        self._left -= steps
        if self._left < 0:
            self.trace(calls=False)
            raise SpentError

    def trace(self, *, calls: bool) -> None:
        """Turn the counting of calls on or off. It stays off once the budget is spent, so that clean-up can run."""
        sys.settrace(self._count if calls and self._left >= 0 else self._before)

    @contextmanager
    def making(self, font: object) -> Iterator[None]:
        """Charge for building a font, which pypdf does for every page. The first build also parses the font's objects.
        Later builds all cost the same as the second, so they are charged that much and not traced.
        """
        _, took = self._fonts.setdefault(id(font), (font, []))
        if len(took) < 2:
            left = self._left
            yield
            took.append(left - self._left)
        else:
            self.spend(took[-1])
            self.trace(calls=False)
            yield
            self.trace(calls=True)

    def _count(self, _frame: object, _event: str, _argument: object) -> None:
        self._left -= 1
        if self._left < 0:
            raise SpentError

    def __enter__(self) -> Self:
        self.trace(calls=True)
        return self

    def __exit__(self, *_error: object) -> None:
        self.trace(calls=False)


def page_text(page: PageObject, budget: Budget) -> str:
    """Return `page.extract_text()`, charging the work to `budget`."""
    try:
        return _Page(page, budget).extract_text()
    finally:
        budget.trace(calls=True)


class _Page(PageObject):
    """A page whose content streams, and those of its forms, are wrapped in `_Content`. If pypdf reached content in
    another way, that work would be traced: slow, but still bounded.
    """

    def __init__(self, page: PageObject, budget: Budget) -> None:
        super().__init__(page.pdf)
        self.update(page)
        self._budget = budget
        _count_fonts(self, budget)

    def __getitem__(self, key: Any) -> Any:
        value = super().__getitem__(key)
        return _Content(value, self.pdf, self._budget) if key == "/Contents" else value

    def extract_xform_text(self, xform: Any, *args: Any, **kwargs: Any) -> str:
        """Return the text of a form XObject (a reusable drawing)."""
        content: Any = _Content(xform, self.pdf, self._budget)
        self._budget.spend(len(xform))
        content.update(xform)  # its resources: fonts and nested forms
        _count_fonts(content, self._budget)
        return super().extract_xform_text(content, *args, **kwargs)


def _count_fonts(owner: Any, budget: Budget) -> None:
    """Wrap the fonts of a page or form in `_Fonts`. Other pages may share the same resources."""
    resources = owner["/Resources"] if "/Resources" in owner else None  # noqa: SIM401 - `get` follows no reference
    if isinstance(resources, DictionaryObject) and "/Font" in resources:
        fonts = resources["/Font"]
        if type(fonts) is DictionaryObject:
            budget.spend(len(fonts))
            resources[NameObject("/Font")] = _Fonts(fonts, budget)


class _Fonts(DictionaryObject):
    """Fonts by name. pypdf builds each font before it takes the next name, so iteration can meter the builds."""

    def __init__(self, fonts: DictionaryObject, budget: Budget) -> None:
        super().__init__(fonts)
        self._budget = budget

    def __iter__(self) -> Iterator[Any]:
        for name in super().__iter__():
            with self._budget.making(self[name]):
                yield name


class _Content(ContentStream):
    """A content stream that is charged by its bytes, then parsed and executed without tracing."""

    def __init__(self, stream: Any, pdf: Any, budget: Budget) -> None:
        super().__init__(stream, pdf, "bytes")
        budget.spend(len(self.get_data()) // _INFLATED_BYTES_PER_STEP)
        self._budget = budget

    @property  # type: ignore[misc]
    def operations(self) -> Iterator[tuple[Any, bytes]]:  # type: ignore[override]
        """Yield the operations lazily, so that tracing can be turned on for just those that draw an XObject."""
        self._budget.spend(_steps(self.get_data()))
        self._budget.trace(calls=False)
        for operation in super().operations:
            if operation[1] == b"Do":  # leads to other objects, and to their fonts
                self._budget.trace(calls=True)
                yield operation
                self._budget.trace(calls=False)
            else:
                yield operation


def _steps(content: bytes) -> int:
    """Return the cost of a content stream in steps. At most PDF_OPERANDS_MAX of its tokens are parsed."""
    separators, text_marks = (
        min(len(content) - len(content.translate(None, counted)), PDF_OPERANDS_MAX)
        for counted in (_SEPARATORS, _TEXT_MARKS)
    )
    return separators + text_marks * _STEPS_PER_TEXT_MARK + len(content) // _BYTES_PER_STEP


def extract_pdf(data: bytes, out: Output, _name: str) -> None:
    """Add a part per page with text (`page 2`) and one for the properties. Each part spans the whole document.

    Documents encrypted with an empty password, as many with usage restrictions are, are read.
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
    # pypdf logs damage in messages that quote the document.
    logging.getLogger("pypdf").setLevel(logging.CRITICAL + 1)
    # Images hold no text, and pypdf would start an external program to decode JBIG2.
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
    """Add the title, the author and all other document properties."""
    found: dict[Any, Any] = reader.metadata or {}  # indexing by key follows references
    lines = [assignment(str(key).lstrip("/")[:NAME_CHARS_MAX], _as_text(found[key])) for key in found]
    out.add("".join(lines), "properties")


def _as_text(value: object) -> str:
    """Return a property as text. Containers are flattened; references are dropped, as they print as addresses."""
    if isinstance(value, dict | list):
        return " ".join(map(_as_text, value.values() if isinstance(value, dict) else value))
    return "" if isinstance(value, IndirectObject) else str(value)


def _pages(reader: PdfReader, out: Output, budget: Budget) -> None:
    """Add the text of each page; one that is damaged does not keep the others from being read."""
    for number, page in enumerate(reader.pages, 1):
        if number > PDF_PAGES_MAX:
            out.stop()
        try:
            text = page_text(page, budget)
        except Exception as err:
            # As broad as in `extract`: fonts and encodings can raise any kind of exception.
            out.damaged(f"a page is damaged: reading stopped with {type(err).__name__}")
            continue
        out.add(text, f"page {number}")
