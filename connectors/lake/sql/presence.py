"""Views of whether occurrences and secrets are in the current files of their target."""

from __future__ import annotations

PRESENCE_VIEW = """
SELECT tenant, occurrence_id, arg_max(kind, moment) AS presence, arg_max(commit, moment) AS presence_commit,
       max(moment) AS presence_moment, max(seen_at) AS presence_seen,
       nullif(arg_max(coalesce(path, ''), moment), '') AS value_path
FROM history WHERE kind IN ('present', 'absent') GROUP BY ALL
"""
"""The last known presence of each occurrence in its target's head."""

# Each row changes how many occurrences of its secret are in the head. Rows of one commit in one run apply together: an
# edit that moves a secret from one blob to another is no removal. Occurrences of all rules count, so that a secret does
# not come or go because rules change.
HEADS_VIEW = """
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


STATE_SQL = """
CASE WHEN retracted THEN 'retracted' WHEN g.at_head IS NULL THEN 'open' WHEN NOT g.at_head THEN 'removed'
     WHEN h.came_back THEN 'reappeared' ELSE 'present' END
"""
REMOVED_COMMIT_SQL = "CASE WHEN NOT g.at_head THEN if(h.at_head, left_by, h.removed_commit) END"
REMOVED_AT_SQL = "CASE WHEN NOT g.at_head AND NOT h.at_head THEN h.removed_at END"
REMOVED_DATE_SQL = "NULL::TIMESTAMPTZ"
"""Columns of a finding `g`, given the row `h` of its secret in the view `heads`."""
