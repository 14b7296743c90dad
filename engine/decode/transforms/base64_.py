"""Base64, standard and URL-safe, padded or not, on one line or broken over several."""

from __future__ import annotations

import binascii
from bisect import bisect_right
from collections.abc import Iterator, Sequence
from itertools import accumulate

from gossip.engine.decode.transforms.base import Decoded, Form, Hit, run_start
from gossip.engine.decode.transforms.compressed import BASE64_FORMS, is_read_whole, packed_kind
from gossip.engine.limits import DECODE_REACH_BYTES, ENCODED_MIN_CHARS
from gossip.engine.structure.rewriting import Origin
from gossip.schemas import lazy

_ALPHABET = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/-_"
_RUN = lazy.regex(rb"[A-Za-z0-9+/_-]*")
_STANDARD = bytes.maketrans(b"-_", b"+/")
_LINE_MIN = 16
"""The shortest line that is treated as part of a wrapped block. Encoders wrap at 57 characters or more."""
_BREAK = lazy.regex(rb"\r?\n[ \t]*|(?:\\r)?\\n|[\"'][ \t]*[+.,]?[ \t]*\\?\r?\n[ \t]*[\"']")
_BREAK_BEFORE = lazy.regex(rb"(?:\r?\n[ \t]*|(?:\\r)?\\n|[\"'][ \t]*[+.,]?[ \t]*\\?\r?\n[ \t]*[\"'])\Z")
_BREAK_ENDS = b"\n \t\"'n"
"""The bytes with which a match of `_BREAK` can end."""
_BREAK_BYTES = _BREAK_ENDS + b"\r\\r+.,"
"""All bytes that such a match can contain."""
_BREAK_BYTES_MAX = 64
_DASHES = b"--"
"""The start of a line that ends a block (a MIME boundary, a PEM footer). Dashes are also URL-safe base64."""
_STARTS = (b"H4sIA", b"H4sIC", b"SDRzSU")
"""A line that begins with gzip data begins a block, as in a list with one compressed record on each line."""
_PACKED = (b"H4sI", b"UEsDB")
_ESCAPE = lazy.regex(rb"(\\/|%2[fF]|\\u002[fF]|&#(?:47|x2[fF]);)|%2[bB]|\\u002[bB]|&#(?:43|x2[bB]);")
"""A slash (the group) or a plus sign, as JSON, URLs and HTML escape them."""
_ENDS = (_DASHES, *_STARTS)


class Base64:
    """The base64 transform. A hit's phase is its position in a group of four characters, so that a run that is
    truncated or joined to other text is still decoded with the right alignment.
    """

    forms: tuple[Form, ...] = (
        # JSON that begins with `{"`, as in every JWT; gzip; zlib at its three usual levels.
        Form(rb"eyJ[A-Za-z0-9+/_-]{13}", 16),
        Form(rb"ewog[A-Za-z0-9+/_-]{12}", 16),
        Form(rb"H4sI[A-Za-z0-9+/_-]{4}[A-Za-z0-9+/_%&#;\\-]{12}", 20),
        Form(rb"e(?:J[w-z]|A[EFG]|N[op])[A-Za-z0-9+/_-]{29}", 32),
        *(Form(start + rb"[A-Za-z0-9+/_-]{%d}" % (32 - size), 32) for start, size in BASE64_FORMS),
    )
    thorough: tuple[Form, ...] = (
        Form(rb"[^A-Za-z0-9+/_-][A-Za-z0-9+/_-]{20}", 20, breaks=1),
        Form(rb"\A[A-Za-z0-9+/_-]{20}", 20),
    )

    joins = False

    def decode(self, data: bytes, hits: Sequence[Hit]) -> Iterator[Decoded]:
        """Yield one result for each run and phase that was hit."""
        seen: set[tuple[int, int]] = set()
        run: _Run | None = None
        whole: _Run | None = None
        whole_skip, packed = 0, False
        for hit in sorted(hits):
            start = hit.end - hit.width
            if whole and whole.holds(start) and (packed or (whole.index(start) - hit.phase) % 4 == whole_skip):
                continue
            if run is None or not run.holds(start):
                run = _Run(data, start, start + DECODE_REACH_BYTES)
            skip = (run.index(start) - hit.phase) % 4
            if (run.start, skip) not in seen:
                seen.add((run.start, skip))
                decoded = run.decode(skip)
                if decoded and run.cut and (whole is None or start >= whole.end) and is_read_whole(decoded.data):
                    whole, whole_skip = _Run(data, run.at, len(data)), skip
                    packed = packed_kind(decoded.data) is not None
                    decoded = whole.decode(skip)
                if decoded is not None:
                    yield decoded


