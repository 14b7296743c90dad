"""A prefix or suffix on each line of a secret that has several lines, as diffs, comments, logs and source code add.

A hit is the beginning of such a secret. What stands before it on its line is a sample of the prefix. The other lines
are matched against the shape of the sample, so that time stamps, counters and padding may differ from line to line. An
armoured block (BEGIN, base64, END) also has a sample on its last line, and lines that cannot belong to it are left out.
If a word processor or a blog has turned the hyphens of its BEGIN and END lines into dashes, they are restored first.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from functools import lru_cache, partial
from typing import NamedTuple

from gossip.engine.decode.transforms.base import DECORATION, LINE_PREFIX, Decoded, Form, Hit
from gossip.engine.decode.transforms.decoration import line_end, line_start
from gossip.engine.limits import DECODE_REACH_BYTES
from gossip.engine.structure.entry import Span
from gossip.engine.structure.rewriting import Rewrite, Rewritten
from gossip.engine.structure.visible import VISIBLE, WHITE_SPACE
from gossip.schemas import lazy

_PREFIX_BYTES_MAX = 1024
_TOKENS_MAX = 160
_SHAPES_KNOWN_MAX = 256
_LINES_MAX = 128
"""The most lines of a secret that has no END line."""
_BEGINNINGS_MAX = 3
"""A secret ends before the third one after it begins. A diff can interleave two. The bound keeps the work linear."""
_FULL_LINE_MIN = 32
"""A run of base64 of this length is a line of the block, wherever it stands."""
_SHORT_LINE_MAX = 15
"""A run of at most this length is a line of the block only near its end. Elsewhere it is another message of a log."""

_BEGIN = lazy.regex(rb"-{4,5} ?BEGIN ([A-Za-z0-9 -]{1,60}?) ?-{4,5}")
_DASH = rb"(?:\xe2\x80[\x90-\x95]|\xe2\x88\x92|[\x96\x97]|&[mn]dash;|&#821[12];|\\u201[34])"
"""A typographic dash in UTF-8, in Windows-1252, as an entity and as an escape."""
_TYPESET = _DASH + rb"-{0,4}BEGIN [A-Z0-9 ]{0,20}PRIVATE KEY"
_TYPESET_BYTES_MAX = 48
_TYPESET_BEGIN = lazy.regex(_TYPESET)
_TYPESET_END = lazy.regex(rb"END [A-Z0-9 ]{0,20}PRIVATE KEY")
_DASHES = rb"(?:-|%s){1,5}" % _DASH
_HYPHENS = Rewrite(
    (b"PRIVATE KEY",),
    lazy.regex(rb"%s(?=BEGIN |END )|(?:(?<=PRIVATE KEY)|(?<=KEY BLOCK))%s" % (_DASHES, _DASHES)),
    b"-----",
)
_BODY = lazy.regex(rb"[A-Za-z0-9+/=]+")
_FULL_LINE = lazy.regex(rb"(?<![A-Za-z0-9+/=])[A-Za-z0-9+/=]{%d,}" % _FULL_LINE_MIN)
_HEADER = lazy.regex(rb"(?:Proc-Type|DEK-Info|Version|Comment|Charset|Hash|MessageID|Subject|x-[\w-]{1,40}): ")
_GAP = lazy.regex(rb"\. ?\.|\xe2\x80\xa6|\*\*\*|\A[<(\[{][^<(\[{]*[>)\]}]\Z")
"""The placeholder for the lines that an example leaves out: dots, asterisks, or a remark in brackets."""
_SUFFIX = lazy.regex(rb"""\\[nr]|["'`]|\^M|\*/|-->|[\\|$]\r?\Z""")
"""The usual beginnings of a suffix: the end of a string or a comment, a continuation, and the marks of `cat -A`."""
_LITERAL = lazy.regex(rb"""[^"']*+["']""")
_TOKEN = lazy.regex(rb"[A-Za-z0-9\x80-\xff]+|\S")
_JSON = (
    Rewrite((b'\\"',), lazy.regex(rb'\\\\{0,3}"'), b'"'),
    Rewrite((b"\\/",), lazy.regex(rb"\\\\{0,3}/"), b"/"),
    Rewrite((b"\\u002",), lazy.regex(rb"\\\\{0,3}u002[bB]"), b"+"),
    Rewrite((b"\\u003",), lazy.regex(rb"\\\\{0,3}u003[dD]"), b"="),
)
"""Quotes, and the characters of base64 that PHP, .NET and Gson escape."""
_PASSES = VISIBLE + _JSON
_ONE_LINE_PASSES = (*_PASSES, *WHITE_SPACE, Rewrite((b"#01",), lazy.regex(rb"(?:#015)?#012"), b"\n"))
"""The passes for a secret whose line breaks are escaped, as in a string of JSON or a message of syslog."""
_ESCAPED_BREAK = lazy.regex(rb"\\n|#012|%0A")
_NO_MARKS = bytes(set(range(256)) - set(b"+-"))
_WORD = rb"[A-Za-z0-9\x80-\xff]"


