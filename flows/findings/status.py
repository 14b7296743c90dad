"""`gossip status`: the progress that a state records for its targets, as JSON or text."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from gossip.connectors.lake.status import last_run, target_rows
from gossip.connectors.report.display import counted, size_of, visible
from gossip.connectors.report.live import time_told
from gossip.connectors.state.folder import lake_of, unparked_of
from gossip.flows.findings.query import plain
from gossip.flows.run.lake_names import storage_options
from gossip.flows.service.metrics import label_of
from gossip.schemas.ledger import ATTEMPTS_MAX


def read_status(state: str, options: Iterable[str]) -> dict[str, Any]:
    """Return the status of a state folder as JSON-compatible data. Raises MisuseError and lake errors."""
    lake = lake_of(state, storage_options(options))
    targets = [row | {"label": label_of(row["target"])} for row in target_rows(lake, unparked_of(state))]
    return plain({"lake": lake.shown, "targets": targets, "last_run": last_run(lake)})


def status_lines(status: dict[str, Any]) -> Iterable[str]:
    """Yield the lines of the text form of `status`."""
    yield f"Findings are stored in {visible(status['lake'])}"
    for target in status["targets"]:
        yield from _target_lines(target)
    run = status["last_run"]
    if run is None:
        yield "No run has finished yet"
    else:
        yield f"Last run: {run['status']}, {time_told(run['started_at'])} to {time_told(run['finished_at'])}"
        lost = f"; {counted(run['losses'], 'item')} could not be scanned" if run["losses"] else ""
        yield f"  {counted(run['documents'], 'file')} scanned, {counted(run['findings'], 'finding')}{lost}"


def _target_lines(target: dict[str, Any]) -> Iterable[str]:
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
