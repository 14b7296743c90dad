"""Stores a stream's progress in the lake: each batch of a partition is a unit, and the last one has the position.

A unit's id includes its commit number, because offsets start again in a topic that is recreated or truncated.
"""

from __future__ import annotations

import time
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from gossip.connectors.lake.shard import CommitShard, half_committed, ledger_rows
from gossip.connectors.lake.storage import LakeMissingError
from gossip.engine.identity import unit_id
from gossip.engine.incremental.news import SecretRanks, Shown
from gossip.schemas.tables import KIND_FOUND, LEDGER, OCCURRENCES

if TYPE_CHECKING:
    from collections.abc import Callable
    from datetime import datetime

    from gossip.connectors.lake.location import Location
    from gossip.connectors.lake.triage import Verdicts
    from gossip.schemas.finding import Finding
    from gossip.schemas.ledger import ShardContext, UnitRecord
    from gossip.schemas.stream import Stored

_ID_CHARS = 12
_READ_PAUSE_TIMES = 20
"""The pause after reading a stream's secrets from the lake, as a multiple of the time that it took."""


def lake_id(location: Location) -> str:
    """Return an id of the lake that does not depend on its path. Creates the lake; raises errors of the storage."""
    return " ".join(str(location.table(name, create=True).delta.metadata().id) for name in (OCCURRENCES, LEDGER))


class StreamShard:
    """A `StreamLedger` for one partition. `read` parses the position in the `version` of its ledger rows.

    Positions apply to every policy: with other rules a stream continues instead of starting again.
    """

    def __init__(
        self,
        location: Location,
        context: ShardContext,
        target_id: str,
        partition: int,
        read: Callable[[str], Stored],
    ) -> None:
        self._location = location
        self._context = context
        self._target_id = target_id
        self._name = f"stream-{target_id[:_ID_CHARS]}-{partition}"
        self._read = read
        self._shard: CommitShard | None = None
        self._seq = 0
        """Number of the commit whose position was read."""

    def resume(self) -> Stored | None:
        """Return the stored position, and complete an interrupted commit. Raises errors of the storage."""
        found = self.last()
        if half_committed(self._location, [self._name]):
            self._open()
        return found

    def last(self) -> Stored | None:
        """Return the stored position, if any. Raises errors of the storage."""
        with suppress(LakeMissingError):
            rows = ledger_rows(self._location, ("seq", "tenant", "version"), self._name, {"target_id": self._target_id})
            for seq, tenant, version in sorted(rows, reverse=True):
                self._seq = max(self._seq, seq)
                if tenant == self._context.tenant:
                    return self._read(version)
        return None

    def write(self, record: UnitRecord) -> None:
        """Commit one unit. Raises FencedError and errors of the storage."""
        shard = self._open()
        name = unit_id(bytes.fromhex(self._target_id), record.kind, f"{record.unit_id}/{shard.tables.seq}".encode())
        shard.add(replace(record, unit_id=name.hex()))
        shard.commit()
        shard.written.forget([(self._context.policy_hash, name.hex())])

    def _open(self) -> CommitShard:
        if self._shard is None:
            self._shard = CommitShard(self._location, self._name, self._context)
            if self._shard.tables.seq > self._seq + 1:
                raise self._shard.tables.fenced(f"it was read at commit {self._seq}")
        return self._shard


class StreamNews:
    """Marks the first occurrence of each secret of a stream, for the partitions of one process.

    It learns what other processes have found from the lake, so two that meet a new secret at once both call it new.
    With `once` the run is like a scan, whose report has all occurrences of its new secrets.
    """

    def __init__(
        self, location: Location, context: ShardContext, target_id: str, verdicts: Verdicts, shown: Shown, *, once: bool
    ) -> None:
        self._location, self._context, self._target_id = location, context, target_id
        self._verdicts, self._shown, self._once = verdicts, shown, once
        self._ranks = SecretRanks(shown)
        self._first: set[str] = set()
        """Ids of first occurrences. After a kill, a batch that the lake has may still have to be sent."""
        self._new: set[str] = set()
        self._opened: dict[str, datetime] = {}
        self._due = time.monotonic()

    def marked(self, findings: list[Finding]) -> list[Finding]:
        """Return the findings of a batch with `first_occurrence` and `known`. Raises errors of the storage."""
        if (opened := self._verdicts.opened(self._target_id)) != self._opened:
            self._opened, self._ranks = opened, SecretRanks(self._shown)
            self._read()
        elif time.monotonic() >= self._due and any(map(self._ranks.is_new, findings)):
            self._read()
        self._first.update(one.occurrence_id for one in self._ranks.marked(findings) if one.first_occurrence)
        new = self._new if self._once else set()
        new.update(one.secret_hash for one in findings if one.occurrence_id in self._first)
        return [
            one._replace(first_occurrence=one.occurrence_id in self._first, known=one.secret_hash not in new)
            for one in findings
        ]

    def _read(self) -> None:
        started = time.monotonic()
        columns = ("seen_at", "ordinal", "occurrence_id", "run_id", "secret_hash", "confidence")
        where = {"tenant": self._context.tenant, "target_id": self._target_id, "kind": KIND_FOUND}
        first: dict[tuple[str, int], tuple[Any, ...]] = {}
        with suppress(LakeMissingError):
            for row in self._location.table(OCCURRENCES).rows(columns, None, where):
                seen_at, *_, secret, confidence = row
                if seen_at >= self._opened.get(secret, seen_at):
                    first[secret, confidence] = min(first.get((secret, confidence), row), row)
        for *_, name, run, secret, confidence in sorted(first.values()):
            if self._ranks.know(secret, confidence, None):
                self._first.add(name)
                if self._once and run == self._context.run_id:
                    self._new.add(secret)
        self._due = started + (time.monotonic() - started) * _READ_PAUSE_TIMES
