"""What a shard has written, so that nothing is written twice.

What a replay repeats is told by ids alone, never by commit numbers: epochs fall differently on a replay, so numbers
would repeat or drop rows.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from gossip.connectors.lake.fence import FencedTables
from gossip.connectors.lake.table import LakeTable
from gossip.schemas.errors import PermanentError
from gossip.schemas.ledger import STATUS_OF_LABEL, ShardContext, UnitRecord, status_of
from gossip.schemas.rows import Accepted
from gossip.schemas.tables import KIND_FOUND

Key = tuple[str, str]
"""Policy and unit; or kind and subject of a row: with the unit, what tells it from others. (`found`, occurrence id) for
a finding."""


class _Past(NamedTuple):
    """What the lake holds of a unit that is not done."""

    attempts: int
    keys: set[Key]


class Written:
    """The units of a shard that are done, and the rows of those that are not. Loading reads its part of both tables."""

    def __init__(self, tables: FencedTables, context: ShardContext) -> None:
        self._tables = tables
        self._context = context
        self._done: set[Key] = set()
        self._past: dict[Key, _Past] = {}
        """By policy and unit; so `_done`."""
        self._loaded: set[str] = set()
        self._load(context.policy_hash)

    def accept(self, record: UnitRecord) -> Accepted | None:
        """The rows of a record that are not written yet, and count as written from now on; None for a done unit."""
        if self.is_done(record.unit_id, record.policy):
            return None
        unit = (record.policy or self._context.policy_hash, record.unit_id)
        attempts, keys = self._past.pop(unit, _Past(0, set()))
        findings = [f for f in record.findings if _new(keys, (KIND_FOUND, f.occurrence_id))]
        events = [event for event in record.events if _new(keys, (event.kind, event.subject))]
        total = sum(kind == KIND_FOUND for kind, _ in keys)
        status = status_of(record.outcome, total)
        if status.done:
            self._done.add(unit)
        else:
            self._past[unit] = _Past(attempts + 1, keys)
        return Accepted(record, findings, events, total, status, attempts + 1)

    def is_done(self, unit_id: str, policy: str = "") -> bool:
        """Whether the unit needs no scan under a policy (default: the context's); buffered units count."""
        policy = policy or self._context.policy_hash
        if policy not in self._loaded:
            self._load(policy)
        return (policy, unit_id) in self._done

    def forget(self, units: Iterable[Key]) -> None:
        """Forget units, as (policy, id), that are not delivered again, or not before `recall`."""
        self._done.difference_update(units)

    def recall(self, done: Iterable[Key]) -> list[Key]:
        """Know again the units that the ledger has as done; returns those that had been forgotten."""
        forgotten = [unit for unit in done if unit[0] in self._loaded and unit not in self._done]
        self._done.update(forgotten)
        return forgotten

    def _load(self, policy: str) -> None:
        """Read what the shard has done under a policy, before it writes anything under it."""
        self._loaded.add(policy)
        done: set[str] = set()
        tried: dict[str, int] = {}
        for unit, label, attempts in self._rows(self._tables.ledger, policy, ("unit_id", "status", "attempts")):
            status = STATUS_OF_LABEL.get(label)
            if status is None:
                raise PermanentError(f"{self._tables.ledger.shown}: unit {unit} has the unknown status {label!r}")
            if status.done:
                done.add(unit)
            else:
                tried[unit] = max(attempts, tried.get(unit, 0))
        self._done.update((policy, unit) for unit in done)
        self._past.update({(policy, unit): _Past(tried[unit], set()) for unit in tried.keys() - done})
        columns = ("unit_id", "kind", "occurrence_id", "rule_fingerprint")
        for unit, kind, occurrence, fingerprint in self._rows(self._tables.occurrences, policy, columns, done):
            past = self._past.setdefault((policy, unit), _Past(0, set()))
            past.keys.add((kind, occurrence or fingerprint))

    def _rows(
        self, table: LakeTable, policy: str, columns: tuple[str, ...], without: set[str] | None = None
    ) -> Iterator[tuple[Any, ...]]:
        """Values of some columns in the shard's rows of this tenant and a policy, but for those of units in `without`.

        What others add later is for the fence to see.
        """
        where = {"tenant": self._context.tenant, "policy_hash": policy}
        return table.rows(columns, self._tables.shard, where, without or ())


def _new(keys: set[Key], key: Key) -> bool:
    if key in keys:
        return False
    keys.add(key)
    return True
