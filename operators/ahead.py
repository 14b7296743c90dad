"""Walking histories before anybody knows what is wanted of them: so there is next to nothing to do once all content was
scanned, when workers would wait for one another.
"""

from __future__ import annotations

from collections.abc import Iterable

from bytewax import operators as op
from bytewax.dataflow import Stream, operator
from bytewax.operators import StatefulBatchLogic

from gossip.operators.spread import Spread
from gossip.operators.worker import Worker
from gossip.schemas.errors import GossipError
from gossip.schemas.observer import ATTRIBUTE
from gossip.schemas.units import HistoryUnit

TOGETHER = 64
"""Histories of a target that follow each other and go to one worker: it reads most trees once for all of them."""


@operator
def ahead(step_id: str, up: Stream[HistoryUnit], worker: Worker) -> Stream[HistoryUnit]:
    """The same histories, with what is known of them without their content."""
    if worker.units is None:
        return op.map("walk", up, lambda history: _ahead(worker, history))
    given = op.key_on("give", up, Route(worker.units).key)
    walked = op.stateful_batch("walk", given, lambda _state: _WalkLogic(worker))
    return op.map("histories", walked, lambda pair: pair[1])


class Route:
    """Which worker gets a history."""

    def __init__(self, spread: Spread) -> None:
        # Not this one, unless it is alone: while it walks, it gives nobody anything to do.
        self._keys = (*spread.keys[spread.me + 1 :], *spread.keys[: spread.me]) or spread.keys
        self._last: dict[int, tuple[int, int]] = {}
        """By target: the number of the key that its last history got, and how many got it in a row."""
        self._next = 0

    def key(self, history: HistoryUnit) -> str:
        """The key of the worker that gets the target's next history."""
        number, count = self._last.get(history.target, (0, 0))
        if count % TOGETHER == 0:
            number, self._next = self._next, (self._next + 1) % len(self._keys)
        self._last[history.target] = number, count + 1
        return self._keys[number]


class _WalkLogic(StatefulBatchLogic[HistoryUnit, HistoryUnit, None]):
    """Walks every history where it lands."""

    def __init__(self, worker: Worker) -> None:
        self._worker = worker

    def on_batch(self, values: list[HistoryUnit]) -> tuple[Iterable[HistoryUnit], bool]:
        """One history for each."""
        return [_ahead(self._worker, history) for history in values], StatefulBatchLogic.RETAIN

    def snapshot(self) -> None:
        """Nothing to resume from."""


def _ahead(worker: Worker, history: HistoryUnit) -> HistoryUnit:
    with worker.observer.phase(ATTRIBUTE):
        try:
            return worker.tools.history(history.target).ahead(history)
        except (GossipError, OSError):
            return history  # whoever places its blobs meets the same error, and says so
