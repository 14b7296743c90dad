"""Finds the extent of values, whether they are unquoted or quoted in the style of any language."""

from __future__ import annotations

import re
from collections.abc import Iterator

from gossip.engine.structure.entry import Span
from gossip.schemas import lazy

QUOTES = b"\"'`"
_OPENING = lazy.regex(rb"""(?:[bruLfNE@$]|[\w.:\[\]]{1,24}\()?(\\{0,7})("{3}|["'`])""")
"""An opening quote, with any prefix or wrapper (`N'`, `SecretStr("`) and the backslashes of JSON nested in JSON."""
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
    """Return the end of the value whose opening quote is just before `start`, or the line's end if it is not closed."""
    lead = text[max(0, start - 8) : start - 1]
    end = past(_INSIDE[text[start - 1]], text, start)
    if lead.endswith(b"\\"):
        escaped = text.find(text[start - 1 - len(lead) + len(lead.rstrip(b"\\")) : start], start, end)
        return end if escaped < 0 else escaped
    return end


def past(pattern: re.Pattern[bytes], text: bytes, at: int) -> int:
    """Return the end of the pattern's match at `at`, or `at` if it does not match."""
    found = pattern.match(text, at)
    return found.end() if found else at


def quoted(text: bytes, at: int) -> tuple[Span, int] | None:
    """Return the span of the text in a quoted literal at `at` and the literal's end, or None if there is none."""
    opening = _OPENING.match(text, at)
    if opening is None:
        return None
    end = closing(text, opening.end())
    after = end + len(opening[1]) + len(opening[2])
    return (opening.end(), end), after + (b"(" in opening[0] and text.startswith(b")", after))


def unwrapped(text: bytes, span: Span) -> Span:
    """Narrow a span to the secret in `Bearer secret`, a template's default or OpenSSL's `pass:secret`, if it is one."""
    found = _WRAPPED.fullmatch(text, *span)
    return found.span(found.lastindex or 0) if found else span


def arguments(text: bytes, at: int) -> Iterator[tuple[Span | None, int]]:
    """For each item from `at` on in a parenthesised list, yield the span of its text (if a literal) and its end."""
    while True:
        span, at = quoted(text, past(_BLANKS, text, at)) or (None, at)
        at = past(_EXPRESSION, text, at)
        yield span, at
        if not text.startswith(b",", at):
            return
        at += 1
