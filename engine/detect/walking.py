"""Runs the readers that follow a structure to its end, such as a table, over the segments of one document.

Such a reader takes steps of a bounded reach (see `structure.walks`). A step is put off until a segment holds everything
that it may read, and earlier segments are kept for what it may read behind it. So segments do not change the result.
"""

from __future__ import annotations

from bisect import insort
from collections import deque
from dataclasses import replace
from typing import TYPE_CHECKING

from gossip.engine.limits import LINE_CONTEXT_BYTES, SCORED_BYTES_MAX
from gossip.engine.structure.walks import STEP_BYTES_MAX

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from gossip.engine.decode.segment import Segment
    from gossip.engine.structure.entry import Placed, Span
    from gossip.engine.structure.walks import Walk

_MARGIN_BYTES = STEP_BYTES_MAX + 4 * LINE_CONTEXT_BYTES + SCORED_BYTES_MAX
"""The reach of a step, and of the gates that judge its entries."""


class Walker:
    """The walks of one document, by rule, and the matches that they have not reached yet."""

    def __init__(self) -> None:
        self.walks: dict[int, Walk] = {}
        self._waiting: dict[int, deque[Span]] = {}
        """Offsets in the document."""
        self._kept: deque[Segment] = deque()
        self._base = 0
        """The offset in the document of the text that the walks saw last."""

    def add(self, rule: int, begin: Callable[[], Walk], match: Span) -> None:
        """Queue a match of a rule. `begin` returns a new walk for it."""
        if rule not in self.walks:
            self.walks[rule], self._waiting[rule] = begin(), deque()
        waiting = self._waiting[rule]
        if waiting and match < waiting[-1]:
            insort(waiting, match)
        else:
            waiting.append(match)

    def widened(self, segment: Segment) -> Segment | None:
        """Take the next segment. Return it joined to the kept ones, or None if no walk has anything to read."""
        earlier = list(self._kept)
        if not segment.last:
            self._kept.append(segment)
            while len(self._kept) > 1 and segment.base + len(segment.data) - self._kept[1].base > 2 * _MARGIN_BYTES:
                self._kept.popleft()
        if not any(self._waiting.values()) and not any(walk.unfinished for walk in self.walks.values()):
            return None
        if earlier:
            ends = (later.base for later in (*earlier[1:], segment))
            pieces = [memoryview(one.data)[: end - one.base] for one, end in zip(earlier, ends, strict=True)]
            segment = replace(earlier[0], data=b"".join((*pieces, segment.data)), last=segment.last)
        for walk in self.walks.values():
            walk.shift(segment.base - self._base)
        self._base = segment.base
        return segment

    def entries(self, rule: int, wide: Segment) -> Iterator[Placed]:
        """Yield the entries that a rule's walk can read in the result of `widened`."""
        limit = len(wide.data) - (0 if wide.last else _MARGIN_BYTES)
        return self.walks[rule].through(wide.data, self._due(rule, wide.base, limit), limit)

    def _due(self, rule: int, base: int, limit: int) -> Iterator[Span]:
        waiting = self._waiting[rule]
        while waiting and waiting[0][0] - base <= limit:
            start, end = waiting.popleft()
            yield start - base, end - base
