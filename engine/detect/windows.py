"""Converts prefilter hits into the windows in which rules are confirmed and the positions of encoded text."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.engine.decode.transforms import TRANSFORMS, Hit
from gossip.engine.limits import DECODE_REACH_BYTES, ESCAPE_CONTEXT_BYTES, ESCAPE_GAP_BYTES

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gossip.engine.rules.program import Probe


_CLOSE_BYTES = 2 * ESCAPE_CONTEXT_BYTES + ESCAPE_GAP_BYTES
_STRETCH_BYTES = DECODE_REACH_BYTES - 2 * ESCAPE_CONTEXT_BYTES
_ALIKE_BYTES = 1024
HIT_BITS = 24
HIT_MASK = (1 << HIT_BITS) - 1
"""A hit is one integer: its end offset, followed by the number of its expression in the lowest HIT_BITS bits."""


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
        self._stretches: dict[int, list[list[int]]] = {}
        """The merged hits of escapes, as [start, end], by transform."""
        self._seen: dict[tuple[int, int], tuple[int, int]] = {}

    @property
    def encoded(self) -> dict[int, list[Hit]]:
        """The hits of encodings, by transform."""
        joined = {t: [Hit(end, end - first) for first, end in found] for t, found in self._stretches.items()}
        return self._runs | joined

    def add_all(self, hits: Iterable[int]) -> None:
        """Add hits in their integer form. They must be sorted by their ends."""
        previous, transform, width = -1, -1, 0
        stretches: list[list[int]] | None = None
        for hit in hits:
            number, end = hit & HIT_MASK, hit >> HIT_BITS
            if number != previous:
                previous, (_, width, _, transform, _) = number, self._probes[number]
                joins = transform >= 0 and TRANSFORMS[transform].joins
                stretches = self._stretches.setdefault(transform, []) if joins else None
            if stretches is not None:
                start = end - width
                if stretches:
                    last = stretches[-1]
                    if start - last[1] <= _CLOSE_BYTES and end - last[0] <= _STRETCH_BYTES:
                        last[1] = end
                        if start < last[0]:
                            last[0] = max(0, start)
                        continue
                stretches.append([max(0, start), end])
            elif transform < 0:
                self.windows.append((number, end))
            else:
                self._add_run(number, max(0, end - width), end)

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
