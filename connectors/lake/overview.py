"""Computes the contents of a report: totals, top rules and targets, trends, losses, and every secret.

All numbers come from SQL over the views. The selected secrets are computed once, into the table `wanted`.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Any

from gossip.connectors.lake.connection import Explained
from gossip.connectors.lake.expressions import FACT_SQL
from gossip.connectors.lake.filters import VERDICT, Wanted
from gossip.connectors.lake.found import AT_HEAD, URGENT_FIRST, choose, places_of
from gossip.schemas.triage import KNOWN_STATES

if TYPE_CHECKING:
    import duckdb

CurrentPath = Callable[[str, str, str], str]
"""Returns the current path of a file, given its target, its first path and its blob."""

RANKED_MAX = 10
"""Most rules and targets that are listed by name; the others are added up."""
_EARLIEST = datetime(1990, 1, 1, tzinfo=UTC)
"""Commits may claim any date. Older ones are clamped to this, so that one of them does not flatten a chart."""
_PERIODS = (("day", 45), ("week", 45 * 7), ("month", 4 * 366), ("quarter", 12 * 366), ("year", 0))
"""The periods of a chart, each with the longest span in days that it is used for."""
EXPOSURES = (
    (1, "1 day"), (7, "1 week"), (30, "1 month"), (91, "3 months"), (365, "1 year"), (1826, "5 years"), (0, "longer")
)  # fmt: skip
"""Buckets of exposure: exclusive upper bound in days, and label."""

_OPEN = "count(*) FILTER (status = 'open'"
_TOTALS = f"""
SELECT count(*) AS findings, {_OPEN}) AS open,
       {_OPEN} AND level = 'high') AS high, {_OPEN} AND level = 'medium') AS medium, {_OPEN} AND level = 'low') AS low,
       {_OPEN} AND at_head) AS at_head, {_OPEN} AND at_head IS NULL) AS head_unknown,
       {_OPEN} AND NOT at_head AND unreachable) AS unreachable,
       count(*) FILTER (status = 'accepted') AS accepted, count(*) FILTER (status = 'fixed') AS fixed,
       count(*) FILTER (status = 'false') AS false, coalesce(sum(places), 0)::BIGINT AS places,
       count(*) FILTER (first_date <> '') AS dated,
       median(days) FILTER (status = 'open') AS days_open, max(days) FILTER (status = 'open') AS days_open_most,
       median(days) FILTER (status = 'fixed') AS days_fixed
FROM wanted
"""
_VERDICTS = f"SELECT {VERDICT} AS verdict, {_OPEN}) AS open FROM wanted GROUP BY verdict"
_RANKED = """
SELECT {name} AS name, count(*) AS open, count(*) FILTER (level = 'high') AS high,
       count(*) FILTER (level = 'medium') AS medium, count(*) FILTER (level = 'low') AS low
FROM wanted WHERE status = 'open' GROUP BY name ORDER BY open DESC, name
"""
_OVER_TIME = """
WITH events AS (
  SELECT date_trunc('{period}', began) AS period, 1 AS introduced, 0 AS removed, 0 AS closed FROM wanted
  UNION ALL SELECT date_trunc('{period}', removed_at), 0, 1, 0 FROM wanted WHERE removed_at IS NOT NULL
  UNION ALL SELECT date_trunc('{period}', ended), 0, 0, 1 FROM wanted WHERE ended IS NOT NULL
), periods AS (
  SELECT unnest(generate_series(date_trunc('{period}', min(began)), {now}, INTERVAL 1 {period})) AS period FROM wanted
)
SELECT strftime(period, '%Y-%m-%d') AS period, coalesce(sum(introduced), 0)::BIGINT AS introduced,
       coalesce(sum(removed), 0)::BIGINT AS removed,
       (sum(coalesce(sum(introduced - closed), 0)) OVER (ORDER BY period))::BIGINT AS open
FROM periods LEFT JOIN events USING (period) GROUP BY period ORDER BY period
"""
_SCANNED = """
SELECT coalesce(sum(documents), 0)::BIGINT AS documents, coalesce(sum(bytes), 0)::BIGINT AS bytes,
       max(recorded_at) AS last
FROM ledger SEMI JOIN chosen USING (target)
"""
_TARGETS = """
SELECT DISTINCT target FROM (SELECT target FROM ledger UNION ALL SELECT unnest(targets) FROM runs)
"""
# A run lists everything known to be unread in its targets, however long ago that was noticed. Losses after a target's
# last run, as in a watch, are in the ledger.
_LOSSES = """
WITH last AS (
  SELECT target, max(finished_at) AS finished_at, arg_max(run_id, finished_at) AS run_id
  FROM (SELECT unnest(targets) AS target, finished_at, run_id FROM runs) SEMI JOIN chosen USING (target) GROUP BY target
)
SELECT targets, loss_counts, loss_names FROM runs SEMI JOIN last USING (run_id) WHERE losses > 0
UNION ALL
SELECT [target], loss_counts, loss_names FROM ledger SEMI JOIN chosen USING (target) LEFT JOIN last USING (target)
WHERE losses > 0 AND (last.finished_at IS NULL OR recorded_at > last.finished_at)
ORDER BY ALL
"""
# The page shows only days. Dates with seconds would be a third of its size.
_DAY = "floor(epoch({}) / 86400)::INTEGER"
_FINDINGS = """
SELECT left(finding_id, 12) AS id, rule_id AS rule, description, level, status, preview, target, places,
       CASE WHEN NOT at_head THEN 'removed' ELSE state END AS state,
       {introduced} AS introduced, {decided_at} AS decided, {until} AS until, validation, unreachable,
       coalesce('It was marked as fixed by ' || decided_by || ', but ' || reopened || '.', reason) AS reason,
       if(reopened ISNULL, decided_by, NULL) AS decided_by,
       {verdict} AS verdict, floor(epoch(live_at) / 60)::BIGINT AS asked, live_reason AS unclear,
       array_to_string(live_facts, '; ') AS facts, said_by, role, strftime(expires, '%Y-%m-%dT%H:%M:%SZ') AS expires,
       array_to_string([one FOR one IN rule_ids IF one <> rule_id], ', ') AS other_rules,
       array_to_string([left(one, 12) FOR one IN finding_ids IF one <> finding_id], ' ') AS other_ids
