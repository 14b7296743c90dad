"""The view of what users and listings have said about targets: their names, labels, retirement and deletion."""

from gossip.schemas.target_changes import GONE_NOTE

TARGET_FACTS_VIEW = f"""
SELECT * REPLACE (
  if(gone_at ISNULL, labels,
     map_concat(coalesce(labels, MAP {{}}), MAP {{'{GONE_NOTE}': strftime(gone_at, '%Y-%m-%d')}})) AS labels
) FROM (
SELECT tenant, target_id, arg_max(target, seq) FILTER (kind = 'renamed') AS name,
       map_from_entries([
         (split_part(one, '=', 1), one[strpos(one, '=') + 1:])
         FOR one IN arg_max(labels, seq) FILTER (kind = 'labelled')
       ]) AS labels,
       arg_max_null(if(kind = 'retired', changed_at, NULL), seq) FILTER (kind IN ('retired', 'resumed')) AS closed_at,
       coalesce(min(changed_at) FILTER (kind = 'merged'), closed_at) AS retired_at,
       arg_max_null(if(kind = 'gone', changed_at, NULL), seq) FILTER (kind IN ('gone', 'returned')) AS gone_at
FROM target_change_rows GROUP BY ALL
)
"""
"""At most one row for each target. A column is null if nothing was said about it.

A merged target is no longer read, so it counts as retired. Only a user's retirement, at `closed_at`, closes findings.
"""

NOT_MERGED_SQL = "target_id NOT IN (SELECT target_id FROM target_change_rows WHERE kind = 'merged')"
DUPLICATE_SQL = """
concat(tenant, target_id, secret_hash) IN (
  SELECT concat(tenant, target_id, secret_hash) FROM target_change_rows WHERE kind = 'moved'
)
"""
"""Whether a secret is in a merged target, and the continuing target has it too."""
STATUS_SQL = """
CASE WHEN duplicate THEN 'retired' WHEN t.holds <> 'open' THEN t.holds
     WHEN greatest(first_seen, t.reopened_at, if(t.status = 'open', t.decided_at, NULL)) <= a.closed_at THEN 'retired'
     ELSE 'open' END
"""
"""The status of a finding, given its row `t` in the view `triage` and its target's row `a` in `target_facts`."""
