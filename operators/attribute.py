"""Placing what was found in history: which commit introduced it, at which path.

Three steps, because Bytewax has no cycles. `collect` (keyed by target) waits until all units of a target were scanned,
then sends its history out as walk units, with the blobs to look for. `walk` runs them on any worker. `resolve` (keyed
by target) joins the places with the redacted matches and makes findings.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from bytewax import operators as op
from bytewax.dataflow import Stream, operator
from bytewax.operators import KeyedStream, StatefulBatchLogic

from gossip.engine.incremental.records import missing_in
from gossip.operators.emit import Results
from gossip.operators.resolve import Gathered, Sighted, resolve, resolve_units
from gossip.operators.rounds import Rounds
from gossip.operators.spread import spread_map
from gossip.operators.worker import Tools, Worker
from gossip.schemas.errors import GossipError
from gossip.schemas.observer import ATTRIBUTE
from gossip.schemas.results import Mark, UnitResult
from gossip.schemas.summary import Loss
from gossip.schemas.units import HistoryUnit, PlanReport, WalkBatch, WalkResult, WalkUnit

WANTED_PER_HISTORY = 64
"""Wanted blobs that a history unit may bring along: more are sent with several units at once."""
BATCHES_PER_WORKER = 3
"""Of walks, at least, where there are so many: so that all workers end at about the same time."""

Incoming = HistoryUnit | PlanReport | UnitResult


@operator
def attribute(step_id: str, up: KeyedStream[Incoming], worker: Worker) -> Stream[Results | Mark]:
    """The findings of a target's history, once all of the target was scanned and walked."""
    collected = op.stateful_batch("collect", up, lambda _state: CollectLogic(worker.rounds, _workers(worker)))
    flat = op.map("unkey", collected, lambda pair: pair[1])
    walks = op.filter_map("walks", flat, lambda item: item if isinstance(item, WalkBatch) else None)
    gathered = op.filter_map("gathered", flat, lambda item: item if isinstance(item, Gathered) else None)
    walked = spread_map("walk", walks, lambda batch: _measured_walk(worker, batch), worker.walks)
    merged: Stream[Gathered | WalkResult] = op.merge("merge", gathered, walked)
    keyed = op.key_on("key", merged, lambda item: str(item.target))
    resolved = op.stateful_batch("resolve", keyed, lambda _state: ResolveLogic(worker))
    return op.map("results", resolved, lambda pair: pair[1])


def _workers(worker: Worker) -> int:
    return 1 if worker.walks is None else worker.walks.queue.workers


def _measured_walk(worker: Worker, batch: WalkBatch) -> WalkResult:
    with worker.observer.phase(ATTRIBUTE):
        return walk_batch(worker.tools, batch)


def walk_batch(tools: Tools, batch: WalkBatch) -> WalkResult:
    """The places of some history units of one target; a history that cannot be read is a loss."""
    wanted = tools.path_wanted if tools.detector.path_rules else None
    results = [_walked(tools, WalkUnit(history, batch.wanted), wanted) for history in batch.histories]
    if len(results) == 1:
        return results[0]
    return WalkResult(
        results[0].target,
        tuple(place for result in results for place in result.places),
        tuple(loss for result in results for loss in result.losses),
        tuple(place for result in results for place in result.path_only),
    )


def _walked(tools: Tools, unit: WalkUnit, path_wanted: Callable[[bytes], bool] | None) -> WalkResult:
    target = unit.history.target
    try:
        return tools.history(target).walk(unit, path_wanted)
    except (GossipError, OSError) as err:
        return WalkResult(target, (), (Loss("unreadable", f"{tools.name(target)}: history", str(err)),))


class CollectLogic(StatefulBatchLogic[Incoming, WalkBatch | Gathered, None]):
    """Holds a target's history and redacted matches until its last unit was scanned."""

    def __init__(self, rounds: Rounds | None = None, workers: int = 1) -> None:
        self._rounds = rounds
        self._workers = workers
        self._plan: PlanReport | None = None
        self._histories: list[HistoryUnit] = []
        self._sighted: list[Sighted] = []
        self._units = 0
        self._lost = False

    def on_batch(self, values: list[Incoming]) -> tuple[Iterable[WalkBatch | Gathered], bool]:
        """Counts what arrives; emits and retires when all is here."""
        for value in values:
            if isinstance(value, HistoryUnit):
                self._histories.append(value)
            elif isinstance(value, PlanReport):
                self._plan = value
                self._lost = self._lost or missing_in(value.losses) is None
            else:
                self._units += value.totals.units
                failed = value.record is None or value.record.outcome == "failed_retryable"
                self._lost = self._lost or (bool(value.losses) and failed)
                if value.redacted_matches:
                    self._sighted.append(Sighted(value.redacted_matches, value.record))
        plan = self._plan
        if plan is None or self._units < plan.units or len(self._histories) < plan.histories:
            return (), StatefulBatchLogic.RETAIN
        wanted = frozenset(
            bytes.fromhex(redacted.object_id) for unit in self._sighted for redacted in unit.redacted_matches
        )
        walks = batches(self._histories, wanted, self._workers)
        gathered = Gathered(plan, tuple(self._sighted), not self._lost, len(walks))
        return [gathered, *walks], StatefulBatchLogic.DISCARD

    def on_eof(self) -> tuple[Iterable[WalkBatch | Gathered], bool]:
        """All units were counted before the end, or the flow lost one; a stopped one leaves plans unfinished."""
        if self._rounds is not None and self._rounds.stopping:
            return (), StatefulBatchLogic.DISCARD
        msg = f"a target's scan ended with {self._units} units scanned; planned: {self._plan and self._plan.units}"
        raise AssertionError(msg)

    def snapshot(self) -> None:
        """Nothing to resume from."""


def batches(histories: list[HistoryUnit], wanted: frozenset[bytes], workers: int) -> list[WalkBatch]:
    """All histories in order, several together where much is wanted, but enough for all workers."""
    size = min(-(-len(wanted) // WANTED_PER_HISTORY), len(histories) // (BATCHES_PER_WORKER * workers))
    size = max(size, 1)
    return [WalkBatch(tuple(histories[at : at + size]), wanted) for at in range(0, len(histories), size)]


class ResolveLogic(StatefulBatchLogic[Gathered | WalkResult, Results | Mark, None]):
    """Joins a target's places with its redacted matches."""

    def __init__(self, worker: Worker) -> None:
        self._worker = worker
        self._gathered: Gathered | None = None
        self._walks: list[WalkResult] = []

    def on_batch(self, values: list[Gathered | WalkResult]) -> tuple[Iterable[Results | Mark], bool]:
        """Emits the target's results when every walk has arrived."""
        for value in values:
            if isinstance(value, Gathered):
                self._gathered = value
            else:
                self._walks.append(value)
        if self._gathered is None or len(self._walks) < self._gathered.batches:
            return (), StatefulBatchLogic.RETAIN
        return self._results(self._gathered), StatefulBatchLogic.DISCARD

    def _results(self, gathered: Gathered) -> list[Results | Mark]:
        tools, observer = self._worker.tools, self._worker.observer
        if self._worker.memory is not None:
            with observer.phase(ATTRIBUTE):
                return list(resolve_units(tools, gathered, self._walks))
        results = observer.iterated(ATTRIBUTE, resolve)(tools, gathered, self._walks)
        return list(results) if self._worker.units is None else [results]

    def snapshot(self) -> None:
        """Nothing to resume from."""
