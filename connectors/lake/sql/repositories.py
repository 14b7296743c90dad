"""Views of the repositories that hosts have listed, and of the targets that share a secret."""

from gossip.connectors.lake.sql.target_changes import DUPLICATE_SQL

REPOSITORIES_VIEW = """
SELECT * EXCLUDE (api, parts, seq) FROM repository_rows
QUALIFY row_number() OVER (PARTITION BY tenant, host, id ORDER BY seq DESC) = 1
"""

# A finding without a preview, such as a key store, has the hash of its path, which says nothing about its content.
SPREAD_VIEW = f"""
SELECT tenant, secret_hash, unnest(began), targets, target_ids, target_count, open_count FROM (
  SELECT tenant, secret_hash,
         arg_min(
           struct_pack(rule_id, preview, origin := target, origin_id := target_id, first_commit, introduced),
           (introduced, fork IS true, coalesce(created_at, 'infinity'), target, target_id)
         ) AS began,
         list(target ORDER BY target, target_id) AS targets, list(target_id ORDER BY target, target_id) AS target_ids,
         count(*) AS target_count, count(*) FILTER (status = 'open') AS open_count
  FROM secrets LEFT JOIN (
    SELECT tenant, target_id, bool_and(fork) AS fork, min(created_at) AS created_at FROM repositories GROUP BY ALL
  ) USING (tenant, target_id)
  WHERE state <> 'retracted' AND preview <> '' AND NOT ({DUPLICATE_SQL}) GROUP BY tenant, secret_hash
)
"""
"""One row for each secret, with all its targets and the one in which it began."""