class _Line(NamedTuple):
    """A line of the secret without its prefix and suffix."""

    start: int
    end: int
    marks: bytes
    """The bytes of its prefix that may be the `+` or `-` of a diff."""


class LinePrefix:
    """The transform that removes what stands before and after each line of a secret."""

    forms: tuple[Form, ...] = (Form(_TYPESET, _TYPESET_BYTES_MAX),)
    thorough: tuple[Form, ...] = ()
    joins = False

    def decode(self, data: bytes, hits: Sequence[Hit]) -> Iterator[Decoded]:
        """Yield the lines that begin at each hit. Where a diff replaces them, yield the old and the new ones."""
        starts = sorted({max(0, hit.end - hit.width) for hit in hits})
        for number, start in enumerate(starts):
            later = starts[number + _BEGINNINGS_MAX : number + _BEGINNINGS_MAX + 1]
            ceiling = min(len(data), start + DECODE_REACH_BYTES, *later)
            low = max([line_start(data, start), *starts[max(0, number - 1) : number]])
            if typeset := _TYPESET_BEGIN.search(data, start, start + _TYPESET_BYTES_MAX):
                yield from _with_hyphens(data, typeset, low, ceiling)
                continue
            armour = _BEGIN.search(data, max(0, start - 1), start + 80)
            texts = _armoured(data, armour, low, ceiling) if armour else _unarmoured(data, start, low, ceiling)
            for text, high in texts:
                yield Decoded(LINE_PREFIX, text.data, text.origin, low, high)


def _with_hyphens(data: bytes, typeset: re.Match[bytes], low: int, ceiling: int) -> Iterator[Decoded]:
    """Yield a key that begins with typographic dashes, with hyphens in their place and without a prefix."""
    end = _TYPESET_END.search(data, typeset.end(), ceiling)
    if end is None:
        return
    low, high = max(low, line_start(data, typeset.start())), min(line_end(data, end.end()), ceiling)
    text = Rewritten(data[low:high], low).through((_HYPHENS,))
    begin = _BEGIN.search(text.data)
    versions = [lines for lines, _ in _armoured(text.data, begin, 0, len(text.data))] if begin else []
    for lines in versions:
        yield Decoded(LINE_PREFIX, lines.data, partial(_origin_through, text, lines), low, high)
    if not versions:
        yield Decoded(DECORATION, text.data, text.origin, low, high)


def _origin_through(outer: Rewritten, inner: Rewritten, start: int, end: int) -> Span:
    return outer.origin(*inner.origin(start, end))


