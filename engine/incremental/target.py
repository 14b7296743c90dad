"""What a shard knows of one target while it commits: a place of a secret has one row that holds, whichever unit came
upon it first.

One content comes in two units where storage was arranged anew: a repository was packed, a file was touched, a blob came
back at another path.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from gossip.engine.incremental.ledger import last_end
from gossip.engine.incremental.news import COLUMNS, PLACE_COLUMNS, StoredPlace, TargetNews
from gossip.engine.incremental.policies import LedgerRow, Standing
from gossip.engine.incremental.records import Records
from gossip.engine.incremental.retractions import RULE_COLUMNS, change_marks
from gossip.schemas.finding import Finding
from gossip.schemas.ledger import KIND_HEAD, UnitRecord
from gossip.schemas.tables import KIND_FOUND

Occurrences = Callable[[tuple[str, ...]], Iterable[tuple[Any, ...]]]
"""Gives some columns of a target's occurrences and events, of all policies, in no order."""


class TargetMemory:
    """Made of a target's rows when its first record comes, not when it is planned: others may have written since."""

    def __init__(
        self, tenant: str, records: Records, stands: Standing, rows: list[LedgerRow], occurrences: Occurrences
    ) -> None:
        self.policy = stands.policy
        self.news = TargetNews(tenant, records.item.hex())
        self.owners: dict[bytes, str] = {}
        """By occurrence that holds: the unit that has it."""
        self._learn(stands, {(row.policy, row.unit) for row in rows}, occurrences)
        self._opening, self._closing = (
            ([], []) if last_end(rows, stands) else change_marks(records, stands, occurrences(RULE_COLUMNS))
        )

    def marks_before(self, record: UnitRecord) -> list[UnitRecord]:
        """The marks of a change of rules that must be written before this record; each is given once."""
        marks, self._opening = self._opening, []
        if record.kind == KIND_HEAD:
            marks, self._closing = marks + self._closing, []
        return marks

    def claim(self, record: UnitRecord) -> list[Finding]:
        """The findings of a record that no other unit has. They are its own from now on."""
        unit, owners = record.unit_id, self.owners
        return [one for one in record.findings if owners.setdefault(bytes.fromhex(one.occurrence_id), unit) == unit]

    def _learn(self, stands: Standing, recorded: set[tuple[str, str]], occurrences: Occurrences) -> None:
        units: dict[str, str] = {}  # one text for all occurrences of a unit
        # Only other rules find something else in what is known.
        columns = COLUMNS if stands.settled else COLUMNS + PLACE_COLUMNS
        for occurrence, unit, policy, fingerprint, kind, *place in occurrences(columns):
            if kind != KIND_FOUND:
                continue
            name = bytes.fromhex(occurrence)
            if policy != stands.policy or (policy, unit) in recorded:
                self.news.know(name, StoredPlace(fingerprint, *place) if place else None)
            if policy == stands.policy:
                self.owners[name] = units.setdefault(unit, unit)
            elif stands.holds(policy, fingerprint):
                # No unit may write it again, not even the one that has the same id under this policy.
                self.owners.setdefault(name, "")
