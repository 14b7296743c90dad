"""Brings the derived tables up to date.

An update reads a table, computes what has changed since, and commits only if nobody else has committed meanwhile.
Otherwise it begins again from the other's result. So any number of machines may update, and a kill loses only work.
"""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from deltalake.exceptions import CommitFailedError

from gossip.connectors.lake.derived.changes import RebuildNeededError
from gossip.connectors.lake.derived.pending import Pending
from gossip.connectors.lake.derived.rewriting import Rewrite
from gossip.connectors.lake.derived.stored import StoredTable
from gossip.connectors.lake.storage import guarded
from gossip.engine.retry import Backoff
from gossip.schemas.errors import RetryableError
from gossip.schemas.tables import DERIVED_TABLES

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location

_BLOCK_BYTES = 2 << 20
"""Smaller than the blocks of a query, because an update needs few row groups of a large file."""
_RACES_MAX = 20
_BACKOFF = Backoff(0.05, 1.0, jitter=1.0)


def update(place: Location, *, rebuild: bool = False) -> None:
    """Make the derived tables reflect all events that were committed before the call. Raises GossipError."""
    with ThreadPoolExecutor(len(DERIVED_TABLES)) as pool:
        list(pool.map(partial(_update, place.cached(_BLOCK_BYTES), rebuild=rebuild), DERIVED_TABLES))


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
