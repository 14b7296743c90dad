"""RE2 objects over bytes, from patterns written for text."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import re2

from gossip.engine.native import in_c
from gossip.schemas import lazy

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gossip.engine.rules.syntax.parser import Parsed

_MEMORY_BYTES_MAX = 64 * 1024 * 1024
"""RE2's budget for one pattern; its default of 8 MiB makes wide rules fall back to a slower engine."""
_MAYBE_WIDE = lazy.regex(r"\\(?:[pP2-7]|x[^0-7])|\(\?&")
"""Escapes that may stand for more than ASCII, and the call of a named pattern."""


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


def read_pattern(pattern: str) -> Parsed:
    """The tree of a pattern, after RE2 has accepted it as text. Raises PatternError."""
    # Most scans have only plain patterns and a compiled program, and so never load the parser.
    from gossip.engine.rules.syntax.parser import UnsupportedSyntaxError, parse
    from gossip.engine.rules.syntax.words import SECRET_NAME

    _compiled(pattern.replace(SECRET_NAME, "(?:name)"), re2.Options.Encoding.UTF8)
    try:
        return parse(pattern)
    except (UnsupportedSyntaxError, ValueError, IndexError) as err:
        raise PatternError(f"not understood: {err}") from err
    except RecursionError as err:
        raise PatternError("not understood: groups are nested too deeply") from err


def byte_form(pattern: str, parsed: Parsed | None = None) -> bytes:
    """The pattern for `compile_bytes`: itself where it is plain, else written out over bytes. Raises PatternError."""
    from gossip.engine.rules.syntax.forms import render

    parsed = parsed or read_pattern(pattern)
    return (pattern if parsed.exact else render(parsed.node, "re2")).encode("ascii")


def checked_form(pattern: str) -> bytes:
    """The `byte_form` of a pattern that is known to be valid. Plain ones are not parsed, which takes long."""
    return pattern.encode() if pattern.isascii() and not _MAYBE_WIDE.search(pattern) else byte_form(pattern)


def checked_pattern(pattern: str) -> Pattern:
    """Compile a pattern that is known to be valid."""
    return Pattern(checked_form(pattern))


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
