"""Lists the secrets of a lake that match a filter: one row per value in a target, with all its occurrences.

There are two steps, both in DuckDB. The first computes what filters and sorting need for every secret, and numbers
those that match. The second computes the rest for the rows that are shown. So the first page of a large lake is as fast
as its narrowest columns, and Python filters no rows.
"""

from __future__ import annotations

import json
import shlex
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import closing
from itertools import groupby
from operator import itemgetter
from typing import TYPE_CHECKING, Any, NamedTuple, Self

from gossip.connectors.lake.connection import Explained
from gossip.connectors.lake.expressions import FACT_SQL, HAS_FORMAT_SQL, rank_sql
from gossip.connectors.lake.filters import Wanted, matching_rows
from gossip.connectors.lake.sql.decisions import FORMS
from gossip.connectors.lake.sql.findings import SECRET_KEY
from gossip.connectors.lake.views import ROWS_PER_BATCH, connect, query
from gossip.schemas.errors import MisuseError
from gossip.schemas.finding import SecretKey
from gossip.schemas.live import RANKS
from gossip.schemas.roles import ROLE_RANKS
from gossip.schemas.rows import encodable
from gossip.schemas.tables import FINDINGS, SECRETS

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location

ID_CHARS = 64
ID_CHARS_MIN = 8
"""Shortest prefix of an id that may name a finding, if it is unique."""
_ROWS_MAX = 1 << 40
_LISTED_MAX = 1000
"""Up to this many secrets are passed by hash to the second step, which then reads only their rows."""

_COLUMNS = """
finding_id rule_id description level confidence status reason until decided_by decided_at state introduced first_seen
last_seen removed_commit target secret_hash preview secret_bytes validation unreachable rule_fingerprint places paths
target_id role finding_ids rule_ids tags reopened reopened_at occurrences
"""
_PLACE_FIELDS = """
occurrence_id path line column end_line end_column commit author email date object_id presence presence_commit
unreachable decode_path container_path location start end expires link role name_hash rule_id value_path
"""
COLUMNS = tuple(_COLUMNS.split())
"""Columns of a row, before those of `Liveness`. `occurrences` is a list of structs of PLACE_FIELDS, oldest first."""
PLACE_FIELDS = tuple(_PLACE_FIELDS.split())
_TIMES = frozenset({"until", "decided_at", "reopened_at", "introduced", "first_seen", "last_seen"})
_ORDER = "introduced, rule_id, finding_id"
AT_HEAD = "coalesce(at_head, CASE WHEN regexp_full_match(first_path, '<(commit|tag) .*>') THEN false END)"
"""SQL for whether a secret is in the files. The lake does not record that of one which only messages hold."""
_EXPIRED = "coalesce(expires <= now(), false)"
URGENT_FIRST = f"""
{rank_sql("coalesce(live, '')", RANKS)}, level = 'low', NOT {HAS_FORMAT_SQL} OR {_EXPIRED},
{AT_HEAD} IS false, {AT_HEAD} IS false AND unreachable, {rank_sql("role", ROLE_RANKS)}, {_EXPIRED}, level <> 'high',
introduced DESC, first_path, first_line, finding_id
"""
"""SQL that orders the view `secrets` by what to do first, as `urgency` orders the rows of a scan."""
# Built as text: a MAP would refuse a duplicate name, and with it the whole list.
_FACTS = """
('{' || coalesce(array_to_string(list_transform(live_facts, lambda fact:
  to_json(split_part(fact, '=', 1)) || ':' || to_json(substr(fact, strpos(fact, '=') + 1))), ','), '') || '}')::JSON
"""

