"""Maps offsets in converted text back to the stored bytes."""

from __future__ import annotations

from array import array
from bisect import bisect_right

NARROW = "utf-8"
"""Stands for any 8-bit encoding. Such text is passed on as it is."""
UNIT_BYTES = {NARROW: 1, "utf-16le": 2, "utf-16be": 2, "utf-32le": 4, "utf-32be": 4}
_ENCODINGS = tuple(UNIT_BYTES)
_HELD_BYTES_MAX = 64 * 1024 * 1024
"""Most bytes of text that are kept for mapping offsets. Beyond that, offsets within a piece are approximate."""


class Offsets:
    """The pieces of a converted text, each with the place and the encoding of its stored bytes."""

    def __init__(self) -> None:
        self._starts, self._stored_starts, self._stored_ends = array("q"), array("q"), array("q")
        self._encodings = bytearray()
        self._texts: dict[int, bytes] = {}
        self._held = 0
        self._size = 0

    def add(self, text: bytes, start: int, end: int, encoding: str) -> None:
        """Append `text`, which was converted from the stored bytes [start, end).

        Wide text that is not ASCII must come in short pieces, because each lookup converts a piece back.
        """
        last, code = len(self._starts) - 1, _ENCODINGS.index(encoding)
        regular = encoding == NARROW or text.isascii()
        continues = (
            regular
            and last >= 0
            and self._encodings[last] == code
            and self._stored_starts[last] + (self._size - self._starts[last]) * UNIT_BYTES[encoding] == start
            and last not in self._texts
        )
        if continues:
            self._stored_ends[last] = end
        else:
            if not regular and self._held < _HELD_BYTES_MAX:
                self._texts[last + 1] = text
                self._held += len(text)
            self._starts.append(self._size)
            self._stored_starts.append(start)
            self._stored_ends.append(end)
            self._encodings.append(code)
        self._size += len(text)

    def origin(self, start: int, end: int) -> tuple[int, int]:
        """Map a half-open span of the text to the stored bytes."""
        if not self._starts:
            return 0, 0
        return self._stored(self._piece(start), start), self._stored(self._piece(max(start, end - 1)), end)

    def encoding(self, offset: int) -> str:
        """Return the encoding in which the text at `offset` is stored."""
        return _ENCODINGS[self._encodings[self._piece(offset)]] if self._starts else NARROW

    def _piece(self, offset: int) -> int:
        return bisect_right(self._starts, offset) - 1

    def _stored(self, piece: int, offset: int) -> int:
        inside, encoding = offset - self._starts[piece], _ENCODINGS[self._encodings[piece]]
        text = self._texts.get(piece)
        if text is None:
            size = inside * UNIT_BYTES[encoding]
        else:
            size = len(text[:inside].decode("utf-8", "replace").encode(encoding))
        # Malformed input may be shorter than its replacement character.
        return min(self._stored_starts[piece] + size, self._stored_ends[piece])