def _armoured(data: bytes, begin: re.Match[bytes], low: int, ceiling: int) -> Iterator[tuple[Rewritten, int]]:
    """Yield the versions of an armoured block whose prefix begins at `low`, each with the end of its stored lines."""
    # The dash of a diff looks like one more dash of the BEGIN line.
    opening = begin[0][begin[0].startswith(b"----- ") :]
    closing = opening.replace(b"BEGIN", b"END", 1)
    end = data.find(closing, begin.end(), ceiling)
    if end < 0 or _is_bare(data[begin.end() : end]):
        return
    high = min(line_end(data, end), ceiling)
    passes = _PASSES if data.find(b"\n", begin.end(), end) >= 0 else _ONE_LINE_PASSES
    before = len(Rewritten(data[low : begin.end() - len(opening)], 0).through(passes).data)
    text = Rewritten(data[low:high], low).through(passes)
    first = text.data.find(opening, max(0, before - len(opening)))
    last = text.data.find(closing, first)
    if 0 <= first < last and not _begins_again(text.data, opening, first, last):
        lines = _block(text.data, (first, first + len(opening)), (last, last + len(closing)))
        for side in _sides(lines):
            yield text.lines(_without_messages(text.data, side)), high


def _begins_again(data: bytes, opening: bytes, first: int, last: int) -> bool:
    """Whether the END line at `last` belongs to a later BEGIN line than `first`, and not to both sides of a diff."""
    later = data.find(opening, first + len(opening), last)
    return later >= 0 and _marks(_before(data, later)) == _marks(_before(data, first))


def _before(data: bytes, at: int) -> bytes:
    """Return what stands before an offset on its line."""
    return data[data.rfind(b"\n", 0, at) + 1 : at]


def _is_bare(body: bytes) -> bool:
    """Whether the text between BEGIN and END has no prefix but indentation. The rules match it as it is."""
    if b"\n" not in body:
        body = Rewritten(body, 0).through(_JSON + WHITE_SPACE).data
    lines = [line.strip() for line in body.split(b"\n")]
    if len(lines) > 1 and (lines[0] or lines[-1]):
        return False
    # In a diff, BEGIN and END may be unchanged lines, and all others begin with a sign.
    return b"\n-" not in body and all(not line or _BODY.fullmatch(line) or _HEADER.match(line) for line in lines)


def _block(data: bytes, begin: Span, end: Span) -> list[_Line]:
    """Return the lines of an armoured block, given the spans of its first and last line."""
    samples = [_before(data, begin[0]), _before(data, end[0])]
    spans = _line_spans(data, data.find(b"\n", begin[1], end[0]) + 1 or end[0], end[0])
    suffix = data[begin[1] : line_end(data, begin[1])].strip()
    # The first line may have a label as well, and the last one may follow the base64 directly.
    sample = samples[0] if _FULL_LINE.search(samples[1]) and not _FULL_LINE.search(samples[0]) else samples[1]
    if sample is samples[1]:
        spans = [span for span in spans if span[1] < end[0]]
    shapes = list(dict.fromkeys(filter(None, map(_shape, (sample, samples[0])))))
    lines = [_Line(*begin, _marks(samples[0]))]
    for low, high in spans:
        found = next(filter(None, (_content(data, shape, (low, high), suffix) for shape in shapes)), None)
        if found := found or _aligned(data, sample, low, high):
            lines.append(_Line(*found, _marks(data[low : found[0]])))
    return [*lines, _Line(*end, _marks(sample))]


def _content(data: bytes, shape: re.Pattern[bytes], line: Span, suffix: bytes) -> Span | None:
    """Return the part of a line that belongs to an armoured block, or None if it has another prefix or content."""
    prefix = shape.match(data, *line)
    if prefix is None:
        return None
    start, end = _trimmed(data, prefix.end(), line[1], suffix)
    text = data[start:end]
    # The gap in a shortened example is kept, so that the rule can reject it.
    if not text or _BODY.fullmatch(text) or _HEADER.match(text) or _GAP.search(text):
        return start, end
    body = _FULL_LINE.match(data, start, end) or (suffix and _BODY.match(data, start, end))
    return body.span() if body and (len(body[0]) >= _FULL_LINE_MIN or data[body.end()] != ord(" ")) else None


