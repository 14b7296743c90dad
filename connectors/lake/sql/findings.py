"""The views `findings` and `secrets`, which group occurrences and join all that is known about them."""

from __future__ import annotations

from types import MappingProxyType

from gossip.connectors.lake.expressions import FACT_SQL, HAS_FORMAT_SQL, ROLE_SQL
from gossip.connectors.lake.sql.presence import REMOVED_AT_SQL, REMOVED_COMMIT_SQL, REMOVED_DATE_SQL, STATE_SQL
from gossip.connectors.lake.sql.target_changes import DUPLICATE_SQL, STATUS_SQL
from gossip.schemas.finding import EXPIRES
from gossip.schemas.roles import ROLE_RANKS

SECRET_KEY = "tenant, target_id, secret_hash"  # noqa: S105 - names of columns
KEYS = MappingProxyType({"secrets": SECRET_KEY, "findings": "tenant, finding_id"})
"""The columns that identify a row of these views."""

_ROLES = str(sorted(ROLE_RANKS, key=lambda role: (ROLE_RANKS[role], not role)))
"""A SQL list of the roles, best first."""
_LEVEL = "arg_max(level, (confidence, level = 'high', level)) AS level"
_MAIN_PLACES = 3
_PLACE = """
path, line, "column", start, "end", commit, object_id, role, presence, value_path, unreachable, decode_path,
container_path, facts
"""
_BEST_PLACES = f"""
list(coalesce(value_path, path)) FILTER (presence = 'present') AS current_files,
min((presence IS DISTINCT FROM 'present', unreachable IS true, role_rank,
     if(presence = 'present', (commit <> '', path, line), NULL), age, struct_pack({_PLACE})), {_MAIN_PLACES}) AS best,
"""
_MAIN_PLACES_COLUMNS = """,
list_unique(current_files)::BIGINT AS current_paths,
to_json([one[6] FOR one, n IN best IF n = 1 OR NOT one[1]])::TEXT AS main_places
"""
"""A summary of a secret's occurrences, so that a list does not have to read them."""


# Lists take the place of DISTINCT aggregates, which DuckDB computes even for a query that does not use them.
GROUPS_VIEW = f"""
WITH births AS (
  SELECT tenant, target_id, secret_hash, min(born) AS born FROM (
    SELECT * EXCLUDE (born), min(born) OVER (PARTITION BY tenant, first_id) AS born FROM (
      SELECT tenant, target_id, secret_hash, coalesce(former_id, finding_id) AS first_id, min(seen_at) AS born
      FROM occurrence_rows WHERE kind = 'found' GROUP BY ALL
    )
  ) GROUP BY ALL
), lives AS (
  SELECT tenant, finding_id, max(seen_at) AS last_of_all, bool_and(retracted) AS gone,
         arg_max(rule_fingerprint, moment) AS mark
  FROM found GROUP BY ALL
), valid AS (
  SELECT *, list_position({_ROLES}, role) AS role_rank,
         (coalesce(try_cast(date AS TIMESTAMPTZ), 'infinity'), seen_at, path, start, moment) AS age
  FROM (
    SELECT * REPLACE ({ROLE_SQL} AS role) FROM found JOIN lives USING (tenant, finding_id)
    JOIN births USING ({SECRET_KEY})
    WHERE NOT retracted OR (gone AND rule_fingerprint = mark)
  ) LEFT JOIN presence USING (tenant, occurrence_id)
), seen AS (
  SELECT tenant, finding_id, max(seen_at) AS seen FROM history WHERE kind = 'present' GROUP BY ALL
)
SELECT {SECRET_KEY}, finding_id, max(last_of_all) AS last_found, coalesce(any_value(owners), []) AS owners,
       arg_max(rule_id, moment) AS rule_id, arg_max(description, moment) AS description,
       max(confidence) AS confidence, {_LEVEL}, {_BEST_PLACES}
       arg_min(preview, moment) AS preview, max(secret_bytes) AS secret_bytes,
       arg_max(target, moment) AS target, max(moment) AS last_moment,
       list_unique(list(occurrence_id))::BIGINT AS places, list(path) AS files,
       min(coalesce(try_cast(date AS TIMESTAMPTZ), born)) AS introduced,
       min(born) AS first_seen, max(greatest(last_of_all, seen)) AS last_seen, bool_and(retracted) AS retracted,
       bool_and(coalesce(unreachable, false)) AS unreachable,
       arg_min(struct_pack(commit, author, email, date, path, line, object_id), age) AS f, min(age) AS first_age,
       arg_max(validation, moment) AS validation, arg_max(rule_fingerprint, moment) AS rule_fingerprint,
       bool_or(presence = 'present') AS at_head,
       min(role_rank) AS best_ever, min(if(presence = 'present', role_rank, NULL)) AS best_today,
       arg_max(tags, moment) AS tags, max(try_cast(nullif({FACT_SQL[EXPIRES]}, '') AS TIMESTAMPTZ)) AS expires
FROM valid LEFT JOIN seen USING (tenant, finding_id) LEFT JOIN finding_owners USING (tenant, finding_id) GROUP BY ALL
"""
"""The occurrences of each finding, aggregated. Retracted ones count only if the finding has no others."""


