"""The status of runs and targets: a run's row and totals, and each target's done, failed and parked units."""

from __future__ import annotations

import contextlib
import json
from collections import defaultdict
from collections.abc import Mapping
from typing import Any, NamedTuple

from gossip.connectors.lake.connection import Explained
from gossip.connectors.lake.location import Location, Tables
from gossip.connectors.lake.views import connect, query
from gossip.schemas.credentials import without_credentials
from gossip.schemas.health import Health
from gossip.schemas.ledger import ATTEMPTS_MAX, KIND_COVERED, STATUS_OF_LABEL, UNITS_WITHOUT_CONTENT, RunRecord
from gossip.schemas.rows import encodable, run_columns
from gossip.schemas.summary import Summary
from gossip.schemas.tables import LEDGER, RUNS

_POLICY = """(target_id, policy_hash) IN (SELECT target_id, arg_max(policy_hash, (seq, ordinal)) FROM ledger_rows
WHERE kind NOT IN ('change', 'access') GROUP BY target_id, lane)"""
"""Restricts each target to the policy of its last scan."""
_CONTENT = f"kind NOT IN {UNITS_WITHOUT_CONTENT}"
TARGETS = "FROM targets ORDER BY target, target_id"
UNITS = f"""
SELECT target_id, any_value(lane) AS lane,
       count(DISTINCT unit_id) FILTER (status IN ('scanned_clean', 'scanned_with_findings') AND {_CONTENT}) AS done,
       count(DISTINCT unit_id) FILTER (status = 'failed_permanent' AND {_CONTENT}) AS failed_permanent,
       count(*) FILTER (kind = '{KIND_COVERED}') > 0 AS covered, max(recorded_at) AS recorded_at
FROM ledger_rows GROUP BY target_id
"""
FAILED = f"""
SELECT target_id, unit_id, max(attempts)::BIGINT AS attempts, any_value(code) AS code
FROM ledger_rows WHERE {_POLICY} AND {_CONTENT}
GROUP BY target_id, unit_id HAVING bool_and(status = 'failed_retryable') ORDER BY ALL
"""
LAST_RUN = """
SELECT run_id, status, started_at, finished_at, documents, bytes, findings, losses, gossip_version
FROM runs ORDER BY started_at DESC LIMIT 1
"""
OPEN = "SELECT target_id, count(*) AS open FROM secrets WHERE status = 'open' AND state <> 'retracted' GROUP BY ALL"
_PROGRESS = (
    "target_id", "target", "lane", "done", "failed_permanent", "covered", "documents", "bytes", "recorded_at", "failed",
    "parked", "commits", "losses", "labels",
)  # fmt: skip
_TIMES = ("last_read", "last_error_at", "failing_since")

Row = dict[str, Any]


class LakeStatus(NamedTuple):
    """What `gossip status` needs of a lake."""

    targets: list[Row]
    """The rows of the view `targets`."""
    progress: list[Row]
    """For each target in the ledger, its totals and its done, failed and parked units."""
    last_run: Row | None


def lake_status(lake: Location, unparked: Mapping[str, int]) -> LakeStatus:
    """Read the status, and each file at most once. Raises GossipError."""
    with contextlib.closing(connect(lake, "targets", "ledger_rows", "runs")) as connection, Explained():
        tables = [connection.sql(text).to_arrow_table() for text in (TARGETS, UNITS, FAILED, LAST_RUN)]
    targets, units, failures, runs = (table.to_pylist(maps_as_pydicts="lossy") for table in tables)
    failed: defaultdict[str, list[Row]] = defaultdict(list)
    for row in failures:
        failed[row["target_id"]].append(row)
    units_of, progress = {row["target_id"]: row for row in units}, []
    for target in targets:
        if (key := target["target_id"]) in units_of:
            parked = list(_parked(failed[key], unparked))
            row = target | units_of[key] | {"failed": len(failed[key]) - len(parked), "parked": parked}
            progress.append({name: row[name] for name in _PROGRESS})
    return LakeStatus(targets, progress, next(iter(runs), None))


def targets_of(lake: Location) -> list[Row]:
    """Return the rows of the view `targets`. Raises GossipError."""
    return _rows(lake, TARGETS)


def health_of(row: Row) -> Health:
    """Return the health in a row of `targets`."""
    read, failed, since = (row[name].timestamp() if row[name] else 0 for name in _TIMES)
    left = row["retired_at"] is not None or row["health"] == "gone"
    return Health(row["target_id"], read, row["last_error"] or "", failed, since, left=left)


def stored_name(name: str) -> str:
    """Return the name of a target as the lake stores it."""
    return str(encodable(without_credentials(name)))


def parked_units(lake: Location, unparked: Mapping[str, int]) -> dict[str, int]:
    """Return the number of attempts of each parked unit, by id. Raises the lake's errors."""
    return _parked(_rows(lake, FAILED), unparked)


def open_findings(lake: Location) -> dict[str, int]:
    """Return the number of secrets that `gossip findings` lists, by target id. Raises the lake's errors."""
    return {row["target_id"]: row["open"] for row in _rows(lake, OPEN)}


def _parked(failed: list[Row], unparked: Mapping[str, int]) -> dict[str, int]:
    attempts = {row["unit_id"]: row["attempts"] for row in failed}
    return {unit: count for unit, count in attempts.items() if count - unparked.get(unit, 0) >= ATTEMPTS_MAX}


def _rows(lake: Location, sql: str) -> list[Row]:
    with contextlib.closing(query(lake, sql)) as answer:
        return [dict(zip(answer.columns, row, strict=True)) for row in answer.rows()]


def write_run(location: Location, run: RunRecord, summary: Summary) -> bool:
    """Add the run's row; False if it exists. Of two processes that end one run, one writes. Raises `GossipError`."""
    from deltalake.exceptions import CommitFailedError

    table = location.table(RUNS, create=True)
    app_id = _app_id(run.run_id)
    if table.shard_version(app_id):
        return False
    try:
        table.write(run_columns(run, summary), {app_id: 1})
    except CommitFailedError:
        return False
    return True


def has_run(location: Location, run_id: str) -> bool:
    """Whether the row of a run is there. Raises `GossipError`."""
    runs = location.optional_table(RUNS)
    return runs is not None and bool(runs.shard_version(_app_id(run_id)))


def add_ledger_totals(location: Tables, run_id: str, summary: Summary) -> None:
    """Add a run's ledger rows to a summary, counting only each unit's last attempt. Raises `GossipError`."""
    totals = ("kind", "documents", "bytes", "findings", "skipped", "suppressed", "loss_counts")
    columns = ("status", "attempts", "seq", "ordinal", "unit_id", *totals)
    retried: dict[str, tuple[Any, ...]] = {}
    ledger = location.table(LEDGER)
    for status, attempts, *row in ledger.rows(columns, None, {"run_id": run_id}):
        if attempts == 1 and STATUS_OF_LABEL[status].done:
            _add(summary, *row[3:])
        else:
            retried[row[2]] = max(retried.get(row[2], ()), tuple(row))
    for last in retried.values():
        _add(summary, *last[3:])


def _add(summary: Summary, kind: str, documents: int, size: int, findings: int, *counts: str) -> None:
    summary.units += kind not in UNITS_WITHOUT_CONTENT
    summary.documents += documents
    summary.bytes += size
    summary.findings += findings
    for counter, text in zip((summary.skipped, summary.suppressed, summary.losses), counts, strict=True):
        counter.update(json.loads(text or "{}"))


def _app_id(run_id: str) -> str:
    return f"run:{run_id}"
