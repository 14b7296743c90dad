"""The lake as the ledger of a stream: each run of messages of a partition is a unit, and the last one says how far.

A unit's id holds the number of its commit: offsets alone do not tell it, for they begin again
in a topic that is made anew or cut back.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from gossip.connectors.lake.fence import half_committed, ledger_rows
from gossip.connectors.lake.shard import CommitShard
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
    """The same for all who write to one lake, by whatever name; it is made if need be. Raises errors of the storage."""
    return " ".join(str(location.table(name, create=True).delta.metadata().id) for name in (OCCURRENCES, LEDGER))


class StreamShard:
    """A `StreamLedger`: the shard of one partition. `read` understands the version of its ledger rows.

    Positions hold for every policy: with other rules a stream goes on, it does not begin again.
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
        """Of the commit that holds the position which was read."""

    def resume(self) -> Stored | None:
        """How far the partition was done; a commit that was cut off is ended. Raises errors of the storage."""
        found = self.last()
        if half_committed(self._location, [self._name]):
            self._open()
        return found

    def last(self) -> Stored | None:
        """How far the partition was done. Raises errors of the storage."""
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
