"""`gossip status`: the health and the progress that a state records for its targets, as JSON or text."""

from __future__ import annotations

import time
from collections.abc import Iterable
from typing import Any

from gossip.connectors.lake.status import lake_status
from gossip.connectors.lake.storage import LakeMissingError
from gossip.connectors.report.display import counted, size_of, visible
from gossip.connectors.report.live import time_told
from gossip.connectors.state.folder import is_state, lake_of, may_be_in_use, unparked_of
from gossip.connectors.state.health import read_health
from gossip.flows.findings.query import plain
from gossip.flows.run.lake_names import storage_options
from gossip.flows.service.health_report import ALL_IN_JSON, Row, health_lines, health_report, with_lake
from gossip.flows.service.metrics import label_of
from gossip.schemas.health import ELSEWHERE, LEFT, WATCH_LIST, Health
from gossip.schemas.ledger import ATTEMPTS_MAX
from gossip.schemas.rows import encodable

DETAILED_MAX = 20
"""With more targets than this, the text has their totals, and details only of those with failed units."""
_NOTES = {LEFT: "; no longer in the list of targets, or retired", ELSEWHERE: "; not assigned to this machine"}


def read_status(state: str, options: Iterable[str]) -> dict[str, Any]:
    """Return the status of a state folder as JSON-compatible data. Raises MisuseError and lake errors."""
    lake = lake_of(state, storage_options(options))
    known = read_health(state)
    try:
        stored, rows, run = lake_status(lake, unparked_of(state))
    except LakeMissingError:
        if not is_state(state):
            raise
        stored, rows, run = [], [], None
    watched = any(one.listed_in == WATCH_LIST for one in known.values())
    known, others = with_lake(known, stored)
    known = _without_former_names(
        {name: one._replace(left=one.left or watched) for name, one in others.items()} | known
    )
    health = health_report(known, time.time(), watch_running=may_be_in_use(state) if watched else None)
    targets = [_with_label(row) for row in rows]
    return {"health": health, **plain({"lake": lake.shown, "targets": targets, "last_run": run})}


def _with_label(row: Row) -> Row:
    """Add the label in metrics, at the position that it has always had."""
    first = {name: value for name, value in row.items() if name not in ("commits", "losses", "labels")}
    return first | {"label": label_of(row["target"])} | row


def _without_former_names(known: dict[str, Health]) -> dict[str, Health]:
    """Mark the targets as left that failed on a command line, and have been read under another name since."""
    read = {one.target_id: one.read_at for one in sorted(known.values()) if one.target_id}
    return known | {
        name: one._replace(left=True)
        for name, one in known.items()
        if one.failing_since and not one.listed_in and read.get(one.target_id, 0) > one.error_at
    }


def status_lines(status: dict[str, Any]) -> Iterable[str]:
    """Yield the lines of the text form of `status`, problems first."""
    yield from health_lines(status["health"])
    yield f"Findings are stored in {visible(status['lake'])}"
    health = {encodable(row["target"]): row for row in status["health"]["targets"]}
    targets = status["targets"]
    if len(targets) > DETAILED_MAX:
        files, size = (sum(target[key] for target in targets) for key in ("documents", "bytes"))
        yield f"{counted(len(targets), 'target')}: scanned {counted(files, 'file')}, {size_of(size)}; {ALL_IN_JSON}"
        targets = [target for target in targets if target["parked"] or target["failed"] or target["failed_permanent"]]
        targets.sort(key=lambda target: not target["parked"])
    for target in targets[:DETAILED_MAX]:
        yield from _target_lines(target, health.get(target["target"], {}))
    if len(targets) > DETAILED_MAX:
        yield f"and {len(targets) - DETAILED_MAX:,} more with failed units"
    run = status["last_run"]
    if run is None:
        yield "No run has finished yet"
    else:
        yield f"Last run: {run['status']}, {time_told(run['started_at'])} to {time_told(run['finished_at'])}"
        lost = f"; {counted(run['losses'], 'item')} could not be scanned" if run["losses"] else ""
        yield f"  {counted(run['documents'], 'file')} scanned, {counted(run['findings'], 'finding')}{lost}"


def _target_lines(target: Row, health: Row) -> Iterable[str]:
    yield visible(target["target"])
    history = ", including Git history" if target["covered"] else ""
    yield f"  Scanned {counted(target['documents'], 'file')}, {size_of(target['bytes'])}{history}"
    failures = {
        "failed and will be retried": target["failed"],
        "failed permanently": target["failed_permanent"],
        "parked": len(target["parked"]),
    }
    failed = "".join(f", {count:,} {words}" for words, count in failures.items() if count)
    yield f"  Units (batches of files): {target['done']:,} done{failed}"
    if target["parked"]:
        yield f"  Parked units failed {ATTEMPTS_MAX} times, and are skipped until you run `gossip unpark`:"
        yield from (f"    {unit}" for unit in target["parked"])
    yield f"  Last updated {time_told(target['recorded_at'])}; label in metrics: {target['label']}"
    if health:
        read = f"Last read {time_told(health['last_read'])}" if health["last_read"] else "Never read in full"
        yield f"  {read}{_NOTES.get(health['state'], '')}"
