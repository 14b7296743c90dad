"""Open, decode and detect, in one step: content appears on the worker that scans it and never leaves it."""

from __future__ import annotations

from bytewax.dataflow import Stream, operator

from gossip.operators.content import scan_unit
from gossip.operators.spread import spread_map
from gossip.operators.worker import Worker
from gossip.schemas.observer import CONTENT
from gossip.schemas.results import UnitResult
from gossip.schemas.units import ScanUnit


@operator
def scan(step_id: str, up: Stream[ScanUnit], worker: Worker) -> Stream[UnitResult]:
    """One UnitResult for every unit, whatever its content: what cannot be read is a loss in it.

    The units are spread over all workers first.
    """
    return spread_map("units", up, lambda unit: worker.observer.timed(CONTENT, _scanned)(worker, unit), worker.units)


def _scanned(worker: Worker, unit: ScanUnit) -> UnitResult:
    """The result of a unit; in an incremental scan, with its record, and perhaps from an earlier run."""
    memory, started = worker.memory, worker.clock()
    if memory is None:
        return scan_unit(worker.tools, unit)
    cached = unit.again is None and not worker.config.show_secrets
    result = memory.pending.find(unit.id, unit.target) if cached else None
    if result is None:
        result = scan_unit(worker.tools, unit)
        if result.redacted_matches and unit.again is None:
            memory.pending.keep(unit.id, result)
    result.record = worker.tools.records(unit.target).unit(unit, result, started)
    return result
