"""The views of the lake in SQL, over the tables' rows (`occurrence_rows`, `ledger_rows`, and so on).

Rows of a target come through one shard, so that (seq, ordinal) orders all that is said about it. `moment`, in
the view `history`, is both in one number.
"""

from __future__ import annotations

HISTORY = "SELECT *, seq * 2147483648 + ordinal AS moment FROM occurrence_rows"

RULE_EVENTS = """
SELECT tenant, target_id, policy_hash, rule_fingerprint,
       arg_max(kind, moment) = 'retracted' AS gone, max(moment) AS moment
FROM history WHERE kind IN ('retracted', 'restored') GROUP BY ALL
"""
"""The last retraction or restoration of a rule's findings in a target under a policy."""

PRESENCE = """
SELECT tenant, occurrence_id, arg_max(kind, moment) AS presence, arg_max(commit, moment) AS presence_commit,
       max(moment) AS presence_moment, max(seen_at) AS presence_seen
FROM history WHERE kind IN ('present', 'absent') GROUP BY ALL
"""
"""The last known presence of each occurrence in its target's head."""

# Each row changes how many occurrences of its secret are in the head. Rows of one commit in one run apply together: an
# edit that moves a secret from one blob to another is no removal. Occurrences of all rules count, so that a secret does
# not come or go because rules change.
HEADS = """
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
), turns AS (
  SELECT *, lag(total) OVER (PARTITION BY tenant, target_id, secret_hash ORDER BY moment) AS before FROM totals
)
SELECT tenant, target_id, secret_hash, arg_max(total, moment) > 0 AS at_head,
       coalesce(bool_or(total > 0 AND before = 0), false) AS came_back,
       arg_max(commit, moment) FILTER (total = 0 AND (before > 0 OR before IS NULL)) AS removed_commit,
       arg_max(seen_at, moment) FILTER (total = 0 AND before > 0) AS removed_at
FROM turns GROUP BY ALL
"""
"""For each secret whose presence in a target is known: whether it is in the head, whether it came back, the commit that
last removed it, and when a scan saw that (null if it was gone before the first scan).
"""

FOUND = """
SELECT o.* EXCLUDE (kind), coalesce(r.gone AND o.moment < r.moment, false) AS retracted
FROM history o LEFT JOIN rule_events r USING (tenant, target_id, policy_hash, rule_fingerprint)
WHERE o.kind = 'found'
"""
"""Occurrences without their presence in the head, which would double the cost."""

OCCURRENCES = (
    "SELECT f.* EXCLUDE (moment), p.presence, p.presence_commit "
    "FROM found f LEFT JOIN presence p USING (tenant, occurrence_id)"
)

FINDINGS = """
WITH secrets AS (
  SELECT tenant, target_id, secret_hash, min(born) AS born FROM (
    SELECT * EXCLUDE (born), min(born) OVER (PARTITION BY tenant, first_id) AS born FROM (
      SELECT tenant, target_id, secret_hash, coalesce(former_id, finding_id) AS first_id, min(seen_at) AS born
      FROM found GROUP BY ALL
    )
  ) GROUP BY ALL
), lives AS (
  SELECT tenant, finding_id, max(seen_at) AS last_of_all, bool_and(retracted) AS gone,
         arg_max(rule_fingerprint, moment) AS mark
  FROM found GROUP BY ALL
), valid AS (
  SELECT * FROM found JOIN lives USING (tenant, finding_id) JOIN secrets USING (tenant, target_id, secret_hash)
  WHERE NOT retracted OR (gone AND rule_fingerprint = mark)
), grouped AS (
  SELECT tenant, finding_id,
         arg_max(rule_id, moment) AS rule_id, arg_max(description, moment) AS description,
         max(confidence) AS confidence, arg_max(level, confidence) AS level,
         any_value(secret_hash) AS secret_hash, any_value(preview) AS preview, any_value(secret_bytes) AS secret_bytes,
         arg_max(target, moment) AS target, any_value(target_id) AS target_id,
         count(DISTINCT occurrence_id) AS places, count(DISTINCT path) AS paths,
         min(coalesce(try_cast(date AS TIMESTAMPTZ), born)) AS introduced,
         min(born) AS first_seen, max(last_of_all) AS last_found, bool_and(retracted) AS retracted,
         bool_and(coalesce(unreachable, false)) AS unreachable,
         arg_min({first}, (coalesce(try_cast(date AS TIMESTAMPTZ), 'infinity'), seen_at, path, start)) AS f,
         arg_max(validation, moment) AS validation, arg_max(rule_fingerprint, moment) AS rule_fingerprint,
         bool_or(presence = 'present') AS at_head, arg_max(presence_commit, presence_moment) AS left_by
  FROM valid LEFT JOIN presence USING (tenant, occurrence_id) GROUP BY ALL
), seen AS (
  SELECT tenant, finding_id, max(seen_at) AS seen FROM history WHERE kind = 'present' GROUP BY ALL
)
SELECT tenant, finding_id, g.rule_id, description, confidence, level,
       CASE WHEN retracted THEN 'retracted' WHEN g.at_head IS NULL THEN 'open' WHEN NOT g.at_head THEN 'removed'
            WHEN h.came_back THEN 'reappeared' ELSE 'present' END AS state,
       coalesce(t.holds, 'open') AS status, t.reason, t.until, t.author AS decided_by, t.decided_at,
       g.at_head, places, paths, introduced, first_seen, greatest(last_found, s.seen) AS last_seen,
       f.commit AS first_commit, f.author AS first_author, f.email AS first_email, f.date AS first_date,
       f.path AS first_path, f.line AS first_line, f.object_id AS first_object_id,
       CASE WHEN NOT g.at_head THEN if(h.at_head, left_by, h.removed_commit) END AS removed_commit,
       CASE WHEN NOT g.at_head AND NOT h.at_head THEN h.removed_at END AS removed_at,
       secret_hash, preview, secret_bytes, validation, unreachable, target, target_id, rule_fingerprint,
       v.live, v.live_at, v.live_reason, v.live_facts
FROM grouped g LEFT JOIN heads h USING (tenant, target_id, secret_hash) LEFT JOIN seen s USING (tenant, finding_id)
LEFT JOIN triage t USING (tenant, finding_id) LEFT JOIN live_secrets v USING (tenant, secret_hash)
ORDER BY first_seen, g.rule_id, finding_id
""".replace("{first}", "struct_pack(commit, author, email, date, path, line, object_id)")

