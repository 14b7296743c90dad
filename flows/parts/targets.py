"""`TargetSource` and `scan`: the planners and the steps of Gossip's own flow, for a dataflow of one's own."""

from __future__ import annotations

import shutil
import threading
from dataclasses import dataclass, replace
from datetime import datetime
from functools import cache
from typing import TYPE_CHECKING, Any

from bytewax import operators as op
from bytewax.dataflow import Stream, operator
from bytewax.inputs import FixedPartitionedSource, StatefulSourcePartition
from bytewax.operators import KeyedStream

from gossip.engine.snapshots import Snapshot
from gossip.flows.parts.lake import LakeSink
from gossip.flows.parts.settings import Scan, checked_scan
from gossip.flows.parts.wiring import UnreadLosses, core_steps, readers
from gossip.flows.process.launcher import end_with, ending_on_error, peers
from gossip.flows.process.stdio import say
from gossip.flows.targets.scan_order import ScanOrder
from gossip.operators import scan as steps
from gossip.operators.compare import compare
from gossip.operators.cursors import Recall
from gossip.operators.pace import PacedPartition
from gossip.operators.planner_source import PlannerSource
from gossip.operators.planners import PLANNERS, planner_of
from gossip.operators.progress import ProgressSink, Started, new_findings, without_findings
from gossip.operators.rounds import Rounds
from gossip.operators.units import ledger_state
from gossip.schemas.errors import MisuseError
from gossip.schemas.finding import Finding
from gossip.schemas.memory import LedgerState
from gossip.schemas.results import Mark, Result, UnitResult
from gossip.schemas.summary import Loss
from gossip.schemas.units import PlanReport, ScanUnit

if TYPE_CHECKING:
    from gossip.flows.parts.fetching import TemporaryMirrors

_LEDGER_AHEAD = (
    "gossip: the ledger says what is done, so after a crash out.findings may lack the findings of the last commit; if "
    "every sink must be complete, give LakeSink out.findings instead of out.results\n"
)


@dataclass(frozen=True)
class ScanOut:
    """The streams that `scan` emits."""

    findings: KeyedStream[Finding]
    """Each occurrence of a secret, keyed by its occurrence id."""
    losses: KeyedStream[Loss]
    """Content that could not be scanned, by the name of its target or organisation. Unread losses go to stderr."""
    results: KeyedStream[object]
    """The findings together with the record of what was scanned. Only a `LakeSink` can take them."""


class TargetSource(FixedPartitionedSource[object, Snapshot | None]):
    """Plans the targets of a `Scan` as units of a few MiB, for the operator `scan`. Its items hold no content.

    The unit of parallelism is the target: targets are divided among 64 partitions by a hash of their names. The source
    ends when all are planned. With `interval` it polls them without end, and plans what has changed.

    It supports exactly-once processing: a resumed flow leaves out what earlier epochs have scanned.
    """

    def __init__(self, run: Scan) -> None:
        self.run = checked_scan("TargetSource", run)
        self.out: ScanOut | None = None
        """The streams of the `scan` step that reads this source."""
        self.recorded = False
        """Whether a `LakeSink` writes the ledger, which then says what is done."""
        schedule, self._rounds = run.schedule()
        config, worker = run.assembled.worker.config, run.assembled.worker
        self._mirrors: TemporaryMirrors | ScanOrder | None = None
        if run.unfetched is not None:
            from gossip.flows.parts import fetching

            self._mirrors = fetching.TemporaryMirrors(config.targets, run.unfetched)
            worker = replace(worker, sources=self._mirrors.open)
        elif run.organisations is not None and run.poller is None:
            self._mirrors = ScanOrder(config.targets)
        self._rounds.on_scanned = self._release
        self._unbuilt, self._lock = set[str](), threading.Lock()
        """The partitions that the running execution has not built yet."""
        # A lower `min_confidence` or a shorter baseline wants the findings that were left out before.
        scope = f"{worker.scope} {run.reporting()}"
        self.progress = ProgressSink(config, self._rounds, scope)
        self._of_lake = replace(worker, rounds=self._rounds)
        self.worker = replace(self._of_lake, ledger=self._known, scope=scope)
        self._planners = PlannerSource(self.worker, schedule)

    def _release(self, index: int) -> None:
        """Let the forks of a scanned target begin, and delete its temporary mirror, since there may be thousands."""
        run, target = self.run, self.worker.config.targets[index]
        if self._mirrors is not None:
            self._mirrors.release(index)
        elif run.assembled.session is None and run.organisations and run.poller and run.poller.is_mirrored(target):
            shutil.rmtree(target.location, ignore_errors=True)

    def _known(self, target: int) -> LedgerState:
        if self.recorded:
            return ledger_state(self._of_lake, target)
        return self.progress.known(target, self.worker.tools.item(target).hex())

    @ending_on_error()
    def list_parts(self) -> list[str]:
        """The names of the planners. Raises MisuseError if the flow would drop what they find."""
        if self.out is None:
            raise MisuseError('a TargetSource finds nothing by itself: pass its stream to scan("scan", stream, run)')
        lakes, others = readers(self.out.results), readers(self.out.findings)
        sinks = [getattr(step, "sink", None) for step in lakes]
        if not all(isinstance(sink, LakeSink) and sink.run is self.run for sink in sinks):
            raise MisuseError("out.results goes straight to a LakeSink of the same Scan; other steps take out.findings")
        if not lakes and not others:
            raise MisuseError('no step reads out.findings; add one, such as op.output("out", out.findings, sink)')
        if lakes and others and not self.recorded:
            say(_LEDGER_AHEAD)
        self.recorded = bool(lakes)
        return self._planners.list_parts()

    def build_part(self, step_id: str, for_part: str, resume_state: Snapshot | None) -> _TargetPartition:
        """The planner of one partition."""
        with self._lock:
            if self._mirrors is not None and for_part not in self._unbuilt:  # an execution begins
                self._planners, self._unbuilt = PlannerSource(self.worker, self._mirrors.start()), set(PLANNERS)
            self._unbuilt.discard(for_part)
        planner = self._planners.build_part(step_id, for_part, resume_state)
        if for_part == PLANNERS[0] and self.run.organisations is not None:
            return _ListingPartition(for_part, planner, self._rounds, self.run)
        return _TargetPartition(for_part, planner, self._rounds)


