"""Counts what is covered of a target.

The rows of the ledger cannot be added up, because changed files, repacks and new rules bring the same content in new
units. The units of one plan do not overlap. So each round adds up its plan and the history that the plan leaves out.
"""

from __future__ import annotations

from collections.abc import Container
from typing import TYPE_CHECKING

from gossip.engine.incremental.records import Records
from gossip.schemas.coverage import Amount, PlannedTotals, StoredTotals, TargetTotals
from gossip.schemas.ledger import KIND_COVERED, KIND_TOTALS, KIND_WALK, UNITS_WITHOUT_CONTENT

if TYPE_CHECKING:
    from gossip.engine.incremental.policies import LedgerRow
    from gossip.schemas.ledger import UnitRecord
    from gossip.schemas.memory import LedgerState
    from gossip.schemas.protocols import IncrementalSource
    from gossip.schemas.units import PlanReport

_OUTSIDE_HISTORY = ("files", "blobs")


def _content_id(unit: str) -> str:
    """Return the id of a unit without the reach that it may have been recorded for."""
    return unit.partition("@")[0]


def amount_of(row: LedgerRow) -> Amount:
    """Return what one attempt at a unit has covered."""
    return Amount(row.documents, row.bytes, row.lost)


def stored_totals(rows: list[LedgerRow], policies: Container[str]) -> StoredTotals:
    """Return the totals in a target's rows. `policies` are those whose done units count."""
    last = max((row for row in rows if row.kind == KIND_TOTALS), default=None)
    own = [row for row in rows if row.policy in policies]
    base = max((row for row in own if row.kind == KIND_TOTALS), default=None)
    totals, counted = (TargetTotals.parse(base.version), base.moment) if base else (TargetTotals(), (0, 0))
    commits, history = totals.commits, totals.history
    covered = [row.moment for row in own if row.kind == KIND_COVERED]
    if (end := max(covered, default=counted)) > counted:  # by an earlier Gossip, or by a run that was then killed
        start = max((moment for moment in covered if moment < counted), default=(0, 0))
        later = sorted(row for row in own if start < row.moment < end and row.kind not in _OUTSIDE_HISTORY)
        commits, history = None, history.plus(*{_content_id(row.unit): amount_of(row) for row in later}.values())
    return StoredTotals(last.unit if last else "", last.version if last else "", commits, history)


class _Units:
    """Adds up the amounts of units."""

    def __init__(self) -> None:
        self._amounts: dict[str, tuple[str, Amount]] = {}

    def add(self, unit: str, kind: str, amount: Amount) -> None:
        self._amounts[_content_id(unit)] = kind, amount

    def sums(self, without: Container[str]) -> tuple[Amount, Amount]:
        """Return the sum of all units, and that of the units of a history."""
        found = [one for unit, one in self._amounts.items() if unit not in without]
        history = (amount for kind, amount in found if kind not in _OUTSIDE_HISTORY)
        return Amount().plus(*(amount for _, amount in found)), Amount().plus(*history)


class PlanCounter:
    """Counts the part of a plan that needs no scan."""

    def __init__(self, source: IncrementalSource, records: Records, state: LedgerState) -> None:
        self._source, self._records, self._state = source, records, state
        self._done = _Units()
        self.repeated: set[str] = set()
        """See `PlannedTotals.repeated`."""

    def add(self, unit: str, kind: str) -> None:
        """Count a unit as the ledger has it."""
        self._done.add(unit, kind, self._state.amounts.get(unit, Amount()))

    def planned(self, plan: PlanReport) -> PlannedTotals | None:
        """Return the totals, given the source's report. A scan of only the files keeps the totals of the history."""
        stored = self._state.totals
        if self._state.covered and not self._source.reach:
            return None
        commits = stored.commits if plan.commits is None and plan.partial else plan.commits
        if commits is None and plan.partial and (count := getattr(self._source, "count_commits", None)):
            commits = count()
        before = stored.history if plan.partial else Amount()
        whole, history = (before.plus(one, Amount(losses=len(plan.losses))) for one in self._done.sums(self.repeated))
        return PlannedTotals(
            *self._records,
            previous=(stored.unit, stored.text),
            totals=TargetTotals(commits, whole, stored.history),
            history=history if plan.reached else None,
            repeated=frozenset(self.repeated),
        )


class RoundCounter:
    """Counts the records of one round. They may arrive before the totals of its plan."""

    def __init__(self) -> None:
        self.planned: PlannedTotals | None = None
        self._scanned = _Units()
        self._covered = self._changed = False

    def add(self, record: UnitRecord, *, new: bool) -> None:
        """Count a record. It is not `new` if the ledger has it already."""
        if record.kind in (KIND_COVERED, KIND_WALK) or record.kind not in UNITS_WITHOUT_CONTENT:
            self._scanned.add(record.unit_id, record.kind, Amount(record.documents, record.bytes, len(record.losses)))
            self._covered |= record.kind == KIND_COVERED
            self._changed |= new

    def mark(self) -> UnitRecord | None:
        """Return the row that ends the round, or None if nothing has changed."""
        if (plan := self.planned) is None:
            return None
        whole, history = self._scanned.sums(plan.repeated)
        totals = plan.totals._replace(whole=plan.totals.whole.plus(whole))
        if self._covered and plan.history is not None:
            totals = totals._replace(history=plan.history.plus(history))
        (unit, before), text = plan.previous, totals.text()
        if text == before and not self._changed:
            return None
        return Records(plan.name, plan.item).mark(KIND_TOTALS, "", f"{unit} {text}", text)
