"""Turns the result of an extractor into texts that know their place in the stored document, and into gaps."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import lru_cache
from typing import TYPE_CHECKING

from gossip.engine.decode.items import Container, Gap, Left, Text
from gossip.engine.decode.segment import Segment
from gossip.engine.structure.entry import Span
from gossip.schemas import lazy
from gossip.schemas.summary import UNNAMED_COLUMNS

if TYPE_CHECKING:
    from gossip.engine.decode.documents import Extracted, Part

_SEARCHED_BYTES_MAX = 1 << 20
"""Most bytes of a part's stored span that are searched to locate one match."""
_SEARCHED_TOTAL_BYTES_MAX = 1 << 30
"""Most bytes searched for all matches of a document. Further matches get the span of their whole part."""
_DECLARATION = lazy.regex(rb"""(?i)<\?xml[^>]*?(encoding\s*=\s*["'][\w-]+["'])""")
_START_BYTES = 24
"""The beginning of a file by which its base64 is found. Every program puts this much on the first line."""
_BASE64 = lazy.regex(rb"[A-Za-z0-9+/\\ \t\r\n]*+")
_BLANKS = bytes(byte if byte in b"\r\n" else ord(" ") for byte in range(256))


class Original:
    """The document that parts were extracted from. `data` is its raw text if that is scanned too, else None."""

    def __init__(self, raw: Text, data: bytes | None) -> None:
        self._raw = raw
        self._data = data
        self._segment = None if data is None else Segment(data, 0, 0, 0, last=True)
        self._searched = 0

    def holds(self, part: Part) -> bool:
        """Whether a part is verbatim in the raw text, and so was scanned there."""
        data = self._data
        return data is not None and len(part.text) == part.end - part.start and data.startswith(part.text, part.start)

    def span(self, part: Part) -> Span:
        """Return the span of a part in the stored bytes."""
        return self._stored(part.start, part.end)

    def text_of(self, part: Part, kind: str) -> Text:
        """Return the text of a part, whose matches are placed where their bytes stand in the raw text, if they do."""
        found = lru_cache(1)(lambda start, end: self._found(part, start, end))
        segment = self._segment
        return Text(
            (part.text,),
            self._raw.container,
            (*self._raw.steps, kind),
            origin=lambda start, end: self._stored(*found(start, end)),
            spot=None if segment is None else lambda start, end: segment.spot(*found(start, end)),
            alone=False,
            locate=_locator(part),
        )

    def _stored(self, start: int, end: int) -> Span:
        return self._raw.origin(start, end) if self._raw.origin else (start, end)

    def _found(self, part: Part, start: int, end: int) -> Span:
        if self._data is None or self._searched > _SEARCHED_TOTAL_BYTES_MAX:
            return part.start, part.end
        limit = min(part.end, part.start + _SEARCHED_BYTES_MAX)
        at = self._data.find(part.text[start:end], part.start, limit)
        self._searched += (limit if at < 0 else at) - part.start
        return (part.start, part.end) if at < 0 else (at, at + end - start)


def _locator(part: Part) -> Callable[[int], str]:
    if not part.file:
        return part.label_at
    return lambda _offset: part.label if part.file in part.label else ", ".join(filter(None, (part.label, part.file)))


def gaps_of(extracted: Extracted, container: Container) -> Iterator[Gap | Left]:
    """Yield each reason why an extractor did not cover its whole document."""
    if extracted.problem:
        yield Gap(f"document-{extracted.cause}", container, extracted.problem)
    if extracted.truncated:
        yield Gap(
            "document-truncated", container, f"the {extracted.kind} document exceeds a limit; the rest was not read"
        )
    if extracted.unnamed_columns:
        yield Left(UNNAMED_COLUMNS, container, "SQLite log; its passwords are found only after a checkpoint")


def without_encoded(data: bytes, files: Sequence[Part]) -> bytes:
    """Return the raw text of a document with blanks in place of the base64 of these embedded files.

    They are read as files. Decoding them from the raw text too would take twice the time, and exceed its budgets.
    """
    from base64 import b64encode

    pieces: list[bytes] = []
    at = searched = 0
    for part in sorted(files, key=lambda part: part.start):
        low = max(at, part.start)
        if len(part.text) < _START_BYTES or low >= part.end or searched > _SEARCHED_TOTAL_BYTES_MAX:
            continue
        start = data.find(b64encode(part.text[:_START_BYTES]), low, part.end)
        searched += (part.end if start < 0 else start) - low
        run = _BASE64.match(data, start, part.end) if start >= 0 else None
        # A run that holds more than the file stays, so that nothing goes unread.
        if run and len(run[0].replace(b"\\n", b"").translate(None, b"\\ \t\r\n")) * 3 // 4 <= len(part.text):
            pieces += (data[at:start], run[0].translate(_BLANKS))
            at = run.end()
    return b"".join([*pieces, data[at:]]) if pieces else data


def in_utf8(data: bytes) -> bytes:
    """Return converted text with the encoding in its XML declaration blanked, since that names the stored encoding."""
    declared = _DECLARATION.match(data)
    if declared is None:
        return data
    start, end = declared.span(1)
    return data[:start] + b" " * (end - start) + data[end:]
