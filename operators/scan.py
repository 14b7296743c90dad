"""The step that opens, decodes and scans units. Content is read on the worker that scans it and never leaves it."""

from __future__ import annotations

from functools import partial

from bytewax.dataflow import Stream, operator

from gossip.operators.spread import Spread, spread_map
from gossip.operators.units import scanned
from gossip.operators.worker import Worker
from gossip.schemas.results import UnitResult
from gossip.schemas.units import ScanUnit


@operator
def scan(step_id: str, up: Stream[ScanUnit], worker: Worker, spread: Spread | None) -> Stream[UnitResult]:
    """Spread units over all workers and emit one result for each. Content that cannot be read is a loss in it."""
    return spread_map("units", up, partial(scanned, worker), spread)
