"""Reads the contents of a report: totals, losses, every secret with its places, and every target.

The selected rows of the views `secrets` and `targets` are read once, into the tables `wanted` and `chosen`. The page
computes its charts from these rows, because they follow the labels and the owner that the reader chooses.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from gossip.connectors.lake.connection import Explained
from gossip.connectors.lake.expressions import FACT_SQL
from gossip.connectors.lake.filters import VERDICT, Wanted, conditions_of
from gossip.connectors.lake.found import AT_HEAD, URGENT_FIRST, choose, places_of
from gossip.connectors.lake.sql.target_changes import NOT_MERGED_SQL
from gossip.schemas.triage import KNOWN_STATES

if TYPE_CHECKING:
    import duckdb

CurrentPath = Callable[[str, str, str], str]
"""Returns the current path of a file, given its target, its first path and its blob."""

VIEWS = ("secrets", "targets", "occurrences", "live_secrets", "ledger", "runs", "target_change_rows")
"""The views that `overview` reads."""
JSON_COLUMNS = frozenset({"labels", "owners"})
"""Columns that hold a list as JSON. A label is a pair of name and value."""
EARLIEST = datetime(1990, 1, 1, tzinfo=UTC)
"""Commits may claim any date. Older ones are clamped to this, so that one of them does not flatten a chart."""

_WANTED = f"""
* EXCLUDE (main_places) REPLACE ({AT_HEAD} AS at_head), state = 'open' AND at_head IS false AS on_branch,
greatest(least(introduced, {{now}}), TIMESTAMPTZ '{EARLIEST.isoformat()}') AS began
"""
# Where no commit removed a secret, as in a folder, the date is that of the scan which saw it go.
_DATED = """
CREATE TEMP VIEW dated AS
SELECT wanted.*, coalesce(removed_date, removed_at) AS removal,
       if(status = 'retired', retired_at, decided_at) AS closed,
       if(removal ISNULL, NULL, greatest(least(removal, {now}), began)) AS removed,
       if(status = 'open', NULL, greatest(least(closed, {now}), began)) AS ended,
       (epoch(coalesce(ended, {now})) - epoch(began)) / 86400 AS days
FROM wanted LEFT JOIN chosen USING (tenant, target_id)
"""
_OPEN = "count(*) FILTER (status = 'open'"
_TOTALS = f"""
SELECT count(*) AS findings, {_OPEN}) AS open,
       {_OPEN} AND level = 'high') AS high, {_OPEN} AND level = 'medium') AS medium, {_OPEN} AND level = 'low') AS low,
       {_OPEN} AND at_head) AS at_head, {_OPEN} AND at_head IS NULL) AS head_unknown,
       {_OPEN} AND NOT at_head AND NOT on_branch AND unreachable) AS unreachable, {_OPEN} AND on_branch) AS on_branch,
       count(*) FILTER (status = 'accepted') AS accepted, count(*) FILTER (status = 'fixed') AS fixed,
       count(*) FILTER (status = 'false') AS false, coalesce(sum(places), 0)::BIGINT AS places,
       count(*) FILTER (first_date <> '') AS dated,
       median(days) FILTER (status = 'open') AS days_open, max(days) FILTER (status = 'open') AS days_open_most,
       count(*) FILTER (status = 'retired') AS retired, count(DISTINCT target) FILTER (status = 'open') AS targets
FROM dated
"""
_VERDICTS = f"SELECT {VERDICT} AS verdict, {_OPEN}) AS open FROM wanted GROUP BY verdict"
_SCANNED = """
SELECT coalesce(sum(documents), 0)::BIGINT AS documents, coalesce(sum(bytes), 0)::BIGINT AS bytes,
       max(last_read) AS last, count(*) FILTER (health IN ('failing', 'never_read')) AS unread
