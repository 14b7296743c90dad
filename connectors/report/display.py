"""Text from scanned things, made safe to show. Paths, authors and previews are written by whoever wrote the history."""

from __future__ import annotations

import json
import os
import re
import shlex
import unicodedata
from typing import Any, Final

from gossip.schemas import lazy

_UNIT_BYTES: Final = 1024
_NAMED: Final = {"\n": "\\n", "\r": "\\r", "\t": "\\t"}
_SURROGATE: Final = lazy.regex("[\ud800-\udfff]")
_LOG_COMMAND: Final = lazy.regex(r"(?:\A|(?<=[\r\n]))[^\S\r\n]*::(?=[a-zA-Z])|##\w*\[")
"""What CI takes for a command in the log of a job: GitHub `::name` where a line starts and `##[name]` anywhere, Azure
`##vso[name]`, TeamCity `##teamcity[name]`. (actions/runner, ActionCommand.cs; azure-pipelines-agent, Command.cs)
"""
# DEL and the C1 controls steer terminals; U+0085, U+2028 and U+2029 end a line for many readers of JSON Lines; U+202A
# to U+202E and U+2066 to U+2069 turn the direction of what follows on a screen. For the last part see _LOG_COMMAND.
_JSON_UNSAFE: Final = lazy.regex("[\x7f-\x9f\u2028-\u202e\u2066-\u2069\ud800-\udfff]|##\\w*\\[")
_BYTE_SURROGATES: Final = range(0xDC80, 0xDD00)
"""Where `surrogateescape` puts the bytes 0x80 to 0xFF of a name that is not UTF-8."""


def _escape(char: str) -> str:
    code = ord(char)
    if code in _BYTE_SURROGATES:
        return f"\\x{code - 0xDC00:02x}"
    if code < 0x100:
        return _NAMED.get(char, f"\\x{code:02x}")
    return f"\\u{code:04x}" if code < 0x10000 else f"\\U{code:08x}"


def _harmless(char: str) -> bool:
    return char.isprintable() or unicodedata.category(char) == "Zs"


def _disarm(match: re.Match[str]) -> str:
    """A command of a log with its last character as an escape."""
    return f"{match[0][:-1]}\\x{ord(match[0][-1]):02x}"


def visible(text: str, *, keep: str = "") -> str:
    r"""`text` in one line with nothing in it that a terminal or the log of a CI job obeys, or XML 1.0 forbids.

    Controls, format characters (text direction, zero width), line separators, private and unassigned code points and
    surrogates become escapes in the style of Python; a byte that was no UTF-8 becomes `\xNN`. A backslash stays as it
    is: the result is for eyes, not for parsing back. `keep` names characters that stay, line breaks for example.

    >>> visible("a\x1b[31m\n\u202eb")
    'a\\x1b[31m\\n\\u202eb'
    """
    if "::" in text or "##" in text:
        text = _LOG_COMMAND.sub(_disarm, text)
    if text.isprintable():
        return text
    return "".join(char if char in keep or _harmless(char) else _escape(char) for char in text)


def shell_line(*words: str) -> str:
    r"""Words as one line that is safe to show, and of which a shell makes the same words again.

    >>> print(shell_line("scan", "my app", "a\n"))
    scan 'my app' $'\141\012'
    """

    def quoted(word: str) -> str:
        if visible(word) == word:
            return shlex.quote(word)
        return "$'" + "".join(f"\\{byte:03o}" for byte in os.fsencode(word)) + "'"

    return " ".join(map(quoted, words))


def counted(count: int, noun: str) -> str:
    """A number with its noun.

    >>> counted(1, "secret"), counted(1200, "secret")
    ('1 secret', '1,200 secrets')
    """
    return f"{count:,} {noun}" if count == 1 else f"{count:,} {noun}s"


def size_of(count: int) -> str:
    """Bytes in the unit that suits them.

    >>> size_of(7), size_of(5_452_595)
    ('7 bytes', '5.2 MiB')
    """
    size = float(count)
    for unit in ("bytes", "KiB", "MiB", "GiB"):
        if size < _UNIT_BYTES:
            return f"{count} {unit}" if unit == "bytes" else f"{size:.1f} {unit}"
        size /= _UNIT_BYTES
    return f"{size:.1f} TiB"


def utf8(text: str) -> bytes:
    """`text` as UTF-8; surrogates, which UTF-8 cannot hold, are shown as `visible` shows them."""
    return _SURROGATE.sub(lambda match: _escape(match[0]), text).encode()


def _json_escape(match: re.Match[str]) -> str:
    before, char = match[0][:-1], match[0][-1]
    # A lone surrogate is no text, and strict JSON readers refuse its escape: the value gets the display form instead.
    return "\\" + _escape(char) if _SURROGATE.match(char) else f"{before}\\u{ord(char):04x}"


_ENCODER: Final = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"), allow_nan=False)
"""Made once: `json.dumps` makes one for every call that is not all defaults."""


def json_utf8(value: Any) -> bytes:
    r"""`value` as compact JSON in one line of UTF-8, without the line end. Readers get the same text back.

    Exception: a surrogate arrives as its display form (`\xNN`), since it is no text.
    """
    return safe_json(_ENCODER.encode(value))


def safe_json(text: str) -> bytes:
    """JSON of somebody else as `json_utf8` writes it: nothing in it steers a terminal or a log, or ends the line."""
    # Most JSON is plain; to know that is twenty times cheaper than to search it.
    if text.isascii() and "\x7f" not in text and "##" not in text:
        return text.encode()
    return _JSON_UNSAFE.sub(_json_escape, text).encode()