class _TargetPartition(StatefulSourcePartition[object, Snapshot | None]):
    """A planner that announces its start, and tells other processes the round of each item."""

    def __init__(self, name: str, planner: PacedPartition[Any], rounds: Rounds) -> None:
        self._started: Started | None = Started(name)
        self._planner, self._rounds = planner, rounds

    def next_batch(self) -> list[object]:
        """The planner's next items."""
        if self._started is not None:
            started, self._started = self._started, None
            return [started]
        return [self._numbered(item) for item in self._planner.next_batch()]

    def _numbered(self, item: Any) -> Any:
        if isinstance(item, Recall):
            return Recall(self._numbered(item.unit))
        if isinstance(item, ScanUnit | PlanReport):
            return replace(item, round=self._rounds.current(item.target))
        return item

    def next_awake(self) -> datetime:
        """The planner's next wake-up."""
        return self._planner.next_awake()

    def snapshot(self) -> Snapshot | None:
        """The planner's snapshot."""
        return self._planner.snapshot()


class _ListingPartition(_TargetPartition):
    """The planner that also follows the organisations, and emits each loss of their listings when it begins."""

    def __init__(self, name: str, planner: PacedPartition[Any], rounds: Rounds, run: Scan) -> None:
        super().__init__(name, planner, rounds)
        assert run.organisations is not None
        self._organisations, self._poller, self._lost = run.organisations, run.poller, set[str]()

    def next_batch(self) -> list[object]:
        """The planner's next items, and the new losses."""
        if self._started is None and not (self._poller and self._organisations.step(self._poller, self._rounds)):
            return super().next_batch()
        losses = self._organisations.losses
        before, self._lost = self._lost, {loss.where for loss in losses}
        return [*super().next_batch(), *(loss for loss in losses if loss.where not in before)]


@operator
def scan(step_id: str, up: Stream[Any], run: Scan) -> ScanOut:
    """Open, decode and scan the units of a `TargetSource`, and attribute the matches in histories to their commits.

    The unit of parallelism is the unit: any worker scans any unit, and reads its content itself. The findings of a
    history come together, after its last unit. With recovery, each occurrence is emitted once; a loss may come again.
    Raises MisuseError unless `up` is the stream of a `TargetSource` of `run`.
    """
    source = _source_of(up, run)
    targets = source.worker.config.targets
    planner = cache(lambda index: planner_of(targets[index]))
    if peers().processes > 1:
        compare("compare", up.flow(), run.compared(), end_with)
    results: Stream[Result | Mark] = steps.scan("scan", up, source.worker)
    started = op.filter_map("started", up, lambda item: (item.planner, item) if isinstance(item, Started) else None)

    noted = op.map("note", results, lambda item: (planner(item.target), without_findings(item)))
    op.output("progress", op.merge("to_progress", started, noted), source.progress)

    def reported(item: Result | Mark) -> tuple[str, list[Finding]] | None:
        found = [] if isinstance(item, Mark) else list(filter(run.reports, item.findings))
        return (planner(item.target), found) if found else None

    def lost(item: Result | Mark | Loss) -> list[tuple[str, Loss]]:
        if isinstance(item, Loss):
            return [unread((item.where, item))]
        losses = () if isinstance(item, Mark) else item.losses
        return [unread((targets[item.target].name, loss)) for loss in losses]

    unread, unlisted = UnreadLosses(), op.filter("unlisted", up, lambda item: isinstance(item, Loss))
    new = new_findings("new", op.merge("to_new", started, op.filter_map("reported", results, reported)))
    source.out = out = ScanOut(
        op.key_on("findings", new, lambda finding: finding.occurrence_id),
        op.flat_map("losses", op.merge("to_losses", unlisted, results), lost),
        op.filter_map("results", results, lambda item: ("results", _copy(item)) if source.recorded else None),
    )
    unread.stream = out.losses
    return out


def _source_of(up: Stream[object], run: Scan) -> TargetSource:
    inputs = (step for step in core_steps(up.flow()) if isinstance(getattr(step, "source", None), TargetSource))
    source: TargetSource | None = next((step.source for step in inputs if step.down.stream_id == up.stream_id), None)
    if source is None:
        raise MisuseError("scan takes the stream of a TargetSource, with no step in between; `detect` scans documents")
    if source.run is not run:
        raise MisuseError("scan and its TargetSource need the same Scan object")
    if source.out is not None:
        raise MisuseError("a TargetSource is read by one scan step; several steps may read that step's findings")
    return source


def _copy(item: Result | Mark) -> Result | Mark:
    """A copy for the commit step, which changes its items while other steps on its worker may still read them."""
    if isinstance(item, Mark):
        return item._replace(record=replace(item.record))
    return replace(item, record=replace(item.record)) if isinstance(item, UnitResult) and item.record else item
