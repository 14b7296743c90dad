"""The lake's SQL views, and queries on them: DuckDB reads the Parquet files that the Delta log lists, and nothing else.

The tables are handed over as Arrow datasets, so DuckDB itself needs no access to files, and has none: SQL can neither
read nor write a file, load an extension, or change a setting. Its own Delta extension would have to be fetched.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from types import MappingProxyType
from typing import TYPE_CHECKING, Any
from weakref import WeakSet

from gossip.connectors.lake.expressions import FACT_SQL, HAS_FORMAT_SQL, ROLE_SQL
from gossip.connectors.lake.location import Location
from gossip.connectors.lake.storage import LakeMissingError, classed, reason
from gossip.connectors.lake.table import LakeTable
from gossip.schemas.errors import GossipError, MisuseError, PermanentError, RetryableError
from gossip.schemas.finding import EXPIRES
from gossip.schemas.roles import ROLE_RANKS
from gossip.schemas.tables import LEDGER, LIVENESS, OCCURRENCES, RUNS, TRIAGE, arrow_schema
from gossip.schemas.triage import REOPENED, STILL_ACCEPTED

if TYPE_CHECKING:
    import duckdb

ROWS_PER_BATCH = 8192
SECRET_KEY = "tenant, target_id, secret_hash"  # noqa: S105 - names of columns
KEYS = MappingProxyType({"secrets": SECRET_KEY, "findings": "tenant, finding_id"})
"""The columns that identify a row of these views."""

_ROWS_OF = MappingProxyType(
    {
        LEDGER: "ledger_rows",
        OCCURRENCES: "occurrence_rows",
        RUNS: "run_rows",
        TRIAGE: "triage_rows",
        LIVENESS: "liveness_rows",
    }
)
_LOCK = (
    "SET TimeZone = 'UTC'",
    "SET temp_directory = ''",
    "SET python_enable_replacements = false",
    "SET autoinstall_known_extensions = false",
    "SET autoload_known_extensions = false",
    "SET allow_community_extensions = false",
    "SET enable_external_access = false",
    "SET lock_configuration = true",
)

# All rows of a target come through one shard, so (seq, ordinal) orders them. `moment` is both in one number.
_HISTORY_VIEW = "SELECT *, seq * 2147483648 + ordinal AS moment FROM occurrence_rows"

_RULE_EVENTS_VIEW = """
SELECT tenant, target_id, policy_hash, rule_fingerprint,
       arg_max(kind, moment) = 'retracted' AS gone, max(moment) AS moment
FROM history WHERE kind IN ('retracted', 'restored') GROUP BY ALL
"""
"""The last retraction or restoration of a rule's findings in a target under a policy."""

_PRESENCE_VIEW = """
SELECT tenant, occurrence_id, arg_max(kind, moment) AS presence, arg_max(commit, moment) AS presence_commit,
       max(moment) AS presence_moment, max(seen_at) AS presence_seen,
       nullif(arg_max(coalesce(path, ''), moment), '') AS value_path
FROM history WHERE kind IN ('present', 'absent') GROUP BY ALL
"""
"""The last known presence of each occurrence in its target's head."""

# Each row changes how many occurrences of its secret are in the head. Rows of one commit in one run apply together: an
# edit that moves a secret from one blob to another is no removal. Occurrences of all rules count, so that a secret does
# not come or go because rules change.
_HEADS_VIEW = """
WITH places AS (
  SELECT DISTINCT tenant, occurrence_id, secret_hash FROM occurrence_rows
  SEMI JOIN (FROM occurrence_rows WHERE kind IN ('present', 'absent')) USING (tenant, occurrence_id)
  WHERE kind = 'found'
), steps AS (
  SELECT tenant, target_id, secret_hash, run_id, commit, moment, seen_at,
         (kind = 'present')::INT - coalesce(lag((kind = 'present')::INT) OVER (
           PARTITION BY tenant, occurrence_id ORDER BY moment), 0) AS step
  FROM (SELECT * EXCLUDE (secret_hash) FROM history WHERE kind IN ('present', 'absent'))
  JOIN places USING (tenant, occurrence_id)
), commits AS (
  SELECT tenant, target_id, secret_hash, run_id, commit,
         max(moment) AS moment, max(seen_at) AS seen_at, sum(step) AS step
  FROM steps GROUP BY ALL
), totals AS (
  SELECT *, sum(step) OVER (PARTITION BY tenant, target_id, secret_hash ORDER BY moment) AS total FROM commits
), changes AS (
  SELECT *, lag(total) OVER (PARTITION BY tenant, target_id, secret_hash ORDER BY moment) AS before FROM totals
)
SELECT tenant, target_id, secret_hash, arg_max(total, moment) > 0 AS at_head,
       coalesce(bool_or(total > 0 AND before = 0), false) AS came_back,
       arg_max(commit, moment) FILTER (total = 0 AND (before > 0 OR before IS NULL)) AS removed_commit,
       arg_max(seen_at, moment) FILTER (total = 0 AND before > 0) AS removed_at
FROM changes GROUP BY ALL
"""
"""For each secret whose presence in a target is known: whether it is in the head, whether it came back, the commit that
last removed it, and when a scan saw that (null if it was gone before the first scan).
"""

