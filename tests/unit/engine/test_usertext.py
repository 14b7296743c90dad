"""Text files as editors, shells and Windows save them."""

from __future__ import annotations

import codecs
import json
import os
from typing import TYPE_CHECKING

import pytest

from gossip.engine.usertext import odd_character, read_text, text_of
from gossip.engine.yamltext import read_yaml
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from pathlib import Path

TEXT = "name = 'caf\u00e9'\nnext\n"

NO_BREAK = "; the character there is a NO-BREAK SPACE: write a plain space instead"


@pytest.mark.parametrize(
    "data",
    [
        TEXT.encode(),
        codecs.BOM_UTF8 + TEXT.encode(),
        TEXT.replace("\n", "\r\n").encode(),
        TEXT.replace("\n", "\r").encode(),
        TEXT.encode("utf-16"),
        codecs.BOM_UTF16_BE + TEXT.encode("utf-16-be"),
        TEXT.encode("utf-16-le"),
        TEXT.replace("\n", "\r\n").encode("utf-16-be"),
        TEXT.encode("utf-32"),
    ],
)
def test_one_text_in_every_spelling(data: bytes) -> None:
    """Marks, wide characters with and without one, and the ends of lines of three systems."""
    assert text_of(data, "f") == TEXT


@pytest.mark.parametrize("text", ["", "\n", "a", "a\rb\n", "\ufeff".encode().decode() + "a", "\u0100\u0200"])
def test_what_stays(text: str) -> None:
    """Short texts are UTF-8; a return amid lines that end otherwise is a character like any other."""
    assert text_of(text.encode(), "f") == text.removeprefix("\ufeff")


@pytest.mark.parametrize(
    ("data", "why"),
    [
        (b"ab\ncaf\xe9\n", "f: line 2, column 4: not UTF-8, but perhaps a code page of Windows, such as cp1252; save "),
        (b"a = 1\r\n" + "b\r\n".encode("utf-16-le"), "f: line 2, column 2: a NUL byte; part of the file may be UTF-16"),
        (b"\xff\xfea\0b", "f: begins as UTF-16-LE and is damaged; save it as UTF-8"),
    ],
)
def test_what_cannot_be_known_is_said(data: bytes, why: str) -> None:
    """With its place, a guess at the cause, and the way out."""
    with pytest.raises(MisuseError) as caught:
        text_of(data, "f")
    assert str(caught.value).startswith(why)


def test_names_of_files_need_not_be_text(tmp_path: Path) -> None:
    """They come as the system names them."""
    (tmp_path / "list").write_bytes(codecs.BOM_UTF8 + b"a\xff\r\nb")
    assert read_text(tmp_path / "list", names=True) == os.fsdecode(b"a\xff\nb")


def test_files_that_cannot_be_read(tmp_path: Path) -> None:
    """File and reason, after the kind of file."""
    (tmp_path / "f").write_text("abc")
    for name, why in (("none", "No such file or directory"), ("a\0b", "embedded null"), ("f", "larger than 2 bytes")):
        with pytest.raises(MisuseError, match=f"^list .*{why}"):
            read_text(f"{tmp_path}/{name}", what="list", most=2)


@pytest.mark.parametrize(
    ("char", "said"),
    [
        ("\u201c", "; the character there is a LEFT DOUBLE QUOTATION MARK: write \" or ' instead"),
        ("\u00a0", NO_BREAK),
        ("\u2013", "; the character there is a EN DASH: write a plain - instead"),
        ("x", ""),
        ("\u00e9", ""),
    ],
)
def test_characters_that_only_look_right(char: str, said: str) -> None:
    """Named, as nobody sees the difference."""
    assert odd_character(f"a\nb {char}", 2, 3) == said
    assert odd_character("a", 2, 3) == ""


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("a: \u201cb\u201d\n", "line 1, column 4: \u201c and \u201d are no quotes in YAML; write \" or '"),
        ("a:\n  b:\u00a0c\n  d: 1\n", f"line 2, column 5: no blank after the colon{NO_BREAK}"),
        ("a:\n\tb: 1\n", "line 2, column 1: found character '\\t' that cannot start any token; indent with blanks"),
    ],
)
def test_slips_in_yaml(text: str, why: str) -> None:
    """A letter that looks like a quote would be part of the value."""
    with pytest.raises(ValueError, match="line") as caught:
        read_yaml(text)
    assert str(caught.value) == why


@pytest.mark.parametrize(("opens", "closes"), [("[", "]"), ('{"a": ', "}")])
def test_yaml_is_refused_at_the_first_bracket_too_many(opens: str, closes: str) -> None:
    """Up to the limit it is read, also twice in a row."""
    deepest = opens * 100 + "1" + closes * 100
    assert read_yaml(f"- {deepest}\n- {deepest}") == [json.loads(deepest)] * 2
    with pytest.raises(ValueError, match=f"^line 1, column {100 * len(opens) + 1}: more than 100 brackets are open$"):
        read_yaml(opens * 9000)
