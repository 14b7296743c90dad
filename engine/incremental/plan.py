"""The plan of an incremental scan: the units of a target that still need a scan, with their ids, between its marks.

The lake is the only state between runs. Each run plans every target again, in the same order and with the same ids, and
drops the units that the ledger has. So it does not matter when or how the last run ended, or on how many processes.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

from gossip.engine.identity import unit_id
from gossip.engine.incremental.decision import Decided, Decision, decide
from gossip.engine.incremental.head import HeadVersion
from gossip.engine.incremental.records import Records, is_whole_target
from gossip.engine.incremental.totals import PlanCounter
from gossip.schemas.ledger import KIND_HEAD, KIND_RULES
from gossip.schemas.memory import LedgerState
from gossip.schemas.protocols import IncrementalSource
from gossip.schemas.rows import loss_of
from gossip.schemas.summary import Loss
from gossip.schemas.units import HistoryUnit, PlanReport, ScanUnit


def incremental_plan(
    source: IncrementalSource, records: Records, state: LedgerState
) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
    """The source's plan, less the units that the ledger makes unnecessary. The source's errors propagate."""
    builder = PlanBuilder(source, records, state)
    for item, scanned_before in _named(source, records.item, state, builder.covered, builder.counter.repeated):
        if isinstance(item, ScanUnit):
            builder.version.add(item)
            if (unit := builder.needed(item, scanned_before=scanned_before)) is not None:
                yield unit
        else:
            yield builder.report(item) if isinstance(item, PlanReport) else item


def named_unit(source: IncrementalSource, item_id: bytes, unit: ScanUnit) -> ScanUnit:
    """Return a unit with the id that its content has in every run."""
    return replace(unit, id=unit_id(item_id, unit.kind, source.content_key(unit)).hex())


def unit_to_scan(unit: ScanUnit, state: LedgerState, decided: Decided | None = None) -> ScanUnit | None:
    """Return a named unit with its policy and rules, or None if it needs no scan. A history must give `decided`."""
    decision, name, _ = decided or decide(unit.id, state, "")
    if decision not in (Decision.SCAN, Decision.SCAN_SOME_RULES):
        return None
    return replace(unit, id=name, policy=state.policy, again=None if decision is Decision.SCAN else state.again)


class PlanBuilder:
    """Decides on the units of one plan, and adds them up for its report. The caller adds each to `version`."""

    def __init__(self, source: IncrementalSource, records: Records, state: LedgerState) -> None:
        self._source, self._records, self._state = source, records, state
        self.covered, self._known = _coverage(source, state)
        self.version, self.counter = HeadVersion(source), PlanCounter(source, records, state)
        self._unfinished: list[Loss] = []
        self._units = self._bytes = 0

    def needed(self, unit: ScanUnit, *, scanned_before: bool = False, instead: Sequence[Loss] = ()) -> ScanUnit | None:
        """Return a named unit if it is to be scanned. Any losses in `instead` are reported in place of that scan."""
        decided = decide(unit.id, self._state, self._source.reach, self._records.item if scanned_before else None)
        to_scan = unit_to_scan(unit, self._state, decided)
        if to_scan is not None and not instead:
            self._units, self._bytes = self._units + 1, self._bytes + unit.bytes
            return to_scan
        self.counter.add(decided.unit_id, unit.kind)
        if to_scan is not None:
            self._unfinished += instead
        elif decided.decision is Decision.PARKED:
            self._unfinished += decided.losses
        elif decided.decision is Decision.LOST and not self.covered:  # otherwise `_coverage` has listed them
            self._known += decided.losses
        return None

    def report(self, listing: PlanReport) -> PlanReport:
        """Return the plan's report with its marks, given the source's own report."""
        losses, coverage = (*listing.losses, *self._unfinished), self.counter.planned(listing)
        report = replace(listing, units=self._units, bytes=self._bytes, losses=losses, known=tuple(self._known))
        return _with_marks(replace(report, coverage=coverage), self._records, self._state, self.version.text())


def _coverage(source: IncrementalSource, state: LedgerState) -> tuple[frozenset[str], list[Loss]]:
    """The tips whose history need not be planned, and the known losses in that history."""
    if not state.covered or (state.missing and source.outdated(state.covered, [name for name, _ in state.missing])):
        return frozenset(), []  # only a full walk can show which objects are missing now
    missing = [Loss("missing-object", *lost) for lost in state.missing]
    permanent = (loss_of(text) for failure in state.failed.values() if failure.permanent for text in failure.losses)
    return state.covered, [*missing, *(loss for loss in permanent if loss.kind != "missing-object")]


def _named(
    source: IncrementalSource, item_id: bytes, state: LedgerState, covered: frozenset[str], repeated: set[str]
) -> Iterator[tuple[ScanUnit | HistoryUnit | PlanReport, bool]]:
    """The source's plan with unit ids, each item with whether the earlier rules have scanned all its content.

    `repeated` receives the ids of the units whose content comes again in other units.
    """
    named = partial(named_unit, source, item_id)
    added = None if covered else _added(source, state.base)
    new = {unit.id: unit for unit in map(named, added or ())}
    repeated.update(new)
    yield from ((unit, False) for unit in new.values())
    for item in source.plan_beyond(covered):
        if not isinstance(item, ScanUnit) or item.id:
            yield item, False
        elif (unit := named(item)).id not in new:  # else it was yielded above: the full plan lists it again
            yield unit, added is not None and unit.kind != "files"
        else:
            repeated.discard(unit.id)


def _added(source: IncrementalSource, base: LedgerState | None) -> list[ScanUnit] | None:
    """Units added to a history since its last complete scan under the earlier rules; None if there was none."""
    if base is None or not base.covered or base.missing or any(failure.permanent for failure in base.failed.values()):
        return None
    plan = source.fresh().plan_beyond(base.covered)
    return [item for item in plan if isinstance(item, ScanUnit) and item.kind != "files"]


def _with_marks(plan: PlanReport, records: Records, state: LedgerState, version: str) -> PlanReport:
    """The plan with its opening marks and, if it lost nothing but missing objects, its closing mark."""
    if lost := next((loss for loss in plan.losses if is_whole_target(loss, records.name)), None):
        return replace(plan, policy=state.policy, opening=records.outage(state, lost), coverage=None)
    opening = records.recovery(state) + (() if state.opened else (records.mark(KIND_RULES, state.policy, ""),))
    whole = all(loss.kind == "missing-object" for loss in plan.losses)
    closing = (records.mark(KIND_HEAD, state.policy, state.head_unit, version),) if whole else ()
    news = version != state.head or state.unheaded or bool(state.outages)
    return replace(plan, policy=state.policy, opening=opening, closing=closing, news=news)
