"""Stores a stream's progress in the lake: each batch of a partition is a unit, and the last one has the position.

A unit's id includes its commit number, because offsets start again in a topic that is recreated or truncated.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from gossip.connectors.lake.shard import CommitShard, half_committed, ledger_rows
from gossip.connectors.lake.storage import LakeMissingError
from gossip.engine.identity import unit_id
from gossip.schemas.tables import LEDGER, OCCURRENCES

if TYPE_CHECKING:
    from collections.abc import Callable

    from gossip.connectors.lake.location import Location
    from gossip.schemas.ledger import ShardContext, UnitRecord
    from gossip.schemas.stream import Stored

_ID_CHARS = 12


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
