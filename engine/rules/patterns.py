"""RE2 objects over bytes, from patterns written for text."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import re2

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


class Pattern:
    """A compiled pattern for the detector's inner loop. It calls RE2 directly, because the Python wrapper takes longer
    than the search (a third of the time of a scan that confirms many hits).
    """

    __slots__ = ("_at", "_call", "_from")

    def __init__(self, pattern: bytes) -> None:
        """Raises PatternError."""
        self._call = compile_bytes(pattern)._regexp.Match  # noqa: SLF001 no public name
        self._from, self._at = re2._Anchor.UNANCHORED, re2._Anchor.ANCHOR_START  # noqa: SLF001

    def search(self, data: bytes, start: int, end: int) -> Found | None:
        """The leftmost match in data[start:end], 0 <= start <= end <= len(data)."""
        spans = self._call(self._from, data, start, end)
        return None if spans[0][0] < 0 else Found(spans)

    def match(self, data: bytes, start: int, end: int) -> Found | None:
        """A match that begins at `start`."""
        spans = self._call(self._at, data, start, end)
        return None if spans[0][0] < 0 else Found(spans)

    def holds(self, data: bytes) -> bool:
        """Whether the pattern matches anywhere."""
        return bool(self._call(self._from, data, 0, len(data))[0][0] >= 0)


class LoosePattern:
    """A pattern with long repetitions that is first tried without their bounds. Every count of a bounded repetition is
    a state of its own, and building those takes RE2 longer than all searches of a small scan.
    """

    __slots__ = ("_exact", "_loose", "_most", "_own", "_pattern")

    def __init__(self, pattern: bytes, loose: bytes, most: Sequence[int | None]) -> None:
        """`loose` and `most` are the results of `forms.unbounded`."""
        self._pattern, self._loose = pattern, Pattern(loose)
        self._most = [(group, size) for group, size in enumerate(most, 1) if size is not None]
        self._own = [0, *(group for group, size in enumerate(most, 1) if size is None)]
        self._exact: Pattern | None = None

    @property
    def exact(self) -> Pattern:
        """The pattern with its bounds, compiled on first use."""
        if self._exact is None:
            self._exact = Pattern(self._pattern)
        return self._exact

    def search(self, data: bytes, start: int, end: int) -> Found | None:
        """Return the same match as `Pattern.search`."""
        found = self._loose.search(data, start, end)
        if found is None:
            return None
        spans = found.spans
        for group, most in self._most:
            first, last = spans[group]
            if last - first > most:
                return self.exact.search(data, found.start(), end)
        return Found([spans[group] for group in self._own])

    def match(self, data: bytes, start: int, end: int) -> Found | None:
        """Return the same match as `Pattern.match`."""
        return self.exact.match(data, start, end)