_COUNTS = "SELECT level, live, count(*) {} GROUP BY ALL"
_SHOWN = f"SELECT {{columns}} FROM (FROM secrets {{of}}) JOIN wanted USING ({SECRET_KEY}) ORDER BY n"
_SUMMARY = """
to_json(struct_pack(
  finding_id, rule_id, description, level, confidence, status, state, at_head, reopened, target, target_id, secret_hash,
  preview, validation, unreachable, tags, live, first_author, first_date, first_object_id, current_paths,
  labels, owners, removed_date := strftime(removed_date, '%Y-%m-%dT%H:%M:%SZ'),
  main_places := main_places::JSON, expires := strftime(expires, '%Y-%m-%dT%H:%M:%SZ')
))
"""

_FIRST = """
SELECT tenant, occurrence_id, retracted, min(moment) AS moment FROM found {of} GROUP BY ALL
"""
"""Picks the first row of an occurrence that was found under several policies. Few columns, to be cheap."""

_ONCE = "SELECT count(*) = count(DISTINCT occurrence_id) FROM occurrence_rows WHERE kind = 'found'"
"""True if no occurrence has several rows, as in most lakes; `_FIRST` is then skipped."""

_PLACES = """
SELECT n, {columns} FROM occurrences o JOIN wanted w USING (tenant, target_id, secret_hash) {first}
WHERE (NOT o.retracted OR (w.gone AND o.rule_fingerprint = w.mark)) {also}
ORDER BY n, coalesce(try_cast(date AS TIMESTAMPTZ), seen_at), path, start, occurrence_id
"""

_NAMED = """
SELECT tenant, name, arg_min(finding_id, (name <> finding_id, seen_at)) FROM (
  SELECT tenant, finding_id AS name, finding_id, seen_at FROM occurrence_rows
  WHERE kind = 'found' AND finding_id BETWEEN $1 AND $2
  UNION ALL
  SELECT tenant, former_id, finding_id, seen_at FROM occurrence_rows
  WHERE kind = 'found' AND former_id BETWEEN $1 AND $2
) GROUP BY tenant, name ORDER BY ALL LIMIT 2
"""
"""Findings by a prefix of their current or former id."""

_REMAINING = """
SELECT c.finding_id FROM (FROM occurrence_rows WHERE kind = 'found' AND finding_id = $1 LIMIT 1) own
SEMI JOIN target_change_rows d USING (tenant, target_id, secret_hash)
JOIN target_change_rows m USING (tenant, target_id)
JOIN occurrence_rows c ON c.tenant = own.tenant AND c.target_id = m.merged_into AND c.secret_hash = own.secret_hash
ORDER BY m.seq DESC, c.rule_id <> own.rule_id, c.finding_id LIMIT 1
"""
"""The finding that has replaced a duplicate in a merged target."""

_ALSO = f"""
WITH forms AS ({FORMS.format(secrets="(FROM occurrence_rows WHERE finding_id = $1)")})
SELECT finding_id, rule_id, status, state FROM findings
SEMI JOIN (SELECT tenant, target_id, form AS secret_hash FROM forms) USING (tenant, target_id, secret_hash)
WHERE finding_id <> $1 AND (state <> 'retracted' OR finding_id = $2) ORDER BY first_seen, rule_id, finding_id
"""

_SECRETS = """
SELECT DISTINCT secret_hash, preview FROM occurrence_rows WHERE kind = 'found'
AND target_id IN (SELECT target_id FROM occurrence_rows WHERE target IN (SELECT unnest($names)))
"""
_SECRETS_BY_ID = "SELECT DISTINCT secret_hash, preview FROM secrets WHERE target_id IN (SELECT unnest($1))"


