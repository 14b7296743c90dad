"""Reads from the lake the secrets whose verdict is worth a message."""

from __future__ import annotations

from contextlib import closing
from typing import TYPE_CHECKING, Any

from gossip.connectors.lake.connection import Explained
from gossip.connectors.lake.sql.decisions import IN_FORCE
from gossip.connectors.lake.views import connect
from gossip.schemas.live import WORKING
from gossip.schemas.tables import LIVENESS, TRIAGE

if TYPE_CHECKING:
    from collections.abc import Collection

    from gossip.connectors.lake.location import Location

_SECRETS = f"""
WITH fixes AS (
  SELECT tenant, target_id, secret_hash, max(decided_at) AS fixed_at FROM {IN_FORCE}
  JOIN (SELECT DISTINCT tenant, finding_id, target_id, secret_hash FROM found) USING (tenant, finding_id)
  WHERE status = 'fixed' GROUP BY ALL
), links AS (
  SELECT tenant, target_id, secret_hash, commit AS first_commit, path AS first_path, line AS first_line,
         min(list_filter(facts, lambda fact: starts_with(fact, 'link='))[1][6:]) AS link
  FROM found SEMI JOIN live_secrets USING (tenant, secret_hash) GROUP BY ALL
)
SELECT target_id, target, secret_hash, finding_id, rule_id, level, confidence, role, live, link, first_path AS path,
       first_line AS line, first_commit AS commit, first_author AS author, first_email AS email, first_date AS date,
       coalesce(epoch_us(fixed_at)::TEXT, '') AS again, preview, owners, labels,
       coalesce(live IN $working AND live_at > fixed_at, false) AS news,
       if(news, 'it was marked as fixed, but the provider still accepts it', '') AS reopened
FROM secrets LEFT JOIN fixes USING (tenant, target_id, secret_hash)
LEFT JOIN links USING (tenant, target_id, secret_hash, first_commit, first_path, first_line)
WHERE tenant = $tenant AND status = 'open' AND state <> 'retracted' AND (live IN $verdicts OR news)
ORDER BY target, path, line
"""  # noqa: S608 - it is made of constants


def verified_secrets(lake: Location, tenant: str, verdicts: Collection[str]) -> list[dict[str, Any]]:
    """Return the open secrets with one of these verdicts, and those that work after a fix. Raises the lake's errors."""
    needed = (LIVENESS,) if verdicts else (LIVENESS, TRIAGE)
    if any(lake.optional_table(name) is None for name in needed):
        return []
    values = {"tenant": tenant, "verdicts": [*verdicts, ""], "working": sorted(WORKING)}
    with closing(connect(lake, "secrets", "found", "live_secrets", "triage_rows")) as connection, Explained():
        return connection.sql(_SECRETS, params=values).to_arrow_table().to_pylist()
