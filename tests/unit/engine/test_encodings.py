"""Stored text with NUL bytes: wide text, mixed encodings, stray NULs, and the strings of binary files."""

from __future__ import annotations

import random

import pytest

from gossip.engine.decode.encodings import Converter, text_reader, wide_strings
from gossip.engine.decode.plain import needs_no_conversion

WIDE = ("utf-16le", "utf-16be", "utf-32le", "utf-32be")
VALUE = "Zq7-kT2mXw9_Lp4Rv8Ns"
LINES = (
    f"TOKEN={VALUE}",
    "DEBUG=true",
    "REGION=north1",
    "Überprüfung der Aufträge",
    f"Пароль для сервера: {VALUE}",
    f"数据库的密码是：{VALUE}",  # noqa: RUF001
    f"これはとてもたいせつなものですからなくさないでください。パスワード: {VALUE}",
    "done 🎉 at last",
)


def converted(converter: Converter | None, data: bytes, size: int = 1 << 30) -> bytes:
    """Convert `data` in chunks of `size` bytes."""
    assert converter is not None
    return b"".join(converter.chunks(data[at : at + size] for at in range(0, len(data), size)))


def read(data: bytes, size: int = 1 << 30) -> bytes:
    """Convert `data` with the converter that is chosen for it."""
    return converted(text_reader(data), data, size)


@pytest.mark.parametrize("encoding", WIDE)
@pytest.mark.parametrize("mark", ["", "\ufeff"])
@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_wide_text_is_converted_and_mapped_back(encoding: str, mark: str, newline: str) -> None:
    """The span of a value in the text leads to its stored bytes."""
    text = newline.join(LINES * 40)
    data = (mark + text).encode(encoding)
    converter = text_reader(data)
    assert converter is not None
    assert (converter.name, converted(converter, data, 1001)) == (encoding, text.encode())
    at = text.encode().rindex(VALUE.encode())
    stored = data.rindex(VALUE.encode(encoding))
    assert converter.origin(at, at + len(VALUE)) == (stored, stored + len(VALUE.encode(encoding)))


@pytest.mark.parametrize("encoding", WIDE[:2])
@pytest.mark.parametrize("mark", ["", "\ufeff"])
@pytest.mark.parametrize("start", ["数据库配置说明" * 80, "настройки" * 60, "Мой сервер для имени "])
def test_wide_text_may_begin_without_ascii(encoding: str, mark: str, start: str) -> None:
    """Such text has no NUL in its first KiB."""
    text = f"{start}\r\nTOKEN={VALUE}\r\n"
    assert read((mark + text).encode(encoding)) == text.encode()


@pytest.mark.parametrize("wide", WIDE[:2])
@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_encodings_may_alternate(wide: str, newline: str) -> None:
    """PowerShell's `>>` and `Add-Content` append to one file in different encodings."""
    for seed in range(60):
        rng = random.Random(seed)
        text, data = "", b""
        for number in range(rng.randrange(2, 7)):
            added = "".join(line + newline for line in rng.choices(LINES, k=rng.choice((1, 2, 60))))
            text += added
            data += (rng.choice(("", "\ufeff")) + added).encode(wide) if (number + seed) % 2 else added.encode()
        whole = converted(text_reader(data) or Converter(), data)
        assert whole.count(VALUE.encode()) == text.count(VALUE), seed
        assert converted(Converter(), data, 777) == converted(Converter(), data), seed
        if newline == "\r\n":
            assert whole.decode(errors="replace") == text, seed


def test_only_wide_stretches_have_a_decode_path() -> None:
    """UTF-16 that follows more than 8 KiB of 8-bit text is converted too."""
    narrow = b"started\n" * 2000 + b"x"
    data = narrow + b"\n" + "TOKEN=1\r\n".encode("utf-16le")
    converter = Converter()
    assert (needs_no_conversion(narrow), needs_no_conversion(data), text_reader(data)) == (True, False, None)
    assert converted(converter, data, 4096) == narrow + b"\nTOKEN=1\r\n"
    assert (converter.steps(0), converter.steps(len(narrow) + 1)) == ((), ("utf-16le",))


