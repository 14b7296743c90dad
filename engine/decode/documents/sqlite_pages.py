"""The SQLite file format: pages, cells and records. Every offset and length is checked against the actual bytes."""

from __future__ import annotations

from collections.abc import Iterator

COLUMNS_MAX = 2000
"""Columns of a row: the limit of SQLite itself."""

Value = bytes | bytearray | int | None
"""A column value: text as UTF-8 bytes, a BLOB as a bytearray, an integer, or None for NULL and floats."""

MAGIC = b"SQLite format 3\0"
HEADER_BYTES = 100
_CHARSETS = {2: "utf-16-le", 3: "utf-16-be"}
_POINTERS_AT = {2: 12, 5: 12, 10: 8, 13: 8}
"""Bytes of a page's header, by its kind: 2 and 5 are inner pages of indexes and tables, 10 and 13 their leaves."""

_INTEGER_BYTES = {1: 1, 2: 2, 3: 3, 4: 4, 5: 6, 6: 8, 7: 8}
_CARVE_OFFSETS = range(3, 12)
"""Possible offsets of the column types in a deleted row. Deletion overwrites the first four bytes, and the row length,
rowid and header length before the types take three bytes or more.
"""


class Pages:
    """A database as numbered pages."""

    def __init__(self, data: bytes, page_bytes: int, header: bytes) -> None:
        self.data = data
        self.damaged = False
        self.charset = _CHARSETS.get(int.from_bytes(header[56:60], "big"), "utf-8")
        """The encoding of text, or an empty string if it has to be guessed for each value."""
        self.count = -(-len(data) // page_bytes)
        self.highest = self.count
        """The highest page number to which a page may refer."""
        self.followed: set[int] = set()
        """The overflow pages visited so far. They hold the rest of a long row."""
        self._page_bytes = page_bytes
        self._usable = page_bytes - sum(header[20:21])
        # In a valid file rows do not overlap, so their total size is capped by the size of the file.
        # The factor allows for a log, where versions of a row may share their overflow pages.
        self._room = 2 * len(data)

    @staticmethod
    def of(data: bytes) -> Pages | None:
        """Return the pages of a file, or None if its header is invalid."""
        if len(data) < HEADER_BYTES or not data.startswith(MAGIC):
            return None
        size = int.from_bytes(data[16:18], "big")
        size = 65_536 if size == 1 else size
        return Pages(data, size, data[:HEADER_BYTES]) if is_page_size(size) and size - data[20] >= 480 else None

    def find(self, number: int, referrer: int = 0) -> int:
        """Return the page that `referrer` means by a page number, or 0 if the file does not hold it."""
        return number if 1 <= number <= self.count else 0

    def is_new(self, content: bytes) -> bool:
        """Whether a row or a run of text is yet to be read. Only a log holds the same one several times."""
        return True

    @property
    def spent(self) -> bool:
        """Whether rows were left unread because together they are larger than the file."""
        return self._room < 0

    def span(self, number: int) -> tuple[int, int]:
        """Half-open span of page `number`, counted from 1, in the file."""
        start = (number - 1) * self._page_bytes
        return start, min(start + self._page_bytes, len(self.data))

    def header_at(self, number: int) -> int:
        """Return the offset of a page's header. On the first page it follows the file header."""
        return HEADER_BYTES if number == 1 else (number - 1) * self._page_bytes

    def kind(self, number: int) -> int:
        """Kind of a page, as its first byte says."""
        at = self.header_at(number)
        return self.data[at] if at < len(self.data) else 0

    def u16(self, at: int) -> int:
        """Number in two bytes at a position."""
        return int.from_bytes(self.data[at : at + 2], "big")

    def u32(self, at: int) -> int:
        """Number in four bytes at a position."""
        return int.from_bytes(self.data[at : at + 4], "big")

    def cells(self, number: int) -> list[int]:
        """Positions of the cells of a page, in the file."""
        kind, header = self.kind(number), self.header_at(number)
        if kind not in _POINTERS_AT:
            return []
        start, end = self.span(number)
        first = header + _POINTERS_AT[kind]
        count = self.u16(header + 3)
        fits = min(count, max(0, end - first) // 2)
        self.damaged |= fits < count
        found = [start + self.u16(first + 2 * index) for index in range(fits)]
        kept = [at for at in found if first <= at < end]
        self.damaged |= len(kept) < len(found)
        return kept

    def children(self, number: int) -> list[int]:
        """Pages below an inner page."""
        return [*(self.u32(at) for at in self.cells(number)), self.u32(self.header_at(number) + 8)]

    def cell(self, kind: int, at: int) -> tuple[int, int, int]:
        """Length of a cell's payload, where the payload begins, and how much of it is on the page."""
        if kind == 2:
            at += 4
        length, at = varint(self.data, at)
        if kind == 13:
            _, at = varint(self.data, at)
        usable = self._usable
        largest = usable - 35 if kind == 13 else (usable - 12) * 64 // 255 - 23
        if length <= largest:
            return length, at, length
        least = (usable - 12) * 32 // 255 - 23
        local = least + (length - least) % (usable - 4)
        return length, at, local if local <= largest else least

    def payloads(self, number: int) -> Iterator[tuple[int | None, bytes]]:
        """Yield the rowid, if there is one, and the record of each row of a page, joined with its overflow pages. A
        damaged record yields its readable part.
        """
        kind = self.kind(number)
        _, end = self.span(number)
        for position in self.cells(number):
            if self.spent:
                return
            length, at, local = self.cell(kind, position)
            piece = self.data[at : min(at + local, end)]
            overflow = self.find(self.u32(at + local), number) if length > local else 0
            if not self.is_new(b"%d %s" % (overflow, self.data[position:at] + piece)):
                self._room -= len(piece)
                continue
            if overflow:
                piece = b"".join([piece, *self._overflow(overflow, length - local, number)])
            self._room -= len(piece)
            self.damaged |= len(piece) < length or self.spent
            yield varint(self.data, varint(self.data, position)[1])[0] if kind == 13 else None, piece

    def _overflow(self, number: int, left: int, referrer: int) -> Iterator[bytes]:
        """Yield the overflow pieces of a long record, from page `number` on."""
        room = self._room
        while left > 0 and number and room > 0:
            self.followed.add(number)
            start, end = self.span(number)
            piece = self.data[start + 4 : min(start + 4 + left, start + self._usable, end)]
            left -= len(piece)
            # Add one, so that a cycle of truncated pages with empty pieces still ends.
            room -= len(piece) + 1
            yield piece
            number = self.find(self.u32(start), referrer)


def is_page_size(size: int) -> bool:
    """Whether SQLite allows pages of this size."""
    return 512 <= size <= 65_536 and size & (size - 1) == 0


def varint(data: bytes, at: int, end: int | None = None) -> tuple[int, int]:
    """A number of one to nine bytes and the position after it; zero at the end of the data."""
    value = 0
    stop = len(data) if end is None else end
    for index in range(9):
        if at >= stop:
            return 0, at
        byte = data[at]
        at += 1
        if index == 8:
            return value << 8 | byte, at
        value = value << 7 | byte & 0x7F
        if byte < 0x80:
            break
    return value, at


def values(record: bytes, charset: str) -> tuple[Value, ...]:
    """Return the column values of a record; fewer if it is truncated."""
    header_bytes, at = varint(record, 0)
    stop = min(header_bytes, len(record))
    found: list[Value] = []
    position = header_bytes
    while at < stop and len(found) < COLUMNS_MAX:
        kind, at = varint(record, at, stop)
        value, position = _value(record, position, kind, charset)
        found.append(value)
    return tuple(found)


def _value(data: bytes, at: int, kind: int, charset: str) -> tuple[Value, int]:
    """Return the value of the column of type `kind` at offset `at`, and the offset of the next column."""
    end = at + content_bytes(kind)
    if kind >= 12:
        raw = data[at:end]
        if kind % 2 == 0:
            return bytearray(raw), end
        charset = charset or _guessed_charset(raw)
        return raw if charset == "utf-8" else raw.decode(charset, "replace").encode(), end
    if kind in {8, 9}:
        return kind - 8, end
    return int.from_bytes(data[at:end], "big", signed=True) if 1 <= kind <= 6 else None, end


def _guessed_charset(text: bytes) -> str:
    """Return the encoding of a text value. In UTF-16, every other byte of ASCII text is zero."""
    even, odd = text[0::2].count(0), text[1::2].count(0)
    return "utf-8" if len(text) % 2 or even == odd else "utf-16-be" if even > odd else "utf-16-le"


def content_bytes(kind: int) -> int:
    """Bytes of a column's value, by its type in the record's header."""
    return (kind - 12) // 2 if kind >= 12 else _INTEGER_BYTES.get(kind, 0)


def gaps(pages: Pages, number: int) -> list[tuple[int, int]]:
    """Return the unreferenced spans of a leaf page: the space between pointers and cells, and freed cells."""
    kind = pages.kind(number)
    _, end = pages.span(number)
    cells = pages.cells(number)
    at = pages.header_at(number) + _POINTERS_AT[kind] + 2 * len(cells)
    found = []
    for position in sorted(set(cells)):
        if position > at:
            found.append((at, position))
        length, start, local = pages.cell(kind, position)
        at = max(at, start + local + (4 if length > local else 0))
    if end > at:
        found.append((at, end))
    return found


def carve(pages: Pages, start: int, end: int, columns: int) -> tuple[Value, ...]:
    """Recover the last columns (at most `columns`) of the deleted row that fills data[start:end].

    A freed cell loses its first four bytes, so the header's position is guessed, and columns whose type was overwritten
    are lost. A guess is accepted if the sizes add up to exactly the length of the gap. Returns () if none does.
    """
    data = pages.data
    for offset in _CARVE_OFFSETS:
        kinds: list[int] = []
        at, total = start + offset, 0
        while at < end and len(kinds) < columns:
            kind, at = varint(data, at, end)
            kinds.append(kind)
            total += content_bytes(kind)
            if at + total >= end:
                break
        if at + total != end or not any(kind > 12 for kind in kinds) or {10, 11} & set(kinds):
            continue
        row = []
        for kind in kinds:
            value, at = _value(data, at, kind, pages.charset)
            row.append(value)
        return tuple(row)
    return ()
