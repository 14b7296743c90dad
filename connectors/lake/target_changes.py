"""Writes and reads the changes of targets. The table is append-only, and all readers see its commits in one order."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from gossip.connectors.lake.storage import LakeMissingError
from gossip.connectors.lake.table import append_next
from gossip.schemas.tables import TARGET_CHANGES
from gossip.schemas.target_changes import (
    GONE,
    LABELLED,
    MERGED,
    MOVED,
    RENAMED,
    RESUMED,
    RETIRED,
    RETURNED,
    Catalog,
    TargetChange,
)

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location
    from gossip.connectors.lake.table import LakeTable
    from gossip.schemas.rows import Columns


class _NoChangeError(Exception):
    """Ends an append that has no rows."""


def read_catalog(place: Location, tenant: str = "default") -> Catalog:
    """Return the catalog of a lake, which is empty before the first change. Raises GossipError."""
    with suppress(LakeMissingError):
        return catalog_in(place.table(TARGET_CHANGES), tenant)
    return Catalog()


def catalog_in(table: LakeTable, tenant: str) -> Catalog:
    """Return the catalog as of an open table's version. Raises GossipError."""
    kinds = [LABELLED, RENAMED, RETIRED, RESUMED, MERGED, GONE, RETURNED]
    rows = table.rows(("seq", *TargetChange._fields), None, {"tenant": tenant, "kind": kinds})
    return Catalog(TargetChange(*row[1:]) for row in sorted(rows, key=lambda row: row[:3]))


def record_changes(
    place: Location,
    decide: Callable[[Catalog], Sequence[TargetChange]],
    *,
    tenant: str = "default",
    hook: Callable[[str], None] = lambda _point: None,
) -> Sequence[TargetChange]:
    """Commit the changes that `decide` returns, if any, and return them. Raises GossipError.

    If another writer comes first, `decide` is called again with the catalog that includes that writer's changes.
    """
    changes = decide(read_catalog(place, tenant))
    if not changes:
        return changes
    table = place.table(TARGET_CHANGES, create=True)

    def rows() -> list[dict[str, Any]]:
        nonlocal changes
        catalog = catalog_in(table, tenant)
        changes = decide(catalog)
        return [one._asdict() for one in _with_merged(changes, catalog)]

    append_changes(table, tenant, rows, hook)
    return changes


def append_changes(
    table: LakeTable,
    tenant: str,
    rows_of: Callable[[], Sequence[dict[str, Any]]],
    hook: Callable[[str], None] = lambda _point: None,
) -> None:
    """Commit rows with their `tenant`, `seq` and `changed_at`, if there are any. Each attempt asks for them again."""

    def columns(seq: int) -> Columns:
        common = {"tenant": tenant, "seq": seq, "changed_at": datetime.now(UTC)}
        if not (rows := [row | common for row in rows_of()]):
            raise _NoChangeError
        return {name: [row[name] for row in rows] for name in rows[0]}

    with suppress(_NoChangeError):
        append_next(table, columns, hook)


def _with_merged(changes: Sequence[TargetChange], catalog: Catalog) -> list[TargetChange]:
    """Repeat each change for the targets that were merged into its target, since they may still hold open secrets."""
    merged = defaultdict(list)
    for target_id, into in catalog.merged.items():
        merged[into].append(target_id)
    whole = (one for one in changes if one.kind != MOVED)
    return [*changes, *(one._replace(target_id=its, aliases=None) for one in whole for its in merged[one.target_id])]
