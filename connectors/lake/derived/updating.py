"""Brings the derived tables up to date.

An update reads a table, computes what has changed since, and commits only if nobody else has committed meanwhile.
Otherwise it begins again from the other's result. So any number of machines may update, and a kill loses only work.
"""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from itertools import groupby
from typing import TYPE_CHECKING

from deltalake.exceptions import CommitFailedError

from gossip.connectors.lake.derived.changes import RebuildNeededError
from gossip.connectors.lake.derived.pending import Pending
from gossip.connectors.lake.derived.rewriting import Rewrite
from gossip.connectors.lake.derived.stored import Progress, StoredTable
from gossip.connectors.lake.storage import guarded
from gossip.engine.retry import Backoff
from gossip.schemas.errors import RetryableError
from gossip.schemas.tables import FINDINGS, SECRETS, TARGETS

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location

_BLOCK_BYTES = 2 << 20
"""Smaller than the blocks of a query, because an update needs few row groups of a large file."""
_RACES_MAX = 20
_BACKOFF = Backoff(0.05, 1.0, jitter=1.0)


def update(place: Location, *, rebuild: bool = False) -> None:
    """Make the derived tables reflect all events that were committed before the call. Raises GossipError."""
    place = place.cached(_BLOCK_BYTES)
    with ThreadPoolExecutor(1) as beside:
        targets = beside.submit(_update, place, [TARGETS], rebuild=rebuild)
        _update(place, [FINDINGS, SECRETS], rebuild=rebuild)
        targets.result()


def _update(place: Location, names: list[str], *, rebuild: bool) -> None:
    """Update tables that have the same sources: together, unless a kill or a race has left one behind."""
    shown = f"table {names[0]} of the lake {place.shown}"
    for attempt in range(1, _RACES_MAX + 1):
        with suppress(CommitFailedError), guarded("update it", shown):
            rebuilt = False
            for before, equal in groupby([StoredTable(place, name) for name in names], StoredTable.progress):
                rebuilt |= _write_or_rebuild(list(equal), None if rebuild else before)
            rebuild = False
            if not rebuilt:
                return
            continue  # to add what was committed during the rebuild
        time.sleep(_BACKOFF.wait(attempt))
    raise RetryableError(f"{shown}: other writers came first {_RACES_MAX} times; try again")


def _write_or_rebuild(tables: list[StoredTable], before: Progress | None) -> bool:
    """Write the changes since `before`, or all rows if that is impossible. Returns whether all rows were written."""
    with suppress(RebuildNeededError, FileNotFoundError):  # a vacuum may have removed the files of new events
        if before is not None:
            _write(tables, Pending(tables[0], before))
            return False
    pending = Pending(tables[0], None)
    if has_lake := any(position.version >= 0 for position in pending.progress.positions.values()):
        _write(tables, pending)
    return has_lake


def _write(tables: list[StoredTable], pending: Pending) -> None:
    before = pending.before
    rewrites = {table.name: Rewrite(table, pending.key, from_scratch=before is None) for table in tables}
    for rows in pending.rows(list(rewrites)):
        for name, rewrite in rewrites.items():
            rewrite.add(rows[name])

    def commit(table: StoredTable) -> None:
        (table.commit if before else table.replace)(rewrites[table.name].finish(), pending.progress)

    if pending.progress != before:
        with ThreadPoolExecutor(len(tables)) as pool:
            list(pool.map(commit, tables))
