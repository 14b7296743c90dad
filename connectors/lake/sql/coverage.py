"""Views of what was scanned."""

LEDGER_VIEW = """
SELECT * EXCLUDE (rank, code, detail), code, detail FROM (
  SELECT *, CASE status WHEN 'failed_retryable' THEN 1 WHEN 'failed_permanent' THEN 2 WHEN 'skipped' THEN 3
                        WHEN 'scanned_clean' THEN 10 ELSE 11 END AS rank
  FROM ledger_rows
  QUALIFY row_number() OVER (PARTITION BY tenant, policy_hash, unit_id ORDER BY rank DESC, attempts DESC, seq DESC) = 1
)
"""
"""One row per unit and policy: the latest of those with the highest status."""


TARGETS_VIEW = """
SELECT tenant, target_id, coalesce(name, target) AS target, coalesce(labels, MAP {}) AS labels, retired_at,
       CASE WHEN retired_at NOTNULL THEN 'retired' WHEN last_read ISNULL THEN 'never_read' ELSE 'ok' END AS health,
       last_read, NULL::TEXT AS last_error, NULL::TIMESTAMPTZ AS last_error_at, NULL::TIMESTAMPTZ AS failing_since,
       NULL::BIGINT AS commits, documents, bytes, losses
FROM (
  SELECT tenant, target_id, arg_max(target, (seq, ordinal)) AS target,
         max(recorded_at) FILTER (kind = 'head') AS last_read,
         sum(documents)::BIGINT AS documents, sum(bytes)::BIGINT AS bytes, sum(losses)::BIGINT AS losses
  FROM ledger GROUP BY ALL
) LEFT JOIN target_facts USING (tenant, target_id)
"""
