"""Brings the derived tables up to date.

An update reads a table, computes what has changed since, and commits only if nobody else has committed meanwhile.
Otherwise it begins again from the other's result. So any number of machines may update, and a kill loses only work.
"""

from __future__ import annotations

import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any

import pyarrow.compute as pc
from deltalake.exceptions import CommitFailedError

from gossip.connectors.lake.derived import findings, targets
from gossip.connectors.lake.derived.changes import Changes, RebuildNeededError
from gossip.connectors.lake.derived.rewriting import Rewrite
from gossip.connectors.lake.derived.stored import Progress, StoredTable
from gossip.connectors.lake.storage import guarded
from gossip.engine.retry import Backoff
from gossip.schemas.errors import RetryableError
from gossip.schemas.tables import DERIVED_TABLES, LIVENESS, OCCURRENCES, TARGET_CHANGES, TARGETS, TRIAGE

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location

_RACES_MAX = 20
_BACKOFF = Backoff(0.05, 1.0, jitter=1.0)


class Pending:
    """What a stored table lacks, or with `rebuild` all its rows. Raises RebuildNeededError and storage errors."""

    def __init__(self, stored: StoredTable, *, rebuild: bool = False) -> None:
        self._stored, self._now = stored, time.time()
        self.before = None if rebuild else stored.progress()
        self.key = ("target_id",) if stored.name == TARGETS else ("target_id", "secret_hash")
        sources = targets.SOURCES if stored.name == TARGETS else (OCCURRENCES, TRIAGE, LIVENESS, TARGET_CHANGES)
        self._changes = Changes(stored.place, sources, self.before.positions if self.before else None)
        self._due = self.before.due if self.before else None

    @property
    def progress(self) -> Progress:
        """What the table reflects once it has all of `rows`."""
        return Progress(self._changes.positions, self._due)

    def rows(self) -> Iterator[Any]:
        """Yield `pyarrow.Table`s of rows, which replace the stored ones with the same `key`."""
        expired = self._due is not None and self._due <= self._now
        if not (self._changes or expired):
            return
        stored = self._stored.dataset() if self.before else None
        if self._stored.name == TARGETS:
            yield from targets.changed_rows(self._changes, stored)
            return
        if expired and stored is not None:
            self._due = None
            self._note_ends(stored.to_table(["until"]))
        for rows in findings.changed_rows(self._stored.name, self._changes, stored, expired=expired):
            self._note_ends(rows)
            yield rows

    def _note_ends(self, rows: Any) -> None:
        ends = [end / 1e6 for end in pc.unique(rows["until"]).drop_null().cast("int64").to_pylist()]
        self._due = min((end for end in (*ends, self._due or 0) if end > self._now), default=None)


def update(place: Location, *, rebuild: bool = False) -> None:
    """Make the derived tables reflect all events that were committed before the call. Raises GossipError."""
    with ThreadPoolExecutor(len(DERIVED_TABLES)) as pool:
        list(pool.map(partial(_update, place, rebuild=rebuild), DERIVED_TABLES))


def _update(place: Location, name: str, *, rebuild: bool) -> None:
    shown = f"table {name} of the lake {place.shown}"
    for attempt in range(1, _RACES_MAX + 1):
        with suppress(CommitFailedError), guarded("update it", shown):
            stored = StoredTable(place, name)
            try:
                _write(stored, rebuild=rebuild)
            except (RebuildNeededError, FileNotFoundError):  # a vacuum may have removed the files of new events
                _write(stored, rebuild=True)
            return
        time.sleep(_BACKOFF.wait(attempt))
    raise RetryableError(f"{shown}: other writers came first {_RACES_MAX} times; try again")


def _write(stored: StoredTable, *, rebuild: bool) -> None:
    pending = Pending(stored, rebuild=rebuild)
    if all(position.version < 0 for position in pending.progress.positions.values()):
        return
    rewrite = Rewrite(stored, pending.key)
    actions = (rewrite.replace_all if rebuild else rewrite.upsert)(pending.rows())
    if pending.progress != pending.before:
        stored.commit(actions, pending.progress)