class Findings:
    """The secrets that match a filter; they can be read once. Close it, or use it as a context manager."""

    def __init__(
        self, place: Location, wanted: Wanted, limit: int | None = None, *, urgent_first: bool = False
    ) -> None:
        """Select the rows: oldest first, or by what to do first. Raises as `views.query` does."""
        from gossip.connectors.lake.reader import LakeReader

        self._reader = LakeReader(place)
        self._connection = self._reader.connection
        try:
            self._reader.provide(wanted.views)
            matching, values = matching_rows(wanted)
            with Explained():
                self._counts = self._connection.execute(_COUNTS.format(matching), values).fetchall()
            order = URGENT_FIRST if urgent_first else _ORDER
            choose(self._connection, wanted, f"{SECRET_KEY}, finding_id AS id", order, limit=limit)
        except BaseException:
            self._connection.close()
            raise
        self.total: int = sum(count for _, _, count in self._counts)
        self.shown = self.total if limit is None else min(limit, self.total)
        """The number of rows that will be returned."""

    def __enter__(self) -> Self:
        """Return this object."""
        return self

    def __exit__(self, *_error: object) -> None:
        """Close the connection."""
        self.close()

    def close(self) -> None:
        """Close the connection."""
        self._connection.close()

    def json(self) -> Iterator[str]:
        """Rows as JSON objects in one line each, led by `"type":"secret"`; times in ISO 8601, UTC."""
        if not self.shown:
            return
        self._reader.provide(["occurrences"])
        of, also, values = self._among()
        places = self._placed(of, also, values)
        own = (name for name in COLUMNS if name != "occurrences")
        row = _object(("type", "'secret'"), *((name, _iso(name) if name in _TIMES else f'"{name}"') for name in own))
        last = _object(
            ("live", "live"),
            ("live_at", _iso("live_at")),
            ("live_reason", "live_reason"),
            ("live_facts", _FACTS),
            ("removed_date", _iso("removed_date")),
            ("labels", "labels"),
            ("owners", "owners"),
        )
        with Explained():
            reader = self._connection.sql(
                _SHOWN.format(columns=f"n, {row}, {last}", of=of),
                params=values or None,
            ).to_arrow_reader(ROWS_PER_BATCH)
        for number, text, said in _values(reader):
            found, texts = next(places)
            assert found == number, "every secret has a place"
            yield f'{text[:-1]},"occurrences":[{",".join(texts)}],{said[1:]}'

    def rows(self) -> Iterator[dict[str, Any]]:
        """The rows of `json` as Python values."""
        return map(json.loads, self.json())

    def summaries(self) -> Iterator[dict[str, Any]]:
        """Yield the columns that a list shows. It has the `main_places` of a secret, and not all its occurrences."""
        if self.shown:
            of, _, values = self._among()
            with Explained():
                rows = self._connection.execute(_SHOWN.format(columns=_SUMMARY, of=of), values).fetchall()
            yield from (json.loads(text) for (text,) in rows)

    def secrets_in(self, targets: Iterable[str]) -> list[tuple[str, str]]:
        """Return the hash and the preview of every secret that was ever found in the targets with these ids."""
        with Explained():
            return self._connection.execute(_SECRETS_BY_ID, [[*targets, ""]]).fetchall()

    def tally(self) -> tuple[dict[str, int], str]:
        """Return the number of rows by level, ignoring the limit, and the first row's id. There must be a row."""
        with Explained():
            ((first,),) = self._connection.execute("SELECT arg_min(id, n) FROM wanted").fetchall()
        return dict(sum((Counter({level: count}) for level, _, count in self._counts), Counter())), first

    def verdicts(self) -> dict[str, int]:
        """Return the number of rows by liveness, ignoring the limit."""
        return dict(sum((Counter({live: count}) for _, live, count in self._counts if live), Counter()))

    def verification(self, tenant: str, secret_hash: str) -> dict[str, Any] | None:
        """Return `rule_id`, `endpoint`, `asked_at` and `due_at` of a secret's verification; None if there was none."""
        self._reader.provide(["live_secrets"])
        with Explained():
            found = self._connection.sql(
                f"SELECT rule_id, endpoint, {_iso('asked_at')} AS asked_at, {_iso('due_at')} AS due_at "
                "FROM live_secrets WHERE tenant = $1 AND secret_hash = $2",
                params=[tenant, secret_hash],
            )
            return next(iter(found.to_arrow_table().to_pylist()), None)

    def branch(self, tenant: str, target_id: str, secret_hash: str) -> str | None:
        """Return the ref of a branch whose tip has a secret that is not in the current files, if there is one."""
        self._reader.provide(["heads"])
        sql = "SELECT max(branch) FROM heads WHERE tenant = $1 AND target_id = $2 AND secret_hash = $3"
        with Explained():
            ref: str | None = self._connection.execute(sql, [tenant, target_id, secret_hash]).fetchall()[0][0]
        return ref

    def also(self, finding_id: str, named: str) -> list[dict[str, Any]]:
        """Return `finding_id`, `rule_id`, `status` and `state` of the other findings of a secret.

        Retracted ones are left out, except for the one that the user has `named`.
        """
        self._reader.provide([FINDINGS, "occurrence_rows"])
        with Explained():
            return list(self._connection.sql(_ALSO, params=[finding_id, named]).to_arrow_table().to_pylist())

    def _among(self) -> tuple[str, str, list[str]]:
        """Return two conditions and their values that restrict the tables to the shown secrets, if these are few."""
        if self.shown > _LISTED_MAX:
            return "", "", []
        with Explained():
            taken = self._connection.execute("SELECT secret_hash FROM wanted").fetchall()
        listed = f"secret_hash IN ({', '.join(f'${n + 1}' for n in range(len(taken)))})"
        return f"WHERE {listed}", f"AND o.{listed}", [row[0] for row in taken]

    def _placed(self, of: str, also: str, values: list[str]) -> Iterator[tuple[int, list[str]]]:
        """Yield each row's occurrences as JSON, in row order. They are fetched whole: a connection has one reader."""
        place = _object(*((name, FACT_SQL.get(name, f'"{name}"')) for name in PLACE_FIELDS))
        table = places_of(self._connection, f"{place} AS place", of, also, values)
        batches = table.to_batches(ROWS_PER_BATCH)
        return ((n, [text for _, text in pairs]) for n, pairs in groupby(_values(iter(batches)), key=itemgetter(0)))


