"""The steps from planned units to results: open, decode, detect, and attribute to commits.

Content is read on the worker that scans it and never leaves it. Gossip's commands and `gossip.dataflow` both use these
steps. Their ids name the snapshots in the recovery store, so they do not change.
"""

from __future__ import annotations

from functools import partial
from typing import Any

from bytewax import operators as op
from bytewax.dataflow import Stream, operator

from gossip.operators.cursors import Emitted, Forget, Recall
from gossip.operators.spread import Spread, spread_map
from gossip.operators.units import has_history, scanned
from gossip.operators.worker import Worker
from gossip.schemas.ranges import RangeResult, RangeUnit
from gossip.schemas.results import UnitResult, plan_results
from gossip.schemas.units import HistoryUnit, PlanReport, ScanUnit


@operator
def scan(
    step_id: str, up: Stream[Emitted], worker: Worker, units: Spread | None = None, walks: Spread | None = None
) -> Stream[Any]:
    """Emit the results and marks of the planners' items. `units` and `walks` are the work queues of a local cluster.

    Content that cannot be read is a loss in its unit's result.
    """

    def placed(item: PlanReport | UnitResult) -> bool:
        return has_history(worker.config.targets[item.target]) and not isinstance(item, RangeResult)

    results = spread_map("units", _only("to_scan", up, ScanUnit), partial(_scanned, worker), units)
    if worker.holds_matches:
        from gossip.operators.held import held

        results = op.merge("scanned", results, held("held", _only("to_held", up, Recall | Forget), results, worker))
    plans = _only("plans", up, PlanReport)
    reports = op.flat_map("reports", plans, lambda plan: plan_results(plan, ends=not placed(plan)))
    streams: list[Stream[Any]] = [op.map("strip", results, UnitResult.for_writer), reports]
    # Loading and starting the steps for histories takes longer than all others together. An incremental flow always
    # has them, because its recovery store may hold their snapshots.
    if worker.incremental or any(map(has_history, worker.config.targets)):
        from gossip.operators.attribute import ahead, attribute

        to_place: Stream[Any] = op.merge(
            "to_place",
            ahead("ahead", _only("histories", up, HistoryUnit), worker, units),
            op.filter("with_history", plans, placed),
            op.filter("of_history", results, placed),
        )
        by_target = op.key_on("by_target", to_place, lambda item: str(item.target))
        streams.append(attribute("attribute", by_target, worker, walks))
    return op.merge("results", *streams)


def _scanned(worker: Worker, unit: ScanUnit) -> UnitResult:
    result = scanned(worker, unit)
    return RangeResult(**vars(result), ticket=unit.ticket) if isinstance(unit, RangeUnit) else result


def _only(step_id: str, up: Stream[Any], kind: Any) -> Stream[Any]:
    return op.flat_map_batch(step_id, up, lambda items: [item for item in items if isinstance(item, kind)])
