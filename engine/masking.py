"""Cuts the line of a secret out of a text, and masks whatever on it is or may be a secret.

Masking too much costs a little context, and masking too little puts a secret into a log. So values are masked by their
looks and their names too, although no rule has matched them.
"""

from __future__ import annotations

from itertools import combinations
from typing import TYPE_CHECKING
from urllib.parse import unquote_to_bytes

from gossip.schemas import lazy
from gossip.schemas.excerpts import Excerpt

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

Span = tuple[int, int]

SHOWN_BYTES = 160
"""Most bytes of a line that are shown on each side of its secret."""
REACH_BYTES = 2 * SHOWN_BYTES
"""The bytes on each side that are examined, so that a value at the edge of the shown part is recognised."""
MASK = "*" * 8
_MASK_CHARS_MAX = 26
_RANDOM_BYTES_MIN, _WORD_BYTES_MAX = 8, 19

_BREAK = lazy.regex(rb"[\r\n]")
_EDGES = lazy.regex(rb"[A-Za-z0-9]+|."), lazy.regex(rb"\\u\w{4}|(?:%|\\x)\w\w|[-\\]\w")
"""The pieces that a secret may follow or end with: a word or a sign; an escape, or an option such as `-p`."""
_TOKEN = lazy.regex(rb"[\w+%!#$^~*-]+")
_PIECE = lazy.regex(rb"[A-Z]?[a-z]+|[A-Z]+(?![a-z])|\d+|[+%!#$^~*]")
_SEPARATORS = lazy.regex(rb"[_-]+")
_NAME = lazy.regex(
    rb"(?i)(pass|pwd)|secret|token|key(?![\"']?[:=] ?[\"']\w+[\"'],? +[\"']?value)|credential|auth(?!or)"
)
"""A word in the name of a secret. In `key="NAME" value="..."`, only NAME says what the value is."""
_VALUE = lazy.regex(
    rb"""(?x)\w*(?:["'],?\ +["']?value)?\\?["']?\s*(?:[:=]>?\s*|>)(?:\x1b\[[\d;]*m)*
    (?: (\\?["'`])((?:\1\ ?[+.]\ ?\1|(?!\1)\\?.)+) | \[([^]]+) | ([^\s"'`,;&()\[\]{}<>\x1b]{4,}+)(?![(\[]|\s+=) )"""
)
"""The value after a name: quoted strings, a list, or a bare value that is neither a call nor a type."""
_MORE_WORDS = lazy.regex(rb"""(?: +(?![#/|-])[^\s"'`,;&(){}<>=:\\]++(?![=:(]))*""")
"""The rest of a passphrase without quotes, up to a comment, an option or the next name."""
_PASSWORDS = lazy.regex(
    rb"""://[^\s/:"']*:([^\s/"']+)@"""
    rb"""| --?[\w-]*pass\w* +([^\s-]\S*)| -p([^\s-]{6,})| (?:-u|--user) +[^\s:]+:([^\s"']+)"""
    rb"""|[\x80-\xff]["']? ?(?:[:=]|\xef\xbc\x9a) ?["']?([^\s"',;]+)"""
)
"""A password in a URL, which may hold an `@` itself, or on a command line; the value of a name in another script."""
_ROW = lazy.regex(rb"(?i)(?:values|(?<=\))\s*,)\s*\(((?:'[^']*'|[^')])*)")
"""A row of an SQL statement."""
_ENCODED = lazy.regex(rb"[\w+/%\\-]+=*")
_RUN = lazy.regex(rb"\x00+|\x01+")


def mask_of(preview: str) -> str:
    """Return what stands in the place of a secret. It reveals no more than the preview does.

    >>> mask_of("glpa...(12)"), mask_of("...(12)"), mask_of("")
    ('glpa********', '********', '')
    """
    shown, _, size = preview.removesuffix(")").rpartition("...(")
    if shown.strip("-.") and size.isdecimal():
        return shown.ljust(min(int(size), _MASK_CHARS_MAX), "*")
    return MASK if preview else ""