_FOUND_VIEW = """
SELECT o.* EXCLUDE (kind), coalesce(r.gone AND o.moment < r.moment, false) AS retracted
FROM history o LEFT JOIN rule_events r USING (tenant, target_id, policy_hash, rule_fingerprint)
WHERE o.kind = 'found'
"""
"""Occurrences without their presence in the head, which would double the cost."""

_OCCURRENCES_VIEW = f"""
SELECT f.* EXCLUDE (moment, role), p.presence, p.presence_commit, {ROLE_SQL} AS role, p.value_path
FROM found f LEFT JOIN presence p USING (tenant, occurrence_id)
"""

_ROLES = str(sorted(ROLE_RANKS, key=lambda role: (ROLE_RANKS[role], not role)))
"""A SQL list of the roles, best first."""


def _grouped_view(key: str, merged: str, more: str = "") -> str:
    """Return SQL with one row per `key`. `merged` makes these rows from `grouped`, which has one per finding.

    Retracted occurrences count only if the row has no others. `more` are further columns, each with its comma.
    """
    # Lists take the place of DISTINCT aggregates, which DuckDB computes even for a query that does not use them.
    return f"""
WITH births AS (
  SELECT tenant, target_id, secret_hash, min(born) AS born FROM (
    SELECT * EXCLUDE (born), min(born) OVER (PARTITION BY tenant, first_id) AS born FROM (
      SELECT tenant, target_id, secret_hash, coalesce(former_id, finding_id) AS first_id, min(seen_at) AS born
      FROM occurrence_rows WHERE kind = 'found' GROUP BY ALL
    )
  ) GROUP BY ALL
), lives AS (
  SELECT {key}, max(seen_at) AS last_of_all, bool_and(retracted) AS gone,
         arg_max(rule_fingerprint, moment) AS mark, list_distinct(list(finding_id)) AS ids
  FROM found GROUP BY ALL
), valid AS (
  SELECT *, list_position({_ROLES}, role) AS role_rank,
         (coalesce(try_cast(date AS TIMESTAMPTZ), 'infinity'), seen_at, path, start) AS age
  FROM (
    SELECT * REPLACE ({ROLE_SQL} AS role) FROM found JOIN lives USING ({key}) JOIN births USING ({SECRET_KEY})
    WHERE NOT retracted OR (gone AND rule_fingerprint = mark)
  ) LEFT JOIN presence USING (tenant, occurrence_id)
), seen AS (
  SELECT tenant, finding_id, max(seen_at) AS seen FROM history WHERE kind = 'present' GROUP BY ALL
), grouped AS (
  SELECT {SECRET_KEY}, finding_id, any_value(ids) AS ids,
         arg_max(rule_id, moment) AS rule_id, arg_max(description, moment) AS description,
         max(confidence) AS confidence, arg_max(level, confidence) AS level,
         any_value(preview) AS preview, any_value(secret_bytes) AS secret_bytes,
         arg_max(target, moment) AS target, max(moment) AS last_moment,
         list_unique(list(occurrence_id))::BIGINT AS places, list(path) AS files,
         min(coalesce(try_cast(date AS TIMESTAMPTZ), born)) AS introduced,
         min(born) AS first_seen, max(greatest(last_of_all, seen)) AS last_seen, bool_and(retracted) AS retracted,
         bool_and(coalesce(unreachable, false)) AS unreachable,
         arg_min(struct_pack(commit, author, email, date, path, line, object_id), age) AS f, min(age) AS first_age,
         arg_max(validation, moment) AS validation, arg_max(rule_fingerprint, moment) AS rule_fingerprint,
         bool_or(presence = 'present') AS at_head, arg_max(presence_commit, presence_moment) AS left_by,
         max(presence_moment) AS left_moment,
         min(role_rank) AS best_ever, min(if(presence = 'present', role_rank, NULL)) AS best_today,
         arg_max(tags, moment) AS tags, max(try_cast(nullif({FACT_SQL[EXPIRES]}, '') AS TIMESTAMPTZ)) AS expires
  FROM valid LEFT JOIN seen USING (tenant, finding_id) GROUP BY ALL
)
SELECT tenant, finding_id, g.rule_id, description, confidence, level,
       CASE WHEN retracted THEN 'retracted' WHEN g.at_head IS NULL THEN 'open' WHEN NOT g.at_head THEN 'removed'
            WHEN h.came_back THEN 'reappeared' ELSE 'present' END AS state,
       coalesce(t.holds, 'open') AS status, t.reason, t.until, t.author AS decided_by, t.decided_at,
       g.at_head, places, list_unique(files)::BIGINT AS paths, introduced, first_seen, last_seen,
       f.commit AS first_commit, f.author AS first_author, f.email AS first_email, f.date AS first_date,
       f.path AS first_path, f.line AS first_line, f.object_id AS first_object_id,
       CASE WHEN NOT g.at_head THEN if(h.at_head, left_by, h.removed_commit) END AS removed_commit,
       CASE WHEN NOT g.at_head AND NOT h.at_head THEN h.removed_at END AS removed_at,
       secret_hash, preview, secret_bytes, validation, unreachable, target, target_id, rule_fingerprint,
       v.live, v.live_at, v.live_reason, v.live_facts, {_ROLES}[coalesce(best_today, best_ever)] AS role, {more}
       t.reopened, t.reopened_at
FROM ({merged}) g LEFT JOIN heads h USING ({SECRET_KEY})
LEFT JOIN triage t USING (tenant, finding_id) LEFT JOIN live_secrets v USING (tenant, secret_hash)
"""


