"""Moves the secrets of merged targets to the targets that continue them.

Ids and commit order belong to one target, so its events cannot be given to another. Instead, a secret of a merged
target stays as it is until the continuing target has it too. Then its decision is copied, and the duplicate is retired.
"""

from __future__ import annotations

from contextlib import closing
from typing import TYPE_CHECKING

from gossip.connectors.lake.target_changes import read_catalog, record_changes
from gossip.connectors.lake.triage import record_verdicts
from gossip.connectors.lake.views import query
from gossip.schemas.target_changes import MOVED, TargetChange
from gossip.schemas.triage import Verdict

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location

_DUPLICATES = """
SELECT m.target_id, m.target, m.secret_hash, m.decided_at > coalesce(c.decided_at, '-infinity') AS decided_later,
       c.finding_id,
       CASE WHEN m.reopened NOTNULL THEN 'fixed' WHEN m.until NOTNULL THEN 'accepted'
            WHEN m.status = 'retired' THEN 'open' ELSE m.status END,
       m.decided_by, m.decided_at, coalesce(m.reason, ''), m.until
FROM (SELECT unnest($merged) AS target_id, unnest($into) AS merged_into) p JOIN secrets m USING (target_id)
JOIN secrets c ON c.tenant = m.tenant AND c.target_id = merged_into AND c.secret_hash = m.secret_hash
ANTI JOIN target_change_rows d ON d.tenant = m.tenant AND d.target_id = m.target_id AND d.secret_hash = m.secret_hash
WHERE m.tenant = $tenant AND c.state <> 'retracted' ORDER BY m.decided_at
"""


def move_secrets(place: Location, tenant: str = "default") -> None:
    """Move the secrets that can be moved now. A later call completes one that was killed. Raises GossipError."""
    if not (merged := read_catalog(place, tenant).merged):
        return
    values = {"tenant": tenant, "merged": list(merged), "into": list(merged.values())}
    moved, verdicts = [], {}
    with closing(query(place, _DUPLICATES, values)) as answer:
        for target_id, target, secret, decided_later, finding_id, *decision in answer.rows():
            moved.append(TargetChange(MOVED, target_id, target, secret_hash=secret))
            if decided_later:
                verdicts[finding_id] = Verdict(finding_id, *decision)
    if moved:
        record_verdicts(place, list(verdicts.values()), tenant=tenant)
        record_changes(place, lambda _catalog: moved, tenant=tenant)
