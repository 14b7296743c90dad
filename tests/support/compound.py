"""Compound files and the binary office formats in them, built from the specifications."""

from __future__ import annotations

import struct
from collections.abc import Mapping, Sequence

Rows = Sequence[Sequence[str]]
Tree = Mapping[str, "bytes | Tree"]

_END, _FREE, _FAT = 0xFFFFFFFE, 0xFFFFFFFF, 0xFFFFFFFD


def _chain(table: list[int], store: bytearray, data: bytes, sector: int) -> int:
    """Append `data` to a store of sectors, and return its first sector."""
    if not data:
        return _END
    first, count = len(table), -(-len(data) // sector)
    table += [*range(first + 1, first + count), _END]
    store += data.ljust(count * sector, b"\0")
    return first


def _entry(name: str, kind: int, right: int, child: int, start: int, size: int) -> bytes:
    wide = name.encode("utf-16-le")
    return struct.pack("<64sHBBIII36xIQ", wide, len(wide) + 2, kind, 1, _FREE, right, child, start, size)


def compound(tree: Tree) -> bytes:
    """A compound file of up to 7 MB. In `tree`, bytes are a stream and a mapping is a storage."""
    fat: list[int] = []
    mini_fat: list[int] = []
    sectors, mini_sectors, entries = bytearray(), bytearray(), [b""]

    def add(storage: Tree) -> int:
        right = _FREE
        for name in sorted(storage, key=lambda name: (len(name), name.upper()), reverse=True):
            value = storage[name]
            if isinstance(value, bytes):
                small = len(value) < 4096
                start = _chain(mini_fat, mini_sectors, value, 64) if small else _chain(fat, sectors, value, 512)
                entry = _entry(name, 2, right, _FREE, start, len(value))
            else:
                entry = _entry(name, 1, right, add(value), 0, 0)
            right = len(entries)
            entries.append(entry)
        return right

    child = add(tree)
    entries[0] = _entry(
        "Root Entry", 5, _FREE, child, _chain(fat, sectors, bytes(mini_sectors), 512), len(mini_sectors)
    )
    mini_start = _chain(fat, sectors, struct.pack(f"<{len(mini_fat)}I", *mini_fat), 512)
    directory = _chain(fat, sectors, b"".join(entries), 512)
    count = len(fat) // 127 + 1
    own = [*range(len(fat), len(fat) + count), *[_FREE] * (109 - count)]
    fat += [_FAT] * count
    fields = (0x3E, 3, 0xFFFE, 9, 6, count, directory, 4096, mini_start, -(-len(mini_fat) // 128), _END, 0, *own)
    header = bytes.fromhex("d0cf11e0a1b11ae1") + struct.pack("<16x5H10xII4x5I109I", *fields)
    return header + sectors + struct.pack(f"<{len(fat)}I", *fat).ljust(count * 512, b"\xff")


IN_TABLE, ROW_END = b"\x16\x24\x01", b"\x16\x24\x01\x17\x24\x01"
DELETED, INSERTED = b"\x00\x08\x01", b"\x01\x08\x01"


def word_streams(runs: Sequence[tuple[str, bytes]], *, flags: int = 0, main: int | None = None) -> dict[str, bytes]:
    """The streams of a Word 97 document. Each run is a piece of its own, with its properties.

    The text after the first `main` characters is the footnotes.
    """
    text, offsets, descriptors, positions = bytearray(1024), [], [], [0]
    for run, _ in runs:
        offsets.append(len(text))
        descriptors.append(struct.pack("<2xI2x", len(text) * 2 | 1 << 30 if run.isascii() else len(text)))
        stored = run.encode("ascii" if run.isascii() else "utf-16-le")
        text += stored
        positions.append(positions[-1] + len(stored) // (1 if run.isascii() else 2))
    offsets.append(len(text))
    text += bytes(-len(text) % 512)
    pieces = struct.pack(f"<{len(positions)}I", *positions) + b"".join(descriptors)
    table = b"\x02" + struct.pack("<I", len(pieces)) + pieces
    struct.pack_into("<II", text, 0x1A2, 0, len(table))
    for field in (0xFA, 0x102):  # a page of character properties for each run, then one of paragraph properties
        first = len(text) // 512
        for at, (_, properties) in enumerate(runs):
            padded = bytes(2) + properties + bytes(len(properties) % 2)
            entry = bytes([len(properties)]) + properties if field == 0xFA else bytes([0, len(padded) // 2]) + padded
            text += struct.pack("<IIB247x255sB", offsets[at], offsets[at + 1], 128, entry, 1)
        index = struct.pack(f"<{2 * len(runs) + 1}I", *offsets, *range(first, first + len(runs)))
        struct.pack_into("<II", text, field, len(table), len(index))
        table += index
    main = positions[-1] if main is None else main
    struct.pack_into("<HH6xH", text, 0, 0xA5EC, 0xC1, flags | 0x204)
    struct.pack_into("<II", text, 0x4C, main, positions[-1] - main)
    return {"WordDocument": bytes(text), "1Table": table}


def doc(paragraphs: Sequence[str] = (), rows: Rows = ()) -> bytes:
    """A Word 97 document."""
    runs = [("".join(text.replace("\n", "\v") + "\r" for text in paragraphs), b"")] if paragraphs else []
    for row in rows:
        runs += [("".join(cell.replace("\n", "\r") + "\a" for cell in row), IN_TABLE), ("\a", ROW_END)]
    return compound(word_streams([*runs, ("\r", b"")]))


def biff(kind: int, data: bytes = b"") -> bytes:
    """A record of Excel 97."""
    return struct.pack("<HH", kind, len(data)) + data


def excel_stream(strings: Sequence[str], cells: bytes, *, first: bytes = b"") -> bytes:
    """A workbook with the sheet `Servers`. Each shared string is split over records, as Excel splits long ones."""
    shared = biff(0xFC, struct.pack("<II", len(strings), len(strings)))
    for text in strings:
        wide = text.encode("utf-16-le")
        shared += biff(0x3C, struct.pack("<HB", len(wide) // 2, 1) + wide[:4])
        for at in range(4, len(wide), 8000):
            rest = wide[at : at + 8000]
            shared += biff(0x3C, b"\0" + rest[::2] if text.isascii() else b"\1" + rest)
    head = biff(0x809, b"\0\x06\x05\0" + bytes(12)) + first
    sheet = biff(0x85, struct.pack("<IHBB7s", len(head) + 19 + len(shared) + 4, 0, 7, 0, b"Servers"))
    return head + sheet + shared + biff(0x0A) + biff(0x809, b"\0\x06\x10\0" + bytes(12)) + cells + biff(0x0A)


def sheet_cells(paragraphs: Sequence[str], rows: Rows) -> list[tuple[int, int, str]]:
    """The row and column, from 0, and the text of each cell of a sheet that has the paragraphs above the table."""
    lines = [*([text] for text in paragraphs), *rows]
    return [(row, column, text) for row, line in enumerate(lines) for column, text in enumerate(line) if text]


def xls(paragraphs: Sequence[str] = (), rows: Rows = ()) -> bytes:
    """An Excel 97 workbook."""
    cells = sheet_cells(paragraphs, rows)
    records = (biff(0xFD, struct.pack("<HH2xI", row, column, at)) for at, (row, column, _) in enumerate(cells))
    return compound({"Workbook": excel_stream([text for _, _, text in cells], b"".join(records))})


def atom(kind: int, data: bytes, version: int = 0) -> bytes:
    """A record of PowerPoint 97. Version 15 makes it a container, and the bits above are its instance."""
    return struct.pack("<HHI", version, kind, len(data)) + data


def ppt(paragraphs: Sequence[str] = (), rows: Rows = ()) -> bytes:
    """A PowerPoint 97 presentation of one slide."""

    def shape(text: str, anchor: bytes = b"") -> bytes:
        return atom(0xF004, anchor + atom(0xF00D, atom(4000, text.replace("\n", "\r").encode("utf-16-le")), 15), 15)

    table = atom(0xF004, atom(0xF122, struct.pack("<HI", 0x39F, 1), 0x13), 15) + b"".join(
        shape(text, atom(0xF00F, struct.pack("<4i", 9 * column, 9 * row, 9 * column + 9, 9 * row + 9)))
        for row, cells in enumerate(rows)
        for column, text in enumerate(cells)
    )
    document = atom(1000, atom(4080, atom(1011, struct.pack("<I16x", 2)), 15), 15)
    slide = atom(1006, shape("\n".join(paragraphs)) + atom(0xF003, table, 15), 15)
    directory = atom(6002, struct.pack("<III", 2 << 20 | 1, 0, len(document)))
    return compound({"PowerPoint Document": document + slide + directory})


def message_streams(texts: Mapping[str, str], files: Mapping[str, bytes] | None = None) -> dict[str, bytes]:
    """The streams of an Outlook message or attachment, given its properties by their id."""
    streams = {f"__substg1.0_{key}001F": text.encode("utf-16-le") for key, text in texts.items()}
    streams |= {f"__substg1.0_{key}0102": data for key, data in (files or {}).items()}
    return streams | {"__properties_version1.0": bytes(32)}


def msg(paragraphs: Sequence[str] = (), rows: Rows = ()) -> bytes:
    """An Outlook message in plain text, in which tabs separate the cells."""
    return compound(message_streams({"1000": "".join(f"{line}\r\n" for line in (*paragraphs, *map("\t".join, rows)))}))


def package(name: str, content: bytes) -> bytes:
    """The native data of a file that was dragged into a document."""
    path = f"C:\\{name}\0".encode()
    head = b"\2\0" + name.encode() + b"\0" + path + b"\0\0\3\0" + struct.pack("<I", len(path)) + path
    return head + struct.pack("<I", len(content)) + content
