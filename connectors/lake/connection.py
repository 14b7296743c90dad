"""DuckDB connections that have the lake's views and can read nothing else.

The tables are handed over as Arrow datasets, so DuckDB itself needs no access to files, and has none: SQL can neither
read nor write a file, load an extension, or change a setting. Its own Delta extension would have to be fetched.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any
from weakref import WeakSet

from gossip.connectors.lake.sql.catalog import SQL_OF, TABLE_OF, needed_for
from gossip.connectors.lake.storage import classed, reason
from gossip.schemas.errors import GossipError, MisuseError, PermanentError, RetryableError
from gossip.schemas.tables import arrow_schema

if TYPE_CHECKING:
    import duckdb

_LOCK = (
    "SET GLOBAL TimeZone = 'UTC'",
    "SET enable_progress_bar = false",
    "SET temp_directory = ''",
    "SET python_enable_replacements = false",
    "SET autoinstall_known_extensions = false",
    "SET autoload_known_extensions = false",
    "SET allow_community_extensions = false",
    "SET enable_external_access = false",
    "SET lock_configuration = true",
)

_CONNECTIONS: WeakSet[duckdb.DuckDBPyConnection] = WeakSet()


def connect_rows(tables: Mapping[str, Any], *views: str) -> duckdb.DuckDBPyConnection:
    """Return a connection with some views, by default all, over Arrow tables or datasets. Missing ones are empty."""
    connection = bare_connection()
    try:
        for name in needed_for(*(views or SQL_OF)):
            if name in SQL_OF:
                add_view(connection, name)
            else:
                register_rows(connection, name, tables)
    except BaseException:
        connection.close()
        raise
    return connection


def bare_connection(threads: int | None = None) -> duckdb.DuckDBPyConnection:
    """Return a connection without tables, cut off from files, network and settings."""
    import duckdb

    connection = duckdb.connect(":memory:", config={"threads": threads} if threads else {})
    _CONNECTIONS.add(connection)
    connection.execute(";".join(_LOCK))
    return connection


def add_view(connection: duckdb.DuckDBPyConnection, name: str, text: str = "") -> None:
    """Create a view, by default that of the catalog. It is bound when it is used, since binding is slow."""
    connection.execute(f"CREATE VIEW {name} WITH (DEFER_BINDING) AS {text or SQL_OF[name]}")


def register_rows(connection: duckdb.DuckDBPyConnection, name: str, tables: Mapping[str, Any]) -> None:
    """Give a connection the event table that has this name in SQL; an empty one if `tables` lacks it."""
    rows = tables.get(TABLE_OF[name])
    connection.register(name, arrow_schema(TABLE_OF[name]).empty_table() if rows is None else rows)


def interrupt_queries() -> None:
    """End the queries that run in this process. It may be called from any thread."""
    import duckdb

    for connection in list(_CONNECTIONS):
        with suppress(duckdb.Error):  # it is closed
            connection.interrupt()


class Explained:
    """A context manager that converts DuckDB's errors to a `GossipError`."""

    def __enter__(self) -> None:
        """Nothing to begin."""

    def __exit__(self, kind: object, err: BaseException | None, trace: object) -> None:
        """Raise the error that users see."""
        import duckdb
        import pyarrow as pa

        if isinstance(err, RuntimeError) and str(err) == "Query interrupted":
            interrupt_queries()  # after a signal DuckDB's threads go on, and closing the connection waits for them
        if isinstance(err, (duckdb.Error, OSError, pa.ArrowException)) and not isinstance(err, BrokenPipeError):
            raise _explained(err) from err


def _explained(err: BaseException) -> GossipError:
    import duckdb

    why = reason(err)
    if "FileNotFoundError" in why or "No such file" in why:
        return PermanentError("a file of the lake is gone: it was vacuumed while the query ran, or by hand; try again")
    if "failed: IOError: " in why:  # DuckDB blames its input for a store that fails under pyarrow
        cause = str(err).partition("IOError: ")[2].partition(". Detail: Python exception")[0]
        return classed(OSError(cause), "read it", "the lake")
    if isinstance(err, (duckdb.OutOfMemoryException, duckdb.InterruptException)):
        return RetryableError(f"the query did not end: {why}; ask for fewer rows")
    if isinstance(err, duckdb.PermissionException):
        return MisuseError(f"the query may only read the lake: {why}")
    if isinstance(err, duckdb.Error):
        return MisuseError(
            f"the query cannot be run: {why} (views: secrets, findings, targets, occurrences, ledger, runs, triage, "
            "liveness, repositories, spread; `DESCRIBE findings` lists columns)"
        )
    return RetryableError(f"the lake cannot be read: {why}; try again")
