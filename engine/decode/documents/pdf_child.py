"""The child process that reads PDFs with PDFium. No other process imports this module; `pdf.py` says why."""

from __future__ import annotations

import ctypes
import json
import math
import os
import re
import resource
import select
import signal
import struct
import threading
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import pypdfium2_raw as pdfium

from gossip.engine.decode.documents.pdf_keys import split_keys
from gossip.engine.decode.documents.pdf_layout import Box, Fragment, Tables, unwrapped
from gossip.engine.decode.documents.pdf_parts import other_parts
from gossip.engine.decode.documents.pdf_records import DATA_BYTES_MAX, Kind, Record, receive, send

_PAGE_WORK = 100
"""The cost of an empty page, in characters."""
_WALL_FACTOR = 60
"""A child that hangs without using the processor is ended after this many times its CPU time."""

_WATCHER_STACK_BYTES = 256 * 1024
"""A thread's stack counts against the limit on memory."""

_RECT = struct.Struct("4f")
_HYPHEN = "\ufffe"
"""PDFium puts this in place of a hyphen at the end of a line, and leaves out the line break."""
_PIECE = re.compile(r"[^\s\ufffe]++\ufffe?")


def serve() -> None:
    """Answer each document on standard input with records on standard output, until the input is closed."""
    # The parent decides what these signals mean, and a core file would hold the document's secrets.
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.SIG_IGN)
    for number in (signal.SIGPROF, signal.SIGALRM):
        signal.signal(number, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_SETMASK, ())
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    threading.stack_size(_WATCHER_STACK_BYTES)
    threading.Thread(target=_exit_with_parent, daemon=True).start()
    # Without the system's fonts, the positions of text are the same on every machine.
    no_folders = (ctypes.POINTER(ctypes.c_char) * 1)()
    pdfium.FPDF_InitLibraryWithConfig(pdfium.FPDF_LIBRARY_CONFIG(version=2, m_pUserFontPaths=no_folders))
    with open(0, "rb", buffering=0) as requests, open(1, "wb", buffering=0) as answers:
        while (request := receive(requests)) is not None:
            work, seconds, memory = json.loads(request.label)
            with suppress(ValueError, OSError):  # A lower limit is in force already.
                resource.setrlimit(resource.RLIMIT_DATA, (memory, memory))
            _set_timers(seconds)
            for record in _guarded(request.data, work):
                send(answers, record._replace(data=record.data[:DATA_BYTES_MAX]))
                if len(record.data) > DATA_BYTES_MAX:
                    send(answers, Record(Kind.CUT))
            _set_timers(0)
            del request
            send(answers, Record(Kind.END))


def _exit_with_parent() -> None:
    """End this process when its input is closed, even while PDFium is busy. The parent may have been killed."""
    watched = select.poll()
    watched.register(0, select.POLLHUP)
    watched.poll()
    os._exit(0)


def _set_timers(seconds: float) -> None:
    """Have the system kill this process after `seconds` of CPU time, or never if that is 0."""
    signal.setitimer(signal.ITIMER_PROF, seconds)
    signal.setitimer(signal.ITIMER_REAL, seconds * _WALL_FACTOR)


def _guarded(data: bytes, work: int) -> Iterator[Record]:
    try:
        yield from _document(data, work)
    except MemoryError:
        yield Record(Kind.CUT)
    except Exception as err:
        # As broad as in `extract`, and only the class is reported for the same reason.
        yield Record(Kind.DAMAGED, f"damaged: reading stopped with {type(err).__name__}")


def _document(data: bytes, work: int) -> Iterator[Record]:
    document = pdfium.FPDF_LoadMemDocument64(data, len(data), None)
    if not document:
        yield {
            pdfium.FPDF_ERR_PASSWORD: Record(Kind.ENCRYPTED, "encrypted with a password"),
            pdfium.FPDF_ERR_SECURITY: Record(Kind.ENCRYPTED, "encrypted with a certificate or in an unknown way"),
        }.get(pdfium.FPDF_GetLastError(), Record(Kind.DAMAGED, "the structure of the PDF is damaged"))
        return
    try:
        if not pdfium.FPDF_DocumentHasValidCrossReferenceTable(document) and data.rfind(b"%%EO") < data.rfind(b" obj"):
            yield Record(Kind.DAMAGED, "the PDF is cut short")
        yield from _pages(document, work)
        copy = _plain_copy(document)
    finally:
        pdfium.FPDF_CloseDocument(document)
    yield from other_parts(copy, work) if copy else [Record(Kind.DAMAGED, "the objects of the PDF are damaged")]


def _plain_copy(document: Any) -> bytes:
    """Return the document as PDFium saves it: decrypted, without object streams and with one cross-reference table."""
    pieces: list[bytes] = []

    def write(_writer: object, address: int, size: int) -> int:
        pieces.append(ctypes.string_at(address, size))
        return 1

    writer = pdfium.FPDF_FILEWRITE(version=1)
    writer.WriteBlock = type(writer.WriteBlock)(write)
    return b"".join(pieces) if pdfium.FPDF_SaveAsCopy(document, writer, pdfium.FPDF_REMOVE_SECURITY) else b""