LEDGER = """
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

TRIAGE = """
WITH judged AS (
  SELECT DISTINCT t.*, o.target_id, o.secret_hash
  FROM triage_rows t LEFT JOIN (
    SELECT tenant, finding_id AS name, target_id, secret_hash FROM occurrence_rows
    WHERE kind = 'found' AND finding_id IN (SELECT finding_id FROM triage_rows)
    UNION ALL
    SELECT tenant, former_id, target_id, secret_hash FROM occurrence_rows
    WHERE kind = 'found' AND former_id IN (SELECT finding_id FROM triage_rows)
  ) o ON o.tenant = t.tenant AND o.name = t.finding_id
), forms AS ({forms}), last AS (
  SELECT j.* REPLACE (f.form AS secret_hash)
  FROM judged j LEFT JOIN forms f USING (tenant, target_id, secret_hash)
  QUALIFY row_number() OVER (PARTITION BY tenant, target_id, coalesce(form, finding_id) ORDER BY seq DESC) = 1
), findings AS (
  SELECT DISTINCT tenant, target_id, secret_hash, finding_id FROM occurrence_rows
  SEMI JOIN last USING (tenant, target_id, secret_hash) WHERE kind = 'found'
)
SELECT tenant, coalesce(f.finding_id, l.finding_id) AS finding_id,
       l.* EXCLUDE (tenant, finding_id),
       coalesce(status = 'accepted' AND until <= now(), false) AS expired,
       CASE WHEN status = 'accepted' AND until <= now() THEN 'open' ELSE status END AS holds
FROM last l LEFT JOIN findings f USING (tenant, target_id, secret_hash)
""".replace("{forms}", FORMS.format(secrets="judged"))
"""Each finding with the last triage decision on its secret in its target, whichever rule's finding that was made on.
`holds` is the status in effect now, since an acceptance may have expired.
"""

LIVE_SECRETS = """
SELECT tenant, secret_hash, said.status AS live, said.asked_at AS live_at, last.reason AS live_reason,
       coalesce(said.facts, []) AS live_facts, said.rule_id, said.endpoint, last.asked_at, last.due_at
FROM (
  SELECT tenant, secret_hash, arg_max(r, (r.status <> 'unclear', r.turn)) AS said, arg_max(r, r.turn) AS last
  FROM (
    SELECT tenant, secret_hash, status, reason, facts, rule_id, endpoint, asked_at, due_at,
           (seq, asked_at, list_position(['unclear', 'revoked', 'limited', 'live'], status)) AS turn
    FROM liveness_rows WHERE status IN ('live', 'limited', 'revoked', 'unclear')
    QUALIFY check_digest = arg_max(check_digest, turn) OVER (PARTITION BY tenant, secret_hash)
  ) r GROUP BY ALL
)
"""
"""One row per verified secret: its last result, which a later `unclear` does not replace, and the reason if the last
verification was unclear. Results of another definition of the check are ignored. Within one commit the latest request
wins, and at a tie the most alarming result.
"""

VIEWS = (
    ("history", HISTORY),
    ("rule_events", RULE_EVENTS),
    ("presence", PRESENCE),
    ("heads", HEADS),
    ("found", FOUND),
    ("occurrences", OCCURRENCES),
    ("triage", TRIAGE),
    ("liveness", "SELECT * FROM liveness_rows"),
    ("live_secrets", LIVE_SECRETS),
    ("findings", FINDINGS),
    ("ledger", LEDGER),
    ("runs", "SELECT * FROM run_rows"),
)
"""Name and SQL of every view, each after those that it uses."""
