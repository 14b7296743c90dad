"""Git's C-style quoting of names with unusual bytes (`unquote_c_style` in its quote.c)."""

from __future__ import annotations

import re

from gossip.schemas import lazy

QUOTED = rb'"(?:[^"\\]|\\(?:[abfnrtv"\\]|[0-3][0-7][0-7]))*"'
_QUOTED = lazy.regex(QUOTED)
_ESCAPED = lazy.regex(rb"\\([0-3][0-7][0-7]|.)")
_CONTROLS = dict(zip(b"abfnrtv", b"\a\b\f\n\r\t\v", strict=True))


def unquoted(text: bytes) -> bytes:
    """The unquoted form of `text`. Text that is not quoted is returned unchanged."""
    return _ESCAPED.sub(_plain, text[1:-1]) if _QUOTED.fullmatch(text) else text


def _plain(escaped: re.Match[bytes]) -> bytes:
    text = escaped[1]
    return bytes([int(text, 8) if len(text) > 1 else _CONTROLS.get(text[0], text[0])])
