"""The commit lane: writes units to the lake exactly once, however often they are delivered.

A commit is a write to the occurrences, then one to the ledger, each waited for. The first decides: it promises what
the second will write. Where a process ended between the two, the promise is read as if it were kept (`ledger_rows`),
and the next execution keeps it. So of a commit all rows hold, or none.

Fault model: the process may end at any instruction, units may be delivered again in any batching (`written.py`), and
another execution may hold the same lane (`fence.py`).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from gossip.connectors.lake.fence import FencedTables
from gossip.connectors.lake.written import Written
from gossip.schemas.ledger import LaneContext, UnitRecord
from gossip.schemas.rows import Accepted, Stamp, ledger_columns, occurrence_columns

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location
    from gossip.schemas.memory import Outbox

BUFFER_ROWS_MAX = 50_000
"""Rows that wait for a snapshot at most; then they are committed under a number of their own."""

HOOK_POINTS = ("before-occurrences", "after-occurrences", "before-ledger", "after-ledger")
"""Where a test may end the process."""


class CommitLane:
    """Commits the units of one lane. Not shared between threads; one execution at a time may hold a lane.

    Loading reads the lane's part of both tables.
    """

    def __init__(  # noqa: PLR0913 - one more than usual, each with a default
        self,
        location: Location,
        lane: str,
        context: LaneContext,
        *,
        buffer_rows: int = BUFFER_ROWS_MAX,
        clock: Callable[[], datetime] = lambda: datetime.now(UTC),
        hook: Callable[[str], None] = lambda _point: None,
        outbox: Outbox | None = None,
    ) -> None:
        self.lane = lane
        self._outbox = outbox
        self._known: set[str] = set()
        """Ids of buffered occurrences that are no news."""
        self._context = context
        self._buffer_rows = buffer_rows
        self._clock = clock
        self._hook = hook
        self._buffer: list[Accepted] = []
        self._buffered = 0
        self.tables = FencedTables(location, lane)
        self.tables.keep_promises()
        self.written = Written(self.tables, context)

    def add(self, record: UnitRecord, known: Iterable[str] = ()) -> bool:
        """Take one unit; False where it is done already and was dropped. May commit. Raises what `commit` does.

        `known`: ids of its occurrences that the outbox need not send.
        """
        unit = self.written.accept(record)
        if unit is None:
            return False
        self._buffer.append(unit)
        self._buffered += len(unit.findings) + len(unit.events) + 1
        self._known.update({finding.occurrence_id for finding in unit.findings}.intersection(known))
        if self._buffered >= self._buffer_rows:
            self.commit()
        return True

    def commit(self) -> int:
        """Make all that was added durable and return the number it has; 0 where there was nothing to write.

        Raises FencedError; RetryableError and PermanentError of the storage. After any error the lane is of no more
        use: build it again, and it finds out what had been written.
        """
        if not self._buffer:
            return 0
        units, self._buffer, self._buffered = self._buffer, [], 0
        seq = self.tables.seq
        stamp = Stamp(self._context, self.lane, seq, self._clock())
        occurrences = occurrence_columns(units, stamp)
        rows = ledger_columns(units, stamp)
        known, self._known = self._known, set()
        self.tables.check()
        if self._outbox is not None:
            news = (f for unit in units for f in unit.findings if f.occurrence_id not in known)
            self._outbox.stage(seq, news)
        self._hook("before-occurrences")
        self.tables.write(self.tables.occurrences, occurrences, seq, promise=rows)
        self._hook("after-occurrences")
        self._hook("before-ledger")
        self.tables.write(self.tables.ledger, rows, seq)
        self._hook("after-ledger")
        if self._outbox is not None:
            self._outbox.publish()
        return seq
