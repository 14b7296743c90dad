"""Rich text as Word, WordPad and TextEdit write it."""

from __future__ import annotations

import struct

import pytest

from gossip.engine.decode.documents import extract
from tests.support.compound import package
from tests.support.office import read

VALUE = "Zq9" + "Xw8Vu7Ts6"


def rtf(body: str) -> bytes:
    """A document in Windows-1252, with a Russian font 1 and a Japanese font 2."""
    fonts = r"{\fonttbl{\f0\fcharset0 Arial;}{\f1\fcharset204 Arial;}{\f2\fcharset128 Mincho;}}"
    return rf"{{\rtf1\ansi\ansicpg1252\deff0{fonts}{{\*\generator Riched20}}{body}}}".encode("latin-1")


@pytest.mark.parametrize(
    ("body", "text"),
    [
        ("{\\b pw:} ab{\\i c\r\nd}", "pw: abcd"),
        (r"\'e9{\f1\'cf}\'e9\f2\'83\'70\'83X", "\xe9\u041f\xe9\u30d1\u30b9"),
        (r"\u1055?\uc2\u23494\'c3\'dcx{\uc0\u-10179\u-8704 y}", "\u041f\u5bc6x\U0001f600y"),
        (r"a\{\\\}\tab b\-c\_d\~\ldblquote", "a{\\}\tbc-d\xa0\u201c"),
        (r"a{\pict\bin3 }}{}{\*\unknown{b}\}}{\listtext 1.}c", "ac"),
        ("a{{b", "ab"),
    ],
)
def test_text(body: str, text: str) -> None:
    """Runs are joined, characters are decoded by their font, and groups without text are skipped."""
    assert read(rtf(body)) == [("paragraph 1", text)]


def test_fields_asides_and_tracked_changes() -> None:
    """None of them separates a name from its value. TextEdit ends a paragraph with an escaped line break."""
    field = r"{\field{\*\fldinst FORMTEXT}{\fldrslt {\deleted old}{\revised new}}}"
    assert read(rtf("{\\header top\\par}one\\\npw: {\\footnote note}" + field)) == [
        ("paragraph 1", "one"),
        ("paragraph 2", "pw: new"),
        ("header", "top"),
        ("footnote", "note"),
        ("paragraph 2", "FORMTEXT"),
        ("paragraph 2, before tracked changes", "pw: old"),
    ]


def test_merged_and_nested_cells() -> None:
    """The edges of cells give their columns."""
    heading = r"\trowd\cellx1000\cellx2000\cellx3000\pard\intbl Host\cell User\cell Password\cell\row"
    inner = r"\pard\intbl\itap2 in\nestcell{\*\nesttableprops\trowd\cellx9\nestrow}{\nonesttables\par}"
    merged = rf"{inner}\pard\intbl\cell {VALUE}\cell{{\trowd\cellx1990\cellx3000\row}}"
    assert read(rtf(heading + merged + r"\pard after\par")) == [
        ("table 2, row 1, column 1", "in"),
        ("table 1, row 1, column 1", "Host"),
        ("table 1, row 1, column 2", "User"),
        ("table 1, row 1, column 3", "Password"),
        ("table 1, row 2, column 3", f'Password = "{VALUE}"'),
        ("paragraph 1", "after"),
    ]


def test_an_embedded_file_is_attached() -> None:
    """It is stored as hexadecimal digits."""
    native = package("a.env", b"A=b")
    data = struct.pack("<III8sIII", 0x501, 2, 8, b"Package", 0, 0, len(native)) + native
    found = extract("rtf", "", rtf(r"{\object{\*\objdata " + data.hex("\n", 39) + "}}"))
    assert [(part.file, part.text) for part in found.parts] == [("a.env", b"A=b")]


def test_text_after_a_large_picture_has_a_span_of_its_own() -> None:
    """A match is placed by a search in the span of its part, and that search is limited."""
    data = rtf(r"a\par{\pict " + "00" * 200_000 + r"}\par b")
    assert [(part.text, part.start > 400_000) for part in extract("rtf", "", data).parts] == [
        (b"a\n", False),
        (b"b\n", True),
    ]


def test_too_many_nested_groups_are_a_loss() -> None:
    """The text before them is kept."""
    found = extract("rtf", "", rtf("a" + "{" * 2000))
    assert ([part.text for part in found.parts], found.truncated) == ([b"a\n"], True)