FROM chosen
"""
# Runs know a target by the name that it had then. One that only runs know has no labels, and its name serves as its id.
_NAMES = """
CREATE TEMP TABLE names AS WITH known AS (SELECT DISTINCT target_id, target FROM ledger_rows)
FROM known SEMI JOIN (FROM chosen WHERE retired_at ISNULL) USING (target_id)
UNION SELECT target_id, target FROM chosen WHERE retired_at ISNULL
UNION SELECT target, target FROM (
  SELECT DISTINCT unnest(targets) AS target, '' AS target_id, MAP {{}}::MAP(TEXT, TEXT) AS labels FROM runs
) ANTI JOIN known USING (target) ANTI JOIN targets USING (target) WHERE {condition}
"""
# A run lists everything known to be unread in its targets, however long ago that was noticed. Losses after a target's
# last run, as in a watch, are in the ledger.
_LOSSES = """
WITH last AS (
  SELECT target_id, max(finished_at) AS finished_at, arg_max(run_id, finished_at) AS run_id
  FROM (SELECT unnest(targets) AS target, finished_at, run_id FROM runs) JOIN names USING (target) GROUP BY target_id
)
SELECT targets, loss_counts, loss_names FROM runs SEMI JOIN last USING (run_id) WHERE losses > 0
UNION ALL
SELECT [target], loss_counts, loss_names
FROM ledger SEMI JOIN names USING (target_id) LEFT JOIN last USING (target_id)
WHERE losses > 0 AND (last.finished_at IS NULL OR recorded_at > last.finished_at)
ORDER BY ALL
"""
# The page shows only days. Dates with seconds would be a third of its size.
_DAY = "floor(epoch({}) / 86400)::INTEGER"
_LABELS = "to_json(list_sort([[one.key, one.value] FOR one IN map_entries(labels)]))::TEXT AS labels"
_COVERAGE = f"""
SELECT target, {_LABELS}, health, {_DAY.format("last_read")} AS read, {_DAY.format("failing_since")} AS failing,
       if(health IN ('failing', 'never_read'), last_error, NULL) AS error, commits, documents, losses
FROM chosen ORDER BY last_read NULLS FIRST, target, target_id
"""
# A finding without a preview, such as a key store, has the hash of its path, so it is never `shared`.
_FINDINGS = """
SELECT left(finding_id, 12) AS id, rule_id AS rule, description, level, status, preview, target, places,
       CASE WHEN on_branch THEN 'branch' WHEN NOT at_head THEN 'removed' ELSE state END AS state,
       {introduced} AS introduced, {decided_at} AS decided, {until} AS until, validation, unreachable,
       coalesce('It was marked as fixed by ' || decided_by || ', but ' || reopened || '.', reason) AS reason,
       if(reopened ISNULL, decided_by, NULL) AS decided_by,
       {verdict} AS verdict, floor(epoch(live_at) / 60)::BIGINT AS asked, live_reason AS unclear,
       array_to_string(live_facts, '; ') AS facts, said_by, role, strftime(expires, '%Y-%m-%dT%H:%M:%SZ') AS expires,
       array_to_string([one FOR one IN rule_ids IF one <> rule_id], ', ') AS other_rules,
       array_to_string([left(one, 12) FOR one IN finding_ids IF one <> finding_id], ' ') AS other_ids,
       {labels}, to_json(owners)::TEXT AS owners, shared, {ended} AS ended, {removed} AS removed,
       floor(days)::INTEGER AS days, floor((epoch(removed) - epoch(began)) / 86400)::INTEGER AS days_in_files
FROM dated LEFT JOIN (
  SELECT tenant, secret_hash, left(arg_min(finding_id, (first_seen, finding_id)), 12) AS shared
  FROM wanted WHERE preview <> '' GROUP BY ALL HAVING count(*) > 1
) USING (tenant, secret_hash) LEFT JOIN (
  SELECT tenant, secret_hash, rule_id AS said_by FROM live_secrets WHERE live <> 'unclear'
) USING (tenant, secret_hash) ORDER BY n
"""
_PLACES = """
CASE WHEN path = '' AND object_id <> '' THEN '<blob ' || left(object_id, 8) || '>' ELSE path END AS path,
line, "column", left(commit, 12) AS commit, author || CASE WHEN email = '' THEN '' ELSE ' <' || email || '>' END AS who,
{date} AS date, presence,
array_to_string(list_concat(
  container_path, list_filter([{location}], lambda one: one <> ''), decode_path,
  if(value_path IS NULL, [], ['the value is now in ' || value_path])
), ' > ') AS inside, {link} AS link, o.role, {name_hash} AS name, w.target, object_id
"""


@dataclass(frozen=True, slots=True)
class Overview:
    """The contents of a report. Small tables are lists of dictionaries."""

    totals: dict[str, Any]
    """Counts of findings by status and of open ones by level, and ages in days."""
    losses: list[dict[str, Any]]
    """Content that was not scanned, by kind: `count`, and the first examples as (target, text)."""
    scanned: dict[str, Any]
    """Totals of the targets: `documents`, `bytes`, the `last` time that one was read, and how many are `unread`."""
    coverage: Any
    """Arrow table of the targets. Those that were read longest ago come first."""
    findings: Any
    """Arrow table of all secrets, ordered by what to do first."""
    places: Any
    """Arrow table of their occurrences in the same order; a finding's column `places` says how many are its own."""
    verdicts: dict[str, int] = field(default_factory=dict)
    """Open findings by liveness, or `unasked`. Empty if no finding was verified."""


