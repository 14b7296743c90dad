"""The plan of a target whose ranges were listed and scanned elsewhere. It ends with the report of an undivided plan."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace

from gossip.engine.incremental.plan import PlanBuilder
from gossip.engine.incremental.records import Records
from gossip.schemas.memory import LedgerState
from gossip.schemas.protocols import IncrementalSource
from gossip.schemas.ranges import Delivered, Delivery, Unlisted
from gossip.schemas.results import UnitResult
from gossip.schemas.selection import ALL_EXCLUDED, EXCLUDED
from gossip.schemas.summary import Loss
from gossip.schemas.units import PlanReport, ScanUnit

_NOT_SCANNED = "the ledger changed while its range was scanned"


def attempts_of(unit: str, state: LedgerState) -> int:
    """Return the number of failed attempts that the ledger has for a unit."""
    return state.failed[unit].attempts if unit in state.failed else 0


class DividedPlan:
    """Turns the deliveries of a target's ranges into results. Each range's must come in order, but ranges may mix."""

    def __init__(self, target: int, source: IncrementalSource, records: Records, state: LedgerState) -> None:
        self._target, self._records, self._state = target, records, state
        self._builder = PlanBuilder(source, records, state)
        self._unlisted = Unlisted()
        self._ids: defaultdict[bytes, list[str]] = defaultdict(list)
        """The ids of the units, by the start of their range."""
        self._earlier: set[str] = set()
        """The ids of the units that came before a restart."""

    def add(self, start: bytes, delivery: Delivery) -> Iterator[UnitResult]:
        """Yield the results that the ledger lacks. They have no totals, which the scanning machine has reported."""
        self._unlisted.add(delivery.unlisted)
        for one in delivery.units:
            unit = self.needed(start, ScanUnit(self._target, one.kind, None, id=one.id), self._unusable(one))
            if unit is not None:
                assert one.result is not None
                assert one.started is not None
                record = self._records.unit(unit, one.result, one.started)
                yield UnitResult(self._target, one.result.findings, one.result.losses, record=record)

    def _unusable(self, one: Delivered) -> list[Loss]:
        """Return the losses to report instead of a unit's result, should the ledger need one."""
        if one.result is None:
            return [Loss("changed", f"unit {one.id}", _NOT_SCANNED)]
        # An earlier owner has committed this failure, and it must not count as a further attempt.
        return one.result.losses if attempts_of(one.id, self._state) > one.attempts else []

    def needed(self, start: bytes, unit: ScanUnit, instead: list[Loss] | None = None) -> ScanUnit | None:
        """Count a unit that has its id, and return it if its result is to be committed."""
        self._ids[start].append(unit.id)
        return None if unit.id in self._earlier else self._builder.needed(unit, instead=instead or ())

    def restart(self) -> None:
        """Prepare for another listing of the whole target. The units that it repeats are not counted again."""
        self._earlier.update(*self._ids.values())
        self._ids.clear()
        self._unlisted = Unlisted()

    def report(self, listing: PlanReport | None = None) -> PlanReport:
        """Return the report, once all ranges have ended. `listing` replaces what the deliveries have left out."""
        for start in sorted(self._ids):
            for name in self._ids[start]:
                self._builder.version.add(ScanUnit(self._target, "", None, id=name))
        return replace(self._builder.report(listing or self._listing()), item=self._records.item)

    def _listing(self) -> PlanReport:
        totals = self._unlisted.totals
        if totals.skipped[EXCLUDED] and not self._ids:
            totals.notes[ALL_EXCLUDED] = 1
        losses = tuple(dict.fromkeys(self._unlisted.losses))  # each range in an unreadable folder reports it
        skipped, notes = (tuple(sorted((+counts).items())) for counts in (totals.skipped, totals.notes))
        named = tuple((reason, one.where) for reason, _ in skipped for one in totals.named(reason))
        return PlanReport(self._target, 0, 0, 0, losses, skipped, notes=notes, skipped_named=named)
