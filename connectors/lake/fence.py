"""A lane's two tables, behind its fence.

Numbers only fence: both tables must stand at the number that this lane last saw there, or another execution lives, and
this one stops. Of two that commit in one instant, one goes on.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from gossip.connectors.lake.storage import LakeMissingError
from gossip.connectors.lake.table import LakeTable
from gossip.schemas.errors import PermanentError, RetryableError
from gossip.schemas.rows import Columns
from gossip.schemas.tables import LEDGER, OCCURRENCES

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location


class FencedError(PermanentError):
    """Another execution commits on this lane. Stop this one; what it had not committed is done again by the other."""


class FencedTables:
    """`occurrences` and `ledger` as one execution writes to them on one lane. Made where they are not there."""

    def __init__(self, location: Location, lane: str) -> None:
        self.lane = lane
        self.occurrences = location.table(OCCURRENCES, create=True)
        self.ledger = location.table(LEDGER, create=True)
        self._seen = (self.occurrences.lane_version(lane), self.ledger.lane_version(lane))
        """The lane's last commit in either table, as far as this execution knows."""

    def keep_promises(self) -> None:
        """End the commit of an execution that died between its two writes."""
        for seq, rows in _unkept(self.occurrences, self.ledger, self.lane):
            self.write(self.ledger, rows, seq)

    @property
    def seq(self) -> int:
        """Number of the next commit."""
        return max(self._seen) + 1

    def write(self, table: LakeTable, rows: Columns, seq: int, promise: Columns | None = None) -> None:
        """Append to one of the two tables. Raises FencedError, and errors of the storage."""
        from deltalake.exceptions import CommitFailedError

        occurrences, ledger = self._seen
        first = table is self.occurrences
        try:
            table.write(rows, self.lane, seq, promise)
        except CommitFailedError as err:
            table.refresh()
            last = table.lane_version(self.lane)
            if last == (occurrences if first else ledger):
                raise RetryableError(
                    f"{table.shown}: lane {self.lane} lost its turn to other writers; try again"
                ) from err
            raise self._fenced(seq, f"a commit to {table.shown} lost against commit {last}") from err
        self._seen = (seq, ledger) if first else (occurrences, seq)

    def check(self) -> None:
        """See whether anybody else has committed on this lane. The appends conflict with whoever does after this."""
        for table, seen in ((self.occurrences, self._seen[0]), (self.ledger, self._seen[1])):
            table.refresh()
            found = table.lane_version(self.lane)
            if found != seen:
                raise self.fenced(f"{table.shown} is at commit {found}, not {seen}")

    def fenced(self, why: str) -> FencedError:
        """The error to raise where another execution was noticed."""
        return self._fenced(self.seq, why)

    def _fenced(self, seq: int, why: str) -> FencedError:
        return FencedError(
            f"lane {self.lane}: another execution writes to it ({why}; ours was {seq}); end all executions on this "
            "state folder, then start one; nothing is lost"
        )


def ledger_rows(
    location: Location, columns: tuple[str, ...], lane: str, where: Mapping[str, str | int]
) -> Iterator[tuple[Any, ...]]:
    """Values of some columns in the ledger's rows of a lane that have what `where` says, those included that it was
    promised and has not got. Raises LakeMissingError and errors of the storage.
    """
    ledger = location.table(LEDGER)  # first: what is written from here on is seen once
    yield from ledger.rows(columns, lane, where)
    for _, rows in _unkept(location.table(OCCURRENCES), ledger, lane):
        wanted = zip(*(rows[name] for name in where), strict=True)
        for there, row in zip(wanted, zip(*(rows[name] for name in columns), strict=True), strict=True):
            if there == tuple(where.values()):
                yield row


def half_committed(location: Location, lanes: Iterable[str]) -> list[str]:
    """Those of some lanes whose last commit has not come to the ledger. To build such a lane is to end the commit."""
    with suppress(LakeMissingError):
        found, told = location.table(OCCURRENCES), location.table(LEDGER)
        # Each question reads a log, and most lanes were never written to.
        return [lane for lane in lanes if (last := found.lane_version(lane)) and last > told.lane_version(lane)]
    return []


def _unkept(occurrences: LakeTable, ledger: LakeTable, lane: str) -> list[tuple[int, Columns]]:
    """What the ledger was promised and has not got, each with the number of its commit."""
    written = ledger.lane_version(lane)
    return occurrences.promises(lane, written) if occurrences.lane_version(lane) > written else []
