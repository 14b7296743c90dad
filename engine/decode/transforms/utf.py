"""Detection and conversion of UTF-16 and UTF-32, with or without a byte order mark."""

from __future__ import annotations

import codecs
import itertools
from bisect import bisect_right
from collections.abc import Iterable, Iterator

_SAMPLE_BYTES = 1024
_HELD_BYTES_MAX = 64 * 1024 * 1024
"""Most bytes of converted text that are kept for mapping offsets. Only chunks that are not pure ASCII are kept."""
_MARKS = (
    (codecs.BOM_UTF32_LE, "utf-32le"),  # before UTF-16, whose mark it begins with
    (codecs.BOM_UTF32_BE, "utf-32be"),
    (codecs.BOM_UTF16_LE, "utf-16le"),
    (codecs.BOM_UTF16_BE, "utf-16be"),
)
_CODECS = {"utf-16le": "utf-16-le", "utf-16be": "utf-16-be", "utf-32le": "utf-32-le", "utf-32be": "utf-32-be"}
_NUL_SHARE = 0.6
"""Text is mostly ASCII, so at least this share of high bytes is NUL, and at least this share of low bytes is not."""


def utf_encoding(head: bytes) -> str | None:
    """Return the UTF-16 or UTF-32 encoding of content that begins with `head`, or None for 8-bit text or binary.

    Without a byte order mark, the encoding is guessed from the positions of the NUL bytes in the first KiB.
    """
    for mark, name in _MARKS:
        if head.startswith(mark) and (len(mark) == 4 or b"\0" in head[:_SAMPLE_BYTES]):
            return name
    sample = head[: min(_SAMPLE_BYTES, len(head) // 4 * 4)]
    if len(sample) < 8 or b"\0" not in sample:
        return None
    nul_shares = [sample[n::4].count(0) / (len(sample) // 4) for n in range(4)]
    patterns = {
        "utf-32le": (0, 1, 1, 1),
        "utf-32be": (1, 1, 1, 0),
        "utf-16le": (0, 1, 0, 1),
        "utf-16be": (1, 0, 1, 0),
    }
    for name, wanted in patterns.items():
        if all(
            share >= _NUL_SHARE if nul else share < 1 - _NUL_SHARE
            for share, nul in zip(nul_shares, wanted, strict=True)
        ):
            return name
    return None


class WideText:
    """Converts UTF-16 or UTF-32 to UTF-8 chunk by chunk, and maps offsets back to the stored bytes."""

    def __init__(self, encoding: str) -> None:
        self._codec = _CODECS[encoding]
        self._unit = 4 if encoding.startswith("utf-32") else 2
        self._here: list[int] = []
        self._there: list[int] = []
        self._texts: list[bytes | None] = []
        self._held = 0
        self._size = 0

    def chunks(self, stored: Iterable[bytes]) -> Iterator[bytes]:
        """Yield the text as UTF-8. Malformed input becomes U+FFFD, and a byte order mark is dropped."""
        decoder = codecs.getincrementaldecoder(self._codec)("replace")
        here = there = 0
        for chunk in itertools.chain(stored, (b"",)):
            pending = len(decoder.getstate()[0])
            text = decoder.decode(chunk, final=not chunk)
            start = there - pending
            there += len(chunk)
            self._size = there
            if not here and text.startswith("\ufeff"):
                text, start = text[1:], start + self._unit
            if text:
                data = text.encode("utf-8", "replace")
                self._mark(here, start, None if len(data) == len(text) else data)
                here += len(data)
                yield data

    def _mark(self, here: int, there: int, data: bytes | None) -> None:
        # Offsets in ASCII chunks are mapped without a copy. Past the memory limit, all chunks are treated as ASCII.
        if data is not None:
            self._held += len(data)
        self._here.append(here)
        self._there.append(there)
        self._texts.append(data if self._held <= _HELD_BYTES_MAX else None)

    def origin(self, start: int, end: int) -> tuple[int, int]:
        """Map a half-open span of the text to the stored bytes."""
        # Malformed input may be shorter than its replacement character, so clamp the offsets.
        return min(self._size, self._outer(start)), min(self._size, self._outer(end))

    def _outer(self, offset: int) -> int:
        at = bisect_right(self._here, offset) - 1
        if at < 0:
            return 0
        inside = offset - self._here[at]
        text = self._texts[at]
        if text is not None:
            return self._there[at] + outer_length(text[:inside], self._codec)
        return self._there[at] + inside * self._unit


def outer_length(text: bytes, codec: str) -> int:
    """Return the length of UTF-8 `text` when it is encoded with `codec`."""
    return len(text.decode("utf-8", "replace").encode(codec, "replace"))
