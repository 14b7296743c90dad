"""Searches for regular expressions in bytes, with RE2's syntax and results, in linear time."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

import re2

from gossip.engine.native import in_c

_MEMORY_BYTES_MAX = 64 * 1024 * 1024
"""RE2's budget for one pattern; its default of 8 MiB makes wide rules fall back to a slower engine."""


class PatternError(ValueError):
    """The pattern is not one that RE2 or Gossip understands. The text is RE2's own."""


def _compiled(pattern: bytes | str, encoding: Any) -> Any:
    """An RE2 object. Raises PatternError."""
    options = re2.Options()
    options.encoding = encoding
    options.log_errors = False
    options.max_mem = _MEMORY_BYTES_MAX
    try:
        return re2.compile(pattern, options)
    except re2.error as err:
        reason = err.args[0] if err.args else "not a regular expression"
        raise PatternError(reason.decode("utf-8", "replace") if isinstance(reason, bytes) else str(reason)) from None


def compile_bytes(pattern: bytes) -> Any:
    """An RE2 object that reads every byte as one character. Raises PatternError."""
    return _compiled(pattern, re2.Options.Encoding.LATIN1)


def compile_text(pattern: str) -> Any:
    """An RE2 object that reads UTF-8. Raises PatternError."""
    return _compiled(pattern, re2.Options.Encoding.UTF8)


class Found:
    """A match, as offsets."""

    __slots__ = ("spans",)

    def __init__(self, spans: list[tuple[int, int]]) -> None:
        self.spans = spans
        """Half-open spans of the whole match and of every group; (-1, -1) for a group that took no part."""

    def start(self) -> int:
        """Return the start of the whole match."""
        return self.spans[0][0]

    def end(self) -> int:
        """Return the end of the whole match."""
        return self.spans[0][1]

    def span(self) -> tuple[int, int]:
        """Return the span of the whole match."""
        return self.spans[0]


Spans = list[tuple[int, int]]
"""Half-open spans of a whole match and of every group; (-1, -1) for a group that took no part."""
Matcher = Callable[[bytes, int, int, bool], Spans | None]
"""Returns the leftmost match in data[start:end], or None. If the last argument is true, it must begin at `start`."""


def re2_matcher(pattern: bytes) -> Matcher:
    """Return RE2's matcher for a pattern, which is compiled on first use.

    It calls RE2 directly, because the Python wrapper takes longer than most searches.
    """
    call: Any = None
    anchors = re2._Anchor.UNANCHORED, re2._Anchor.ANCHOR_START  # noqa: SLF001 no public name

    def spans(data: bytes, start: int, end: int, anchored: bool) -> Spans | None:  # noqa: FBT001
        nonlocal call
        call = call or compile_bytes(pattern)._regexp.Match  # noqa: SLF001
        found: Spans = call(anchors[anchored], data, start, end)
        return None if found[0][0] < 0 else found

    return spans


@in_c
def matcher(_pattern: bytes, fallback: Matcher) -> Matcher:
    """Return the fastest matcher for a pattern, given one that uses RE2.

    The C implementation searches short windows by backtracking, which spares RE2's compilation and the construction of
    its automata. It calls `fallback` for long windows, for rare syntax, and when it has used up its linear budget.
    """
    return fallback


class Pattern:
    """A valid pattern, for the detector's inner loop."""

    __slots__ = ("spans",)

    def __init__(self, pattern: bytes) -> None:
        self.spans = matcher(pattern, re2_matcher(pattern))

    def search(self, data: bytes, start: int, end: int) -> Found | None:
        """The leftmost match in data[start:end], 0 <= start <= end <= len(data)."""
        spans = self.spans(data, start, end, False)
        return None if spans is None else Found(spans)

    def match(self, data: bytes, start: int, end: int) -> Found | None:
        """A match that begins at `start`."""
        spans = self.spans(data, start, end, True)
        return None if spans is None else Found(spans)

    def holds(self, data: bytes) -> bool:
        """Whether the pattern matches anywhere."""
        return self.spans(data, 0, len(data), False) is not None


class LoosePattern(Pattern):
    """A pattern with long repetitions that RE2 first tries without their bounds. Every count of a bounded repetition is
    a state of its own, and building those takes RE2 longer than all searches of a small scan.
    """

    __slots__ = ()

    def __init__(self, pattern: bytes, loose: bytes, most: Sequence[int | None]) -> None:
        """`loose` and `most` are the results of `forms.unbounded`."""
        self.spans = matcher(pattern, loose_matcher(pattern, loose, most))


def loose_matcher(pattern: bytes, loose: bytes, most: Sequence[int | None]) -> Matcher:
    """Return RE2's matcher for a `LoosePattern`."""
    exact, unbounded = re2_matcher(pattern), re2_matcher(loose)
    limits = [(group, size) for group, size in enumerate(most, 1) if size is not None]
    own = [0, *(group for group, size in enumerate(most, 1) if size is None)]

    def spans(data: bytes, start: int, end: int, anchored: bool) -> Spans | None:  # noqa: FBT001
        if anchored:
            return exact(data, start, end, anchored)
        found = unbounded(data, start, end, anchored)
        if found is None:
            return None
        for group, size in limits:
            if found[group][1] - found[group][0] > size:
                return exact(data, found[0][0], end, anchored)
        return [found[group] for group in own]

    return spans
