"""The plan of an incremental scan: a target's units with their ids, less those that need no scan, between its marks.

Nothing is kept between runs but by the lake. A run plans every target anew, in the same order and with the same ids,
drops what the ledger has, and scans the rest; so it does not matter when the last run ended, nor how, nor on how many
processes.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from gossip.engine.identity import unit_id
from gossip.engine.incremental.decision import Decision, decide
from gossip.engine.incremental.head import HeadVersion
from gossip.engine.incremental.records import Records
from gossip.schemas.ledger import KIND_HEAD, KIND_RULES
from gossip.schemas.memory import LedgerState
from gossip.schemas.protocols import IncrementalSource
from gossip.schemas.rows import loss_of
from gossip.schemas.summary import Loss
from gossip.schemas.units import HistoryUnit, PlanReport, ScanUnit


def incremental_plan(
    source: IncrementalSource, records: Records, state: LedgerState
) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
    """The source's plan, given what the ledger says of its target. Raises what the source raises."""
    covered, known = _coverage(source, state)
    parked: list[Loss] = []
    version = HeadVersion(source)
    units = size = 0
    for item, scanned_before in _named(source, records.item, state, covered):
        if isinstance(item, ScanUnit):
            version.add(item)
            decision, name, losses = decide(item.id, state, source.reach, records.item if scanned_before else None)
            if decision in (Decision.SCAN, Decision.SCAN_SOME_RULES):
                units, size = units + 1, size + item.bytes
                again = state.again if decision is Decision.SCAN_SOME_RULES else None
                yield replace(item, id=name, policy=state.policy, again=again)
            elif decision is Decision.PARKED:
                parked += losses
            elif decision is Decision.LOST and not covered:  # else `_coverage` has named them
                known += losses
        elif isinstance(item, PlanReport):
            report = replace(item, units=units, bytes=size, losses=(*item.losses, *parked), known=tuple(known))
            yield _with_marks(report, records, state, version.text())
        else:
            yield item


def _coverage(source: IncrementalSource, state: LedgerState) -> tuple[frozenset[str], list[Loss]]:
    """The tips whose history need not be planned, and what is lost in that history."""
    if not state.covered or (state.missing and source.outdated(state.covered, [name for name, _ in state.missing])):
        return frozenset(), []  # what is missing, or has come back, is known by walking everything
    missing = [Loss("missing-object", *lost) for lost in state.missing]
    permanent = (loss_of(text) for failure in state.failed.values() if failure.permanent for text in failure.losses)
    return state.covered, [*missing, *(loss for loss in permanent if loss.kind != "missing-object")]


def _named(
    source: IncrementalSource, item_id: bytes, state: LedgerState, covered: frozenset[str]
) -> Iterator[tuple[ScanUnit | HistoryUnit | PlanReport, bool]]:
    """The source's plan with the ids of its units; with each, whether the earlier rules have seen all its content."""

    def named(unit: ScanUnit) -> ScanUnit:
        return replace(unit, id=unit_id(item_id, unit.kind, source.content_key(unit)).hex())

    added = None if covered else _added(source, state.base)
    new = {unit.id: unit for unit in map(named, added or ())}
    yield from ((unit, False) for unit in new.values())
    for item in source.plan_beyond(covered):
        if not isinstance(item, ScanUnit) or item.id:
            yield item, False
        elif (unit := named(item)).id not in new:  # else it was yielded above: the full plan lists it again
            yield unit, added is not None and unit.kind != "files"


def _added(source: IncrementalSource, base: LedgerState | None) -> list[ScanUnit] | None:
    """Units added to a history since its last complete scan under the earlier rules; None if there was none."""
    if base is None or not base.covered or base.missing or any(failure.permanent for failure in base.failed.values()):
        return None
    plan = source.fresh().plan_beyond(base.covered)
    return [item for item in plan if isinstance(item, ScanUnit) and item.kind != "files"]


def _with_marks(plan: PlanReport, records: Records, state: LedgerState, version: str) -> PlanReport:
    """The plan with the marks that come before its units, and those that come after them if nothing was lost."""
    opening = () if state.opened else (records.mark(KIND_RULES, state.policy, ""),)
    whole = all(loss.kind == "missing-object" for loss in plan.losses)
    closing = (records.mark(KIND_HEAD, state.policy, state.head_unit, version),) if whole else ()
    news = version != state.head or state.unheaded
    return replace(plan, policy=state.policy, opening=opening, closing=closing, news=news)
