"""Planning the units of a target and scanning one unit. The dataflow and a scan in one process both do it here."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, cast

from gossip.operators.content import scan_unit
from gossip.operators.selection import WITHOUT_PATHS
from gossip.operators.worker import Tools, Worker
from gossip.schemas.errors import GossipError
from gossip.schemas.git_messages import MESSAGES, UNREACHABLE_MESSAGES
from gossip.schemas.observer import CONTENT
from gossip.schemas.protocols import IncrementalSource
from gossip.schemas.results import UnitResult
from gossip.schemas.selection import NO_PATHS
from gossip.schemas.summary import Loss
from gossip.schemas.units import HistoryUnit, PlanReport, ScanUnit, Target

if TYPE_CHECKING:
    from gossip.operators.arrivals import Arrivals
    from gossip.schemas.memory import LedgerState

    LedgerAnswer = LedgerState | GossipError | OSError

Planned = ScanUnit | HistoryUnit | PlanReport
_MESSAGE_KINDS = (MESSAGES, UNREACHABLE_MESSAGES)
_PATHLESS_KINDS = ("pack", "objects")


class Once:
    """The schedule of a bounded scan: each target is planned once.

    It keeps the work that was done to estimate the size of the scan, so that planners do not repeat it.
    """

    def __init__(self) -> None:
        self.answers: dict[int, LedgerAnswer] = {}
        """By target: the result of a ledger query made before the run began."""
        self.begun: dict[int, Iterator[Planned]] = {}
        """By target: a plan that was begun before the run."""
        self.arrivals: Arrivals | None = None
        """The fetches that run beside the scan, if there are any."""

    def in_order(self, targets: Iterable[Target]) -> Iterator[int]:
        """Yield the indexes of the local targets, and then wait for each of those that are being fetched."""
        awaited = self.arrivals.awaited if self.arrivals else ()
        yield from (target.index for target in targets if target.index not in awaited)
        yield from self.arrivals or ()

    def plan(self, worker: Worker, target: int) -> Iterator[Planned]:
        """The plan of a target, which continues any earlier work on it."""
        return self.begun.pop(target, None) or planned(worker, target, self.answers.pop(target, None))


def has_history(target: Target) -> bool:
    """Whether matches in the target need a walk over its commits before they become findings."""
    return target.option("mode") == "history"


def _has_family(target: Target) -> bool:
    """Whether the target shares results with its forks. To verify its objects, it has to read all of them."""
    return bool(target.option("ancestry")) and has_history(target) and target.option("verify") != "yes"


def planned(worker: Worker, target: int, answer: LedgerAnswer | None = None) -> Iterator[Planned]:
    """The units of a target, then its PlanReport. If the source or the ledger fails, the report holds a loss."""
    units = histories = size = 0
    try:
        with worker.tools.holding(target):
            if worker.incremental and answer is None:
                answer = ledger_answer(worker, target)
            for item in _prepared(worker, target, _plan(worker, target, answer)):
                if isinstance(item, ScanUnit):
                    units, size = units + 1, size + item.bytes
                elif isinstance(item, HistoryUnit):
                    histories += 1
                yield item
    except (GossipError, OSError) as err:
        report = unreadable_report(worker, target, (unreadable(worker.tools.name(target), err),), answer)
        yield replace(report, units=units, histories=histories, bytes=size)


def unreadable_report(
    worker: Worker, target: int, losses: tuple[Loss, ...], answer: LedgerAnswer | None = None
) -> PlanReport:
    """The plan of a target that cannot be read. The first one of an outage has the mark for the ledger."""
    report = PlanReport(target, 0, 0, 0, losses)
    if worker.incremental and not isinstance(answer, Exception):
        with suppress(GossipError, OSError):  # without the target's id or the ledger, the loss is still reported
            records, state = worker.tools.records(target), answer or ledger_state(worker, target)
            return replace(report, opening=records.outage(state, losses[0]), item=records.item)
    return report


def _prepared(worker: Worker, target: int, plan: Iterator[Planned]) -> Iterator[Planned]:
    """A plan without the messages that the settings leave out, and with the item id where later steps need it."""
    config = worker.config
    unwanted = _MESSAGE_KINDS if not config.messages else (UNREACHABLE_MESSAGES,) if config.reachable_only else ()
    item = worker.tools.item(target) if worker.incremental or has_history(config.targets[target]) else b""
    notes = [(NO_PATHS, 1)] if config.filters_paths and config.targets[target].kind in WITHOUT_PATHS else []
    if worker.owners_wanted.is_set() and worker.memory is None:  # with a state, the commit step warns
        notes += worker.tools.owners(target).notes.items()
    if _has_family(config.targets[target]):
        from gossip.operators.forks import reduced_plan

        plan = reduced_plan(worker, plan, _PATHLESS_KINDS)
    units = size = 0
    for one in plan:
        if isinstance(one, PlanReport):
            # The units are counted here, whatever the source says: a scan ends once this many results have arrived.
            yield replace(one, units=units, bytes=one.bytes - size, item=item, notes=(*one.notes, *notes))
        elif isinstance(one, ScanUnit) and one.kind in unwanted:
            size += one.bytes
        else:
            units += isinstance(one, ScanUnit)
            yield replace(one, item=item) if worker.incremental and isinstance(one, ScanUnit) else one


def _plan(worker: Worker, target: int, answer: LedgerAnswer | None) -> Iterator[Planned]:
    source = worker.tools.source(target)
    if answer is None:
        return source.plan()
    from gossip.engine.incremental.plan import incremental_plan

    if isinstance(answer, Exception):
        raise answer
    return incremental_plan(cast("IncrementalSource", source), worker.tools.records(target), answer)


def ledger_answer(worker: Worker, target: int) -> LedgerAnswer:
    """The result of `ledger_state` or its error, which is kept so that a store that is down is not waited for twice."""
    try:
        return ledger_state(worker, target)
    except (GossipError, OSError) as err:
        return err


def ledger_state(worker: Worker, target: int) -> LedgerState:
    """The ledger's record of a target of an incremental scan. Raises errors of the storage."""
    from gossip.engine.incremental.records import shard_of

    if worker.ledger is not None:
        return worker.ledger(target)
    assert worker.memory is not None
    item = worker.tools.item(target).hex()
    return worker.memory.known(item, shard_of(item, worker.memory.shards))


