"""The write-ahead log (`-wal`) and the rollback journal (`-journal`) of a SQLite database.

Both hold copies of some of the database's pages, often in several versions. Every version is read, whether it was
committed or not, and a row that is the same in several is added once. The names of tables and columns are known only
if the file holds the pages of the schema.
"""

from __future__ import annotations

import struct
from bisect import bisect_right
from typing import NamedTuple

from gossip.engine.decode.documents.parts import Output, printable_runs
from gossip.engine.decode.documents.sqlite import (
    INDEX_INTERIOR,
    INDEX_LEAF,
    TABLE_INTERIOR,
    TABLE_LEAF,
    UNKNOWN,
    Reader,
)
from gossip.engine.decode.documents.sqlite_pages import HEADER_BYTES, MAGIC, Pages, is_page_size

_LOG_MAGICS = (b"\x37\x7f\x06\x82", b"\x37\x7f\x06\x83")
_LOG_HEADER_BYTES, _FRAME_HEADER_BYTES = 32, 24
_JOURNAL_MAGIC = bytes.fromhex("d9d505f920a163d7")
_JOURNAL_HEADER = struct.Struct(">8xI8xII")
"""The number of records, the size of a sector and the size of a page."""


class _Copy(NamedTuple):
    """One version of a page."""

    number: int
    start: int
    commits: bool
    """Whether it is the last page of a transaction."""


def extract_wal(data: bytes, out: Output, _name: str) -> None:
    """Add the rows of all pages in a write-ahead log or a rollback journal, as `extract_sqlite` does."""
    page_bytes, copies = _frames(data) if data.startswith(_LOG_MAGICS) else _records(data)
    if not page_bytes:
        # SQLite itself overwrites the header of a journal with zeros when a transaction ends.
        if any(data[: _JOURNAL_HEADER.size]):
            out.damaged("the header of the log is damaged")
        out.add(printable_runs(data), "remains")
        return
    pages = _Copies(data, page_bytes, copies)
    reader = Reader(pages, out)
    reader.tables()
    others = []
    for page in range(pages.count, 0, -1):
        number, kind = pages.copies[page - 1].number, pages.kind(page)
        table = reader.owners.get(number, UNKNOWN)
        if kind not in {TABLE_LEAF, INDEX_LEAF, INDEX_INTERIOR}:
            others += [page] if kind != TABLE_INTERIOR else []
        elif number in reader.owners and page == pages.find(number):
            continue
        elif kind == TABLE_LEAF or table is not None:
            # A page that belongs to an index now may have belonged to a table before.
            reader.rows(page, table or UNKNOWN)
    out.unnamed_columns = reader.unnamed_columns
    for page in others:
        if page not in pages.followed:
            out.add(reader.runs(*pages.span(page)), "remains", *pages.span(page))
    # A row whose overflow pages are in the database, or a frame that is half written, is no damage.
    if pages.spent:
        out.cut()


def _frames(data: bytes) -> tuple[int, list[_Copy]]:
    """Return the page size of a write-ahead log, or 0 if it is invalid, and its pages from oldest to newest."""
    size = int.from_bytes(data[8:12], "big")
    if not is_page_size(size):
        return 0, []
    current: list[_Copy] = []
    earlier: list[_Copy] = []
    for at in range(_LOG_HEADER_BYTES, len(data) - _FRAME_HEADER_BYTES, _FRAME_HEADER_BYTES + size):
        number, commit, salt = struct.unpack_from(">II8s", data, at)
        # After a checkpoint the log is overwritten from its start, with another salt. Older frames stay behind.
        valid = salt == data[16:24] and at + _FRAME_HEADER_BYTES + size <= len(data)
        (current if valid else earlier).append(_Copy(number, at + _FRAME_HEADER_BYTES, commit != 0))
    return size, earlier + current


def _records(data: bytes) -> tuple[int, list[_Copy]]:
    """Return the page size of a rollback journal, or 0 if it is invalid, and its pages."""
    _, sector, size = _JOURNAL_HEADER.unpack_from(data.ljust(_JOURNAL_HEADER.size, b"\0"))
    if not is_page_size(size) or not 32 <= sector <= 65_536:
        return 0, []
    found = []
    at = 0
    while at + sector < len(data):
        # A segment gets its magic number and its count only when it is flushed to disk. Until then it is the last.
        count = _JOURNAL_HEADER.unpack_from(data, at)[0] if data.startswith(_JOURNAL_MAGIC, at) else 0
        starts = range(at + sector, len(data) - 4, size + 8)[: count or None]
        found += [_Copy(int.from_bytes(data[start : start + 4], "big"), start + 4, commits=False) for start in starts]
        at = -(-(at + sector + len(starts) * (size + 8)) // sector) * sector
    return size, found


class _Copies(Pages):
    """The pages of a log. They are addressed by their position in `copies`, counted from 1."""

    def __init__(self, data: bytes, page_bytes: int, copies: list[_Copy]) -> None:
        starts = (copy.start for copy in reversed(copies) if copy.number == 1 and data.startswith(MAGIC, copy.start))
        first = next(starts, None)
        super().__init__(data, page_bytes, b"" if first is None else data[first : first + HEADER_BYTES])
        self.copies = copies
        self.count = len(copies)
        self.highest = 0xFFFF_FFFF
        self._versions: dict[int, list[int]] = {}
        self._commits = [page for page, copy in enumerate(copies, 1) if copy.commits] + [len(copies) + 1]
        self._read: set[bytes] = set()
        for page, copy in enumerate(copies, 1):
            self._versions.setdefault(copy.number, []).append(page)
        if first is None:
            self.charset = ""

    def span(self, number: int) -> tuple[int, int]:
        start = self.copies[number - 1].start
        return start, min(start + self._page_bytes, len(self.data))

    def header_at(self, number: int) -> int:
        copy = self.copies[number - 1]
        return copy.start + (HEADER_BYTES if copy.number == 1 else 0)

    def find(self, number: int, referrer: int = 0) -> int:
        versions = self._versions.get(number, [])
        moment = self._commits[bisect_right(self._commits, referrer - 1)] if referrer else self.count
        index = bisect_right(versions, moment)
        return versions[index - 1] if index else 0

    def is_new(self, content: bytes) -> bool:
        known = content in self._read
        self._read.add(content)
        return not known
