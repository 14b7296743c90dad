"""A connection to a lake that opens only the tables that its queries need.

The views `findings`, `secrets` and `targets` read their stored tables, and compute only the rows that later events have
changed. So they are exact even where a table is behind. Without a usable table, a view is computed from the events.
"""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Self

import pyarrow as pa

from gossip.connectors.lake.connection import Explained, add_view, bare_connection
from gossip.connectors.lake.derived.changes import Changes, RebuildNeededError
from gossip.connectors.lake.derived.pending import Pending
from gossip.connectors.lake.derived.stored import StoredTable
from gossip.connectors.lake.location import open_tables
from gossip.connectors.lake.sql.catalog import TABLE_OF, used_by
from gossip.connectors.lake.sql.findings import FINDINGS_ORDER
from gossip.connectors.lake.storage import LakeMissingError, guarded
from gossip.schemas.errors import MisuseError, PermanentError
from gossip.schemas.tables import DERIVED_TABLES, FINDINGS, SECRETS, arrow_schema

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location


class LakeReader:
    """Close it, or use it as a context manager. Methods raise GossipError."""

    def __init__(self, place: Location) -> None:
        self._place = place.cached()
        self.connection = bare_connection()
        self._provided: set[str] = set()
        self._sources: dict[str, Changes] = {}
        """For an event table, what has it at the version that a derived view reflects, so that the two agree."""
        self._exists = False

    def __enter__(self) -> Self:
        """Return this object."""
        return self

    def __exit__(self, *_error: object) -> None:
        """Close the connection."""
        self.connection.close()

    def provide(self, names: Iterable[str]) -> None:
        """Make some views and tables available to SQL. Raises LakeMissingError if there is no lake."""
        with guarded("read it", f"the lake {self._place.shown}"):
            for name in sorted(names, key=lambda name: (name != SECRETS, name not in DERIVED_TABLES, name)):
                self._provide(name)
        self._exists = self._exists or bool(open_tables(self._place))

    def _provide(self, name: str) -> None:
        if name in self._provided:
            return
        self._provided.add(name)
        if name in TABLE_OF:
            self.connection.register(name, self._events(TABLE_OF[name]))
        elif not (name in DERIVED_TABLES and self.add_stored(name, name)):
            self.add_computed(name)

    def add_computed(self, view: str) -> None:
        """Create a view from its SQL, even if it is stored."""
        for used in used_by(view):
            self._provide(used)
        add_view(self.connection, view)

    def _events(self, table: str) -> Any:
        if table in self._sources:
            return self._sources[table].whole(table)
        with suppress(LakeMissingError):
            dataset, self._exists = self._place.table(table).dataset(), True
            return dataset
        return arrow_schema(table).empty_table()

    def add_stored(self, table: str, view: str) -> bool:
        """Create a view of a derived table with its pending changes. Returns False if the table cannot be used."""
        try:
            stored = StoredTable(self._place, table)
            if (progress := stored.progress()) is None:
                return False
            pending = Pending(stored, progress)
            changed = [rows[table] for rows in pending.rows([table])]
        except (RebuildNeededError, FileNotFoundError, MisuseError, PermanentError):
            return False
        self._sources = dict.fromkeys(pending.changes.positions, pending.changes) | self._sources
        self._exists, text = True, f"FROM _stored_{table}"
        self.connection.register(f"_stored_{table}", stored.dataset())
        if changed:
            self.connection.register(f"_new_{table}", pa.concat_tables(changed))
            text += f" ANTI JOIN _new_{table} USING ({', '.join(pending.key)}) UNION ALL FROM _new_{table}"
        with Explained():
            add_view(self.connection, view, f"{text} {FINDINGS_ORDER if table == FINDINGS else ''}")
        return True
