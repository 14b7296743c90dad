"""Verifies that the tables of a lake agree with each other, and hold no secret."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from gossip.connectors.lake.comparison import differing_ids
from gossip.connectors.lake.connection import Explained, connect_rows
from gossip.connectors.lake.location import open_tables
from gossip.connectors.lake.sql.invariants import CHECKS, TEXT_COLUMNS
from gossip.connectors.lake.storage import LakeMissingError, guarded
from gossip.connectors.lake.table import LakeTable
from gossip.schemas.errors import MisuseError, PermanentError
from gossip.schemas.tables import DERIVED_TABLES, LEDGER, OCCURRENCES, TABLES

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location

IDS_NAMED_MAX = 20


@dataclass(frozen=True, slots=True)
class Violation:
    """A check of `verify` that does not hold."""

    check: str
    meaning: str
    rows: int
    ids: tuple[str, ...]
    """The first IDS_NAMED_MAX of the rows' ids."""


@dataclass(frozen=True, slots=True)
class Verified:
    """The counts that `verify` checked, and the violations that it found."""

    occurrences: int
    units: int
    checks: int
    violations: tuple[Violation, ...]


def verify(place: Location, holds_secret: Callable[[str], bool] | None = None) -> Verified:
    """Check that the tables agree, that ids are unique, and that no column holds a secret.

    `holds_secret` is called with every distinct text except ids and paths. No scan should be running: its half-written
    commit would be reported. Raises `GossipError` if the lake cannot be read.
    """
    place = place.cached()
    found = open_tables(place)
    damaged = [_files_damaged(table, names) for table in found.values() if (names := _damaged(table))]
    if damaged:
        return Verified(0, 0, 1, tuple(damaged))  # the other checks need all rows
    violations: list[Violation] = [_columns_unknown(table) for table in found.values() if _extra_columns(table)]
    with closing(connect_rows({name: table.dataset() for name, table in found.items()})) as connection, Explained():
        for check, meaning, text in CHECKS:
            count, ids = _one(connection, f"SELECT count(*), list(id ORDER BY id)[:{IDS_NAMED_MAX}] FROM ({text})")
            if count:
                violations.append(Violation(check, meaning, count, tuple(map(str, ids))))
        if holds_secret is not None:
            violations.extend(_texts_with_secrets(connection, holds_secret))
        violations.extend(_shards_ahead(connection, found))
        (occurrences,) = _one(connection, "SELECT count(*) FROM occurrences")
        (units,) = _one(connection, "SELECT count(*) FROM ledger")
    violations.extend(_derived_differing(place))
    return Verified(occurrences, units, len(CHECKS) + 5, tuple(violations))


def _derived_differing(place: Location) -> Iterator[Violation]:
    for name in DERIVED_TABLES:
        try:
            table = place.table(name)
        except LakeMissingError:
            continue
        except (MisuseError, PermanentError) as err:
            yield Violation("table-unusable", f"{err}; move its folder away and run `gossip lake update`", 1, (name,))
            continue
        if ids := _damaged(table) or differing_ids(place, table):
            meaning = f"the table {table.name} differs from its view; run `gossip lake rebuild`"
            yield Violation("table-differs", meaning, len(ids), tuple(ids[:IDS_NAMED_MAX]))


def _one(connection: Any, text: str) -> tuple[Any, ...]:
    row: tuple[Any, ...] = connection.execute(text).fetchone()
    return row


def _damaged(table: LakeTable) -> list[str]:
    """Data files that are gone, or have another size than when they were written."""
    written = table.sizes()
    with guarded("list its files", table.shown):
        system, folder = table.location.filesystem(table.name)
        found = system.get_file_info([folder + name for name in written])
    return sorted(name for (name, size), file in zip(written.items(), found, strict=True) if file.size != size)


def _files_damaged(table: LakeTable, names: list[str]) -> Violation:
    meaning = f"files of {table.name} are gone or were cut short; put them back from a backup"
    return Violation("file-damaged", meaning, len(names), tuple(names[:IDS_NAMED_MAX]))


def _extra_columns(table: LakeTable) -> list[str]:
    return sorted({field.name for field in table.delta.schema().fields} - {c.name for c in TABLES[table.name]})


def _columns_unknown(table: LakeTable) -> Violation:
    extra = _extra_columns(table)
    meaning = f"{table.name} has columns that Gossip does not write and cannot vouch for"
    return Violation("column-unknown", meaning, len(extra), tuple(extra[:IDS_NAMED_MAX]))


def _texts_with_secrets(connection: Any, holds_secret: Callable[[str], bool]) -> list[Violation]:
    """Return a violation for each column with a secret-like text. It names the rows, never the text."""
    found: list[Violation] = []
    for rows, column, identity in TEXT_COLUMNS:
        cursor = connection.execute(
            f"SELECT {column}, min({identity}), count(*) FROM {rows} WHERE {column} <> '' GROUP BY 1"
        )
        ids: list[str] = []
        count = 0
        while batch := cursor.fetchmany(1024):
            for text, row, number in batch:
                if holds_secret(text):
                    ids.append(str(row))
                    count += number
        if count:
            meaning = f"column {column} of {rows} holds what a rule takes for a secret"
            found.append(Violation("secret-like", meaning, count, tuple(sorted(ids)[:IDS_NAMED_MAX])))
    return found


def _shards_ahead(connection: Any, found: dict[str, LakeTable]) -> list[Violation]:
    """Return a violation for shards whose rows have a later commit number than the log."""
    wrong: list[str] = []
    for name, rows in ((OCCURRENCES, "occurrence_rows"), (LEDGER, "ledger_rows")):
        if name not in found:
            continue
        for shard, last in connection.execute(
            f"SELECT lane, max(seq) FROM {rows} GROUP BY lane ORDER BY lane"
        ).fetchall():
            if found[name].shard_version(shard) < last:
                wrong.append(f"{name}:{shard}")
    meaning = "the rows of a shard have a commit number that its log does not have"
    return [Violation("seq-unlogged", meaning, len(wrong), tuple(wrong[:IDS_NAMED_MAX]))] if wrong else []
