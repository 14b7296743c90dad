"""Reads text files from users (rules, baselines, settings, lists) as editors, shells and Windows save them.

A byte order mark decides the encoding. Without one, the text is UTF-8, or UTF-16 if every other byte is NUL. Legacy
code pages cannot be detected reliably, and are not guessed.
"""

from __future__ import annotations

import codecs
import unicodedata
from pathlib import Path

from gossip.schemas.errors import MisuseError

TEXT_BYTES_MAX = 256 * 1024 * 1024
_MARKS = (
    (codecs.BOM_UTF8, "utf-8"),
    (codecs.BOM_UTF32_LE, "utf-32-le"),  # begins with the mark of UTF-16
    (codecs.BOM_UTF32_BE, "utf-32-be"),
    (codecs.BOM_UTF16_LE, "utf-16-le"),
    (codecs.BOM_UTF16_BE, "utf-16-be"),
)
_SNIFFED_BYTES = 4096


def read_text(path: str | Path, *, what: str = "", most: int = TEXT_BYTES_MAX, names: bool = False) -> str:
    """The text of a file, with `\\n` line ends. Raises MisuseError that names the file and the problem.

    `what` is the kind of file, for messages. With `names`, the lines are file names, which need not be UTF-8 and are
    decoded as by `os.fsdecode`.
    """
    where = f"{what} {path}".lstrip()
    try:
        with Path(path).open("rb") as file:
            data = file.read(most + 1)
    except (OSError, ValueError) as err:  # a name with a NUL in it
        raise MisuseError(f"{where}: {getattr(err, 'strerror', None) or err}") from err
    if len(data) > most:
        raise MisuseError(f"{where}: larger than {most} bytes; is it the right file?")
    return text_of(data, where, names=names)


def text_of(data: bytes, where: str, *, names: bool = False) -> str:
    """Like `read_text`, for bytes that were read already. `where` starts every message."""
    mark, encoding = next(((mark, name) for mark, name in _MARKS if data.startswith(mark)), (b"", _unmarked(data)))
    data = data[len(mark) :]
    try:
        text = data.decode(encoding, "surrogateescape" if names and encoding == "utf-8" else "strict")
    except UnicodeDecodeError as err:
        if encoding != "utf-8":
            raise MisuseError(f"{where}: begins as {encoding.upper()} and is damaged; save it as UTF-8") from err
        at = _place(data[: err.start].decode("utf-8"))
        raise MisuseError(
            f"{where}: {at}: not UTF-8, but perhaps a code page of Windows, such as cp1252; save the file as UTF-8"
        ) from err
    if "\0" in text:
        at = _place(text[: text.index("\0")])
        why = "a NUL byte; part of the file may be UTF-16, as `>>` of PowerShell appends it"
        raise MisuseError(f"{where}: {at}: {why}; save it as UTF-8")
    text = text.replace("\r\n", "\n")
    return text if "\n" in text else text.replace("\r", "\n")


def _unmarked(data: bytes) -> str:
    """UTF-16 where one byte of nearly every pair is NUL, as in text that is mostly ASCII; else UTF-8."""
    first, second = (data[start:_SNIFFED_BYTES:2].count(0) for start in (0, 1))
    pairs = min(len(data), _SNIFFED_BYTES) // 2
    if pairs and max(first, second) * 2 > pairs and not min(first, second):
        return "utf-16-be" if first else "utf-16-le"
    return "utf-8"


def _place(before: str) -> str:
    """The 1-based line and column of the position that follows `before`."""
    lines = before.replace("\r\n", "\n").split("\n")
    return f"line {len(lines)}, column {len(lines[-1]) + 1}"


def odd_character(text: str, line: int, column: int) -> str:
    """A hint if a parser stopped at a typographic quote, dash or space, else empty. Line and column are 1-based."""
    lines = text.split("\n")
    char = lines[line - 1][column - 1 : column] if 0 < line <= len(lines) else ""
    if not char or char.isascii() or unicodedata.category(char) not in ("Pi", "Pf", "Ps", "Pd", "Zs", "Cf"):
        return ""
    plain = {"Pd": "a plain -", "Zs": "a plain space", "Cf": "nothing"}.get(unicodedata.category(char), "\" or '")
    return (
        f"; the character there is a {unicodedata.name(char, 'character that cannot be seen')}: write {plain} instead"
    )