_WITH_STATE_OF_VALUE = f"""
SELECT * REPLACE (bool_or(at_head) OVER same AS at_head, arg_max(left_by, left_moment) OVER same AS left_by)
FROM grouped WINDOW same AS (PARTITION BY {SECRET_KEY}, retracted)
"""
"""Gives each finding the state of its secret. A retracted finding stays retracted."""

_OF_BEST_RULE = ("finding_id", "rule_id", "description", "preview", "validation", "rule_fingerprint", "tags")
_BY_VALUE = f"""
SELECT {SECRET_KEY}, {", ".join(f"arg_min_null({name}, precedence) AS {name}" for name in _OF_BEST_RULE)},
       max(confidence) AS confidence, arg_max(level, confidence) AS level, any_value(secret_bytes) AS secret_bytes,
       arg_max(target, last_moment) AS target, sum(places)::BIGINT AS places,
       flatten(list(files)) AS files, min(introduced) AS introduced, min(first_seen) AS first_seen,
       max(last_seen) AS last_seen, bool_and(retracted) AS retracted, bool_and(unreachable) AS unreachable,
       arg_min(f, first_age) AS f, bool_or(at_head) AS at_head, arg_max(left_by, left_moment) AS left_by,
       min(best_ever) AS best_ever, min(best_today) AS best_today, max(expires) AS expires,
       list_sort(any_value(ids)) AS finding_ids, list_sort(list(rule_id)) AS rule_ids
FROM (
  SELECT *, create_sort_key(
    (NOT {HAS_FORMAT_SQL}, list_contains(tags, 'generic'), -confidence, introduced, finding_id), 'ASC NULLS LAST'
  ) AS precedence
  FROM grouped
) GROUP BY {SECRET_KEY}
"""
"""Merges the findings of each secret. The one with the lowest `precedence` gives the secret its rule and its id."""