class _Run:
    """The run of base64 characters around an offset, across line breaks, from DECODE_REACH_BYTES before it."""

    def __init__(self, data: bytes, at: int, ceiling: int) -> None:
        self._data, self.at = data, at
        pieces = _before(data, at)
        pieces[-1] = (pieces[-1][0], _RUN.match(data, pieces[-1][1], ceiling).end())  # type: ignore[union-attr]
        self._escaped = _unescape(data, pieces, ceiling) if data.startswith(_PACKED, at) else {}
        if not self._escaped:
            _extend(data, pieces, ceiling)
        self._pieces = pieces
        self._starts = [start for start, _ in pieces]
        self._sizes = [0, *accumulate(end - start for start, end in pieces)]
        self.start, self.end = pieces[0][0], pieces[-1][1]
        self.cut = ceiling - _BREAK_BYTES_MAX <= self.end and ceiling < len(data)
        """Whether the run may continue beyond the ceiling."""

    def holds(self, offset: int) -> bool:
        """Whether a piece of the run holds this byte."""
        return self.start <= offset < self.end and offset < self._pieces[self._piece(offset)][1]

    def index(self, offset: int) -> int:
        """Return the index in the run of the character at `offset` or, between two pieces, of the next character."""
        piece = self._piece(offset)
        start, end = self._pieces[piece]
        return self._sizes[piece] + min(offset, end) - start

    def _piece(self, offset: int) -> int:
        return max(0, bisect_right(self._starts, offset) - 1)

    def decode(self, skip: int) -> Decoded | None:
        """Decode the run without its first `skip` characters. Returns None if it is too short."""
        text = b"".join(
            [self._escaped.get(start) or self._data[start:end] for start, end in self._pieces if start < end]
        )[skip:]
        if len(text) < ENCODED_MIN_CHARS:
            return None
        name = "base64"
        if b"-" in text or b"_" in text:
            text, name = text.translate(_STANDARD), "base64url"
        if len(text) % 4 == 1:
            text = text[:-1]
        try:
            data = binascii.a2b_base64(text + b"=" * (-len(text) % 4))
        except binascii.Error:  # pragma: no cover - the alphabet and the length are right
            return None
        return Decoded(name, data, self._origin(skip), self._offset(skip), self.end)

    def _offset(self, index: int) -> int:
        piece = min(bisect_right(self._sizes, index) - 1, len(self._pieces) - 1)
        return self._pieces[piece][0] + index - self._sizes[piece]

    def _origin(self, skip: int) -> Origin:
        def origin(start: int, end: int) -> tuple[int, int]:
            first = skip + start * 4 // 3
            last = skip + (max(end, start + 1) * 4 + 2) // 3 - 1
            return self._offset(first), min(self._offset(last) + 1, self.end)

        return origin


def _before(data: bytes, at: int) -> list[tuple[int, int]]:
    """Return the spans of the run's lines up to `at`. The caller extends the last one to the right."""
    floor = max(0, at - DECODE_REACH_BYTES)
    start = run_start(data, at, _ALPHABET, at - floor)
    pieces = [(start, at)]
    while start > floor:
        start = pieces[0][0]
        if data[start - 1 : start] == b"\\" and data[start : start + 1] in (b"n", b"r"):
            start += 1  # the letter of an escaped line break is not part of the base64
        if data[start - 1] not in _BREAK_ENDS:
            break
        # Trying the expression at each offset is slow, so begin after the last byte that no break has.
        near = run_start(data, start, _BREAK_BYTES, min(_BREAK_BYTES_MAX, start - floor))
        gap = _BREAK_BEFORE.search(data, near, start)
        if gap is None or data.startswith(_STARTS, start):
            break
        line = run_start(data, gap.start(), _ALPHABET, gap.start() - floor)
        if gap.start() - line < _LINE_MIN or data.startswith(_DASHES, line):
            break
        pieces[0] = (start, pieces[0][1])
        pieces.insert(0, (line, gap.start()))
        start = line
    return pieces


def _unescape(data: bytes, pieces: list[tuple[int, int]], ceiling: int) -> dict[int, bytes]:
    """Add the pieces that follow escaped characters, and return these characters by their offsets.

    Other text is decoded piece by piece, but a packed file can only be read as a whole.
    """
    escaped = {}
    while escape := _ESCAPE.match(data, pieces[-1][1], ceiling):
        escaped[escape.start()] = b"/" if escape[1] else b"+"
        following = _RUN.match(data, escape.end(), ceiling)
        assert following is not None
        pieces.append((escape.start(), escape.start() + 1))
        pieces.append(following.span())
    return escaped


def _extend(data: bytes, pieces: list[tuple[int, int]], ceiling: int) -> None:
    """Add the pieces on the lines that follow."""
    while pieces[-1][1] - pieces[-1][0] >= _LINE_MIN and pieces[-1][1] < ceiling:
        if len(pieces) > 2 and pieces[-1][1] - pieces[-1][0] < pieces[-2][1] - pieces[-2][0]:
            return  # only the last line of a block is short
        gap = _BREAK.match(data, pieces[-1][1], ceiling)
        if gap is None:
            return
        following = _RUN.match(data, gap.end(), ceiling)
        if following is None or following.end() == following.start() or data.startswith(_ENDS, following.start()):
            return
        pieces.append(following.span())
