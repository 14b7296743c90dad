"""Watches the stores, and nothing else, while everything around them fails. Each check has a name, and a control that
breaks it (`controls.py`).

It is told of every commit at the moment when it is durable, so what it says holds after every step.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Any

from gossip.schemas.ledger import STATUS_OF_LABEL, Status
from gossip.schemas.tables import KIND_FOUND, LEDGER, OCCURRENCES

if TYPE_CHECKING:
    from tests.simulation.lake import Commit

Unit = tuple[str, str, str]
"""Tenant, policy, id."""


class Violation(BaseException):
    """A check does not hold. No error of the program: nothing there may take it for one and go on."""

    def __init__(self, check: str, what: str) -> None:
        super().__init__(f"{check}: {what}")
        self.check = check


class Observer:
    """The record of a world's commits and reported findings so far."""

    def __init__(self) -> None:
        self.numbers: defaultdict[tuple[str, str], int] = defaultdict(int)
        """By table and shard: the last commit."""
        self.runs: defaultdict[str, list[str]] = defaultdict(list)
        """By shard: who has committed, one after the other."""
        self.written_ahead: dict[tuple[str, int], dict[str, list[Any]]] = {}
        """By shard and number: rows that the ledger is to get."""
        self.keys: set[Any] = set()
        self.found: Counter[Unit] = Counter()
        self.units: dict[Unit, tuple[int, Status]] = {}
        """Attempts and status of what is in the ledger, or promised to it."""
        self.durable: dict[str, tuple[Any, ...]] = {}
        """Occurrences, each with its secret and place: several rules may have found them there."""
        self.reported: set[str] = set()

    def committed(self, table: str, commit: Commit) -> None:
        """A table has one commit more."""
        if table not in (OCCURRENCES, LEDGER):
            return
        shard, number, last = commit.app_id, commit.version, self.numbers[table, commit.app_id]
        if number != last + 1:
            raise Violation("numbers", f"{table} of {shard}: commit {number} after {last}")
        self.numbers[table, shard] = number
        if table == LEDGER:
            if self.written_ahead.pop((shard, number), None) != commit.columns:
                raise Violation(
                    "write_ahead", f"{shard}: commit {number} of the ledger is not what the occurrences promised"
                )
            return
        if commit.write_ahead is None:
            raise Violation("write_ahead", f"{shard}: commit {number} of the occurrences promises nothing")
        self.written_ahead[shard, number] = commit.write_ahead
        self._followed(shard, commit.write_ahead["run_id"][0])
        self._occurrences(commit.columns)
        self._ledger(commit.write_ahead)

    def _followed(self, shard: str, run: str) -> None:
        runs = self.runs[shard]
        if run not in runs:
            runs.append(run)
        elif runs[-1] != run:
            raise Violation("zombie", f"{shard}: a commit by an execution that another one had followed")

    def _occurrences(self, rows: dict[str, list[Any]]) -> None:
        names = ("tenant", "policy_hash", "unit_id", "kind", "occurrence_id", "rule_fingerprint")
        places = ("target_id", "secret_hash", "path", "object_id", "start", "end")
        values = zip(*(rows[name] for name in (*names, *places)), strict=True)
        for tenant, policy, unit, kind, occurrence, fingerprint, *place in values:
            of = (tenant, policy, unit)
            key = (of, kind, occurrence or fingerprint)
            if key in self.keys:
                raise Violation("replay", f"{kind} of unit {unit[:8]} is there twice")
            self.keys.add(key)
            if kind == KIND_FOUND:
                self.found[of] += 1
                self.durable[occurrence] = tuple(place)

    def _ledger(self, rows: dict[str, list[Any]]) -> None:
        names = ("tenant", "policy_hash", "unit_id", "status", "attempts", "findings")
        counts: dict[Unit, int] = {}
        """By unit, the number of findings of its last attempt in this commit."""
        for tenant, policy, unit, label, attempts, findings in zip(*(rows[name] for name in names), strict=True):
            of, status = (tenant, policy, unit), STATUS_OF_LABEL[label]
            before = self.units.get(of, (0, Status.FAILED_RETRYABLE))
            if before[1].done:
                raise Violation("downgrade", f"unit {unit[:8]} was {before[1].label}, and is written again as {label}")
            if attempts != before[0] + 1:
                raise Violation("attempts", f"unit {unit[:8]}: attempt {attempts} after {before[0]}")
            self.units[of] = (attempts, status)
            counts[of] = findings
        for of, findings in counts.items():
            if findings != self.found[of]:
                raise Violation("order", f"unit {of[2][:8]}: {findings} findings in the ledger, {self.found[of]} there")

    def told(self, occurrence: str) -> None:
        """A finding was reported."""
        if occurrence not in self.durable:
            raise Violation("early", f"occurrence {occurrence[:8]} is reported, and not in the lake")
        if occurrence in self.reported:
            raise Violation("again", f"occurrence {occurrence[:8]} is reported a second time")
        self.reported.add(occurrence)

    def sent(self, events: list[str]) -> None:
        """All events, once nothing is left to do. A secret that another rule finds at the same place is no news."""
        places = {self.durable.get(event) for event in events}
        if len(set(events)) != len(events) or places != set(self.durable.values()):
            raise Violation("events", f"{len(events)} were sent, of {len(self.durable)} occurrences")

    def settled(self) -> None:
        """Nothing runs, and the last execution came to its end."""
        if self.written_ahead:
            raise Violation("orphan", f"{len(self.written_ahead)} commits have occurrences, and no rows of the ledger")
