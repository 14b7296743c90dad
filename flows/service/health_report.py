"""The part of `gossip status` that names the targets that are failing, were never read, or are overdue."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime
from typing import Any

from gossip.connectors.lake.status import health_of, stored_name
from gossip.connectors.report.display import counted, visible
from gossip.connectors.report.live import time_told
from gossip.flows.service.metrics import label_of
from gossip.schemas.health import FAILING, NEVER_READ, OVERDUE, PROBLEMS, STATES, Health

NAMED_MAX = 10
"""The most errors that the text names, and the most targets for each."""
ALL_IN_JSON = "`-f json` lists all"
_HEADINGS = {FAILING: "Failing (cannot be read in full)", NEVER_READ: "Never read", OVERDUE: "Overdue"}
_COMMIT_SECONDS = 10.0
"""A run notes a read after its commit, so up to this much later than the ledger does."""

Row = dict[str, Any]


def with_lake(known: Mapping[str, Health], rows: list[Row]) -> tuple[dict[str, Health], dict[str, Health]]:
    """Combine the record of a state or a share with the rows of `targets`. Also return the targets that it lacks.

    The record is ahead while a watch runs. The lake has what killed runs, other machines and users have added.
    """
    by_id = {row["target_id"]: health_of(row) for row in rows}
    oldest_first = sorted(rows, key=lambda row: by_id[row["target_id"]].read_at)
    by_name = {row["target"]: by_id[row["target_id"]] for row in oldest_first}
    clones = Counter(one.target_id for one in known.values() if one.target_id and not one.left)
    found = dict(known)
    for name, one in known.items():
        if stored := by_id.get(one.target_id) or by_name.get(stored_name(name)):
            # The lake has one row for all clones of a repository, so it cannot say which of them fails.
            combined = one if clones[one.target_id] > 1 else _combined(one, stored)
            found[name] = combined._replace(left=one.left or stored.left)
    ids = {one.target_id for one in found.values()}
    return found, {name: one for name, one in by_name.items() if one.target_id not in ids}


def _combined(own: Health, stored: Health) -> Health:
    same_read = own.read_at <= stored.read_at + _COMMIT_SECONDS and not own.interval
    if same_read and not stored.read_at <= max(own.error_at, stored.error_at) <= own.read_at:
        own = own._replace(read_at=stored.read_at)
    return own.merged(stored)


def health_row(name: str, health: Health, now: float) -> Row:
    """The health of one target, for JSON."""
    return {
        "target": name,
        "label": label_of(name),
        "state": health.state(now),
        "last_read": _date(health.read_at),
        "failing_since": _date(health.failing_since),
        "last_error": health.error or None,
        "last_error_at": _date(health.error_at),
    }


def health_report(targets: Mapping[str, Health], now: float, *, watch_running: bool | None) -> Row:
    """The number of targets in each state, and their rows, problems first. `watch_running` is None without a watch."""
    rows = [health_row(name, one, now) for name, one in targets.items()]
    rows.sort(key=lambda row: (STATES.index(row["state"]), row["target"]))
    counts = Counter(row["state"] for row in rows)
    return {**{state: counts[state] for state in STATES}, "watch_running": watch_running, "targets": rows}


def health_lines(report: Row) -> Iterator[str]:
    """The problems of a `health_report` as text; nothing if there are none."""
    if report["watch_running"] is False:
        yield "The watch is not running"
    total = counted(len(report["targets"]) - report["left"] - report["elsewhere"], "target")
    for state in filter(report.get, PROBLEMS):
        yield f"{_HEADINGS[state]}: {report[state]:,} of {total}"
        rows = [row for row in report["targets"] if row["state"] == state]
        yield from _by_error(rows) if state == FAILING else _named(rows, "  ")


def _by_error(rows: list[Row]) -> Iterator[str]:
    """Failing targets under their errors, so that one expired token does not hide the other causes."""
    groups: defaultdict[str, list[Row]] = defaultdict(list)
    for row in rows:
        groups[row["last_error"] or ""].append(row)
    ordered = sorted(groups.items(), key=lambda group: -len(group[1]))
    for error, group in ordered[:NAMED_MAX]:
        yield f"  {visible(error)}"
        yield from _named(group, "    ")
    if more := sum(len(group) for _, group in ordered[NAMED_MAX:]):
        yield f"  and {more:,} with other errors; {ALL_IN_JSON}"


def _named(rows: list[Row], indent: str) -> Iterator[str]:
    for row in rows[:NAMED_MAX]:
        times = f"last read {time_told(row['last_read'])}" if row["last_read"] else ""
        if row["failing_since"]:
            times = f"since {time_told(row['failing_since'])}, {times or 'never read'}"
        yield f"{indent}{visible(row['target'])}{times and ': '}{times}"
    if len(rows) > NAMED_MAX:
        yield f"{indent}and {len(rows) - NAMED_MAX:,} more; {ALL_IN_JSON}"


def _date(when: float) -> str | None:
    return datetime.fromtimestamp(int(when), UTC).isoformat() if when else None
