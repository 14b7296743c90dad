"""Computes the rows of derived tables from event rows in memory.

For a few rows, DuckDB needs longer to start and to plan than to compute. So one small database is kept, and each view
that others use is planned once, into a temporary table.
"""

from __future__ import annotations

import threading
from collections.abc import Mapping, Sequence
from contextlib import closing
from functools import cache
from types import MappingProxyType
from typing import TYPE_CHECKING, Any

from gossip.connectors.lake.connection import Explained, bare_connection, register_rows
from gossip.connectors.lake.sql.catalog import SQL_OF, needed_for
from gossip.schemas.tables import LIVENESS, TARGET_CHANGES, TRIAGE, arrow_schema

if TYPE_CHECKING:
    import duckdb

_FEW_ROWS = 10_000
_EMPTY_WITHOUT = MappingProxyType({"triage": TRIAGE, "live_secrets": LIVENESS, "target_facts": TARGET_CHANGES})
"""Views that are empty without rows of one table, as for most new secrets. The kept database has them ready."""
_STARTING = threading.Lock()


@cache
def _kept_database() -> duckdb.DuckDBPyConnection:
    database = bare_connection(threads=1)
    for name in needed_for(*_EMPTY_WITHOUT):
        _add(database, name, {}, "TABLE")
    return database


def _add(connection: duckdb.DuckDBPyConnection, name: str, tables: Mapping[str, Any], kind: str) -> None:
    if name in SQL_OF:
        connection.execute(f"CREATE {kind} {name} AS {SQL_OF[name]}")
    else:
        register_rows(connection, name, tables)


def small_database() -> duckdb.DuckDBPyConnection:
    """Return the database for few rows, which has no threads of its own. An early call saves time later."""
    with _STARTING:
        return _kept_database()


def rows_of_views(views: Sequence[str], tables: Mapping[str, Any]) -> dict[str, Any]:
    """Return views of some event tables, all as `pyarrow.Table`s by name. Raises GossipError."""
    few = sum(map(len, tables.values())) <= _FEW_ROWS
    with closing(small_database().cursor() if few else bare_connection()) as connection, Explained():
        for name in needed_for(*views):
            if not (few and name in _EMPTY_WITHOUT and not tables.get(_EMPTY_WITHOUT[name])):
                _add(connection, name, tables, "TEMP TABLE")
        return {view: connection.table(view).to_arrow_table().cast(arrow_schema(view)) for view in views}
