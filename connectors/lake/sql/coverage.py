"""Views of what was scanned."""

from hashlib import sha256

PROVISIONAL = "provisional:"
"""A target that was never opened may have no id. The SHA-256 of this text and its name is used until it has one."""
LISTING = "listing:"
"""Likewise for an organisation, which is in the view `targets` only while its listing fails."""
STREAM_SHARDS = "stream-"
_STREAMED = f"starts_with(lane, '{STREAM_SHARDS}')"

LEDGER_VIEW = """
SELECT * EXCLUDE (rank, code, detail), code, detail FROM (
  SELECT *, CASE status WHEN 'failed_retryable' THEN 1 WHEN 'failed_permanent' THEN 2 WHEN 'skipped' THEN 3
                        WHEN 'scanned_clean' THEN 10 ELSE 11 END AS rank
  FROM ledger_rows
  QUALIFY row_number() OVER (PARTITION BY tenant, policy_hash, unit_id ORDER BY rank DESC, attempts DESC, seq DESC) = 1
)
"""
"""One row per unit and policy: the latest of those with the highest status."""

# An earlier Gossip wrote no `head` after the outage of an unchanged target. Its end of an outage has no `detail`.
REPORTS_VIEW = f"""
SELECT tenant, target_id, target, seq * 2147483648 + ordinal AS rank, if(kind = 'totals', version, NULL) AS totals,
       if({_STREAMED} OR (kind = 'head' AND code ISNULL) OR (code = 'readable-again' AND detail ISNULL),
          recorded_at, NULL) AS read_at,
       if(kind = 'access', coalesce(detail, code), concat_ws(': ', code, detail)) AS error,
       if(status = 'failed_retryable' AND attempts = 1 AND NOT {_STREAMED}, recorded_at, NULL) AS error_at,
       error_at AS failing_since,
       if({_STREAMED}, [documents, bytes, losses], NULL) AS streamed
FROM ledger_rows
UNION ALL
SELECT tenant, target_id, target, -seq, NULL, read_at, error, error_at, failing_since, NULL
FROM target_health_rows ANTI JOIN (
  SELECT tenant, sha256('{PROVISIONAL}' || target) AS target_id FROM ledger_rows GROUP BY tenant, target
) USING (tenant, target_id)
"""
"""The name, read, error and totals in each event. The name and the totals with the highest `rank` apply."""

ESTIMATES_VIEW = f"""
SELECT tenant, target_id, [sum(part[1]), sum(part[2]), sum(part[3])] AS estimate FROM (
  SELECT tenant, target_id, max(part) AS part FROM (
    SELECT tenant, target_id, kind IN ('pack', 'objects', 'walk') AS history,
           [sum(documents), sum(bytes), sum(losses)] AS part
    FROM ledger_rows WHERE attempts = 1 AND NOT {_STREAMED}
    GROUP BY tenant, target_id, history, if(kind IN ('pack', 'objects', 'walk'), policy_hash, run_id)
  ) GROUP BY tenant, target_id, history
) GROUP BY tenant, target_id
"""
"""For targets without totals: the largest history under one policy, plus the most other content in one run."""

_AMOUNTS = ", ".join(
    f"(coalesce((totals ->> '{name}')::BIGINT, estimate[{at}], 0) + coalesce(streamed[{at}], 0))::BIGINT AS {name}"
    for at, name in enumerate(("documents", "bytes", "losses"), 1)
)

TARGETS_VIEW = f"""
SELECT tenant, target_id, coalesce(name, target) AS target, coalesce(labels, MAP {{}}) AS labels, retired_at,
       CASE WHEN retired_at NOTNULL THEN 'retired' WHEN gone_at NOTNULL THEN 'gone' WHEN failing THEN 'failing'
            WHEN last_read ISNULL THEN 'never_read' ELSE 'ok' END AS health,
       last_read, failure[2] AS last_error, failure[1] AS last_error_at,
       if(failing, greatest(failure[3], last_read), NULL) AS failing_since,
       (totals ->> 'commits')::BIGINT AS commits, {_AMOUNTS}
FROM (
  SELECT tenant, target_id, max((rank, target))[2] AS target, arg_max(totals, rank) AS totals,
         max(read_at) AS last_read, max((error_at, error, failing_since)) FILTER (error_at NOTNULL) AS failure,
         max(error_at) > coalesce(max(read_at), '-infinity') AS failing,
         [sum(streamed[1]), sum(streamed[2]), sum(streamed[3])] AS streamed
  FROM target_reports GROUP BY tenant, target_id
) LEFT JOIN target_estimates USING (tenant, target_id) LEFT JOIN target_facts USING (tenant, target_id)
WHERE failing OR target_id <> sha256('{LISTING}' || target)
"""
"""Apart from the estimates, this view only takes maxima and sums. Updates of the table rely on that."""


def provisional_id(name: str) -> str:
    """Return the id of a target that was never opened, from its name as the lake stores it."""
    return sha256((PROVISIONAL + name).encode()).hexdigest()


def listing_id(name: str) -> str:
    """Return the id under which the failures of an organisation's listing are stored."""
    return sha256((LISTING + name).encode()).hexdigest()


IMAGES_VIEW = """
SELECT * EXCLUDE (seq, present) FROM image_rows
QUALIFY present AND seq = max(seq) OVER (
  PARTITION BY tenant, target_id, repository, tag, platform, manifest, digest, kind, position)
"""
"""The blobs that each tag of a container image had when it was last scanned."""