def overview(
    connection: duckdb.DuckDBPyConnection,
    wanted: Wanted,
    now: datetime,
    current_path: CurrentPath | None = None,
) -> Overview:
    """Return the overview of the targets, labels and owners that are wanted, without retracted findings.

    Raises the errors of `views.query`. Leaves temporary tables in the connection.
    """
    at = f"TIMESTAMPTZ '{now.isoformat()}'"
    choose(connection, replace(wanted, states=KNOWN_STATES), _WANTED.format(now=at), URGENT_FIRST)
    with Explained():
        _choose_targets(connection, wanted)
        connection.execute(_DATED.format(now=at))
        verdicts = {row["verdict"]: row["open"] for row in _rows(connection, _VERDICTS)}
        days_of = {name: _DAY.format(name) for name in ("introduced", "decided_at", "until", "ended", "removed")}
        return Overview(
            totals=_rows(connection, _TOTALS)[0],
            losses=_losses(_rows(connection, _LOSSES)),
            scanned=_rows(connection, _SCANNED)[0],
            coverage=connection.sql(_COVERAGE).to_arrow_table(),
            findings=connection.sql(_FINDINGS.format(verdict=VERDICT, labels=_LABELS, **days_of)).to_arrow_table(),
            places=_places(connection, current_path),
            verdicts=verdicts if verdicts.keys() - {"unasked"} else {},
        )


def _choose_targets(connection: duckdb.DuckDBPyConnection, wanted: Wanted) -> None:
    """Create the tables `chosen` and `names`. Targets have no owners, so an owner selects those of its secrets."""
    conditions, values = conditions_of(Wanted(targets=wanted.targets, labels=wanted.labels), "target_id")
    conditions.append("target_id IN (SELECT target_id FROM wanted)" if wanted.owners else "true")
    condition = " AND ".join(conditions)
    connection.execute(f"CREATE TEMP TABLE chosen AS FROM targets WHERE {condition} AND {NOT_MERGED_SQL}", values)
    connection.execute(_NAMES.format(condition=condition), values)


def _places(connection: duckdb.DuckDBPyConnection, current_path: CurrentPath | None) -> Any:
    import pyarrow as pa

    table = places_of(connection, _PLACES.format(**FACT_SQL, date=_DAY.format("try_cast(date AS TIMESTAMPTZ)")))
    if current_path is not None:
        columns = (table[name].to_pylist() for name in ("presence", "target", "path", "object_id"))
        places = list(zip(*columns, strict=True))
        moved = {place: current_path(*place[1:]) for place in sorted({x for x in places if x[0] == "present"})}
        paths = pa.array([moved.get(place, place[2]) for place in places], pa.string())
        table = table.set_column(table.column_names.index("path"), "path", paths)
    return table.drop_columns(["target", "object_id"])


def _rows(connection: duckdb.DuckDBPyConnection, sql: str) -> list[dict[str, Any]]:
    rows: list[dict[str, Any]] = connection.sql(sql).to_arrow_table().to_pylist()
    return rows


def _losses(rows: Iterable[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return losses by kind, most frequent first. A target is named if the row is about only one."""
    kinds: dict[str, dict[str, Any]] = {}
    for row in rows:
        for kind, count in json.loads(row["loss_counts"]).items():
            loss = kinds.setdefault(kind, {"kind": kind, "count": 0, "named": []})
            loss["count"] += count
        for name in row["loss_names"] or ():
            kind, _, text = name.partition(": ")
            kinds[kind]["named"].append((row["targets"][0] if len(row["targets"]) == 1 else "", text))
    return sorted(kinds.values(), key=lambda loss: (-loss["count"], loss["kind"]))
