"""The interface of a transform, and helpers that the transforms share."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple, Protocol

from gossip.engine.structure.rewriting import Origin

DECORATION, LINE_PREFIX = "decoration", "line-prefix"
DECORATION_STEPS = frozenset({DECORATION, LINE_PREFIX})
"""The steps that remove decoration within lines, and a prefix on each line. They are not encodings."""


class Form(NamedTuple):
    """An expression that finds encoded text without knowing any rule."""

    expression: bytes
    """A Vectorscan expression whose matches are at most `width` bytes long."""
    width: int
    phase: int = 0
    """Position of its first byte within the encoding's group (four characters in base64)."""
    breaks: int = 0
    """The most line breaks in a match."""


class Hit(NamedTuple):
    """A match of an expression. Vectorscan reports only its `end`; it is at most `width` bytes long."""

    end: int
    width: int
    phase: int = 0


class Decoded(NamedTuple):
    """One decoded span."""

    name: str
    """Element of a finding's decode path."""
    data: bytes
    origin: Origin
    start: int
    end: int
    """`start` and `end` are the half-open span in the outer buffer."""
    escaped: bool = False
    """Whether the span is plain text with a few escaped bytes, and so is mostly readable without decoding."""


class Transform(Protocol):
    """One encoding."""

    forms: tuple[Form, ...]
    """The expressions that are always searched for, whatever the rules."""
    thorough: tuple[Form, ...]
    """The expressions that `--decode thorough` adds. They are slow, but miss no span that is long enough."""
    joins: bool
    """Whether adjacent hits can be merged into one, because the area around them is decoded rather than a run."""

    def decode(self, data: bytes, hits: Sequence[Hit]) -> Iterable[Decoded]:
        """Decode the spans around the hits, each once. Never raises: text in another encoding yields nothing."""


class WindowTransform(ABC):
    """A transform that rewrites the area around its hits. What it makes of a window depends only on the bytes in it."""

    forms: tuple[Form, ...] = ()
    thorough: tuple[Form, ...] = ()
    joins = True

    def decode(self, data: bytes, hits: Sequence[Hit]) -> Iterator[Decoded]:
        """See `Transform.decode`."""
        for low, high in self.windows(data, hits):
            yield from self.decode_window(data, low, high)

    @abstractmethod
    def windows(self, data: bytes, hits: Sequence[Hit]) -> list[tuple[int, int]]:
        """Return a window for each cluster of nearby hits. None is much longer than DECODE_REACH_BYTES."""

    @abstractmethod
    def decode_window(self, data: bytes, low: int, high: int) -> Iterator[Decoded]:
        """Yield the texts that are made from one window."""


def run_start(data: bytes, start: int, alphabet: bytes, limit: int) -> int:
    """Return the start of the run of `alphabet` bytes that ends at `start`, looking back at most `limit` bytes."""
    step = 256
    floor = max(0, start - limit)
    low = start
    while low > floor:
        begin = max(floor, low - step)
        chunk = data[begin:low]
        kept = len(chunk.rstrip(alphabet))
        low = begin + kept
        if kept:
            break
        step *= 8
    return low
