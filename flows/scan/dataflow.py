"""The bounded scan as a dataflow.

    plans -> units -> spread -------> open, decode, detect -> results -> sink
      \\-> history, plan -> ahead -------------> attribute --/

`gossip scan` runs it, and `hosts.py` hands it to `python -m bytewax.run`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from bytewax import operators as op
from bytewax.dataflow import Dataflow, Stream

from gossip.engine.incremental.order import plan_results
from gossip.operators.ahead import ahead
from gossip.operators.attribute import Incoming, attribute
from gossip.operators.emit import PARTITION, LocalSink, ResultSink
from gossip.operators.planners import PlannerSource
from gossip.operators.scan import scan
from gossip.operators.worker import Worker
from gossip.schemas.results import UnitResult
from gossip.schemas.units import HistoryUnit, PlanReport, ScanUnit

if TYPE_CHECKING:
    from collections.abc import Callable

    from bytewax.inputs import Source
    from bytewax.operators import KeyedStream

    from gossip.operators.plans import Planned
    from gossip.schemas.protocols import ResultWriter


def build_flow(worker: Worker, writer: Callable[[], ResultWriter]) -> Dataflow:
    """The flow over a run's targets; `writer` is called on the worker that owns the results, in a local
    cluster on each.
    """
    targets = worker.config.targets
    placed = frozenset(target.index for target in targets if target.option("mode") == "history")
    flow = Dataflow("gossip_scan")
    planned = op.input("lanes", flow, _planners(worker))  # the name that Bytewax's metrics have had for this step
    units = op.filter_map("units", planned, lambda item: item if isinstance(item, ScanUnit) else None)
    plans: Stream[HistoryUnit | PlanReport] = op.filter_map(
        "plans", planned, lambda item: None if isinstance(item, ScanUnit) else item
    )
    scanned = scan("scan", units, worker)
    reports = op.flat_map(
        "reports",
        plans,
        lambda item: plan_results(item, ends=item.target not in placed) if isinstance(item, PlanReport) else (),
    )

    histories = op.filter_map("histories", plans, lambda item: item if isinstance(item, HistoryUnit) else None)
    to_place: Stream[Incoming] = op.merge(
        "to_place",
        ahead("ahead", histories, worker),
        op.filter("with_history", plans, lambda i: i.target in placed and not isinstance(i, HistoryUnit)),
        op.filter("of_history", scanned, lambda item: item.target in placed),
    )
    keyed: KeyedStream[Incoming] = op.key_on("by_target", to_place, lambda item: str(item.target))
    attributed = attribute("attribute", keyed, worker)

    results: Stream[Any] = op.merge("results", op.map("strip", scanned, UnitResult.for_writer), reports, attributed)
    if worker.memory is not None:
        from gossip.operators.commit import commit

        results = commit("commit", results, worker, worker.memory, lambda err: writer().failed(err))
    if worker.units is not None:
        op.output("write", results, LocalSink(writer))
    else:
        op.output("write", op.key_on("to_writer", results, lambda _result: PARTITION), ResultSink(writer))
    return flow


def cluster_flow(worker: Worker, writer: Callable[[], ResultWriter], number: int) -> Dataflow:
    """The flow of one process of a local cluster."""
    worker.in_cluster(number)
    return build_flow(worker, writer)


def _planners(worker: Worker) -> Source[Planned]:
    if worker.rounds is None:
        return PlannerSource(worker)
    from gossip.operators.assigned import AssignmentSource
    from gossip.operators.follow import FollowSource

    if worker.assignments is None:
        return FollowSource(worker, worker.rounds)
    return AssignmentSource(worker, worker.rounds, worker.assignments)