def masked_line(
    data: bytes, own: Span, others: Iterable[Span], is_secret: Callable[[bytes], bool], mask: str
) -> Excerpt:
    """Return the line on which the span `own` begins, with `mask` for it.

    `others` are the spans of the matches near it, and `is_secret` recognises secrets that were found elsewhere.
    """
    before = _BREAK.split(data[max(own[0] - REACH_BYTES, 0) : own[0]])[-1]
    line = before + _BREAK.split(data[own[0] : own[1] + REACH_BYTES], 1)[0]
    offset = own[0] - len(before)
    start, end = len(before), min(own[1] - offset, len(line))
    hidden = bytearray(len(line))
    _hide(hidden, ((low - offset, high - offset) for low, high in (own, *others)))
    rest = [run.span() for run in _RUN.finditer(hidden) if not hidden[run.start()]]
    _hide(hidden, [*_copies(line, line[start:end]), *_named(line, hidden)])
    for part in rest:
        _hide(hidden, (*_random(line, part), *_known(line, part, is_secret)))
    # Masked bytes that touch the secret become a part of its mask.
    start, end = hidden.rfind(0, 0, start) + 1, (hidden + b"\0").find(0, end)
    low, high = max(len(before) - SHOWN_BYTES, 0), own[1] - offset + SHOWN_BYTES
    return Excerpt(
        "..." * bool(line[:low].strip()) + _text(line[low:start], hidden[low:start]).lstrip("\ufeff").lstrip(),
        mask,
        _text(line[end:high], hidden[end:high]).rstrip() + "..." * bool(line[high:].strip()),
    )


def with_encoded_text(data: bytes, span: Span) -> Span:
    """Widen the span of an encoded secret to the encoded text around it, in which nothing can be told by its looks."""
    start, end = span
    for found in _ENCODED.finditer(data, max(start - REACH_BYTES, 0), end + REACH_BYTES):
        if found.start() < span[1] and found.end() > span[0]:
            start, end = min(start, found.start()), max(end, found.end())
    return start, end


def _hide(hidden: bytearray, spans: Iterable[Span]) -> None:
    for start, end in spans:
        inside = range(max(start, 0), min(end, len(hidden)))
        hidden[inside.start : inside.start + len(inside)] = b"\1" * len(inside)


def _copies(line: bytes, secret: bytes) -> Iterator[Span]:
    for form in {secret, unquote_to_bytes(secret)} - {b""}:
        at = -1
        while (at := line.find(form, at + 1)) >= 0:
            yield at, at + len(form)


def _named(line: bytes, hidden: bytearray) -> Iterator[Span]:
    """Yield the values of names such as `password`. A match in one says where the secret begins, but may end early."""
    for name in _NAME.finditer(line):
        if not hidden[name.start()] and (value := _VALUE.match(line, name.end())):
            start, end = value.span(value.lastindex or 0)
            more = _MORE_WORDS.match(line, end) if name[1] and value[4] else None
            yield max(start, hidden.find(1, start, end)), more.end() if more else end
    yield from (found.span(found.lastindex or 0) for found in _PASSWORDS.finditer(line))
    # The other rows have the same column, and no rule reports a weak password in it.
    yield from (row.span(1) for row in _ROW.finditer(line) if 1 not in hidden[slice(*row.span(1))])


def _random(line: bytes, part: Span) -> Iterator[Span]:
    """Yield the words that look like tokens or encoded text."""
    for token in _TOKEN.finditer(line, *part):
        pieces = _PIECE.findall(token[0])
        size, changes = sum(map(len, pieces)), len(pieces) - len(_SEPARATORS.split(token[0].strip(b"_-")))
        is_name = _NAME.search(token[0]) and _VALUE.match(line, token.end())
        mixed = changes >= 3 and size < 3.5 * len(pieces)
        if size >= _RANDOM_BYTES_MIN and not is_name and (mixed or max(map(len, pieces)) > _WORD_BYTES_MAX):
            yield token.span()


def _known(line: bytes, part: Span, is_secret: Callable[[bytes], bool]) -> Iterator[Span]:
    """Yield the known secrets that begin and end at the edges of words."""
    edges = {*part, *(found.end() for pattern in _EDGES for found in pattern.finditer(line, *part))}
    return ((start, end) for start, end in combinations(sorted(edges), 2) if is_secret(line[start:end]))


def _text(part: bytes, hidden: bytearray) -> str:
    runs = (slice(*run.span()) for run in _RUN.finditer(hidden))
    return "".join(MASK if hidden[run.start] else part[run].decode(errors="replace") for run in runs).replace("\t", " ")
