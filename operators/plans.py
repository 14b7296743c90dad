"""The plan of one target, for whoever scans it: planners of a dataflow, or a scan without one."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, cast

from gossip.operators.worker import Worker
from gossip.schemas.errors import GossipError
from gossip.schemas.protocols import IncrementalSource
from gossip.schemas.summary import Loss
from gossip.schemas.units import HistoryUnit, PlanReport, ScanUnit

if TYPE_CHECKING:
    from gossip.schemas.memory import LedgerState

Planned = ScanUnit | HistoryUnit | PlanReport


def planned(worker: Worker, target: int) -> Iterator[Planned]:
    """The units of one target and its PlanReport. A source that fails half-way ends with a loss, never an exception."""
    if target in worker.begun:
        yield from worker.begun.pop(target)
        return
    units = histories = size = 0
    try:
        for item in _plan(worker, target):
            if isinstance(item, ScanUnit):
                units, size = units + 1, size + item.bytes
            elif isinstance(item, HistoryUnit):
                histories += 1
            yield item
    except (GossipError, OSError) as err:
        yield PlanReport(target, units, histories, size, (unreadable(worker.tools.name(target), err),))


def _plan(worker: Worker, target: int) -> Iterator[Planned]:
    source = worker.tools.source(target)
    if worker.memory is None:
        return source.plan()
    from gossip.engine.incremental.plan import incremental_plan

    return incremental_plan(cast("IncrementalSource", source), worker.tools.records(target), known(worker, target))


def known(worker: Worker, target: int) -> LedgerState:
    """What the ledger says of a target of an incremental scan. Raises errors of the storage."""
    from gossip.engine.incremental.records import shard_of

    assert worker.memory is not None
    recalled = worker.recalled.pop(target, None)
    if isinstance(recalled, Exception):
        raise recalled
    if recalled is not None:
        return recalled
    item = worker.tools.item(target).hex()
    return worker.memory.known(item, shard_of(item, worker.memory.shards))


def unreadable(name: str, err: Exception) -> Loss:
    """The loss of a whole target."""
    return Loss("unreadable", name, reason_of(err).removeprefix(f"{name}: "))


def reason_of(err: Exception) -> str:
    """Why something cannot be read, without its name where the system says one."""
    return (err.strerror or str(err)) if isinstance(err, OSError) else str(err)