_LEDGER_VIEW = """
SELECT * EXCLUDE (rank, code, detail), code, detail FROM (
  SELECT *, CASE status WHEN 'failed_retryable' THEN 1 WHEN 'failed_permanent' THEN 2 WHEN 'skipped' THEN 3
                        WHEN 'scanned_clean' THEN 10 ELSE 11 END AS rank
  FROM ledger_rows
  QUALIFY row_number() OVER (PARTITION BY tenant, policy_hash, unit_id ORDER BY rank DESC, attempts DESC, seq DESC) = 1
)
"""
"""One row per unit and policy: the latest of those with the highest status."""

FORMS = """
SELECT DISTINCT l.tenant, l.target_id, l.secret_hash, o.secret_hash AS form FROM (
  SELECT DISTINCT tenant, target_id, secret_hash, coalesce(former_id, finding_id) AS first_id FROM occurrence_rows
  SEMI JOIN {secrets} USING (tenant, target_id, secret_hash) WHERE kind = 'found'
) l JOIN (
  SELECT tenant, coalesce(former_id, finding_id) AS first_id, secret_hash FROM occurrence_rows WHERE kind = 'found'
) o USING (tenant, first_id)
"""
"""For each of `secrets`, the hashes of all its forms: a changed rule may match more or less of the same text."""

_TRIAGE_VIEW = f"""
WITH judged AS (
  SELECT DISTINCT t.*, o.target_id, o.secret_hash
  FROM triage_rows t LEFT JOIN (
    SELECT tenant, finding_id AS name, target_id, secret_hash FROM occurrence_rows
    WHERE kind = 'found' AND finding_id IN (SELECT finding_id FROM triage_rows)
    UNION ALL
    SELECT tenant, former_id, target_id, secret_hash FROM occurrence_rows
    WHERE kind = 'found' AND former_id IN (SELECT finding_id FROM triage_rows)
  ) o ON o.tenant = t.tenant AND o.name = t.finding_id
), forms AS ({FORMS.format(secrets="judged")}), last AS (
  SELECT j.* REPLACE (f.form AS secret_hash)
  FROM judged j LEFT JOIN forms f USING (tenant, target_id, secret_hash)
  QUALIFY row_number() OVER (PARTITION BY tenant, target_id, coalesce(form, finding_id) ORDER BY seq DESC) = 1
), findings AS (
  SELECT DISTINCT tenant, target_id, secret_hash, finding_id FROM occurrence_rows
  SEMI JOIN last USING (tenant, target_id, secret_hash) WHERE kind = 'found'
), disproofs AS (
  SELECT tenant, f.target_id, f.secret_hash, seen_at AS since, {FACT_SQL[REOPENED]} AS why
  FROM findings f JOIN occurrence_rows USING (tenant, finding_id) WHERE kind IN ('present', 'absent') AND len(facts) > 0
  UNION ALL
  SELECT tenant, target_id, secret_hash, asked_at, '{STILL_ACCEPTED}'
  FROM findings JOIN liveness_rows USING (tenant, secret_hash) WHERE status IN ('live', 'limited')
), again AS (
  SELECT tenant, target_id, secret_hash, arg_min(why, since) AS reopened, min(since) AS reopened_at
  FROM last JOIN disproofs USING (tenant, target_id, secret_hash)
  WHERE status = 'fixed' AND since > decided_at AND why <> '' GROUP BY ALL
)
SELECT tenant, coalesce(f.finding_id, l.finding_id) AS finding_id,
       l.* EXCLUDE (tenant, finding_id),
       coalesce(status = 'accepted' AND until <= now(), false) AS expired,
       CASE WHEN (status = 'accepted' AND until <= now()) OR reopened NOTNULL THEN 'open' ELSE status END AS holds,
       reopened, reopened_at
FROM last l LEFT JOIN findings f USING (tenant, target_id, secret_hash)
LEFT JOIN again USING (tenant, target_id, secret_hash)
"""
"""Each finding with the last triage decision on its secret in its target, whichever rule's finding that was made on.
`holds` is the status in effect now, since an acceptance may have expired, and `fixed` may have turned out false.
"""

