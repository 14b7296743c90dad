"""Reads the derived tables of a lake as another program does, and computes their views from the events alone."""

from contextlib import closing

import pyarrow as pa
from deltalake import DeltaTable, QueryBuilder

from gossip.connectors.lake.connection import connect_rows
from gossip.connectors.lake.location import open_tables
from gossip.connectors.lake.views import connect
from gossip.schemas.tables import DERIVED_TABLES


def _sorted(table):
    rows = table.to_pylist(maps_as_pydicts="strict")
    return sorted(rows, key=lambda row: (row["target_id"], row.get("finding_id", ""), row["tenant"]))


def stored(place, names=DERIVED_TABLES):
    """The rows of each table, read by the Delta library."""
    tables = {name: DeltaTable(place.table_uri(name), storage_options=place.for_delta()) for name in names}
    readers = {name: QueryBuilder().register("t", table).execute("SELECT * FROM t") for name, table in tables.items()}
    return {name: _sorted(pa.table(reader.read_all())) for name, reader in readers.items()}


def _views(connection, names):
    with closing(connection):
        return {name: _sorted(connection.sql(f"FROM {name}").to_arrow_table()) for name in names}


def computed(place, names=DERIVED_TABLES):
    """The rows of each view, computed from all events."""
    events = {name: table.dataset().to_table() for name, table in open_tables(place).items()}
    return _views(connect_rows(events, *names), names)


def answered(place, names=DERIVED_TABLES):
    """The rows of each view, as Gossip's commands get them."""
    return _views(connect(place, *names), names)