def _aligned(data: bytes, sample: bytes, low: int, high: int) -> Span | None:
    """Return the base64 of a line whose prefix has another shape, such as another author's in `git blame`."""
    if not sample:
        return None
    runs = [run for run in _BODY.finditer(data, low, high) if data.endswith(sample[-1:], low, run.start())]
    if runs:
        start, end = runs[-1].span()
        ends_alike = data.endswith(sample[-2:], low, start) and (sample[-2:].strip() or start - low == len(sample))
        if ends_alike and not data[end:high].strip():
            return (start, end) if not sample[-2:-1].isalnum() or end - start > _SHORT_LINE_MAX else None
    return next((run.span() for run in reversed(runs) if len(run[0]) >= 2 * _FULL_LINE_MIN), None)


def _without_messages(data: bytes, lines: list[_Line]) -> list[Span]:
    """Return the spans of a block's lines, without the single words and empty lines that a log has between them."""
    full = [n for n, line in enumerate(lines) if _FULL_LINE.fullmatch(data, line.start, line.end)] or [0]
    return [
        (start, end)
        for number, (start, end, _) in enumerate(lines)
        if not 0 < number < full[-1]
        or end - start > _SHORT_LINE_MAX
        or _GAP.search(data[start:end])
        or (number < full[0] and not data[start:end].isalnum())  # a header, or the empty line after it
    ]


def _unarmoured(data: bytes, start: int, low: int, ceiling: int) -> Iterator[tuple[Rewritten, int]]:
    """Yield the versions of the lines from `start` on whose prefix is like data[low:start], each with their end."""
    high = data.find(b"\n", start, ceiling) + 1 or ceiling
    if low == start and _SUFFIX.search(data[start:high].rstrip()) is None:
        return
    passes = _ONE_LINE_PASSES if len(_ESCAPED_BREAK.findall(data, start, high)) > 1 else _PASSES
    for _ in range(_LINES_MAX if passes is _PASSES else 0):
        high = data.find(b"\n", high, ceiling) + 1 or ceiling
    before = Rewritten(data[low:start], 0).through(passes).data
    text = Rewritten(data[low:high], low).through(passes)
    spans = _line_spans(text.data, len(before), len(text.data))
    sample = before.rpartition(b"\n")[2]
    if not spans:
        return
    ending = _SUFFIX.search(text.data, *spans[0])
    suffix = text.data[ending.start() : spans[0][1]].strip() if ending else b""
    shapes = [_shape(sample, exact=True), _LITERAL if sample.endswith((b'"', b"'")) else None]
    lines = [_Line(*_trimmed(text.data, *spans[0], suffix), _marks(sample))]
    for span in spans[1:]:
        prefixes = (shape.match(text.data, *span) for shape in shapes if shape)
        if prefix := next(filter(None, prefixes), None):
            lines.append(_Line(*_trimmed(text.data, prefix.end(), span[1], suffix), _marks(prefix[0])))
        elif passes is _ONE_LINE_PASSES:
            lines.append(_Line(*_trimmed(text.data, *span, suffix), b""))
    if len(lines) > 1 and (sample.strip() or suffix or any(line.marks for line in lines)):
        for side in _sides(lines):
            yield text.lines([line[:2] for line in side]), high


def _line_spans(data: bytes, low: int, high: int) -> list[Span]:
    """Return the spans of the lines in data[low:high], without their line feeds."""
    spans = []
    while low < high:
        end = data.find(b"\n", low, high)
        spans.append((low, high if end < 0 else end))
        low = spans[-1][1] + 1
    return spans


