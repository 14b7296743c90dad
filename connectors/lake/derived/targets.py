"""Computes the rows of `targets` that new events affect.

A stored row is turned into two events that stand for all earlier ones, and the view runs on these and the new events.
Earlier rows of the ledger are read only for the few targets where that could give another result.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from typing import TYPE_CHECKING, Any

import pyarrow as pa
import pyarrow.compute as pc

from gossip.connectors.lake.connection import Explained, connect_rows
from gossip.connectors.lake.derived.changes import RebuildNeededError
from gossip.connectors.lake.derived.computing import rows_of_views
from gossip.connectors.lake.derived.selection import among, distinct, narrowed
from gossip.connectors.lake.sql.coverage import STREAM_SHARDS, listing_id, provisional_id
from gossip.schemas.coverage import Amount, TargetTotals
from gossip.schemas.ledger import KIND_TOTALS
from gossip.schemas.tables import LEDGER, TARGET_CHANGES, TARGET_HEALTH, TARGETS, arrow_schema

if TYPE_CHECKING:
    from gossip.connectors.lake.derived.changes import Changes

SOURCES = (LEDGER, TARGET_CHANGES, TARGET_HEALTH)
_KEY = ["tenant", "target_id"]
_LEDGER_COLUMNS = (
    *_KEY, "target", "lane", "seq", "ordinal", "run_id", "policy_hash", "kind", "status", "code", "detail", "attempts",
    "documents", "bytes", "losses", "recorded_at",
)  # fmt: skip
_MANY_NEW_ROWS = 500_000
"""With more new rows than this in the ledger, the table is rebuilt, which does not hold them in memory."""


def changed_rows(changes: Changes, stored: Any | None) -> Iterator[Any]:
    """Yield `pyarrow.Table`s of the rows to write. `stored` is the dataset of the table, or None in a rebuild.

    Raises RebuildNeededError if a row has to be deleted, because its target has got a real id, or because it is that
    of an organisation whose listing has recovered.
    """
    if stored is None:
        with closing(connect_rows({name: changes.whole(name) for name in SOURCES}, TARGETS)) as database, Explained():
            rows = database.table(TARGETS).to_arrow_table()
        yield rows.cast(arrow_schema(TARGETS))
        return
    if changes.new(LEDGER).count_rows() > _MANY_NEW_ROWS:
        raise RebuildNeededError
    ledger, health = _ledger_rows(changes.new(LEDGER)), changes.new(TARGET_HEALTH).to_table()
    described = changes.new(TARGET_CHANGES).to_table(["target_id"])
    changed = {one for rows in (ledger, health, described) for one in distinct(rows, "target_id")}
    replaced = set(map(provisional_id, distinct(ledger, "target")))
    before = stored.to_table(filter=among("target_id", changed | replaced))
    if replaced & distinct(before, "target_id"):
        raise RebuildNeededError
    health, stored_keys = _without_replaced(health, before, changes), _tuples(before, _KEY)
    listings = changed.intersection(map(listing_id, distinct(health, "target")))
    if again := _needing_all_events(ledger, before) | listings:
        own = among("target_id", again)
        ledger = _joined(ledger.filter(~own), _ledger_rows(narrowed(changes.whole(LEDGER), own), own))
        health, before = _joined(health, changes.whole(TARGET_HEALTH).to_table(filter=own)), before.filter(~own)
    events = {
        LEDGER: _joined(ledger, _as_ledger_rows(before)),
        TARGET_HEALTH: _joined(health, _as_health_rows(before)),
        TARGET_CHANGES: changes.whole(TARGET_CHANGES).to_table(filter=among("target_id", changed)),
    }
    rows = rows_of_views([TARGETS], events)[TARGETS]
    if {key for key in stored_keys if key[1] in listings} - _tuples(rows, _KEY):
        raise RebuildNeededError
    yield rows


def _ledger_rows(dataset: Any, condition: Any = None) -> Any:
    """Return what the view needs of some ledger rows. The versions of other kinds can be large."""
    version = pc.if_else(pc.field("kind") == KIND_TOTALS, pc.field("version"), "")
    return dataset.to_table({**{name: pc.field(name) for name in _LEDGER_COLUMNS}, "version": version}, condition)


def _joined(*tables: Any) -> Any:
    return pa.concat_tables(tables, promote_options="default")


def _without_replaced(health: Any, before: Any, changes: Changes) -> Any:
    """Drop the rows with a provisional id whose name an earlier row of the ledger has."""
    new = health.filter(~among("target_id", distinct(before, "target_id")))
    ids = distinct(new, "target_id")
    if not (names := {name for name in distinct(new, "target") if provisional_id(name) in ids}):
        return health
    known = changes.whole(LEDGER).to_table(["tenant", "target"], among("target", names))
    for tenant, name in _tuples(known, ["tenant", "target"]):
        health = health.filter((pc.field("tenant") != tenant) | (pc.field("target_id") != provisional_id(name)))
    return health


def _needing_all_events(ledger: Any, before: Any) -> set[str]:
    """Return the ids of the targets whose stored rows cannot stand for their earlier events."""
    streamed, named = pc.starts_with(pc.field("lane"), STREAM_SHARDS), [*_KEY, "target"]
    totals = ledger.filter(pc.field("kind") == KIND_TOTALS)
    content = ledger.filter(~streamed & (pc.field("documents") + pc.field("bytes") + pc.field("losses") > 0))
    # In the middle of a round, stored amounts may be an estimate. A number of commits shows that they are not.
    found = _tuples(content, _KEY) - _tuples(totals, _KEY) - _tuples(before.filter(before["commits"].is_valid()), _KEY)
    # A topic may be both scanned and streamed, and the shards of its partitions have no common order.
    found |= _tuples(ledger.filter(~streamed & pc.starts_with(pc.field("target"), "kafka")), _KEY)
    found |= _tuples(ledger.filter(streamed), named) - _tuples(before, named)
    return {key[1] for key in found} & distinct(before, "target_id")


def _tuples(rows: Any, columns: list[str]) -> set[tuple[str, ...]]:
    return set(zip(*(rows[name].to_pylist() for name in columns), strict=True))


def _as_ledger_rows(rows: Any) -> Any:
    """Return ledger rows with the totals of stored rows. They rank below all other events."""
    totals = zip(*(rows[name].to_pylist() for name in ("commits", *Amount._fields)), strict=True)
    texts = pa.array([TargetTotals(commits, Amount(*amount)).text() for commits, *amount in totals], pa.string())
    same = {"kind": KIND_TOTALS, "seq": -1, "ordinal": 0, "target": ""}
    columns = {name: rows[name] for name in _KEY} | {name: pa.repeat(one, len(rows)) for name, one in same.items()}
    return pa.table(columns | {"version": texts})


def _as_health_rows(stored: Any) -> Any:
    """Return rows with the stored names, reads and errors. Only the ledger's real rows can change these names."""
    rows = stored.select([*_KEY, "target", "last_read", "last_error", "last_error_at", "failing_since"])
    names = {"last_read": "read_at", "last_error": "error", "last_error_at": "error_at"}
    return rows.rename_columns(names).append_column("seq", pa.repeat(0, len(rows)))