def _completed(merged: str, more: str = "", last: str = "") -> str:
    """Return SQL that joins all other facts to the rows of `merged`. `more` and `last` are further columns."""
    return f"""
SELECT tenant, finding_id, g.rule_id, description, confidence, level,
       if(duplicate, 'retracted', {STATE_SQL}) AS state,
       {STATUS_SQL} AS status,
       t.reason, t.until, t.author AS decided_by, t.decided_at,
       g.at_head, places, list_unique(files)::BIGINT AS paths, introduced, first_seen, last_seen,
       f.commit AS first_commit, f.author AS first_author, f.email AS first_email, f.date AS first_date,
       f.path AS first_path, f.line AS first_line, f.object_id AS first_object_id,
       {REMOVED_COMMIT_SQL} AS removed_commit, {REMOVED_AT_SQL} AS removed_at,
       secret_hash, preview, secret_bytes, validation, unreachable, coalesce(a.name, target) AS target,
       target_id, rule_fingerprint,
       v.live, v.live_at, v.live_reason, v.live_facts, {_ROLES}[coalesce(best_today, best_ever)] AS role, {more}
       t.reopened, t.reopened_at, {REMOVED_DATE_SQL} AS removed_date, coalesce(a.labels, MAP {{}}) AS labels,
       owners{last}
FROM (SELECT *, {DUPLICATE_SQL} AS duplicate FROM ({merged})) g
LEFT JOIN heads h USING ({SECRET_KEY}) LEFT JOIN target_facts a USING (tenant, target_id)
LEFT JOIN triage t USING (tenant, finding_id) LEFT JOIN live_secrets v USING (tenant, secret_hash)
"""


_WITH_STATE_OF_VALUE = f"""
SELECT * REPLACE (bool_or(at_head) OVER same AS at_head)
FROM finding_groups WINDOW same AS (PARTITION BY {SECRET_KEY}, retracted)
"""
"""Gives each finding the state of its secret. A retracted finding stays retracted."""

_OF_BEST_RULE = ("finding_id", "rule_id", "description", "preview", "validation", "rule_fingerprint", "tags")
_BY_VALUE = f"""
SELECT {SECRET_KEY}, {", ".join(f"arg_min_null({name}, precedence) AS {name}" for name in _OF_BEST_RULE)},
       max(confidence) AS confidence, {_LEVEL}, max(secret_bytes) AS secret_bytes,
       arg_max(target, last_moment) AS target, sum(places)::BIGINT AS places,
       flatten(list(files)) AS files, min(introduced) AS introduced, min(first_seen) AS first_seen,
       max(greatest(last_seen, last_of_all)) AS last_seen,
       bool_and(retracted) AS retracted, bool_and(unreachable) AS unreachable,
       arg_min(f, first_age) AS f, bool_or(at_head) AS at_head,
       min(best_ever) AS best_ever, min(best_today) AS best_today, max(expires) AS expires,
       list_sort(any_value(ids)) AS finding_ids, list_sort(list(rule_id)) AS rule_ids,
       list_sort(list_distinct(flatten(list(owners)))) AS owners,
       list_sort(flatten(list(best)))[:{_MAIN_PLACES}] AS best, flatten(list(current_files)) AS current_files
FROM (
  SELECT *, create_sort_key(
    (NOT {HAS_FORMAT_SQL}, list_contains(tags, 'generic'), -confidence, introduced, finding_id), 'ASC NULLS LAST'
  ) AS precedence, list(finding_id) OVER same AS ids, max(last_found) OVER same AS last_of_all
  FROM finding_groups WINDOW same AS (PARTITION BY {SECRET_KEY})
  QUALIFY NOT retracted
       OR (bool_and(retracted) OVER same AND rule_fingerprint = arg_max(rule_fingerprint, last_moment) OVER same)
) GROUP BY {SECRET_KEY}
"""
"""Merges the findings of each secret. The one with the lowest `precedence` gives the secret its rule and its id."""


FINDINGS_ORDER = "ORDER BY first_seen, rule_id, finding_id"
FINDINGS_VIEW = _completed(_WITH_STATE_OF_VALUE) + FINDINGS_ORDER
SECRETS_VIEW = _completed(_BY_VALUE, "finding_ids, rule_ids, tags, expires,", _MAIN_PLACES_COLUMNS)
