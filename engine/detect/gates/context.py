"""Gates that read the text around a match: its window, its line, headings, allow comments and keywords."""

from __future__ import annotations

import re

from gossip.engine.detect.buffer import Buffer
from gossip.engine.limits import EVIDENCE_RADIUS_BYTES, KEYWORD_RADIUS_BYTES, LINE_CONTEXT_BYTES, WINDOW_RADIUS_BYTES
from gossip.engine.matching import Pattern
from gossip.engine.rules.model import CharClass, LocalContext, Rule
from gossip.engine.structure.names import read_name
from gossip.schemas import lazy

_ASSIGNMENT = re.compile(rb"[=:>][\s=:>\"'`]*[A-Za-z0-9_.-]{10}")
_NOT_LOWER = bytes(set(range(256)) - set(b"abcdefghijklmnopqrstuvwxyz"))

_QUOTES = b"\"'`"
_ASSIGNS = re.compile(rb"[=:]")

_HEADING = lazy.regex(rb"(?i)(?:checksums|hashes|digests|encrypted_?data|dependencies|(?:key|secret|remote)ref)\W*\Z")
_CACHE_HEADING = lazy.regex(rb"(?i)cache\W*\Z|cache@|cache/")
_CHECKSUM = lazy.regex(rb"[0-9a-f]{40}|[0-9a-f]{64}")
_LISTED = lazy.regex(rb"""(?m)([\w.-]+)"?: "?(?:[0-9a-f]{40}|[0-9a-f]{64})"?,?\r?$""")
_CONFFILE = lazy.regex(rb"\n /etc/\S+ [0-9a-f]{32}\Z")
"""A file with its MD5 sum in the package database of Debian, which most container images have."""
_OTHERS_MIN = 2
"""A list of checksums has at least this many nearby, under names that do not suggest a secret."""
_WORD = lazy.regex(rb"[a-z]{3,16}")
_ACCOUNT = lazy.regex(rb"""(?i)(?:user(?:name)?|database|db(?:_?name)?)["']? ?[:=] ?["']?([a-z]+)\b""")

_ALLOW = Pattern(
    rb"(?i)gossip:allow|gitleaks:allow|betterleaks:allow|kingfisher:ignore|trufflehog:ignore"
    rb"|pragma: ?(?:allow|white)list[ -]secret|\bggignore\b"
)
"""Our allow comment and other scanners'. Lines may be long, and RE2 ignores case five times as fast as `re`."""
_ALLOW_NEXT_LINE = Pattern(rb"(?i)pragma: ?(?:allow|white)list[ -]nextline[ -]secret")


def window(data: bytes, start: int, end: int) -> bytes:
    """Return a match with WINDOW_RADIUS_BYTES on each side."""
    return data[max(0, start - WINDOW_RADIUS_BYTES) : end + WINDOW_RADIUS_BYTES]


def assignment_shape(text: bytes) -> bool:
    """Whether something of at least ten word characters is assigned: after `=`, `:` or `>`, spaces and quotes."""
    return _ASSIGNMENT.search(text) is not None


def too_much_prose(text: bytes, gate: CharClass) -> bool:
    """Whether lower-case letters make up more of a window than the rule allows."""
    return len(text) >= gate.min_window and lower_percent(text) > gate.max_lower_pct


def lower_percent(text: bytes) -> float:
    """The share of lower-case letters in a text, 0 to 100."""
    return len(text.translate(None, _NOT_LOWER)) * 100 / max(1, len(text))


def context_holds(data: bytes, start: int, end: int, context: LocalContext) -> bool:
    """Whether data[start:end] has the quotes, assignment and key names that `context` requires. Cut lines pass."""
    if context.quoted and start and end < len(data):
        before, after = data[start - 1], data[end]
        if before not in _QUOTES or before != after:
            return False
    line = data.rfind(b"\n", max(0, start - context.lookbehind), start)
    if line < 0 and start > context.lookbehind:
        return True
    before_secret = data[line + 1 : start]
    if context.same_line_assignment and not _ASSIGNS.search(before_secret):
        return False
    if context.key_names:
        lowered = before_secret.lower()
        return any(name.lower().encode() in lowered for name in context.key_names)
    return True


