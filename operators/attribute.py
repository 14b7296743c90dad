"""The steps that attribute matches to the commits and paths of a history. `history.py` does the work.

`ahead` walks commits while content is still being scanned, so that little is left for the end, when workers would wait
for each other. `attribute` has three parts, because a dataflow has no cycles. `collect` waits until all units of a
target are scanned, `walk` searches its commits on any worker, and `resolve` joins places and matches.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from typing import Any

from bytewax import operators as op
from bytewax.dataflow import Stream, operator
from bytewax.operators import KeyedStream, StatefulBatchLogic

from gossip.operators.history import Collector, Gathered, Incoming, resolved, walk_ahead, walk_batch
from gossip.operators.rounds import Rounds
from gossip.operators.spread import Spread, spread_map
from gossip.operators.worker import Worker
from gossip.schemas.units import HistoryUnit, WalkBatch, WalkResult

TOGETHER = 64
"""Consecutive history units of a target that go to one worker, which then reads most trees once for all of them."""


@operator
def ahead(step_id: str, up: Stream[HistoryUnit], worker: Worker, spread: Spread | None) -> Stream[HistoryUnit]:
    """Emit each history unit with the blobs that its commits introduce."""
    if spread is None:
        return op.map("walk", up, partial(walk_ahead, worker))
    given = op.key_on("give", up, Route(spread).key)
    walked = op.stateful_batch("walk", given, lambda _state: _AheadLogic(worker))
    return op.map("histories", walked, lambda pair: pair[1])


class Route:
    """Chooses the worker that walks a history unit ahead."""

    def __init__(self, spread: Spread) -> None:
        # The planning worker walks only if it is alone: while it walks, the others get no new units.
        self._keys = (*spread.keys[spread.me + 1 :], *spread.keys[: spread.me]) or spread.keys
        self._last: dict[int, tuple[int, int]] = {}
        """By target: the number of the key that its last unit got, and how many units it has had."""
        self._next = 0

    def key(self, history: HistoryUnit) -> str:
        """The key of the worker that gets the target's next history unit."""
        number, count = self._last.get(history.target, (0, 0))
        if count % TOGETHER == 0:
            number, self._next = self._next, (self._next + 1) % len(self._keys)
        self._last[history.target] = number, count + 1
        return self._keys[number]


class _AheadLogic(StatefulBatchLogic[HistoryUnit, HistoryUnit, None]):
    """Walks history units on the worker that their key leads to."""

    def __init__(self, worker: Worker) -> None:
        self._worker = worker

    def on_batch(self, values: list[HistoryUnit]) -> tuple[Iterable[HistoryUnit], bool]:
        """Emit each unit after its walk."""
        return [walk_ahead(self._worker, history) for history in values], StatefulBatchLogic.RETAIN

    def snapshot(self) -> None:
        """There is no state to resume from."""


@operator
def attribute(step_id: str, up: KeyedStream[Incoming], worker: Worker, spread: Spread | None) -> Stream[Any]:
    """Emit the results and marks of a target's history, once all of the target has been scanned and walked."""
    workers = 1 if spread is None else spread.queue.workers
    collected = op.stateful_batch("collect", up, lambda _state: CollectLogic(worker.rounds, workers))
    flat = op.map("unkey", collected, lambda pair: pair[1])
    walks = op.filter_map("walks", flat, lambda item: item if isinstance(item, WalkBatch) else None)
    gathered = op.filter_map("gathered", flat, lambda item: item if isinstance(item, Gathered) else None)
    walked = spread_map("walk", walks, lambda batch: walk_batch(worker.tools, batch), spread)
    merged: Stream[Gathered | WalkResult] = op.merge("merge", gathered, walked)
    keyed = op.key_on("key", merged, lambda item: str(item.target))
    results = op.stateful_batch("resolve", keyed, lambda _state: ResolveLogic(worker, local_sink=spread is not None))
    return op.map("results", results, lambda pair: pair[1])


class CollectLogic(StatefulBatchLogic[Incoming, WalkBatch | Gathered, None]):
    """Feeds the `Collector` of one target."""

    def __init__(self, rounds: Rounds | None, workers: int) -> None:
        self._rounds = rounds
        self._workers = workers
        self._collector = Collector()

    def on_batch(self, values: list[Incoming]) -> tuple[Iterable[WalkBatch | Gathered], bool]:
        """Emit the matches and the walks once everything has arrived."""
        for value in values:
            self._collector.add(value)
        if not self._collector.full:
            return (), StatefulBatchLogic.RETAIN
        gathered, walks = self._collector.gathered(self._workers)
        return [gathered, *walks], StatefulBatchLogic.DISCARD

    def on_eof(self) -> tuple[Iterable[WalkBatch | Gathered], bool]:
        """Fail, because the flow has lost a unit, unless it was stopped before the plan ended.

        A resumed flow has an empty logic for each target that was unfinished, because Bytewax stores a None too.
        """
        if self._collector.empty or (self._rounds is not None and self._rounds.stopping):
            return (), StatefulBatchLogic.DISCARD
        units, plan = self._collector.units, self._collector.plan
        raise AssertionError(f"a target's scan ended with {units} units scanned; planned: {plan and plan.units}")

    def snapshot(self) -> None:
        """There is no state to resume from: the plan and `held` deliver everything again."""


class ResolveLogic(StatefulBatchLogic[Gathered | WalkResult, Any, None]):
    """Joins the places of one target with its matches. `local_sink` says that results are written on this worker."""

    def __init__(self, worker: Worker, *, local_sink: bool) -> None:
        self._worker = worker
        self._lazy = local_sink and worker.memory is None
        """Whether to emit one iterator, so that the first findings are written before the last ones are made."""
        self._gathered: Gathered | None = None
        self._walks: list[WalkResult] = []

    def on_batch(self, values: list[Gathered | WalkResult]) -> tuple[Iterable[Any], bool]:
        """Emit the target's results once every walk has arrived."""
        for value in values:
            if isinstance(value, Gathered):
                self._gathered = value
            else:
                self._walks.append(value)
        if self._gathered is None or len(self._walks) < self._gathered.batches:
            return (), StatefulBatchLogic.RETAIN
        results = resolved(self._worker, self._gathered, self._walks)
        return [results] if self._lazy else list(results), StatefulBatchLogic.DISCARD

    def snapshot(self) -> None:
        """There is no state to resume from."""
