"""Views of occurrences, and of the rule events that retract them."""

from __future__ import annotations

from gossip.connectors.lake.expressions import ROLE_SQL

# All rows of a target come through one shard, so (seq, ordinal) orders them. `moment` is both in one number.
HISTORY_VIEW = "SELECT *, seq * 2147483648 + ordinal AS moment FROM occurrence_rows"

RULE_EVENTS_VIEW = """
SELECT tenant, target_id, policy_hash, rule_fingerprint,
       arg_max(kind, moment) = 'retracted' AS gone, max(moment) AS moment, arg_max_null(tags, moment) AS kept
FROM history WHERE kind IN ('retracted', 'restored') GROUP BY ALL
"""
"""The last retraction or restoration of a rule's findings in a target under a policy, and what it keeps."""

FOUND_VIEW = """
SELECT o.* EXCLUDE (kind), coalesce(r.gone AND o.moment < r.moment AND k.occurrence_id IS NULL, false) AS retracted
FROM history o LEFT JOIN rule_events r USING (tenant, target_id, policy_hash, rule_fingerprint)
LEFT JOIN (SELECT tenant, policy_hash, unnest(kept) AS occurrence_id FROM rule_events) k
  USING (tenant, policy_hash, occurrence_id)
WHERE o.kind = 'found'
"""
"""Occurrences without their presence in the head, which would double the cost."""

OCCURRENCES_VIEW = f"""
SELECT f.* EXCLUDE (moment, role), p.presence, p.presence_commit, {ROLE_SQL} AS role, p.value_path
FROM found f LEFT JOIN presence p USING (tenant, occurrence_id)
"""
