"""Views of whether occurrences and secrets are in the current files of their target."""

from __future__ import annotations

PRESENCE_VIEW = """
SELECT tenant, occurrence_id, arg_max(kind, moment) AS presence, arg_max(commit, moment) AS presence_commit,
       max(moment) AS presence_moment, max(seen_at) AS presence_seen,
       nullif(arg_max(coalesce(path, ''), moment), '') AS value_path
FROM history WHERE kind IN ('present', 'absent') GROUP BY ALL
"""
"""The last known presence of each occurrence in its target's head."""

# Each `present` or `absent` changes how many occurrences of its secret are in the head. The rows of one unit apply
# together: an edit that moves a secret from one blob to another is no removal. Occurrences of all rules count, so that
# a secret does not come or go because rules change. A `removed` or `on_branch` holds until the secret's next event.
HEADS_VIEW = """
WITH places AS (
  SELECT DISTINCT tenant, occurrence_id, secret_hash FROM occurrence_rows
  SEMI JOIN (FROM occurrence_rows WHERE kind IN ('present', 'absent')) USING (tenant, occurrence_id)
  WHERE kind = 'found'
), steps AS (
  SELECT tenant, target_id, secret_hash, run_id, unit_id, moment, seen_at, kind,
         if(kind IN ('present', 'absent'), NULL, struct_pack(commit, date, path)) AS removal,
         (kind = 'present')::INT - coalesce(lag((kind = 'present')::INT) OVER (
           PARTITION BY tenant, occurrence_id, kind IN ('present', 'absent') ORDER BY moment), 0) AS step
  FROM (SELECT * EXCLUDE (secret_hash) FROM history WHERE kind IN ('present', 'absent', 'removed', 'on_branch'))
  JOIN places USING (tenant, occurrence_id)
), scans AS (
  SELECT tenant, target_id, secret_hash, run_id, unit_id, max(moment) AS moment, max(seen_at) AS seen_at,
         sum(step) AS step, arg_max(kind, moment) AS kind, arg_max_null(removal, moment) AS removal
  FROM steps GROUP BY ALL
), changes AS (
  SELECT *, sum(step) OVER earlier AS total, lag(kind) OVER earlier = 'on_branch' AS was_on_branch
  FROM scans WINDOW earlier AS (PARTITION BY tenant, target_id, secret_hash ORDER BY moment)
)
SELECT tenant, target_id, secret_hash, arg_max(total, moment) > 0 AS at_head,
       (bool_or(total > 0 AND total = step AND NOT was_on_branch)
        OR max(moment) FILTER (total > 0) > min(moment) FILTER (total = 0 AND (step < 0 OR kind = 'removed'))
       ) IS true AS came_back,
       arg_max_null(removal.commit, moment) AS removed_commit,
       arg_max(seen_at, moment) FILTER (total = 0 AND (step < 0 OR was_on_branch)) AS removed_at,
       try_cast(arg_max_null(removal.date, moment) AS TIMESTAMPTZ) AS removed_date,
       arg_max_null(removal.path, moment) AS branch
FROM changes GROUP BY ALL
"""
"""For each secret whose presence in a target is known: whether it is in the head, whether it came back, the commit that
removed it, when a scan saw that (null if it was gone before the first scan), and another branch that still has it.
"""


STATE_SQL = """
CASE WHEN retracted THEN 'retracted' WHEN g.at_head THEN if(h.came_back, 'reappeared', 'present')
     WHEN NOT g.at_head AND h.branch ISNULL THEN 'removed' ELSE 'open' END
"""
REMOVED_COMMIT_SQL = "CASE WHEN NOT g.at_head THEN h.removed_commit END"
REMOVED_AT_SQL = "CASE WHEN NOT g.at_head AND NOT h.at_head AND h.branch ISNULL THEN h.removed_at END"
REMOVED_DATE_SQL = "CASE WHEN NOT g.at_head THEN h.removed_date END"
"""Columns of a finding `g`, given the row `h` of its secret in the view `heads`."""
