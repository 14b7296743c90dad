"""Escape encodings, in which some or all bytes are written as escape sequences and the rest stand for themselves.

The area around the escapes is decoded, rather than a run of them. So a token with a single escaped byte is found whole,
and text without escapes is never copied.
"""

from __future__ import annotations

import re
from binascii import unhexlify
from collections.abc import Callable, Iterator, Sequence
from functools import cache, lru_cache

from gossip.engine.decode.transforms.base import Decoded, Form, Hit, WindowTransform
from gossip.engine.limits import DECODE_REACH_BYTES, ESCAPE_CONTEXT_BYTES, ESCAPE_GAP_BYTES
from gossip.engine.structure.rewriting import Edit, Origin, edited_origin
from gossip.schemas import lazy

_SIMPLE = {b"n": b"\n", b"r": b"\r", b"t": b"\t", b'"': b'"', b"'": b"'", b"\\": b"\\", b"/": b"/"}
_QP_BYTE = lazy.regex(rb"=[0-9A-F]{2}")
_QP_BREAK = lazy.regex(rb"=(?<=[^\r\n]{60}=)(?<![^A-Za-z0-9+/][A-Za-z0-9+/]{43}=)\r?\n")
"""A soft break in a long line. An `=` after exactly 43 base64 digits is excluded: it ends a hash in a lock file."""
_FORM_KEY = lazy.regex(rb"""(?:-----BEGIN|PuTTY-User-Key-File-[0-9]%3[Aa])\+[^\s&"']*""")
"""A key in the value of a form field. Its first line shows that `+` stands for a space there."""
_ESCAPES_KNOWN_MAX = 4096


@cache
def _named_entities() -> dict[bytes, bytes]:
    from html.entities import name2codepoint

    return {name.encode(): chr(code).encode() for name, code in name2codepoint.items()} | {b"apos": b"'"}


class _Escape(WindowTransform):
    """Base class: decodes the area around hits with one regular expression.

    A hit is a few consecutive escapes of printable ASCII, or one escape inside a word. An escape beside a space or a
    quote, such as `%20s` in a format string, cannot be part of a token.
    """

    name: str
    _pattern: re.Pattern[bytes]
    value: Callable[[re.Match[bytes]], bytes | None]

    def __init__(self) -> None:
        # Texts have many escapes but few distinct ones, so cache their values.
        self._undone = lru_cache(_ESCAPES_KNOWN_MAX)(self._undo)

    def windows(self, data: bytes, hits: Sequence[Hit]) -> list[tuple[int, int]]:
        """See `WindowTransform.windows`."""
        size = len(data)
        windows: list[tuple[int, int]] = []
        for hit in sorted(hits):
            low, high = max(0, hit.end - hit.width - ESCAPE_CONTEXT_BYTES), min(size, hit.end + ESCAPE_CONTEXT_BYTES)
            if windows and low <= windows[-1][1] + ESCAPE_GAP_BYTES and high - windows[-1][0] <= DECODE_REACH_BYTES:
                windows[-1] = (windows[-1][0], max(high, windows[-1][1]))
            else:
                windows.append((low, high))
        return windows

    def decode_window(self, data: bytes, low: int, high: int) -> Iterator[Decoded]:
        """Yield the window with its escapes undone, if it has any."""
        stored = data[low:high]
        if self.plausible(data, low, high) and (decoded := self.replaced(stored)) != stored:
            yield Decoded(self.name, decoded, self._origin(stored, low), low, high, escaped=True)

    def plausible(self, data: bytes, low: int, high: int) -> bool:
        """Whether the window is worth decoding."""
        return low < high <= len(data)

    def replaced(self, stored: bytes) -> bytes:
        """A text with its escapes undone."""
        undone = self._undone
        return self._pattern.sub(lambda match: undone(match[0]), stored)

    def _undo(self, escape: bytes) -> bytes:
        match = self._pattern.match(escape)
        value = None if match is None else type(self).value(match)
        return escape if value is None else value

    def _origin(self, stored: bytes, low: int) -> Origin:
        """Return the origin of a decoded window. Few windows hold a secret, so its offsets are computed lazily."""
        marked: list[Origin] = []

        def origin(start: int, end: int) -> tuple[int, int]:
            if not marked:
                marked.append(edited_origin(self._edits(stored), low, len(stored)))
            return marked[0](start, end)

        return origin

    def _edits(self, stored: bytes) -> Iterator[Edit]:
        """Yield the span of every escape in a window, with the length of what it stands for."""
        for match in self._pattern.finditer(stored):
            text = type(self).value(match)
            if text is not None:
                yield match.start(), match.end(), len(text)


def _char(code: int) -> bytes | None:
    """Return a code point as UTF-8, or None if it is out of range or a surrogate."""
    if code > 0x10FFFF or 0xD800 <= code <= 0xDFFF:
        return None
    return chr(code).encode()


