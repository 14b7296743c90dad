"""Writes and looks up a run's row in the table `runs`, and adds up its totals from the ledger."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from gossip.connectors.lake.storage import LakeMissingError
from gossip.schemas.ledger import STATUS_OF_LABEL, UNITS_WITHOUT_CONTENT
from gossip.schemas.rows import run_columns
from gossip.schemas.tables import LEDGER, RUNS

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location, Tables
    from gossip.schemas.ledger import RunRecord
    from gossip.schemas.summary import Summary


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
    try:
        return bool(location.table(RUNS).shard_version(_app_id(run_id)))
    except LakeMissingError:
        return False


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
