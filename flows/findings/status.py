"""`gossip status`: the progress that a state records for its targets, as JSON or text."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from gossip.connectors.lake.status import last_run, target_rows
from gossip.connectors.report.display import visible
from gossip.connectors.state.folder import lake_of, unparked_of
from gossip.flows.findings.query import plain
from gossip.flows.run.lake_names import storage_options
from gossip.flows.service.metrics import label_of


def read_status(state: str, options: Iterable[str]) -> dict[str, Any]:
    """Return the status of a state folder as JSON-compatible data. Raises MisuseError and lake errors."""
    lake = lake_of(state, storage_options(options))
    targets = [row | {"label": label_of(row["target"])} for row in target_rows(lake, unparked_of(state))]
    return plain({"lake": lake.shown, "targets": targets, "last_run": last_run(lake)})


def status_lines(status: dict[str, Any]) -> Iterable[str]:
    """Yield the lines of the text form of `status`."""
    yield f"Lake: {visible(status['lake'])}"
    for target in status["targets"]:
        place = f"{target['lane']}, label {target['label']}, last written {target['recorded_at']}"
        yield f"{visible(target['target'])} ({place})"
        yield (
            f"  {target['done']:,} units done, {target['failed']} to be tried again, {len(target['parked'])} parked, "
            f"{target['failed_permanent']} failed for good; {target['documents']:,} documents, "
            f"{target['bytes']:,} bytes{'; history covered' if target['covered'] else ''}"
        )
        yield from (f"  parked: {unit}" for unit in target["parked"])
    run = status["last_run"]
    if run is None:
        yield "No run has come to its end yet"
    else:
        yield (
            f"Last run: {run['status']}, {run['started_at']} to {run['finished_at']}, {run['documents']:,} documents, "
            f"{run['findings']:,} findings, {run['losses']} losses"
        )
