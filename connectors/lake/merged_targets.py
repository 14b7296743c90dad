"""Moves the secrets of merged targets to the targets that continue them.

Ids and commit order belong to one target, so its events cannot be given to another. Instead, a secret of a merged
target stays as it is until the continuing target has it too. Then its decision is copied, and the duplicate is retired.
"""

from __future__ import annotations

from collections import defaultdict
from contextlib import closing
from typing import TYPE_CHECKING

from gossip.connectors.lake.target_changes import read_catalog, record_changes
from gossip.connectors.lake.triage import record_verdicts
from gossip.connectors.lake.views import query
from gossip.schemas.target_changes import MOVED, TargetChange
from gossip.schemas.triage import COPY_MARK, Verdict

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location

_DUPLICATES = """
SELECT m.target_id, m.target, m.secret_hash, m.decided_at > coalesce(c.decided_at, '-infinity') AS decided_later,
       t.seq, c.finding_id, t.status, t.author, t.decided_at, coalesce(t.reason, ''), t.until
FROM (SELECT unnest($merged) AS target_id, unnest($into) AS merged_into) p JOIN secrets m USING (target_id)
JOIN secrets c ON c.tenant = m.tenant AND c.target_id = merged_into AND c.secret_hash = m.secret_hash
ANTI JOIN target_change_rows d ON d.tenant = m.tenant AND d.target_id = m.target_id AND d.secret_hash = m.secret_hash
LEFT JOIN triage t ON t.tenant = m.tenant AND t.finding_id = m.finding_id
WHERE m.tenant = $tenant AND c.state <> 'retracted' ORDER BY m.decided_at
"""


def move_secrets(place: Location, tenant: str = "default") -> None:
    """Move the secrets that can be moved now. A later call completes one that was killed. Raises GossipError."""
    if not (merged := read_catalog(place, tenant).merged):
        return
    values = {"tenant": tenant, "merged": list(merged), "into": list(merged.values())}
    moved, copies = [], defaultdict[int, dict[str, Verdict]](dict)
    with closing(query(place, _DUPLICATES, values)) as answer:
        for target_id, target, secret, decided_later, number, finding, status, author, *rest in answer.rows():
            moved.append(TargetChange(MOVED, target_id, target, secret_hash=secret))
            if decided_later:
                copies[number][finding] = Verdict(finding, status, author + COPY_MARK.format(number=number), *rest)
    for verdicts in copies.values():  # each has its own commit, so that it can be undone with its original
        record_verdicts(place, list(verdicts.values()), tenant=tenant)
    if moved:
        record_changes(place, lambda _catalog: moved, tenant=tenant)
