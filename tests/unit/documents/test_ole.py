"""Compound files: the binary office formats, messages, macros, embedded files, and files of other programs."""

from __future__ import annotations

import struct
import zlib

import pytest

from gossip.engine.decode.documents import extract
from tests.support import compound as build
from tests.support.compound import atom, biff, compound, excel_stream, message_streams, word_streams
from tests.support.office import read


def attached(data: bytes) -> list[tuple[str, bytes]]:
    """The embedded files of a compound file."""
    return [(part.file, part.text) for part in extract("ole", "", data).parts if part.file]


def test_fields_changes_and_footnotes_of_word() -> None:
    """Pieces of both widths are joined. Text that an earlier save left in the stream is read too."""
    runs = [("pw: \x13 FORMTEXT \x14", b""), ("old", build.DELETED), ("n\xe9w", build.INSERTED), ("\x15\r\x02n\r", b"")]
    streams = word_streams(runs, main=24)
    streams["WordDocument"] += b"\0\0left behind"
    assert read(compound(streams)) == [
        ("paragraph 1", "pw: n\xe9w"),
        ("footnotes", "n"),
        ("paragraph 1", "FORMTEXT"),
        ("paragraph 1, before tracked changes", "pw: old"),
        ("unused space", "left behind"),
    ]


def test_merged_cells_of_word() -> None:
    """The edges of cells give their columns."""

    def row(text: str, *edges: int) -> list[tuple[str, bytes]]:
        definition = struct.pack(f"<HHB{len(edges) + 1}h", 0xD608, 2 * len(edges) + 4, len(edges), 0, *edges)
        return [(text, build.IN_TABLE), ("\a", definition + build.ROW_END)]

    found = read(compound(word_streams(row("\a\aa\a", 1000, 2000, 3000) + row("\ab\a", 2000, 3000))))
    assert found == [("table 1, row 1, column 3", "a"), ("table 1, row 2, column 3", "b")]


def test_numbers_formulas_and_comments_of_excel() -> None:
    """A number counts only under a name, and a string literal ends where its length says."""
    records = (
        biff(0xFD, struct.pack("<HH2xI", 0, 1, 0)),
        biff(0xBD, struct.pack("<HH2xi2xiH", 1, 0, 22 << 2 | 2, 83920174 << 2 | 2, 1)),
        biff(0x06, struct.pack("<HH8x2s8x", 1, 3, b"\xff\xff") + b"\x17\x07\0literalA \0"),
        biff(0x207, b"\x06\0\0result"),
        biff(0x5D, struct.pack("<6xH", 7)),
        biff(0x1B6, struct.pack("<10xH", 4)) + biff(0x3C, b"\0no") + biff(0x3C, b"\1t\0e\0") + biff(0x3C, bytes(16)),
        biff(0x1C, struct.pack("<4H", 1, 0, 0, 7)),
    )
    assert read(compound({"Workbook": excel_stream(["Password", "unused"], b"".join(records))})) == [
        ("sheet Servers, cell B1", "Password"),
        ("sheet Servers, cell B2", 'Password = "83920174"'),  # gossip:allow
        ("sheet Servers, cell D2", "result"),
        ("sheet Servers, cell D2", "literal"),
        ("sheet Servers, comment on cell A2", "note"),
        ("shared strings", "unused"),
    ]


def test_a_message_with_attachments() -> None:
    """A file, a forwarded message, and a body that is stored only as compressed RTF (the example of [MS-OXRTFCP])."""
    rich = bytes.fromhex(
        "2d0000002b0000004c5a4675f1c5c7a703000a007263706731323542320af32068656c090020627705b06c647d0a800fa0"
    )
    data = compound(
        {
            **message_streams({"0037": "Hello"}, {"1009": rich}),
            "__attach_version1.0_#00000000": message_streams({"3707": "a.env"}, {"3701": b"A=b"}),
            "__attach_version1.0_#00000001": {"__substg1.0_3701000D": message_streams({"1000": "inner"})},
        }
    )
    assert read(data) == [("subject", "Hello"), ("attachment", "a.env"), ("attachment, body", "inner")]
    assert attached(data) == [("body.rtf", b"{\\rtf1\\ansi\\ansicpg1252\\pard hello world}\r\n"), ("a.env", b"A=b")]