def _trimmed(data: bytes, start: int, end: int, suffix: bytes) -> Span:
    """Return the span of a line after its prefix, without white space, and without a suffix like the given one."""
    start = end - len(data[start:end].lstrip(b" \t"))
    if suffix:
        shape = _suffix_shape(suffix)
        found = shape and shape.search(data, max(start, end - _PREFIX_BYTES_MAX), end)
        found = found or _SUFFIX.search(data, start, end)
        end = found.start() if found else end
    return start, start + len(data[start:end].rstrip())


def _marks(prefix: bytes) -> bytes:
    """Return the signs of a diff that a prefix may have, at its start or at its end."""
    kept = prefix.rstrip(b"+- \t")
    return (kept[:1] + prefix[len(kept) :]).translate(None, _NO_MARKS)


def _sides(lines: list[_Line]) -> list[list[_Line]]:
    """Return the old and the new lines if a diff has replaced some, and otherwise all lines as one version."""
    added, removed = (min(line.marks.count(mark) for line in lines) for mark in (b"+", b"-"))
    old = [line for line in lines if line.marks.count(b"+") == added]
    new = [line for line in lines if line.marks.count(b"-") == removed]
    return [old] if old == new else [old, new]


def _shape(sample: bytes, *, exact: bool = False) -> re.Pattern[bytes] | None:
    """Return a pattern for the prefixes that are like the sample, or None if it is too long to be a prefix.

    With `exact`, words without digits must be the same, which tells the services of one log apart.
    """
    kept = sample.rstrip(b"+- \t")
    rest = sample[len(kept) :]
    tokens = _tokens(kept[kept[:1] in b"+-" :])
    if tokens is None or len(sample) > _PREFIX_BYTES_MAX:
        return None
    parts = [_token_pattern(token, exact=exact) for token in tokens]
    # The end of the prefix is matched exactly, because base64 has letters, digits and `+` too.
    if tokens and tokens[-1].isalnum() and not rest:
        parts[-1] = rb"[ \t]*+%s{%d}" % (_WORD, len(tokens[-1]))
    if rest.strip():
        parts.append(rb"[-+: \t]{%d}" % len(rest))
    elif rest:
        # A diff may have its sign in the last column, or in the first. An empty line may lack the spaces.
        parts.append(rb"(?:[ \t]{%d}[-+ \t]|[-+](?=[ \t])|[ \t]|\r?\Z)" % (len(rest) - 1))
    return _compiled((rb"[-+]?+" if kept else b"") + b"".join(parts))


def _suffix_shape(sample: bytes) -> re.Pattern[bytes] | None:
    """Return a pattern for the suffixes that are like the sample, or None if it is long or begins with a word."""
    tokens = _tokens(sample)
    if not tokens or _is_word(tokens[0]):
        return None
    return _compiled(re.escape(tokens[0]) + b"".join(map(_token_pattern, tokens[1:])) + rb"\s*+\Z")


def _tokens(sample: bytes) -> list[bytes] | None:
    """Return the words and signs of a sample, or None if there are too many for a prefix or a suffix."""
    tokens: list[bytes] = _TOKEN.findall(sample, 0, _PREFIX_BYTES_MAX)
    return tokens if len(tokens) <= _TOKENS_MAX and len(sample) <= _PREFIX_BYTES_MAX else None


def _is_word(token: bytes) -> bool:
    return token[:1].isalnum() or not token.isascii()


def _token_pattern(token: bytes, *, exact: bool = False) -> bytes:
    if _is_word(token) and not (exact and token.isalpha()):
        return rb"[ \t]*+%s++" % _WORD
    # `grep` has a colon after the number of a line that matches, and a dash after the others.
    return rb"[ \t]*+" + (b"[-:]" if token in b"-:" else re.escape(token))


@lru_cache(_SHAPES_KNOWN_MAX)
def _compiled(shape: bytes) -> re.Pattern[bytes]:
    """Compile a shape. Scanned text enters it only as escaped literals, and its repetitions are possessive."""
    return re.compile(shape)
