"""Queries on the views of a lake."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from contextlib import ExitStack
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from gossip.connectors.lake.connection import Explained
from gossip.connectors.lake.location import Location, open_tables
from gossip.connectors.lake.sql.catalog import NAMES
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    import duckdb

ROWS_PER_BATCH = 8192
_WORD = re.compile(r"\w+")
_CATALOG = re.compile(r"show|pragma|query|query_table|information_schema|(?:duckdb|pg|sqlite)_\w+")
"""Words with which a query may use views that it does not name."""


@dataclass
class Answer:
    """The result of a query. It is streamed, and can be read once, by `rows` or by `arrow`."""

    columns: tuple[str, ...]
    _relation: duckdb.DuckDBPyRelation
    _connection: duckdb.DuckDBPyConnection

    def rows(self) -> Iterator[tuple[Any, ...]]:
        """Rows as Python values. Raises `GossipError`."""
        # By way of Arrow: DuckDB's own rows need one more package for times with a zone.
        for batch in self.arrow():
            yield from zip(*(column.to_pylist(maps_as_pydicts="lossy") for column in batch.columns), strict=True)

    def arrow(self) -> Iterator[Any]:
        """Rows as `pyarrow.RecordBatch`es; at least one, so that its schema is known. Raises `GossipError`."""
        import pyarrow as pa

        reader: Any = None
        with Explained():
            reader = self._relation.to_arrow_reader(ROWS_PER_BATCH)
        empty = True
        while True:
            with Explained():
                batch = next(reader, None)
            if batch is None:
                break
            empty = False
            yield batch
        if empty:
            yield pa.RecordBatch.from_pylist([], reader.schema)

    def close(self) -> None:
        """Close the connection."""
        self._connection.close()


def query(place: Location, sql: str, parameters: Mapping[str, Any] | None = None) -> Answer:
    """Run one SELECT over the lake's views; `$name` in it stands for a parameter.

    Reads the tables as they are now, whatever is committed or compacted meanwhile. Raises MisuseError for SQL that is
    wrong or does anything but read, and LakeMissingError.
    """
    words = set(_WORD.findall(sql.lower()))
    connection = connect(place, *(NAMES if any(map(_CATALOG.fullmatch, words)) else words & NAMES))
    try:
        with Explained():
            _only_reads(connection, sql)
            relation = connection.sql(sql, params=dict(parameters) if parameters else None)
            columns = tuple(relation.columns)
    except BaseException:
        connection.close()
        raise
    return Answer(columns, relation, connection)


def connect(place: Location, *names: str) -> duckdb.DuckDBPyConnection:
    """Return a connection with some of the lake's views and tables, by default all. Raises GossipError."""
    from gossip.connectors.lake.reader import LakeReader

    with ExitStack() as on_error:
        reader = on_error.enter_context(LakeReader(place))
        reader.provide(names or NAMES)
        on_error.pop_all()
    return reader.connection


def state_of(place: Location) -> str:
    """Return a version string of the lake: each table's last commit, and the date, because acceptances expire."""
    tables = (f"{name[:2]}{table.delta.version()}" for name, table in sorted(open_tables(place).items()))
    return "-".join((*tables, f"{datetime.now(UTC):%Y%m%d}"))


def _only_reads(connection: duckdb.DuckDBPyConnection, sql: str) -> None:
    import duckdb

    statements = connection.extract_statements(sql)
    if len(statements) != 1:
        raise MisuseError(f"the query has {len(statements)} statements; give one SELECT")
    if statements[0].type not in {duckdb.StatementType.SELECT, duckdb.StatementType.EXPLAIN}:
        raise MisuseError(f"the query is {statements[0].type.name}; the lake can only be read: give a SELECT")
