"""Makes untrusted text safe to display. Paths, authors and previews come from whoever wrote the scanned content."""

from __future__ import annotations

import json
import os
import re
import unicodedata
from typing import Any, Final

from gossip.schemas import lazy

_UNIT_BYTES: Final = 1024
_NAMED: Final = {"\n": "\\n", "\r": "\\r", "\t": "\\t"}
_SURROGATE: Final = lazy.regex("[\ud800-\udfff]")
_LOG_COMMAND: Final = lazy.regex(r"(?:\A|(?<=[\r\n]))[^\S\r\n]*::(?=[a-zA-Z])|##\w*\[")
"""Text that CI systems run as a command in a job's log: GitHub's `::name` at the start of a line and `##[name]`,
Azure's `##vso[name]`, TeamCity's `##teamcity[name]`. (actions/runner, ActionCommand.cs; azure-pipelines-agent,
Command.cs)
"""
# DEL and the C1 controls control terminals; U+0085, U+2028 and U+2029 end a line for many readers of JSON Lines; U+202A
# to U+202E and U+2066 to U+2069 change the text direction on a screen. For the last part see _LOG_COMMAND.
_JSON_UNSAFE: Final = lazy.regex("[\x7f-\x9f\u2028-\u202e\u2066-\u2069\ud800-\udfff]|##\\w*\\[")
_BYTE_SURROGATES: Final = range(0xDC80, 0xDD00)
"""The code points that `surrogateescape` uses for the bytes 0x80 to 0xFF of a name that is not UTF-8."""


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
    """Neutralise a log command by escaping its last character."""
    return f"{match[0][:-1]}\\x{ord(match[0][-1]):02x}"


def visible(text: str, *, keep: str = "") -> str:
    r"""Return `text` as one line, without anything that a terminal or CI log interprets or that XML 1.0 forbids.

    Controls, format characters (text direction, zero width), line separators, private and unassigned code points and
    surrogates become Python-style escapes; a byte that was not UTF-8 becomes `\xNN`. A backslash is not escaped, so the
    result is for display and cannot be parsed back. Characters in `keep`, such as line breaks, stay as they are.

    >>> visible("a\x1b[31m\n\u202eb")
    'a\\x1b[31m\\n\\u202eb'
    """
    if "::" in text or "##" in text:
        text = _LOG_COMMAND.sub(_disarm, text)
    if text.isprintable():
        return text
    return "".join(char if char in keep or _harmless(char) else _escape(char) for char in text)


def shell_line(*words: str) -> str:
    r"""Quote words as one line that is safe to display and that a shell splits into the same words.

    >>> print(shell_line("scan", "my app", "a\n"))
    scan 'my app' $'\141\012'
    """
    import shlex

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


def role_told(role: str) -> str:
    """Return the role of a file for the short outputs, which do not name the usual role `code`."""
    return "" if role == "code" else role


def size_of(count: int) -> str:
    """Format a number of bytes in a suitable unit.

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
    # Strict JSON readers reject the escape of a lone surrogate, so the value gets its display form instead.
    return "\\" + _escape(char) if _SURROGATE.match(char) else f"{before}\\u{ord(char):04x}"


_ENCODER: Final = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"), allow_nan=False)
"""Created once, because `json.dumps` creates an encoder for every call with non-default arguments."""


def json_utf8(value: Any) -> bytes:
    r"""Encode `value` as one line of compact UTF-8 JSON, without a line end. Parsing it returns the same text.

    The exception is a lone surrogate, which is not valid text and is replaced by its display form (`\xNN`).
    """
    return safe_json(_ENCODER.encode(value))


def safe_json(text: str) -> bytes:
    """Escape existing JSON as `json_utf8` does, so that nothing in it controls a terminal or log, or ends the line."""
    # Most JSON needs no escapes, and this check is twenty times faster than the search.
    if text.isascii() and "\x7f" not in text and "##" not in text:
        return text.encode()
    return _JSON_UNSAFE.sub(_json_escape, text).encode()