def unreadable(name: str, err: Exception) -> Loss:
    """The loss of a whole target. Its reason does not repeat the target's name."""
    reason = (err.strerror or str(err)) if isinstance(err, OSError) else str(err)
    return Loss("unreadable", name, reason.removeprefix(f"{name}: "))


def _scan_messages(tools: Tools, unit: ScanUnit) -> UnitResult:
    from gossip.operators.git_messages import scan_messages  # only a scan of commits needs it

    return scan_messages(tools, unit)


def _scan(worker: Worker, unit: ScanUnit) -> UnitResult:
    if unit.kind in _MESSAGE_KINDS:
        return _scan_messages(worker.tools, unit)
    if unit.kind in _PATHLESS_KINDS and _has_family(worker.config.targets[unit.target]):
        from gossip.operators.forks import scan_for_family

        return scan_for_family(worker, unit)
    return scan_unit(worker.tools, unit)


def scanned(worker: Worker, unit: ScanUnit, known: UnitResult | None = None) -> UnitResult:
    """The result of a unit, with a ledger record in an incremental scan. A `known` result spares the scan."""
    started = worker.clock() if worker.incremental else None
    worker.tools.follow(unit.target, unit.round, unit.item)
    with worker.observer.phase(CONTENT):
        result = known or _scan(worker, unit)
        result.pathless = unit.kind in _PATHLESS_KINDS and has_history(worker.config.targets[unit.target])
        if started is not None:
            result.record = worker.tools.records(unit.target).unit(unit, result, started)
        return result
