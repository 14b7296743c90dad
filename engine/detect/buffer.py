"""The bytes that rules are matched against: a segment of a document, or text decoded from one."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.decode.transforms.base import DECORATION_STEPS

if TYPE_CHECKING:
    from gossip.engine.decode.transforms.base import Decoded
    from gossip.engine.structure.rewriting import Origin

_LINE_FEED = 0x0A
_BEFORE_BYTES, _AFTER_BYTES = 128, 4
"""Decoration this near to a match may have hidden it. A scored rule's match can lack the name or the command."""


class Buffer(NamedTuple):
    """Bytes to match. `parent` and `origin` lead back to the segment, whose own buffer has neither."""

    data: bytes
    parent: Buffer | None = None
    origin: Origin | None = None
    span: tuple[int, int] = (0, 0)
    """The half-open span in `parent` that was decoded."""
    steps: tuple[str, ...] = ()
    """Decode path from the segment to here."""
    escaped: bool = False
    """Whether every decoding step only unescaped a few bytes of readable text."""

    @property
    def depth(self) -> int:
        """The number of decoding steps between the segment and this buffer. Removing decoration is not one."""
        return sum(step not in DECORATION_STEPS for step in self.steps)

    @property
    def undecorated(self) -> bool:
        """Whether this is a copy of a part of its parent without decoration."""
        return not DECORATION_STEPS.isdisjoint(self.steps[-1:])

    @property
    def excerpt(self) -> bool:
        """Whether this is a copy of a part of its parent, without decoration or escapes. A table may go on after it."""
        return self.undecorated or self.escaped

    def hidden(self, start: int, end: int) -> tuple[int, int] | None:
        """Map a span of an excerpt to the text that it is from. Return None if it is stored there as it is."""
        whole = self
        while whole.excerpt and whole.parent is not None:
            whole = whole.parent
        before = max(0, start - 1)
        if whole.data[slice(*self.outer(before, end, whole))] == self.data[before:end] and (
            start or self.outer(0, end, whole)[0] == self.span[0]
        ):
            return None
        return self.outer(start, end, whole)

    def reveals(self, start: int, end: int) -> bool:
        """Whether a match at this span counts. In a copy without decoration, it must be near some decoration and must
        not be cut off. Any other match was already judged in the parent, where all of its context is known.
        """
        if self.parent is None or self.origin is None or not self.undecorated:
            return True
        stored, (low, high) = self.parent.data, self.span
        first, last = self.origin(start, end)
        if (first == low > 0 and stored[low - 1] != _LINE_FEED) or (
            last == high < len(stored) and stored[high - 1] != _LINE_FEED
        ):
            return False
        start, end = max(0, start - _BEFORE_BYTES), min(len(self.data), end + _AFTER_BYTES)
        first, last = self.origin(start, end)
        return self.data[start:end] != stored[first if start else low : last if end < len(self.data) else high]

    def outer(self, start: int, end: int, top: Buffer | None = None) -> tuple[int, int]:
        """Map a span of this buffer to the segment or, if given, to `top`, which is this buffer or an ancestor."""
        buffer: Buffer = self
        while buffer is not top and buffer.parent is not None and buffer.origin is not None:
            start, end = buffer.origin(start, end)
            buffer = buffer.parent
        return start, end

    def child(self, decoded: Decoded) -> Buffer:
        """Return the buffer for a span decoded from this one."""
        escaped = decoded.escaped and (self.escaped or not self.depth)
        if decoded.name in DECORATION_STEPS:
            escaped = self.escaped
        span = decoded.start, decoded.end
        return Buffer(decoded.data, self, decoded.origin, span, (*self.steps, decoded.name), escaped)
