"""Writes the table `target_health`, which has the reads and errors that the ledger does not show.

A watch reports all its targets every few minutes. To keep the table small, its rows are regularly merged into one for
each target, which does not change the view `targets`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import suppress
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from gossip.connectors.lake.sql.coverage import provisional_id
from gossip.connectors.lake.status import health_of, stored_name, targets_of
from gossip.connectors.lake.table import append_next
from gossip.schemas.credentials import without_credentials
from gossip.schemas.health import Health
from gossip.schemas.tables import TARGET_HEALTH, arrow_schema

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location
    from gossip.connectors.lake.table import LakeTable
    from gossip.schemas.rows import Columns

FILES_MAX = 12
_FAILURE = ("error_at", "error", "failing_since")


def record_health(place: Location, tenant: str, targets: Mapping[str, Health]) -> None:
    """Store the health of some targets, which are given by name. Raises GossipError."""
    table = place.table(TARGET_HEALTH, create=True)
    named = [(stored_name(name), one) for name, one in targets.items()]
    if any(one.failing_since or not one.target_id for _, one in named):
        named = _continued(named, (row for row in targets_of(place) if row["tenant"] == tenant))
    append_next(table, lambda seq: _columns(tenant, named, seq))
    if len(table.files()) > FILES_MAX:
        _merge(table)


def last_errors(place: Location, tenant: str, ids: list[str]) -> dict[str, Health]:
    """Return those of some targets, by id, that are failing according to this table alone. Raises GossipError."""
    table, found = place.optional_table(TARGET_HEALTH), {one: Health(one) for one in ids}
    where: dict[str, Any] = {"tenant": tenant, "target_id": ids}
    for key, error, *times in table.rows(("target_id", "error", "read_at", "error_at"), None, where) if table else ():
        read, failed = (when.timestamp() if when else 0 for when in times)
        found[key] = found[key].merged(Health(key, read, error or "", failed))
    return {key: one for key, one in found.items() if one.failing_since}


def _continued(named: list[tuple[str, Health]], rows: Iterable[dict[str, Any]]) -> list[tuple[str, Health]]:
    """Add what the lake knows and a new state folder does not: ids, and the starts of failures."""
    stored = {row["target_id"]: row for row in rows}
    ids = {row["target"]: key for key, row in sorted(stored.items(), key=lambda pair: health_of(pair[1]).read_at)}
    found = []
    for name, one in named:
        key, since = one.target_id or ids.get(name) or provisional_id(name), one.failing_since
        if since and key in stored:
            since = one.merged(health_of(stored[key])).failing_since
        found.append((name, one._replace(target_id=key, failing_since=since)))
    return found


def _columns(tenant: str, named: list[tuple[str, Health]], seq: int) -> Columns:
    return {
        "tenant": [tenant] * len(named),
        "target_id": [one.target_id for _, one in named],
        "seq": [seq] * len(named),
        "target": [name for name, _ in named],
        "read_at": [_time(one.read_at) for _, one in named],
        "error": [without_credentials(one.error, message=True) if one.error_at else None for _, one in named],
        "error_at": [_time(one.error_at) for _, one in named],
        "failing_since": [_time(one.failing_since or one.error_at) for _, one in named],
    }


def _time(when: float) -> datetime | None:
    return datetime.fromtimestamp(when, UTC) if when else None


def _merge(table: LakeTable) -> None:
    """Keep each target's first name, last read and last error. If another writer comes first, it does this."""
    import pyarrow as pa
    from deltalake.exceptions import CommitFailedError

    schema, key = arrow_schema(TARGET_HEALTH), ["tenant", "target_id"]
    rows = pa.Table.from_batches(table.batches(), schema)

    def first(order: list[tuple[str, str]]) -> dict[str, Any]:
        groups = rows.sort_by(order).group_by(key, use_threads=False)
        found = groups.aggregate([(name, "first") for name, _ in order]).sort_by([(name, "ascending") for name in key])
        return {name.removesuffix("_first"): found[name] for name in found.column_names}

    columns = first([("seq", "ascending"), ("target", "descending")]) | first([("read_at", "descending")])
    columns |= first([(name, "descending") for name in _FAILURE])
    with suppress(CommitFailedError):
        table.replace(pa.table(columns, schema).to_reader())