class Selected(NamedTuple):
    """The columns of a secret that a decision by filters shows and writes."""

    tenant: str
    finding_id: str
    target_id: str
    target: str
    rule_id: str
    level: str
    status: str
    live: str | None


def selected(place: Location, wanted: Wanted) -> list[Selected]:
    """Return all secrets that match, in the order of their ids. Raises as `views.query` does."""
    matching, values = matching_rows(wanted)
    with closing(connect(place, *wanted.views)) as connection, Explained():
        sql = f"SELECT {', '.join(Selected._fields)} {matching} ORDER BY finding_id"
        return list(map(Selected._make, connection.execute(sql, values).fetchall()))


def choose(
    connection: Any, wanted: Wanted, columns: str, order: str = _ORDER, view: str = SECRETS, *, limit: int | None = None
) -> int:
    """Create the table `wanted` of the matching rows, and return their number. Raises as `views.query` does.

    It has `columns` of the view `secrets` or `findings`, `gone` (retracted), `mark` (the last rule's fingerprint) and
    `n` (row number).
    """
    matching, values = matching_rows(wanted, view)
    first = "" if limit is None else f"ORDER BY {order} LIMIT {min(limit, _ROWS_MAX)}"
    with Explained():
        connection.execute(
            f"CREATE TEMP TABLE wanted AS SELECT {columns}, state = 'retracted' AS gone, rule_fingerprint AS mark, "
            f"row_number() OVER (ORDER BY {order}) AS n FROM ({matching} {first})",
            values,
        )
        # All rows are fetched, or DuckDB holds the connection for the rest.
        ((total,),) = connection.execute("SELECT count(*) FROM wanted").fetchall()
    return int(total)