_LIVE_SECRETS_VIEW = """
SELECT tenant, secret_hash, said.status AS live, said.asked_at AS live_at, last.reason AS live_reason,
       coalesce(said.facts, []) AS live_facts, said.rule_id, said.endpoint, last.asked_at, last.due_at
FROM (
  SELECT tenant, secret_hash, arg_max(r, (r.status <> 'unclear', r.recency)) AS said, arg_max(r, r.recency) AS last
  FROM (
    SELECT tenant, secret_hash, status, reason, facts, rule_id, endpoint, asked_at, due_at,
           (seq, asked_at, list_position(['unclear', 'revoked', 'limited', 'live'], status)) AS recency
    FROM liveness_rows WHERE status IN ('live', 'limited', 'revoked', 'unclear')
    QUALIFY check_digest = arg_max(check_digest, recency) OVER (PARTITION BY tenant, secret_hash)
  ) r GROUP BY ALL
)
"""
"""One row per verified secret: its last result, which a later `unclear` does not replace, and the reason if the last
verification was unclear. Results of another definition of the check are ignored. Within one commit the latest request
wins, and at a tie the most alarming result.
"""

VIEWS = (
    ("history", _HISTORY_VIEW),
    ("rule_events", _RULE_EVENTS_VIEW),
    ("presence", _PRESENCE_VIEW),
    ("heads", _HEADS_VIEW),
    ("found", _FOUND_VIEW),
    ("occurrences", _OCCURRENCES_VIEW),
    ("triage", _TRIAGE_VIEW),
    ("liveness", "SELECT * FROM liveness_rows"),
    ("live_secrets", _LIVE_SECRETS_VIEW),
    ("findings", _grouped_view(KEYS["findings"], _WITH_STATE_OF_VALUE) + "ORDER BY first_seen, rule_id, finding_id"),
    ("secrets", _grouped_view(SECRET_KEY, _BY_VALUE, "finding_ids, rule_ids, tags, expires,")),
    ("ledger", _LEDGER_VIEW),
    ("runs", "SELECT * FROM run_rows"),
)
"""Name and SQL of every view, each after those that it uses."""


_CONNECTIONS: WeakSet[duckdb.DuckDBPyConnection] = WeakSet()


@dataclass
class Answer:
    """The result of a query. It is streamed, and can be read once, by `rows` or by `arrow`."""

    columns: tuple[str, ...]
    _relation: duckdb.DuckDBPyRelation
    _connection: duckdb.DuckDBPyConnection

    def rows(self) -> Iterator[tuple[Any, ...]]:
        """Rows as Python values. Raises `GossipError`."""
        # By way of Arrow: DuckDB's own rows need one more package for times with a zone.
        for batch in self.arrow():
            yield from zip(*(column.to_pylist() for column in batch.columns), strict=True)

    def arrow(self) -> Iterator[Any]:
        """Rows as `pyarrow.RecordBatch`es; at least one, so that its schema is known. Raises `GossipError`."""
        import pyarrow as pa

        reader: Any = None
        with Explained():
            reader = self._relation.to_arrow_reader(ROWS_PER_BATCH)
        empty = True
        while True:
            with Explained():
                batch = next(reader, None)
            if batch is None:
                break
            empty = False
            yield batch
        if empty:
            yield pa.RecordBatch.from_pylist([], reader.schema)

    def close(self) -> None:
        """Close the connection."""
        self._connection.close()


def query(place: Location, sql: str, parameters: Mapping[str, Any] | None = None) -> Answer:
    """Run one SELECT over the views of `VIEWS`; `$name` in it stands for a parameter.

    Reads the tables as they are now, whatever is committed or compacted meanwhile. Raises MisuseError for SQL that is
    wrong or does anything but read, and LakeMissingError.
    """
    connection = connect(place)
    try:
        with Explained():
            _only_reads(connection, sql)
            relation = connection.sql(sql, params=dict(parameters) if parameters else None)
            columns = tuple(relation.columns)
    except BaseException:
        connection.close()
        raise
    return Answer(columns, relation, connection)


def connect(place: Location) -> duckdb.DuckDBPyConnection:
    """A DuckDB connection with the lake's views, cut off from files, network and settings."""
    return connect_rows({name: table.dataset() for name, table in open_tables(place).items()})