FROM wanted LEFT JOIN (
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
), ' > ') AS inside, {link} AS link, o.role, {name_hash} AS name, o.target, object_id
"""


@dataclass(frozen=True, slots=True)
class Overview:
    """The contents of a report. Small tables are lists of dictionaries."""

    totals: dict[str, Any]
    """Counts of findings by status and of open ones by level, and ages in days."""
    rules: list[dict[str, Any]]
    """Open findings by rule and level, most first."""
    targets: list[dict[str, Any]]
    """The same by target."""
    period: str
    """The period of one row of `over_time`: `day`, `week`, `month`, `quarter` or `year`."""
    over_time: list[dict[str, Any]]
    """Findings per period: introduced, seen to leave the head, and open at its end."""
    exposure: list[dict[str, Any]]
    """Counts of open and of fixed findings by how long they were exposed."""
    losses: list[dict[str, Any]]
    """Content that was not scanned, by kind: `count`, and the first examples as (target, text)."""
    scanned: dict[str, Any]
    findings: Any
    """Arrow table of all secrets, ordered by what to do first."""
    places: Any
    """Arrow table of their occurrences in the same order; a finding's column `places` says how many are its own."""
    verdicts: dict[str, int] = field(default_factory=dict)
    """Open findings by liveness, or `unasked`. Empty if no finding was verified."""


def overview(
    connection: duckdb.DuckDBPyConnection,
    targets: tuple[str, ...],
    now: datetime,
    current_path: CurrentPath | None = None,
) -> Overview:
    """Return the overview of these targets (names or globs; empty: all), without retracted findings.

    Raises the errors of `views.query`. Leaves temporary tables in the connection.
    """
    at = f"TIMESTAMPTZ '{now.isoformat()}'"
    began = f"greatest(least(introduced, {at}), TIMESTAMPTZ '{_EARLIEST.isoformat()}')"
    ended = f"CASE WHEN status <> 'open' THEN greatest(decided_at, {began}) END"
    days = f"(epoch(coalesce({ended}, {at})) - epoch({began})) / 86400"
    choose(
        connection,
        Wanted(targets=targets, states=KNOWN_STATES),
        f"* REPLACE ({AT_HEAD} AS at_head), {began} AS began, {ended} AS ended, {days} AS days",
        URGENT_FIRST,
    )
    with Explained():
        condition = " OR ".join(["target = ? OR target GLOB ?"] * len(targets)) or "true"
        names = [name for name in targets for _ in range(2)]
        connection.execute(f"CREATE TEMP TABLE chosen AS FROM ({_TARGETS}) WHERE {condition}", names)
        totals = _rows(connection, _TOTALS)[0]
        period, over_time = _over_time(connection, at, now)
        verdicts = {row["verdict"]: row["open"] for row in _rows(connection, _VERDICTS)}
        days_of = {name: _DAY.format(name) for name in ("introduced", "decided_at", "until")}
        return Overview(
            totals=totals,
            rules=_rows(connection, _RANKED.format(name="rule_id")),
            targets=_rows(connection, _RANKED.format(name="target")),
            period=period,
            over_time=over_time,
            exposure=_exposure(connection),
            losses=_losses(_rows(connection, _LOSSES)),
            scanned=_rows(connection, _SCANNED)[0],
            findings=connection.sql(_FINDINGS.format(verdict=VERDICT, **days_of)).to_arrow_table(),
            places=_places(connection, current_path),
            verdicts=verdicts if verdicts.keys() - {"unasked"} else {},
        )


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


def _over_time(connection: duckdb.DuckDBPyConnection, at: str, now: datetime) -> tuple[str, list[dict[str, Any]]]:
    first = connection.sql("SELECT min(began) AS first FROM wanted").to_arrow_table().column(0)[0].as_py()
    if first is None:
        return _PERIODS[0][0], []
    span = now - first
    period = next(name for name, days in _PERIODS if span <= timedelta(days=days) or not days)
    return period, _rows(connection, _OVER_TIME.format(period=period, now=at))


def _exposure(connection: duckdb.DuckDBPyConnection) -> list[dict[str, Any]]:
    cases = " ".join(f"WHEN days < {days} THEN {n}" for n, (days, _) in enumerate(EXPOSURES) if days)
    found = _rows(
        connection,
        f"SELECT CASE {cases} ELSE {len(EXPOSURES) - 1} END AS length, {_OPEN}) AS open, "
        "count(*) FILTER (status = 'fixed') AS fixed FROM wanted GROUP BY length",
    )
    by_number = {row["length"]: row for row in found}
    none = {"open": 0, "fixed": 0}
    return [
        {"under": name, **{key: by_number.get(n, none)[key] for key in none}} for n, (_, name) in enumerate(EXPOSURES)
    ]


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
