"""Stores the results of verification durably."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable

from gossip.connectors.lake.liveness import LivenessTable
from gossip.connectors.state.asked import VerificationJournal
from gossip.schemas.live import CheckRow

COMMIT_SECONDS = 2.0
Publish = Callable[[list[CheckRow]], None]
"""Receives rows once they are in the lake. After a run was killed, it may receive some of them again."""


class Recorder:
    """Stores results from any thread: at once in a journal file, then in batches in the lake. Raises GossipError."""

    def __init__(self, table: LivenessTable, journal: VerificationJournal, publish: Publish) -> None:
        self.table = table
        self._journal = journal
        self._publish = publish
        self._waiting: list[CheckRow] = []
        self._published: set[CheckRow] = set()
        self._lock, self._writing = threading.Lock(), threading.Lock()
        self._due = time.monotonic() + COMMIT_SECONDS

    def add(self, row: CheckRow) -> None:
        """Write a row to the journal, so that it survives a crash, and queue it for the lake."""
        with self._lock:
            self._waiting.append(row)
            self._journal.add(row)

    def claim(self, row: CheckRow, last: CheckRow | None) -> bool:
        """Commit a row with the status `asking`. Returns False if another run wrote one since `last`, and so wins."""
        with self._writing:
            self.table.append([row])
            runs = [one["run_id"] for one in self.table.rows_of("secret_hash", row.secret_hash)]
        before = runs[: runs.index(row.run_id)]
        return before[-1:] == ([] if last is None else [last.run_id])

    def commit_if_due(self) -> None:
        """Commit and publish the queued rows, at most once in COMMIT_SECONDS."""
        if time.monotonic() >= self._due:
            with self._lock:
                rows, self._waiting = self._waiting, []
            with self._writing:
                self.table.append(rows)
            self._publish(rows)
            self._published.update(rows)
            self._due = time.monotonic() + COMMIT_SECONDS

    def recover(self) -> None:
        """Commit the journal's rows that the lake lacks, then clear it. No thread may add rows meanwhile."""
        rows, self._waiting = self._journal.left(), []
        runs = (one for run in {row.run_id for row in rows} for one in self.table.rows_of("run_id", run))
        written = {(one["run_id"], one["secret_hash"]) for one in runs if one["status"] != "asking"}
        self.table.append([row for row in rows if (row.run_id, row.secret_hash) not in written])
        self._publish([row for row in rows if row not in self._published])
        self._journal.clear()