class Percent(_Escape):
    """`%41`, as in URLs, and the `+` for a space in a key that a form has encoded."""

    name = "percent"
    forms: tuple[Form, ...] = (
        Form(rb"[A-Za-z0-9_=+/.-]%[2-7][0-9a-fA-F][A-Za-z0-9_=+/.-]", 5),
        Form(rb"(?:%[2-7][0-9a-fA-F]){2}", 6),
        # A short key may have no other escapes than its line breaks.
        Form(rb"-----BEGIN(?:\+|%20)", 13),
        Form(rb"-----END(?:\+|%20)", 11),
    )
    _pattern = lazy.regex(rb"%([0-9a-fA-F]{2})")

    def replaced(self, stored: bytes) -> bytes:
        """Undo the escapes. A space has the length of its `+`, so the offsets do not depend on it."""
        if b"-BEGIN+" in stored or b"PuTTY-" in stored:
            stored = _FORM_KEY.sub(lambda key: key[0].replace(b"+", b" "), stored)
        pieces = self._pattern.split(stored)
        pieces[1::2] = map(unhexlify, pieces[1::2])
        return b"".join(pieces)

    @staticmethod
    def value(match: re.Match[bytes]) -> bytes:
        """Return the byte that one escape stands for."""
        return bytes((int(match[1], 16),))


class BackslashEscape(_Escape):
    r"""`\u0041`, `\u{41}`, `\U00000041`, `\x41`, `\101`, and next to them the one-letter escapes of strings."""

    name = "unicode-escape"
    forms: tuple[Form, ...] = (
        Form(rb"[A-Za-z0-9_=+/.-]\\u00[2-7][0-9a-fA-F][A-Za-z0-9_=+/.-]", 8),
        Form(rb"[A-Za-z0-9_=+/.-]\\x[2-7][0-9a-fA-F][A-Za-z0-9_=+/.-]", 6),
        Form(rb"(?:\\u00[2-7][0-9a-fA-F]){2}", 12),
        Form(rb"(?:\\[uU]\{?0{0,6}[2-7][0-9a-fA-F]\}?){3}", 36),
        Form(rb"(?:\\x\{?[2-7][0-9a-fA-F]\}?){3}", 18),
        Form(rb"(?:\\[01][0-7][0-7]){3}", 12),
    )
    _pattern = lazy.regex(
        rb"\\(?:u\{0{0,6}([0-9a-fA-F]{1,6})\}|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})"
        rb"|x\{([0-9a-fA-F]{1,6})\}|x([0-9a-fA-F]{2})|([0-3][0-7]{2})|([nrt\"'\\/]))"
    )

    @staticmethod
    def value(match: re.Match[bytes]) -> bytes | None:
        """Return the bytes that one escape stands for, or None to leave it unchanged."""
        kind = match.lastindex or 0
        text = match[kind]
        if kind == 7:
            return _SIMPLE[text]
        if kind in (5, 6):
            return bytes((int(text, 16 if kind == 5 else 8),))
        return _char(int(text, 16))


class HtmlEntity(_Escape):
    """`&#65;`, `&#x41;`, and next to them the named ones."""

    name = "html-entity"
    forms: tuple[Form, ...] = (Form(rb"&#(?:0{0,4}[0-9]{2,3}|[xX]0{0,4}[0-9a-fA-F]{2})", 9),)
    _pattern = lazy.regex(rb"&(?:#[xX]([0-9a-fA-F]{1,8});?|#([0-9]{1,9});?|([A-Za-z]{2,8});)")

    @staticmethod
    def value(match: re.Match[bytes]) -> bytes | None:
        """Return the bytes that one escape stands for, or None to leave it unchanged."""
        if match[3] is not None:
            return _named_entities().get(match[3])
        return _char(int(match[1], 16) if match[1] is not None else int(match[2]))


class QuotedPrintable(_Escape):
    """`=41` and soft line breaks, as in mail."""

    name = "quoted-printable"
    forms: tuple[Form, ...] = (
        Form(rb"=3D", 3),
        # Mail lines are at most 76 bytes long. Lines in lists of hashes also end with `=`, but are nearly all longer.
        Form(rb"(?:\A|\n)[^\r\n]{0,74}[^\s=]=\r?\n[^\s=]", 80, breaks=2),
        Form(rb"(?:=[2-7][0-9A-F]){3}", 9),
    )
    _pattern = lazy.regex(rb"=(?:([0-9A-F]{2})|[ \t]{0,8}\r?\n)")

    def plausible(self, data: bytes, low: int, high: int) -> bool:
        """Require an encoded byte or a soft break in a long line: lines of configuration can end with `=` too."""
        return bool(_QP_BYTE.search(data, low, high) or _QP_BREAK.search(data, low + 60, high))

    def replaced(self, stored: bytes) -> bytes:
        """Undo the escapes. Soft breaks alone are removed in one call, as lists of hashes end many lines with `=`."""
        return super().replaced(stored) if _QP_BYTE.search(stored) else self._pattern.sub(b"", stored)

    @staticmethod
    def value(match: re.Match[bytes]) -> bytes:
        """Return the byte that one escape stands for, or no bytes for a soft line break."""
        return b"" if match[1] is None else bytes((int(match[1], 16),))
