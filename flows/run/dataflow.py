"""The scan as a Bytewax dataflow: planners, the steps of `operators/scan.py`, the commit step and a sink."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from bytewax import operators as op
from bytewax.dataflow import Dataflow

from gossip.operators.dividing import Divided
from gossip.operators.emit import PARTITION, LocalSink, ResultSink
from gossip.operators.epochs import Closing, Epochs
from gossip.operators.planner_source import PlannerSource
from gossip.operators.rounds import Assigned, Polled
from gossip.operators.scan import scan
from gossip.operators.spread import Spread, WorkQueue
from gossip.operators.units import Once
from gossip.schemas.ranges import RangeResult
from gossip.schemas.results import Mark, Result

if TYPE_CHECKING:
    from gossip.operators.worker import Worker
    from gossip.schemas.protocols import ResultWriter


class Member(NamedTuple):
    """One process's view of a cluster on this machine. The defaults are those of a flow that is in no such cluster."""

    units: Spread | None = None
    walks: Spread | None = None
    committed: Callable[[float], None] = lambda _seconds: None
    """Called with the duration of each commit."""
    epochs: Epochs | None = None


class ClusterFlows:
    """Builds the flow of each process of a cluster on this machine. Create it before forking.

    `committed` is called with the number of a process and the duration of one of its commits.
    """

    def __init__(
        self,
        worker: Worker,
        schedule: Once | Polled,
        processes: int,
        committed: Callable[[int, float], None],
        epochs: Epochs | None,
    ) -> None:
        self._worker, self._schedule, self._committed = worker, schedule, committed
        self.units, self._walks = WorkQueue(processes), WorkQueue(processes)
        self._epochs, self._closing = epochs, Closing(processes)

    def __call__(self, writer: Callable[[], ResultWriter], number: int) -> Dataflow:
        """The flow of the process with this number."""
        spreads = Spread(self.units, number, self._closing), Spread(self._walks, number, self._closing)
        member = Member(*spreads, partial(self._committed, number), self._epochs)
        return build_flow(self._worker, self._schedule, writer, member)


def build_flow(worker: Worker, schedule: Once | Polled, writer: Callable[[], ResultWriter], member: Member) -> Dataflow:
    """The flow over a run's targets. `writer` is called on the worker that owns the results, or on each member."""
    flow = Dataflow("gossip_scan")
    # Step ids name the snapshots in the recovery store, so they do not change.
    planned = op.input("lanes", flow, PlannerSource(worker, schedule, member.units, member.epochs))
    results = scan("scan", planned, worker, member.units, member.walks)
    if worker.memory is not None:
        from gossip.operators.commit import CommitHooks, commit

        assignments = schedule.assignments if isinstance(schedule, Assigned) else None
        watched = isinstance(schedule, Polled) and not (assignments and assignments.once)
        hooks = CommitHooks(lambda err: writer().failed(err), member.committed, assignments, watched)
        if isinstance(schedule, Divided):
            # The results of key ranges go through the share's store, and reach their owner's flow by its planners.
            of_ranges = op.branch("of_ranges", results, lambda result: isinstance(result, RangeResult))
            totals = op.map("hand_back", of_ranges.trues, schedule.divider.exchange.hand_back)
            delivered = op.filter("delivered", planned, lambda item: isinstance(item, Result | Mark))
            durable = commit("commit", op.merge("to_commit", of_ranges.falses, delivered), worker, hooks)
            results = op.merge("reported", durable, totals)
        else:
            results = commit("commit", results, worker, hooks)
    if member.units is not None:
        op.output("write", results, LocalSink(writer))
    else:
        op.output("write", op.key_on("to_writer", results, lambda _result: PARTITION), ResultSink(writer))
    return flow
