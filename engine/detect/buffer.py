"""The bytes that rules are matched against: a segment of a document, or text decoded from one."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from gossip.engine.decode.transforms.base import Decoded, Origin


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
        """The number of decoding steps between the segment and this buffer."""
        return len(self.steps)

    def outer(self, start: int, end: int, top: Buffer | None = None) -> tuple[int, int]:
        """Map a span of this buffer to the segment or, if given, to `top`, which is this buffer or an ancestor."""
        buffer: Buffer = self
        while buffer is not top and buffer.parent is not None and buffer.origin is not None:
            start, end = buffer.origin(start, end)
            buffer = buffer.parent
        return start, end

    def child(self, decoded: Decoded) -> Buffer:
        """Return the buffer for a span decoded from this one."""
        escaped = decoded.escaped and (self.escaped or not self.steps)
        span = decoded.start, decoded.end
        return Buffer(decoded.data, self, decoded.origin, span, (*self.steps, decoded.name), escaped)
