"""Converts prefilter hits into the windows in which rules are confirmed and the positions of encoded text."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from gossip.engine.decode.transforms import TRANSFORMS, Hit
from gossip.engine.limits import DECODE_REACH_BYTES, ESCAPE_CONTEXT_BYTES, ESCAPE_GAP_BYTES
from gossip.engine.native import in_c

if TYPE_CHECKING:
    from array import array
    from collections.abc import Callable, Iterable, Sequence

    from gossip.engine.rules.program import Probe


_STRETCH_LIMITS = 2 * ESCAPE_CONTEXT_BYTES + ESCAPE_GAP_BYTES, DECODE_REACH_BYTES - 2 * ESCAPE_CONTEXT_BYTES
"""The widest gap between hits of escapes that are merged, and the greatest length of the result."""
_ALIKE_BYTES = 1024
HIT_BITS = 24
HIT_MASK = (1 << HIT_BITS) - 1
"""A hit is one integer: its end offset, followed by the number of its expression in the lowest HIT_BITS bits."""


@in_c
def hit_collector(
    numbers: Sequence[int] | None, most: int, overflow: Callable[[list[int]], bool | None]
) -> Callable[[int, int, int, int, Any], bool | None]:
    """Return a Vectorscan callback that appends each hit to the list that is its context.

    `numbers` renumbers the expressions, and drops those that it maps to a negative number. `overflow` is called with
    the list whenever that has more than `most` hits, and ends the search by returning True.
    """

    def add(number: int, _start: int, end: int, _flags: int, hits: Any) -> bool | None:
        if numbers is not None and (number := numbers[number]) < 0:
            return None
        hits.append(end << HIT_BITS | number)
        return overflow(hits) if len(hits) > most else None

    return add


@in_c
def extended_stretch(
    hits: array[int], at: int, widths: dict[int, int], stretch: tuple[int, int], limits: tuple[int, int]
) -> tuple[int, tuple[int, int]]:
    """Merge hits from index `at` on into a span, as long as `widths` has their expressions and the limits hold.

    Returns the index of the first hit that was not merged, and the new span. See _STRETCH_LIMITS.
    """
    (low, high), (gap, most) = stretch, limits
    for index in range(at, len(hits)):
        width, end = widths.get(hits[index] & HIT_MASK), hits[index] >> HIT_BITS
        if width is None or end - width - high > gap or end - low > most:
            return index, (low, high)
        high = end
        if end - width < low:
            low = max(0, end - width)
    return len(hits), (low, high)


def windows_of(
    hits: Iterable[tuple[int, int]], probes: tuple[Probe, ...], size: int
) -> dict[int, list[tuple[int, int]]]:
    """Return the windows of each rule for hits given as (probe, end): half-open, disjoint, ascending, within `size`.

    Windows that overlap or touch are merged. A whole match lies in one window or in none, so confirming window by
    window finds exactly what one pass over the whole document would find.
    """
    spans: dict[int, list[tuple[int, int]]] = {}
    for number, end in hits:
        probe = probes[number]
        spans.setdefault(probe.rule, []).append((max(0, end - probe.back), min(size, end + probe.ahead)))
    return {rule: _merged(windows) for rule, windows in spans.items()}


class Hits:
    """The Vectorscan hits of one buffer, without redundant ones, so that a flood of hits cannot fill the memory.

    Hits of escapes that would be decoded together are merged. Of overlapping hits with the same alignment in their
    encoding, one is kept per _ALIKE_BYTES: the others would decode the same run in the same way.
    """

    def __init__(self, probes: tuple[Probe, ...]) -> None:
        self.windows: list[tuple[int, int]] = []
        """The hits of rules, as (probe, end)."""
        self._probes = probes
        self._runs: dict[int, list[Hit]] = {}
        self._escapes: dict[int, tuple[dict[int, int], list[tuple[int, int]]]] = {}
        """For each transform of escapes: the widths of its expressions seen so far, and the spans of merged hits."""
        self._seen: dict[tuple[int, int], tuple[int, int]] = {}

    @property
    def encoded(self) -> dict[int, list[Hit]]:
        """The hits of encodings, by transform."""
        joined = {t: [Hit(end, end - first) for first, end in found] for t, (_, found) in self._escapes.items()}
        return self._runs | joined

    def add_all(self, hits: array[int]) -> None:
        """Add hits in their integer form. They must be sorted by their ends."""
        at = 0
        while at < len(hits):
            number, end = hits[at] & HIT_MASK, hits[at] >> HIT_BITS
            _, width, _, transform, _ = self._probes[number]
            if transform < 0:
                self.windows.append((number, end))
            elif not TRANSFORMS[transform].joins:
                self._add_run(number, max(0, end - width), end)
            else:
                widths, stretches = self._escapes.setdefault(transform, ({}, []))
                widths[number], first = width, at
                if stretches:
                    at, stretches[-1] = extended_stretch(hits, at, widths, stretches[-1], _STRETCH_LIMITS)
                    if at > first:
                        continue
                stretches.append((max(0, end - width), end))
            at += 1

    def _add_run(self, number: int, start: int, end: int) -> None:
        kept, seen = self._seen.get((number, end % 4), (-_ALIKE_BYTES, -1))
        alike = start < seen and end - kept < _ALIKE_BYTES
        self._seen[number, end % 4] = (kept if alike else end, end)
        if not alike:
            probe = self._probes[number]
            self._runs.setdefault(probe.transform, []).append(Hit(end, end - start, probe.phase))


def _merged(windows: list[tuple[int, int]]) -> list[tuple[int, int]]:
    if len(windows) == 1:
        return windows
    windows.sort()
    merged = [windows[0]]
    for start, end in windows[1:]:
        last_start, last_end = merged[-1]
        if start <= last_end:
            if end > last_end:
                merged[-1] = (last_start, end)
        else:
            merged.append((start, end))
    return merged