def state_of(place: Location) -> str:
    """Return a version string of the lake: each table's last commit, and the date, because acceptances expire."""
    tables = (f"{name[:2]}{table.delta.version()}" for name, table in sorted(open_tables(place).items()))
    return "-".join((*tables, f"{datetime.now(UTC):%Y%m%d}"))


def connect_rows(tables: Mapping[str, Any]) -> duckdb.DuckDBPyConnection:
    """Like `connect`, over Arrow tables or datasets by table name. A missing table has no rows."""
    import duckdb

    connection = duckdb.connect(":memory:")
    _CONNECTIONS.add(connection)
    try:
        for name, alias in _ROWS_OF.items():
            table = tables.get(name)
            connection.register(alias, arrow_schema(name).empty_table() if table is None else table)
        # Bound when they are used: to bind all of them takes longer than most queries.
        for view, text in VIEWS:
            connection.execute(f"CREATE VIEW {view} WITH (DEFER_BINDING) AS {text}")
        for setting in _LOCK:
            connection.execute(setting)
    except BaseException:
        connection.close()
        raise
    return connection


def interrupt_queries() -> None:
    """End the queries that run in this process. It may be called from any thread."""
    import duckdb

    for connection in list(_CONNECTIONS):
        with suppress(duckdb.Error):  # it is closed
            connection.interrupt()


def open_tables(place: Location) -> dict[str, LakeTable]:
    """Open the tables that exist: `runs` is missing until a scan ends, and `triage` until the first decision.

    The ledger is opened first, so that every unit in it has its occurrences.
    """
    found: dict[str, LakeTable] = {}
    missing: LakeMissingError | None = None
    for name in _ROWS_OF:
        try:
            found[name] = LakeTable.open(place, name)
        except LakeMissingError as err:
            missing = missing or err
    if not found and missing is not None:
        raise LakeMissingError(
            f"{place.shown}: no lake (database of findings) there; `gossip scan --state DIR` creates one"
        ) from missing
    return found


def _only_reads(connection: duckdb.DuckDBPyConnection, sql: str) -> None:
    import duckdb

    statements = connection.extract_statements(sql)
    if len(statements) != 1:
        raise MisuseError(f"the query has {len(statements)} statements; give one SELECT")
    if statements[0].type not in {duckdb.StatementType.SELECT, duckdb.StatementType.EXPLAIN}:
        raise MisuseError(f"the query is {statements[0].type.name}; the lake can only be read: give a SELECT")


class Explained:
    """A context manager that converts DuckDB's errors to a `GossipError`."""

    def __enter__(self) -> None:
        """Nothing to begin."""

    def __exit__(self, kind: object, err: BaseException | None, trace: object) -> None:
        """Raise the error that users see."""
        import duckdb
        import pyarrow as pa

        if isinstance(err, RuntimeError) and str(err) == "Query interrupted":
            interrupt_queries()  # after a signal DuckDB's threads go on, and closing the connection waits for them
        if isinstance(err, (duckdb.Error, OSError, pa.ArrowException)) and not isinstance(err, BrokenPipeError):
            raise _explained(err) from err


def _explained(err: BaseException) -> GossipError:
    import duckdb

    why = reason(err)
    if "FileNotFoundError" in why or "No such file" in why:
        return PermanentError("a file of the lake is gone: it was vacuumed while the query ran, or by hand; try again")
    if "failed: IOError: " in why:  # DuckDB blames its input for a store that fails under pyarrow
        cause = str(err).partition("IOError: ")[2].partition(". Detail: Python exception")[0]
        return classed(OSError(cause), "read it", "the lake")
    if isinstance(err, (duckdb.OutOfMemoryException, duckdb.InterruptException)):
        return RetryableError(f"the query did not end: {why}; ask for fewer rows")
    if isinstance(err, duckdb.PermissionException):
        return MisuseError(f"the query may only read the lake: {why}")
    if isinstance(err, duckdb.Error):
        return MisuseError(
            f"the query cannot be run: {why} (views: secrets, findings, occurrences, ledger, runs, triage, liveness; "
            "`DESCRIBE findings` lists columns)"
        )
    return RetryableError(f"the lake cannot be read: {why}; try again")
