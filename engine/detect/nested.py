"""Recursive decoding of a buffer, within the budget of its document."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from gossip.engine.decode.transforms import TRANSFORMS, Decoded, WideText, inflate, utf_encoding
from gossip.engine.decode.transforms.base import whole
from gossip.engine.limits import BYTES_PER_DECODED_ITEM, DECODED_BYTES_MAX, DECODED_ITEMS_MAX, INFLATED_BYTES_MAX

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
        self._bytes += gained
        self._items += gained // BYTES_PER_DECODED_ITEM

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
    wrapped = list(_unwrapped(buffer, budget)) if buffer.steps else []
    if not wrapped and not encoded:
        return
    if buffer.depth >= budget.depth:
        budget.dropped["decode-depth"] += 1
        return
    for child in wrapped:
        if budget.allows(len(child.data)):
            yield child
    for transform in sorted(encoded):
        for decoded in TRANSFORMS[transform].decode(buffer.data, encoded[transform]):
            if budget.allows(len(decoded.data)):
                yield buffer.child(decoded)


def _unwrapped(buffer: Buffer, budget: Budget) -> Iterator[Buffer]:
    """Yield the content of a decoded buffer that is wholly compressed, UTF-16 or UTF-32, and so hides all literals."""
    size = len(buffer.data)
    inflated = inflate(buffer.data, INFLATED_BYTES_MAX)
    if inflated is not None:
        name, data, cut = inflated
        budget.dropped["inflated-bytes"] += cut
        yield buffer.child(Decoded(name, data, whole(0, size), 0, size))
    encoding = utf_encoding(buffer.data)
    if encoding is not None:
        text = WideText(encoding)
        yield buffer.child(Decoded(encoding, b"".join(text.chunks((buffer.data,))), text.origin, 0, size))
