"""A shard's two tables, behind its fence.

Numbers only fence: both tables must stand at the number that this shard last saw there, or another execution lives, and
this one stops. Of two that commit in one instant, one goes on.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from gossip.connectors.lake.storage import LakeMissingError
from gossip.connectors.lake.table import LakeTable
from gossip.schemas.errors import FencedError, RetryableError
from gossip.schemas.rows import Columns
from gossip.schemas.tables import LEDGER, OCCURRENCES

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Tables


class FencedTables:
    """The tables `occurrences` and `ledger`, as one execution writes one shard to them. Creates missing tables.

    Commit numbers are the fence: if either table is not at the number that this shard last saw, another execution is
    alive, and this one stops. Of two that commit at the same instant, one continues.
    """

    def __init__(self, location: Tables, shard: str) -> None:
        self.shard = shard
        self.occurrences = location.table(OCCURRENCES, create=True)
        self.ledger = location.table(LEDGER, create=True)
        self.seen = {table.name: table.shard_version(shard) for table in (self.occurrences, self.ledger)}
        """The shard's last commit in either table, as far as this execution knows."""

    def recover(self) -> None:
        """Complete the commit of an execution that died between its two writes."""
        for seq, rows in _unkept(self.occurrences, self.ledger, self.shard):
            write({self: seq}, self.ledger, rows)

    @property
    def seq(self) -> int:
        """Number of the next commit."""
        return max(self.seen.values()) + 1

    def moved(self, table: LakeTable) -> str:
        """Describe another writer's commit on this shard, as of the table's last refresh; empty if there is none."""
        found, seen = table.shard_version(self.shard), self.seen[table.name]
        return "" if found == seen else f"{table.shown} is at commit {found}, not {seen}"

    def fenced(self, why: str) -> FencedError:
        """Return the error to raise when another execution was noticed."""
        return FencedError(
            f"shard {self.shard}: another execution writes to it ({why}; ours was {self.seq}); end all executions on "
            "this state folder, then start one; nothing is lost"
        )


def check(shards: Sequence[FencedTables], table: LakeTable) -> None:
    """Raise FencedError if another writer has committed to one of the shards. A later writer conflicts with ours."""
    table.refresh()
    for shard in shards:
        if why := shard.moved(table):
            raise shard.fenced(why)


def write(
    seqs: Mapping[FencedTables, int], table: LakeTable, rows: Columns, write_ahead: Columns | None = None
) -> None:
    """Append rows to one of the two tables for several shards atomically, each under its commit number.

    Raises FencedError, and errors of the storage.
    """
    from deltalake.exceptions import CommitFailedError

    try:
        table.write(rows, {shard.shard: seq for shard, seq in seqs.items()}, write_ahead)
    except CommitFailedError as err:
        check(list(seqs), table)
        raise RetryableError(f"{table.shown}: a commit lost its turn to other writers; try again") from err
    for shard, seq in seqs.items():
        shard.seen[table.name] = seq


def ledger_rows(
    location: Tables, columns: tuple[str, ...], shard: str, where: Mapping[str, str | int]
) -> Iterator[tuple[Any, ...]]:
    """Yield columns of a shard's ledger rows that match `where`, including rows that are only in write-ahead records.

    Raises LakeMissingError and errors of the storage.
    """
    ledger = location.table(LEDGER)  # first: what is written from here on is seen once
    yield from ledger.rows(columns, shard, where)
    for _, rows in _unkept(location.table(OCCURRENCES), ledger, shard):
        wanted = zip(*(rows[name] for name in where), strict=True)
        for there, row in zip(wanted, zip(*(rows[name] for name in columns), strict=True), strict=True):
            if there == tuple(where.values()):
                yield row


def half_committed(location: Tables, shards: Iterable[str]) -> list[str]:
    """Return the shards whose last commit has not reached the ledger. Opening such a shard completes the commit."""
    with suppress(LakeMissingError):
        found, told = location.table(OCCURRENCES), location.table(LEDGER)
        # Each lookup may read a log, and most shards were never written to.
        return [shard for shard in shards if (last := found.shard_version(shard)) and last > told.shard_version(shard)]
    return []


def _unkept(occurrences: LakeTable, ledger: LakeTable, shard: str) -> list[tuple[int, Columns]]:
    """Return the write-ahead records that the ledger lacks, each with its commit number."""
    written = ledger.shard_version(shard)
    return occurrences.write_ahead_records(shard, written) if occurrences.shard_version(shard) > written else []