def listed_as_other(data: bytes, start: int, end: int, name: bytes) -> bool:
    """Whether the surrounding lines show that the value data[start:end] of `name` is not a secret: it is under a
    heading such as `checksums`, in a list of checksums, or equal to the name of a nearby account.
    """
    meaning, heading = read_name(name), _heading(data[max(0, start - WINDOW_RADIUS_BYTES) : start])
    if _HEADING.search(heading) or (meaning.kind == "any key" and _CACHE_HEADING.search(heading)):
        return True
    if end - start == 32 and _CONFFILE.search(data, max(0, start - WINDOW_RADIUS_BYTES), end):
        return True
    if _WORD.fullmatch(data, start, end):
        return data[start:end] in _ACCOUNT.findall(window(data, start, end))
    if (meaning.telling and meaning.kind != "auth") or not _CHECKSUM.fullmatch(data, start, end):
        return False
    return sum(not read_name(other).kind for other in _LISTED.findall(window(data, start, end))) >= _OTHERS_MIN


def _heading(before: bytes) -> bytes:
    """Return the nearest line that is indented less than the last line of `before`, or no bytes."""
    *earlier, own = before.split(b"\n")
    indent = len(own) - len(own.lstrip())
    return next((line for line in reversed(earlier) if line[:indent].strip()), b"")


def line_around(data: bytes, start: int, end: int) -> tuple[int, int]:
    """Return the span of the lines of data[start:end], without the last break; at most LINE_CONTEXT_BYTES each side."""
    floor = max(0, start - LINE_CONTEXT_BYTES)
    first = data.rfind(b"\n", floor, start) + 1 or floor
    ceiling = min(len(data), end + LINE_CONTEXT_BYTES)
    last = data.find(b"\n", end, ceiling)
    return first, ceiling if last < 0 else last


def allowed_inline(data: bytes, start: int, end: int) -> bool:
    """Whether the lines of data[start:end], or the line before them, carry an allow comment for them."""
    first, last = line_around(data, start, end)
    if _ALLOW.search(data, first, last):
        return True
    if not first or data[first - 1] != 0x0A:
        return False
    before = data.rfind(b"\n", max(0, start - LINE_CONTEXT_BYTES), first - 1) + 1
    return _ALLOW_NEXT_LINE.search(data, max(before, start - LINE_CONTEXT_BYTES, 0), first) is not None


def allowed_anywhere(buffer: Buffer, span: tuple[int, int]) -> bool:
    """Whether an allow comment applies to the span, in decoded text or beside any enclosing encoded text."""
    while not allowed_inline(buffer.data, *span):
        if buffer.parent is None or buffer.origin is None:
            return False
        span = buffer.origin(*span)
        buffer = buffer.parent
    return True


def keyword_near(
    data: bytes, start: int, end: int, keywords: tuple[bytes, ...], radius: int = KEYWORD_RADIUS_BYTES
) -> bool:
    """Whether one of the lower-case `keywords` stands within `radius` bytes of data[start:end]."""
    match = data[start:end].lower()
    if any(keyword in match for keyword in keywords):
        return True
    near = data[max(0, start - radius) : end + radius].lower()
    return any(keyword in near for keyword in keywords)


def keyword_evidence(data: bytes, start: int, end: int, keywords: tuple[bytes, ...]) -> bool:
    """Whether a keyword is near enough to count as evidence for the match's confidence."""
    return keyword_near(data, start, end, keywords, EVIDENCE_RADIUS_BYTES)


def keyword_text(rule: Rule, data: bytes, full: tuple[int, int]) -> str:
    """Describe the nearest keyword and its distance, for `gossip explain`."""
    low = max(0, full[0] - KEYWORD_RADIUS_BYTES)
    near = data[low : full[1] + KEYWORD_RADIUS_BYTES].lower()
    best: tuple[int, str] | None = None
    for keyword in rule.keywords:
        wanted = keyword.lower().encode()
        at = near.find(wanted)
        while at >= 0:
            start, end = low + at, low + at + len(wanted)
            distance = max(0, full[0] - end, start - full[1])
            best = min(best or (distance, keyword), (distance, keyword))
            at = near.find(wanted, at + 1)
    if best is None:
        return f"none within {KEYWORD_RADIUS_BYTES} bytes"
    return f"{best[1]!r} in the match" if best[0] == 0 else f"{best[1]!r} {best[0]} bytes away"
