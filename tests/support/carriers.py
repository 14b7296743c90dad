"""Builders of PDFs, mails and SQLite databases that hold given text, tables and files."""

from __future__ import annotations

import itertools
import sqlite3
import tempfile
from collections.abc import Mapping, Sequence
from contextlib import closing
from email.message import EmailMessage
from pathlib import Path

from tests.support import documents

ROWS_PER_PAGE = 40
Placed = tuple[float, float, str]
"""Text with the distance of its baseline's start from the left and top edges of the page."""


def pdf_string(text: str) -> bytes:
    """A text string of a PDF."""
    return b"<feff%s>" % text.encode("utf-16-be").hex().encode()


def pdf_content(texts: Sequence[Placed]) -> bytes:
    """A content stream that draws each text by itself. In Courier of 10 points, a character is 6 points wide."""
    draw = b"BT /F1 10 Tf %.1f %.1f Td <%s> Tj ET\n"
    return b"".join(draw % (x, 792 - y, text.encode("cp1252").hex().encode()) for x, y, text in texts)


def pdf_of(contents: Sequence[bytes], catalog: bytes = b"", page: bytes = b"", extra=None) -> bytes:
    """A PDF with a page for each content stream. `catalog` and `page` are more entries of the catalog and the last
    page, and `extra` holds more objects, numbered from 7 to 99.
    """
    numbers = range(100, 100 + 2 * len(contents), 2)
    objects = {
        1: b"<< /Type /Catalog /Pages 2 0 R %s >>" % catalog,
        2: b"<< /Type /Pages /Count %d /Kids [%s] >>" % (len(numbers), b" ".join(b"%d 0 R" % n for n in numbers)),
        5: b"<< /Type /Font /Subtype /Type1 /BaseFont /Courier /Encoding /WinAnsiEncoding >>",
        6: b"<< >>",
    }
    shared = b"/Type /Page /Parent 2 0 R /MediaBox [0 0 612 792] /Resources << /Font << /F1 5 0 R >> >>"
    for number, content in zip(numbers, contents, strict=True):
        objects[number] = b"<< %s /Contents %d 0 R %s >>" % (shared, number + 1, page if number == numbers[-1] else b"")
        objects[number + 1] = documents.pdf_stream(content)
    return documents.pdf(content=b"", extra=objects | (extra or {}))


def pdf_document(
    pages: Sequence[Sequence[str]] = (),
    table: Sequence[Sequence[str]] = (),
    attachments: Mapping[str, bytes] | None = None,
    fields: Mapping[str, str] | None = None,
) -> bytes:
    """A PDF with pages of lines, then the pages of a table, and with attached files and filled-in form fields."""
    placed = [[(40, 40 + 14 * n, line) for n, line in enumerate(lines)] for lines in pages]
    widths = [6 * max(map(len, column)) + 12 for column in itertools.zip_longest(*table, fillvalue="")]
    lefts = list(itertools.accumulate(widths, initial=40))
    for first in range(0, len(table), ROWS_PER_PAGE):
        rows = enumerate(table[first : first + ROWS_PER_PAGE])
        placed.append([(lefts[at], 40 + 18 * n, cell) for n, row in rows for at, cell in enumerate(row) if cell])
    extra = {7 + n: documents.pdf_stream(data) for n, data in enumerate((attachments or {}).values())}
    files = b"".join(
        b"%s << /UF %s /EF << /F %d 0 R >> >> " % (pdf_string(name), pdf_string(name), 7 + n)
        for n, name in enumerate(attachments or {})
    )
    form = b"".join(b"<< /FT /Tx /T %s /V %s >>" % (pdf_string(k), pdf_string(v)) for k, v in (fields or {}).items())
    catalog = b"/Names << /EmbeddedFiles << /Names [%s] >> >> /AcroForm << /Fields [%s] >>" % (files, form)
    return pdf_of([pdf_content(texts) for texts in placed or [[]]], catalog, extra=extra)


def mail_with(attachments: Mapping[str, bytes], body: str = "") -> bytes:
    """A mail with a text body and files attached in base64."""
    mail = EmailMessage()
    mail["From"], mail["To"], mail["Subject"] = "ada@example.org", "bo@example.org", "Access"
    mail.set_content(body)
    for name, data in attachments.items():
        mail.add_attachment(data, maintype="application", subtype="octet-stream", filename=name)
    if attachments:
        mail.set_boundary("next-part")
    return bytes(mail)


def _statements(rows, columns, table) -> list[tuple[str, tuple[object, ...]]]:
    names = ", ".join(f'"{name}"' for name in columns)
    insert = f'INSERT INTO "{table}" VALUES ({", ".join("?" * len(columns))})'
    return [(f'CREATE TABLE "{table}" ({names})', ()), *((insert, tuple(row)) for row in rows)]


def database(rows: Sequence[Sequence[object]], columns: Sequence[str] = ("name", "value"), table="items") -> bytes:
    """A SQLite database with one table. Values that are bytes become BLOBs."""
    return documents.sqlite(_statements(rows, columns, table))


def side_file(statements: Sequence[tuple[str, tuple[object, ...]]], suffix: str) -> bytes:
    """The file that lies beside an open database after `statements`: its `-wal` or its `-journal`."""
    with tempfile.TemporaryDirectory() as folder, closing(sqlite3.connect(f"{folder}/a", isolation_level=None)) as db:
        db.execute("PRAGMA synchronous = OFF")
        for sql, values in statements:
            db.execute(sql, values).fetchall()
        return Path(f"{folder}/a{suffix}").read_bytes()


def write_ahead_log(
    rows: Sequence[Sequence[object]], columns: Sequence[str] = ("name", "value"), table="items"
) -> bytes:
    """The `-wal` file of a database like that of `database`. Its salts and checksums differ from call to call."""
    return side_file([("PRAGMA journal_mode = WAL", ()), *_statements(rows, columns, table)], "-wal")
