"""Recursive decoding of a buffer, within the budget of its document."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from gossip.engine.decode.transforms import TRANSFORMS, Decoded
from gossip.engine.decode.transforms.compressed import packed_kind
from gossip.engine.limits import (
    BYTES_PER_DECODED_ITEM,
    DECODED_BYTES_MAX,
    DECODED_ITEMS_MAX,
    INFLATED_BYTES_MAX,
    INFLATED_LARGE_BYTES_MAX,
    INFLATED_RATIO_MAX,
)

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.engine.decode.transforms import Hit
    from gossip.engine.detect.buffer import Buffer

REFUSALS = frozenset({"decoded-items", "decoded-bytes"})
"""The causes of dropped work that depend on the rest of the document. Outcomes with these are not cached."""

_NOTHING: Counter[str] = Counter()


class Budget:
    """The remaining decoding allowance of one document. Refused work is counted by cause."""

    def __init__(self, depth: int) -> None:
        self.depth = depth
        self.dropped: Counter[str] = Counter()
        self._bytes = DECODED_BYTES_MAX
        self._items = DECODED_ITEMS_MAX
        self._read = 0

    def advance(self, position: int) -> None:
        """Record that the document was read up to `position`. The allowance grows with the bytes read, so that a long
        document gets as much in proportion as a short one.
        """
        gained = max(0, position - self._read)
        self._read += gained
        self.earn(gained)

    def earn(self, size: int) -> None:
        """Add the allowance for `size` more bytes of text."""
        self._bytes += size
        self._items += size // BYTES_PER_DECODED_ITEM

    @property
    def refused(self) -> Counter[str]:
        """The refused work, by cause. Do not modify it: most documents share one empty object."""
        return +self.dropped if self.dropped else _NOTHING

    @property
    def left(self) -> tuple[int, int]:
        """Buffers and bytes that may still be decoded."""
        return self._items, self._bytes

    def take(self, items: int, size: int) -> bool:
        """Deduct `items` buffers of `size` bytes in total. Returns False, and deducts nothing, if they do not fit."""
        if items > self._items or size > self._bytes:
            return False
        self._items -= items
        self._bytes -= size
        return True

    def allows(self, size: int) -> bool:
        """Deduct one buffer of `size` bytes. Returns False, and counts the refusal, if it does not fit."""
        if self._items <= 0:
            self.dropped["decoded-items"] += 1
            return False
        if size > self._bytes:
            self.dropped["decoded-bytes"] += 1
            return False
        self._items -= 1
        self._bytes -= size
        return True


def children(buffer: Buffer, encoded: dict[int, list[Hit]], budget: Budget) -> Iterator[Buffer]:
    """Yield the buffers decoded from `buffer`, one level deep, as far as the budget allows."""
    wrapped = _unwrapped(buffer, budget) if buffer.depth and not buffer.undecorated else iter(())
    if buffer.depth >= budget.depth:
        if encoded or next(wrapped, None) is not None:
            budget.dropped["decode-depth"] += 1
        return
    for decoded in wrapped:
        if not budget.allows(len(decoded.data)):
            break
        yield buffer.child(decoded)
    for transform in sorted(encoded):
        for decoded in TRANSFORMS[transform].decode(buffer.data, encoded[transform]):
            if budget.allows(len(decoded.data)):
                yield buffer.child(decoded)


def inner_spans(buffer: Buffer, span: tuple[int, int]) -> tuple[tuple[int, int], ...]:
    """Return `Match.inner` for a span of a buffer."""
    spans: tuple[tuple[int, int], ...] = ()
    while buffer.parent is not None and buffer.origin is not None:
        if isinstance(buffer.origin, _Packed):
            spans = ((buffer.origin.base + span[0], buffer.origin.base + span[1]), *spans)
        span, buffer = buffer.origin(*span), buffer.parent
    return spans


class _Packed:
    """The origin of unpacked text. Each span maps to all of the packed data, where bytes cannot be told apart."""

    def __init__(self, size: int, base: int) -> None:
        self.size = size
        self.base = base
        """The total length of the texts that were unpacked from the same data before this one."""

    def __call__(self, _start: int, _end: int) -> tuple[int, int]:
        return 0, self.size


def _unwrapped(buffer: Buffer, budget: Budget) -> Iterator[Decoded]:
    """Yield the texts in a decoded buffer that hides all literals: a compressed file, a document, or wide text."""
    from gossip.engine.decode.encodings import text_reader
    from gossip.engine.decode.offsets import NARROW

    data, size = buffer.data, len(buffer.data)
    kind = packed_kind(data)
    if kind is None:
        converter = text_reader(data)
        if converter is not None and converter.name != NARROW:
            yield Decoded(converter.name, b"".join(converter.chunks((data,))), converter.origin, 0, size)
        return
    from gossip.engine.decode.unpacking import unpack

    # Unpacked text earns an allowance as stored text does. Only the outermost does, so that the total stays linear.
    credit = 0 if inner_spans(buffer, (0, size)) else min(INFLATED_RATIO_MAX * size, INFLATED_LARGE_BYTES_MAX)
    excerpt = buffer.parent is not None and (buffer.parent.escaped or buffer.parent.undecorated)
    base = 0
    for text in unpack(kind, data, max(INFLATED_BYTES_MAX, credit), budget.dropped, excerpt=excerpt):
        budget.earn(2 * min(len(text), max(0, credit - base)))
        yield Decoded(kind, text, _Packed(size, base), 0, size)
        base += len(text)