@pytest.mark.parametrize(
    ("data", "text"),
    [
        (bytes(300) + b"request 1\nrequest 2\n", b"request 1\nrequest 2\n"),
        (bytes(100_000) + b"request 1\n", b"request 1\n"),
        (b"request 1\n" + bytes(5000) + b"request 2\n", b"request 1\nrequest 2\n"),
        (b"got\0reply\nrequest 2\n", b"got reply\nrequest 2\n"),
        (b"HOME=/root\0TERM=xterm\0", b"HOME=/root\nTERM=xterm\n"),
        (b"gr\xf6\xdfe 1\0 bytes\nrequest 2\n", b"gr\xf6\xdfe 1  bytes\nrequest 2\n"),
    ],
    ids=["short hole", "long hole", "hole inside", "stray", "records", "Latin-1"],
)
def test_nuls_in_text_are_separators(data: bytes, text: bytes) -> None:
    """Line numbers are kept, unless NULs end the records."""
    assert read(data, 3000) == text


def test_binary_content_is_not_text() -> None:
    """After a long start of NULs, that is only known while reading."""
    noise = random.Random(1).randbytes(9000)
    for data in (noise, b"\xff\xfe" + noise, b"\x7fELF\2\1\1" + bytes(9), b"\0", bytes(100), b"name\0\0\0\0" * 20):
        assert text_reader(data) is None
    image = bytes(32768) + noise
    converter = text_reader(image)
    assert converter is not None
    assert (converted(converter, image, 5000), converter.binary) == (b"", True)
    assert text_reader(image, scan_binary=True) is None


def test_any_bytes_convert_the_same_in_any_chunks() -> None:
    """Offsets stay in order and inside the content."""
    rng = random.Random(2)
    parts = [b"\0", b"\0\0\0", b"\xff\xfe", b"\xfe\xff", b"\r\n", b"a\0b\0c\0", b"\0\xd8", b"x" * 30, b"\x04", b"\n\0"]
    for _ in range(20):
        data = b"".join(rng.choices(parts, k=rng.choice((3, 30, 2000))))
        converter = Converter()
        text = converted(converter, data)
        assert converted(Converter(), data, 501) == text
        spans = [converter.origin(at, at + 1) for at in range(0, len(text), 7)]
        assert spans == sorted(spans)
        assert all(0 <= start <= end <= len(data) for start, end in spans)


@pytest.mark.parametrize(
    ("before", "encoding", "after"),
    [
        (b"\1\0Q", "utf-16le", b"\1"),
        (b"\1\0\0Q", "utf-16le", b"\0"),
        (b"\0\0", "utf-16le", b"Z\1"),
        (b"\0\0<\0", "utf-16le", b"\0\0"),
        (b"\1\1", "utf-16be", b"\1\1"),
    ],
    ids=["odd offset", "even offset", "letter after", "length before", "big endian"],
)
def test_strings_of_a_binary_file(before: bytes, encoding: str, after: bytes) -> None:
    """The bytes beside a string do not become part of it."""
    string = VALUE * 3
    data = bytes(70_000) + before + string.encode(encoding) + after
    converter = wide_strings()
    assert converted(converter, data, 70_020) == string.encode() + b"\n"
    assert converter.origin(0, len(string)) == (70_000 + len(before), len(data) - len(after))


@pytest.mark.parametrize("encoding", WIDE[:2])
@pytest.mark.parametrize("size", [1001, 1 << 30])
@pytest.mark.parametrize("count", [150, 700])
@pytest.mark.parametrize(
    "sentence", ["这是服务器的说明文档。", "这是一份服务器上的文档。", "これはサーバーの説明です。"]
)
def test_wide_text_after_a_long_line_without_ascii(encoding: str, size: int, count: int, sentence: str) -> None:
    """The first ASCII character lies within or beyond the 8 KiB that decide. Some characters have a NUL of their own."""
    line = f"\n密码：{VALUE}\n"  # noqa: RUF001
    data = (sentence * count + line).encode(encoding)
    converter = text_reader(data)
    assert converter is not None or 0 not in data[:8192]
    assert converted(converter or Converter(), data, size).endswith(line.encode())