def _pages(document: Any, work: int) -> Iterator[Record]:
    """Yield the text of each page, then split keys and the tables. A damaged page does not hide the others."""
    tables = Tables()
    texts: dict[int, str] = {}
    for number in range(1, pdfium.FPDF_GetPageCount(document) + 1):
        if work < 0:
            yield Record(Kind.CUT)
            break
        page = pdfium.FPDF_LoadPage(document, number - 1)
        chars = pdfium.FPDFText_LoadPage(page) if page else None
        work -= _PAGE_WORK
        try:
            if not chars:
                yield Record(Kind.DAMAGED, "a page is damaged")
                continue
            turns = _turns(chars)
            if -turns % 4 != pdfium.FPDFPage_GetRotation(page):
                # PDFium orders the text as the page is displayed.
                pdfium.FPDFText_ClosePage(chars)
                pdfium.FPDFPage_SetRotation(page, -turns % 4)
                chars = pdfium.FPDFText_LoadPage(page)
            text = _text(chars)
            work -= len(text) + pdfium.FPDFPage_CountObjects(page)
            texts[number] = text.replace("\r\n", "\n").replace(_HYPHEN, "-")
            yield Record(Kind.TEXT, f"page {number}", _utf8(texts[number]))
            fragments = _Geometry(chars, turns).fragments(text)
            tables.add_page(number, fragments)
            if joined := unwrapped(fragments):
                yield Record(Kind.TEXT, f"page {number}", _utf8(joined))
        finally:
            pdfium.FPDFText_ClosePage(chars)
            pdfium.FPDF_ClosePage(page)
    for number, key in split_keys(texts):
        yield Record(Kind.TEXT, f"page {number}", _utf8(key))
    for table in tables.finished():
        yield Record(Kind.TABLE, "", _utf8(json.dumps(table, ensure_ascii=False)))


def _turns(chars: Any) -> int:
    """Return the number of clockwise quarter turns by which most of a page's text is rotated."""
    count = pdfium.FPDFText_CountChars(chars)
    drawn = (at for at in range(0, count, count // 25 + 1) if pdfium.FPDFText_IsGenerated(chars, at) == 0)
    turns = [round(pdfium.FPDFText_GetCharAngle(chars, at) / (math.pi / 2)) % 4 for at in drawn]
    return max(range(4), key=turns.count)


def _text(chars: Any) -> str:
    """Return the text of a page, with one character for each of PDFium's, so that offsets are its indexes."""
    count = max(0, pdfium.FPDFText_CountChars(chars))
    units = (ctypes.c_ushort * (2 * count + 1))()
    written = pdfium.FPDFText_GetText(chars, 0, count, units) - 1
    text = ctypes.string_at(units, 2 * max(0, written)).decode("utf-16-le", "replace")
    if written == count == len(text):
        return text
    # PDFium has left out characters without a meaning, or some take two units. Asking for each is slower.
    codes = (pdfium.FPDFText_GetUnicode(chars, index) for index in range(count))
    return "".join(_HYPHEN if code == 2 else chr(code) if code < 0x110000 else "\ufffd" for code in codes)


def _utf8(text: str) -> bytes:
    text = text.replace(_HYPHEN, "-").replace("\0", "")
    return text.encode("utf-16-le", "surrogatepass").decode("utf-16-le", "replace").encode()


class _Geometry:
    """The positions of a page's characters, turned so that the text runs from left to right."""

    def __init__(self, chars: Any, turns: int) -> None:
        self._chars = chars
        self._rect = pdfium.FS_RECTF()
        self._address = ctypes.pointer(self._rect)
        self._turns = turns

    def fragments(self, text: str) -> list[Fragment]:
        """Split the text at the ends of lines, and at gaps that may lie between the cells of a table."""
        spans = [found.span() for found in _PIECE.finditer(text)]
        if not spans:
            return []
        found = []
        begin, stop = spans[0]
        first, last, sure = self._box(begin), self._box(stop - 1), True
        for start, end in spans[1:]:
            box = self._box(start)
            apart = self._apart(last, box, stop, start)
            if apart is not None:
                found.append(Fragment(text[begin:stop], first.joined(last), sure))
                begin, first, sure = start, box if apart else self._from_origin(start, box), apart
            stop, last = end, self._box(end - 1)
        found.append(Fragment(text[begin:stop], first.joined(last), sure))
        return found

    def _apart(self, before: Box, after: Box, stop: int, start: int) -> bool | None:
        """Return True if two words belong to different fragments, False if they may, and None if they do not."""
        height, gap = before.bottom - before.top, after.left - before.right
        if gap > height or not before.top <= (after.top + after.bottom) / 2 <= before.bottom or gap < -height:
            return True
        if start - stop > 1:
            return False
        # Programs draw each cell by itself, without a space between. PDFium then generates one.
        if pdfium.FPDFText_IsGenerated(self._chars, stop) == 1:
            return False if gap > 0.6 * height or self._object(stop - 1) != self._object(start) else None
        return False if gap > 0.65 * height else None

    def _from_origin(self, index: int, box: Box) -> Box:
        """Return the box of a character without what it draws left of its origin, as a `j` does."""
        x, y = ctypes.c_double(), ctypes.c_double()
        pdfium.FPDFText_GetCharOrigin(self._chars, index, x, y)
        return box._replace(left=(x.value, -y.value, -x.value, y.value)[self._turns])

    def _object(self, index: int) -> bytes:
        """Return the address of the text object that draws a character."""
        return bytes(pdfium.FPDFText_GetTextObject(self._chars, index))

    def _box(self, index: int) -> Box:
        pdfium.FPDFText_GetLooseCharBox(self._chars, index, self._address)
        left, top, right, bottom = _RECT.unpack(self._rect)
        if self._turns == 0:
            return Box(left, -top, right, -bottom)
        if self._turns == 1:
            return Box(-top, -right, -bottom, -left)
        if self._turns == 2:
            return Box(-right, bottom, -left, top)
        return Box(bottom, left, top, right)