def test_a_compressed_body_is_read_past_its_declared_size() -> None:
    """Its header gives the size as 0."""
    rich = bytes(8) + b"LZFu" + bytes(4) + b"\x61\x00\x04WXYZ\x0d\x56\x0e\x10"
    data = compound(message_streams({"0037": "Hello"}, {"1009": rich}))
    assert attached(data) == [("body.rtf", b"{\\rtf1" + b"WXYZ" * 3)]


def test_embedded_objects() -> None:
    """A dragged-in file, a newer office file, an older one, and the compressed object of a presentation."""
    native = build.package("a.env", b"A=b")
    objects = {
        "_1": {"\x01Ole10Native": struct.pack("<I", len(native)) + native},
        "_2": {"Package": b"PK\3\4"},
        "_3": word_streams([("inner\r", b"")]),
    }
    assert attached(compound({"ObjectPool": objects})) == [("a.env", b"A=b"), ("package", b"PK\3\4")]
    assert read(compound({"ObjectPool": objects})) == [("embedded object, paragraph 1", "inner")]
    slides = atom(4113, bytes(4) + zlib.compress(b"content"), 0x10)
    assert attached(compound({"PowerPoint Document": slides})) == [("object", b"content")]


def test_macros() -> None:
    """The compressed source follows the compiled code, and refers back to its own text."""
    chunk = b"\0Attribut\x08e\nx\x02\x00"
    module = b"compiled code\x01" + struct.pack("<H", 0xB000 | len(chunk) - 1) + chunk
    data = compound({"VBA": {"_VBA_PROJECT": b"\xcc\x61", "Module1": module}})
    assert read(data) == [("macro Module1", "Attribute"), ("macro Module1", "xxxxxx")]


@pytest.mark.parametrize(
    "streams",
    [
        {"EncryptedPackage": b"ciphertext", "EncryptionInfo": b"parameters"},
        word_streams([("ciphertext\r", b"")], flags=0x100),
        {"Workbook": excel_stream(["ciphertext"], b"", first=biff(0x2F, bytes(6)))},
        {"PowerPoint Document": b"ciphertext", "Current User": bytes(12) + b"\xdf\xc4\xd1\xf3"},
        message_streams({}, {"3701": bytes.fromhex("308006092a864886f70d010703")}),
    ],
    ids=["xlsx", "doc", "xls", "ppt", "msg"],
)
def test_encrypted_files_are_named(streams: dict[str, bytes]) -> None:
    """They yield no text."""
    found = extract("ole", "", compound(streams))
    assert (found.parts, found.cause, bool(found.problem)) == ((), "encrypted", True)


def test_files_of_other_programs_are_swept_and_never_damaged() -> None:
    """That holds even if their directory is lost."""
    data = compound({"Settings": b"\1narrow text\0\1\1" + "wide text".encode("utf-16-le")})
    assert read(data) == [("stream Settings", "narrow text"), ("stream Settings", "wide text")]
    assert read(data[:1024]) == [("strings", "narrow text"), ("strings", "wide text")]


def test_a_damaged_document_is_swept() -> None:
    """Its piece table is missing."""
    found = extract("ole", "", compound(word_streams([("some text\r", b"")]) | {"1Table": b""}))
    assert (found.cause, [part.text for part in found.parts]) == ("damaged", [b"some text\r\n"])
    assert found.problem == "a document in the compound file is damaged"


@pytest.mark.parametrize("offset", [30, 44, 64])
def test_counts_in_the_header_are_not_trusted(offset: int) -> None:
    """A huge size of sectors, or a huge number of them, is refused before anything is allocated."""
    data = bytearray(build.doc(["some text"]))
    data[offset : offset + 4] = b"\xff\xff\xff\x7f"
    assert extract("ole", "", bytes(data)).problem == "the directory of the compound file is damaged"


def test_streams_that_share_their_sectors_are_a_loss() -> None:
    """Otherwise a small file could be read thousands of times."""
    data = bytearray(compound({"big": bytes(50_000)} | {f"s{number}": b"x" for number in range(9)}))
    for number in range(9):
        struct.pack_into("<II", data, data.index(f"s{number}".encode("utf-16-le")) + 116, 0, 50_000)
    assert extract("ole", "", bytes(data)).truncated
