"""Decoration within lines: terminal codes, inline markup, typography, and escaped line breaks and tabs.

The lines around a hit are copied without all of these, so any mixture of them takes one step. The expressions that
find decoration depend on the rules, and are in `rules.decorated`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from gossip.engine.decode.transforms.base import DECORATION, Decoded, Hit, WindowTransform
from gossip.engine.limits import DECODE_REACH_BYTES, ESCAPE_CONTEXT_BYTES
from gossip.engine.structure.rewriting import Rewritten
from gossip.engine.structure.visible import UNDECORATING
from gossip.schemas import lazy

_LINE_BYTES_MAX = 4096
"""A line that continues for longer than this beyond the context of a hit is cut."""
_HIGHLIGHTED_CONTEXT_BYTES = 8 * ESCAPE_CONTEXT_BYTES
"""The context of a hit in highlighted code, where most bytes are tags."""
_LINK = lazy.regex(rb"\x1b\]8;[^;\x07\x1b\n]{0,256};([^\x07\x1b\n]{1,4096})")


class Decoration(WindowTransform):
    """The transform that removes decoration within lines."""

    def windows(self, data: bytes, hits: Sequence[Hit]) -> list[tuple[int, int]]:
        """Return the lines around the hits."""
        windows: list[tuple[int, int]] = []
        for hit in sorted(hits):
            start, context = hit.end - hit.width, ESCAPE_CONTEXT_BYTES
            if data.find(b"</span><span", max(0, start - context), hit.end + context) >= 0:
                context = _HIGHLIGHTED_CONTEXT_BYTES
            low = line_start(data, max(0, start - context))
            high = line_end(data, min(len(data), hit.end + context))
            if windows and windows[-1][0] <= low <= windows[-1][1] and high - windows[-1][0] <= DECODE_REACH_BYTES:
                windows[-1] = (windows[-1][0], max(high, windows[-1][1]))
            else:
                windows.append((low, high))
        return windows

    def decode_window(self, data: bytes, low: int, high: int) -> Iterator[Decoded]:
        """Yield the window without its decoration, and the addresses of a terminal's links in it."""
        stored = Rewritten(data[low:high], low)
        text = stored.through(UNDECORATING)
        if text is not stored:
            yield Decoded(DECORATION, text.data, text.origin, low, high)
        if b"\x1b]8;" in stored.data:
            yield from _addresses(stored, low, high)


def _addresses(stored: Rewritten, low: int, high: int) -> Iterator[Decoded]:
    """Yield the addresses of a text's links that may hold a login or a token, since the visible text lacks them."""
    spans = [link.span(1) for link in _LINK.finditer(stored.data) if b"=" in link[1] or b"@" in link[1]]
    if spans:
        text = stored.lines(spans)
        yield Decoded(DECORATION, text.data, text.origin, low, high)


def line_start(data: bytes, at: int) -> int:
    """Return the start of the line that holds an offset, or the offset at which a very long line is cut."""
    floor = max(0, at - _LINE_BYTES_MAX)
    return data.rfind(b"\n", floor, at) + 1 or floor


def line_end(data: bytes, at: int) -> int:
    """Return the offset after the line that holds an offset, or the offset at which a very long line is cut."""
    ceiling = min(len(data), at + _LINE_BYTES_MAX)
    return data.find(b"\n", at, ceiling) + 1 or ceiling
