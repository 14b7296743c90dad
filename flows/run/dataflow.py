"""The scan as a Bytewax dataflow.

plans -> units -> spread -------> open, decode, detect -> results -> commit -> sink
  \\-> history, plan -> ahead -------------> attribute --/
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from bytewax import operators as op
from bytewax.dataflow import Dataflow, Stream

from gossip.engine.incremental.order import plan_results
from gossip.operators.attribute import ahead, attribute
from gossip.operators.emit import PARTITION, LocalSink, ResultSink
from gossip.operators.planners import PlannerSource
from gossip.operators.rounds import Assigned, Polled
from gossip.operators.scan import scan
from gossip.operators.spread import Spread, WorkQueue
from gossip.operators.units import Once, has_history
from gossip.schemas.results import UnitResult
from gossip.schemas.units import HistoryUnit, PlanReport, ScanUnit

if TYPE_CHECKING:
    from gossip.operators.history import Incoming
    from gossip.operators.worker import Worker
    from gossip.schemas.protocols import ResultWriter


class Member(NamedTuple):
    """One process's view of a cluster on this machine. The defaults are those of a flow that is in no such cluster."""

    units: Spread | None = None
    walks: Spread | None = None
    committed: Callable[[float], None] = lambda _seconds: None
    """Called with the duration of each commit."""


class ClusterFlows:
    """Builds the flow of each process of a cluster on this machine. Create it before forking.

    `committed` is called with the number of a process and the duration of one of its commits.
    """

    def __init__(
        self, worker: Worker, schedule: Once | Polled, processes: int, committed: Callable[[int, float], None]
    ) -> None:
        self._worker, self._schedule, self._committed = worker, schedule, committed
        self.units, self._walks = WorkQueue(processes), WorkQueue(processes)

    def __call__(self, writer: Callable[[], ResultWriter], number: int) -> Dataflow:
        """The flow of the process with this number."""
        member = Member(Spread(self.units, number), Spread(self._walks, number), partial(self._committed, number))
        return build_flow(self._worker, self._schedule, writer, member)


def build_flow(worker: Worker, schedule: Once | Polled, writer: Callable[[], ResultWriter], member: Member) -> Dataflow:
    """The flow over a run's targets. `writer` is called on the worker that owns the results, or on each member."""
    placed = frozenset(target.index for target in worker.config.targets if has_history(target))
    flow = Dataflow("gossip_scan")
    # Step names appear in Bytewax's metrics, so they do not change.
    planned = op.input("lanes", flow, PlannerSource(worker, schedule, member.units))
    units = op.filter_map("units", planned, lambda item: item if isinstance(item, ScanUnit) else None)
    plans: Stream[HistoryUnit | PlanReport] = op.filter_map(
        "plans", planned, lambda item: None if isinstance(item, ScanUnit) else item
    )
    scanned = scan("scan", units, worker, member.units)
    reports = op.flat_map(
        "reports",
        plans,
        lambda item: plan_results(item, ends=item.target not in placed) if isinstance(item, PlanReport) else (),
    )

    histories = op.filter_map("histories", plans, lambda item: item if isinstance(item, HistoryUnit) else None)
    to_place: Stream[Incoming] = op.merge(
        "to_place",
        ahead("ahead", histories, worker, member.units),
        op.filter("with_history", plans, lambda i: i.target in placed and not isinstance(i, HistoryUnit)),
        op.filter("of_history", scanned, lambda item: item.target in placed),
    )
    keyed = op.key_on("by_target", to_place, lambda item: str(item.target))
    attributed = attribute("attribute", keyed, worker, member.walks)

    results: Stream[Any] = op.merge("results", op.map("strip", scanned, UnitResult.for_writer), reports, attributed)
    if worker.memory is not None:
        from gossip.operators.commit import CommitLogic, commit

        assignments = schedule.assignments if isinstance(schedule, Assigned) else None
        logic = partial(CommitLogic, worker, lambda err: writer().failed(err), member.committed, assignments)
        results = commit("commit", results, logic, worker.steady)
    if member.units is not None:
        op.output("write", results, LocalSink(writer))
    else:
        op.output("write", op.key_on("to_writer", results, lambda _result: PARTITION), ResultSink(writer))
    return flow