def places_of(connection: Any, columns: str, of: str = "", also: str = "", values: Iterable[str] = ()) -> Any:
    """Return an Arrow table with `n` and `columns` for each occurrence of the secrets in `wanted`, oldest first.

    `of` and `also` are SQL conditions, and `values` their parameters.
    """
    with Explained():
        ((once,),) = connection.execute(_ONCE).fetchall()
        first = "" if once else f"JOIN ({_FIRST.format(of=of)}) f USING (tenant, occurrence_id, retracted)"
        also += "" if once else " AND o.seq * 2147483648 + o.ordinal = f.moment"
        text = _PLACES.format(columns=columns, first=first, also=also)
        return connection.sql(text, params=list(values) or None).to_arrow_table()


def _values(batches: Iterator[Any]) -> Iterator[tuple[Any, ...]]:
    while True:
        with Explained():
            batch = next(batches, None)
        if batch is None:
            return
        yield from zip(*(column.to_pylist() for column in batch.columns), strict=True)


def _object(*fields: tuple[str, str]) -> str:
    """SQL of a JSON object as text."""
    packed = ", ".join(f'"{name}" := {sql}' for name, sql in fields)
    return f"CAST(to_json(struct_pack({packed})) AS VARCHAR)"


def resolve(place: Location, names: Iterable[str]) -> list[tuple[str, str]]:
    """Return tenant and full id of each finding that is named by its id or a prefix. Raises MisuseError."""
    with closing(connect(place, "occurrence_rows", "target_change_rows")) as connection, Explained():
        named = [_resolved(connection, name, place) for name in names]
        if not connection.execute("SELECT 1 FROM target_change_rows WHERE kind = 'moved' LIMIT 1").fetchall():
            return named
        return [(tenant, _remaining(connection, finding_id)) for tenant, finding_id in named]


def secrets_in(place: Location, targets: Iterable[str]) -> list[tuple[str, str]]:
    """Return the hash and the preview of every secret that was ever found in the named targets. Raises GossipError."""
    with closing(query(place, _SECRETS, {"names": list(map(encodable, targets))})) as answer:
        return list(answer.rows())


def presences(place: Location) -> dict[SecretKey, bool | None]:
    """Return `at_head` of each secret, except for those known to be gone from the files. Raises GossipError."""
    sql = f"SELECT target, secret_hash, bool_or(at_head) FROM secrets WHERE {AT_HEAD} IS NOT false GROUP BY ALL"
    with closing(query(place, sql)) as answer:
        return {(target, secret_hash): at_head for target, secret_hash, at_head in answer.rows()}


def id_range(name: str) -> tuple[str, str] | None:
    """Return the lowest and highest id with a prefix; None if the prefix is too short or not hexadecimal."""
    text = name.lower()
    fits = ID_CHARS_MIN <= len(text) <= ID_CHARS and not text.strip("0123456789abcdef")
    return (text, text.ljust(ID_CHARS, "f")) if fits else None


def _resolved(connection: Any, name: str, place: Location) -> tuple[str, str]:
    ids = id_range(name)
    if ids is None:
        raise MisuseError(f"finding {name!r}: give its id, or at least the first {ID_CHARS_MIN} hex digits of it")
    found = connection.execute(_NAMED, ids).fetchall()
    if not found:
        everything = f"gossip findings --status all --lake {shlex.quote(place.shown)}"
        raise MisuseError(f"finding {name}: not in the lake; `{everything}` lists them")
    if len(found) > 1:
        raise MisuseError(f"finding {name}: several begin like that; give more digits")
    tenant, _, finding_id = found[0]
    return tenant, finding_id


def _remaining(connection: Any, finding_id: str) -> str:
    found = connection.execute(_REMAINING, [finding_id]).fetchall()
    return found[0][0] if found else finding_id


def _iso(column: str) -> str:
    return f"strftime(make_timestamp(epoch_us({column})), '%Y-%m-%dT%H:%M:%S.%fZ')"
