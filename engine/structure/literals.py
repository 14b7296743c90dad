"""Where a value ends: in quotes of any language, or without them."""

from __future__ import annotations

import re
from collections.abc import Iterator

from gossip.engine.structure.entry import Span
from gossip.schemas import lazy

QUOTES = b"\"'`"
_OPENING = lazy.regex(rb"""(?:[bruLfNE@$]|[\w.:\[\]]{1,24}\()?(\\{0,7})("{3}|["'`])""")
"""With what marks or wraps a literal, as `N'`, `SecretStr("`; and the backslashes of JSON inside of JSON."""
_INSIDE = {
    ord('"'): lazy.regex(rb'[^"\\\r\n]*(?:\\[^\r\n][^"\\\r\n]*)*'),
    ord("'"): lazy.regex(rb"[^'\\\r\n]*(?:\\[^\r\n][^'\\\r\n]*)*"),
    ord("`"): lazy.regex(rb"[^`\\\r\n]*(?:\\[^\r\n][^`\\\r\n]*)*"),
}
_WRAPPED = lazy.regex(
    rb"(?i:bearer|basic|token|bot|apikey) +(\S+)|\$\{[\w.-]+:[-=]?([^?+${}][^{}]*)\}|pass:(.+)"
    rb"""|\{\{[^{}]+\| ?default[( ]["']([^"']+)["'][^{}]*\}\}"""
)
_BLANKS = lazy.regex(rb"\s*(?:\w+ ?[=:] ?)?")
_EXPRESSION = lazy.regex(rb"[^,()\[{]*(?:(?:\([^()]*\)|\[[^\[\]]*\]|\{[^{}]*\})[^,()\[{]*)*")


def closing(text: bytes, start: int) -> int:
    """The end of the value whose opening quote stands right before `start`; of one that is not closed, its line's."""
    lead = text[max(0, start - 8) : start - 1]
    end = past(_INSIDE[text[start - 1]], text, start)
    if lead.endswith(b"\\"):
        escaped = text.find(text[start - 1 - len(lead) + len(lead.rstrip(b"\\")) : start], start, end)
        return end if escaped < 0 else escaped
    return end


def past(pattern: re.Pattern[bytes], text: bytes, at: int) -> int:
    """The end of what a pattern matches at `at`; `at` where it matches nothing."""
    found = pattern.match(text, at)
    return found.end() if found else at


def quoted(text: bytes, at: int) -> tuple[Span, int] | None:
    """The text of a quoted literal that begins at `at`, and where the literal ends."""
    opening = _OPENING.match(text, at)
    if opening is None:
        return None
    end = closing(text, opening.end())
    after = end + len(opening[1]) + len(opening[2])
    return (opening.end(), end), after + (b"(" in opening[0] and text.startswith(b")", after))


def unwrapped(text: bytes, span: Span) -> Span:
    """The secret in `Bearer secret`, the default of a template, OpenSSL's `pass:secret`; else the value."""
    found = _WRAPPED.fullmatch(text, *span)
    return found.span(found.lastindex or 0) if found else span


def arguments(text: bytes, at: int) -> Iterator[tuple[Span | None, int]]:
    """For each item of the list in round brackets that goes on at `at`: its text if it is a literal, and its end."""
    while True:
        span, at = quoted(text, past(_BLANKS, text, at)) or (None, at)
        at = past(_EXPRESSION, text, at)
        yield span, at
        if not text.startswith(b",", at):
            return
        at += 1
