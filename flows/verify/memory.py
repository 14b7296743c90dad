"""What a state remembers of askings: in its lake, and until they are there in a file beside it."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from gossip.connectors.lake.liveness import LivenessTable
from gossip.connectors.state.asked import Asked, held_asked
from gossip.schemas.live import CheckRow

if TYPE_CHECKING:
    from gossip.connectors.state.folder import State

COMMIT_SECONDS = 2.0
Announce = Callable[[list[CheckRow]], None]
"""Is given rows that the lake has; after a run that was killed, some of them once more."""


class Memory:
    """Takes rows from any thread. Raises errors of ours."""

    def __init__(self, table: LivenessTable, asked: Asked, announce: Announce) -> None:
        self.table = table
        self._asked = asked
        self._announce = announce
        self._waiting: list[CheckRow] = []
        self._announced: set[CheckRow] = set()
        self._lock, self._writing = threading.Lock(), threading.Lock()
        self._due = time.monotonic() + COMMIT_SECONDS

    def add(self, row: CheckRow) -> None:
        """Keep a row, whatever becomes of this process."""
        with self._lock:
            self._waiting.append(row)
            self._asked.add(row)

    def claim(self, row: CheckRow, last: CheckRow | None) -> bool:
        """Commit an `verification` row. False where another run has written one since `last`: that one goes on."""
        with self._writing:
            self.table.append([row])
            runs = [one["run_id"] for one in self.table.rows_of("secret_hash", row.secret_hash)]
        before = runs[: runs.index(row.run_id)]
        return before[-1:] == ([] if last is None else [last.run_id])

    def commit_if_due(self) -> None:
        """To be called often."""
        if time.monotonic() >= self._due:
            with self._lock:
                rows, self._waiting = self._waiting, []
            with self._writing:
                self.table.append(rows)
            self._announce(rows)
            self._announced.update(rows)
            self._due = time.monotonic() + COMMIT_SECONDS

    def settle(self) -> None:
        """Commit what the file has and the lake has not, and forget it there. No thread may add any more."""
        rows = self._asked.left()
        runs = (one for run in {row.run_id for row in rows} for one in self.table.rows_of("run_id", run))
        written = {(one["run_id"], one["secret_hash"]) for one in runs if one["status"] != "asking"}
        self.table.append([row for row in rows if (row.run_id, row.secret_hash) not in written])
        self._announce([row for row in rows if row not in self._announced])
        self._asked.clear()


@contextmanager
def remembering(state: State, tenant: str, announce: Announce, waiting: Callable[[], None]) -> Iterator[Memory]:
    """The memory of a state, for one run at a time: `waiting` is called if another one asks. Raises errors of ours."""
    with held_asked(state.folder, waiting) as asked:
        memory = Memory(LivenessTable(state.lake, tenant), asked, announce)
        memory.settle()
        yield memory
        memory.settle()
