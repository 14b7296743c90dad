"""The pending changes of a derived table. Writers store them, and readers combine them with the stored rows."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from typing import Any

import pyarrow.compute as pc

from gossip.connectors.lake.derived import findings, targets
from gossip.connectors.lake.derived.changes import Changes
from gossip.connectors.lake.derived.stored import Progress, StoredTable
from gossip.schemas.tables import LIVENESS, OCCURRENCES, TARGET_CHANGES, TARGETS, TRIAGE


class Pending:
    """The changes since `before`, or all rows if that is None. Raises RebuildNeededError and storage errors."""

    def __init__(self, stored: StoredTable, before: Progress | None) -> None:
        self._stored, self._now = stored, time.time()
        self.before = before
        self.key = ("target_id",) if stored.name == TARGETS else ("target_id", "secret_hash")
        sources = targets.SOURCES if stored.name == TARGETS else (OCCURRENCES, TRIAGE, LIVENESS, TARGET_CHANGES)
        self.changes = Changes(stored.place, sources, self.before.positions if self.before else None)
        self._due = self.before.due if self.before else None

    @property
    def progress(self) -> Progress:
        """The table's progress once it has all of `rows`."""
        return Progress(self.changes.positions, self._due)

    def rows(self, views: Sequence[str]) -> Iterator[dict[str, Any]]:
        """Yield `pyarrow.Table`s by view, whose rows replace the stored ones with the same `key`.

        `views` names this table, and may name another with the same sources and the same progress.
        """
        expired = self._due is not None and self._due <= self._now
        if not (self.changes or expired):
            return
        stored = self._stored.dataset() if self.before else None
        if self._stored.name == TARGETS:
            yield from ({TARGETS: rows} for rows in targets.changed_rows(self.changes, stored))
            return
        if expired and stored is not None:
            self._due = None
            self._note_ends(stored.to_table(["until"]))
        for rows in findings.changed_rows(views, self.changes, stored, expired=expired):
            self._note_ends(rows[self._stored.name])
            yield rows

    def _note_ends(self, rows: Any) -> None:
        ends = [end / 1e6 for end in pc.unique(rows["until"]).drop_null().cast("int64").to_pylist()]
        self._due = min((end for end in (*ends, self._due or 0) if end > self._now), default=None)
