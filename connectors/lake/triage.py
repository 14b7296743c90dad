"""Writes and reads triage decisions. The table is append-only: of two decisions on a finding, the later commit wins."""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Callable, Sequence
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import TYPE_CHECKING

from gossip.connectors.lake.storage import LakeMissingError
from gossip.connectors.lake.table import append_next
from gossip.schemas.rows import triage_columns
from gossip.schemas.tables import TRIAGE

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location
    from gossip.connectors.lake.table import LakeTable
    from gossip.schemas.triage import Verdict


def record_verdicts(
    place: Location,
    verdicts: Sequence[Verdict],
    *,
    tenant: str = "default",
    hook: Callable[[str], None] = lambda _point: None,
) -> int:
    """Add decisions with `append_next`, creating the table if needed. Returns the commit number; 0 for no decisions."""
    if not verdicts:
        return 0
    return append_next(place.table(TRIAGE, create=True), partial(triage_columns, verdicts, tenant), hook)


class Verdicts:
    """Reads triage decisions for scans and streams, and caches them for `pause`. `clock` is monotonic."""

    def __init__(
        self,
        location: Location,
        tenant: str,
        pause: timedelta = timedelta(0),
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._location = location
        self._tenant = tenant
        self._pause = pause.total_seconds()
        self._clock = clock
        self._due = clock()
        self._table: LakeTable | None = None
        self._read = -1
        self._decided: defaultdict[str, dict[str, datetime | None]] = defaultdict(dict)
        """By target and secret hash, when the decision expires."""

    def on(self, target_id: str) -> frozenset[str]:
        """Return the hashes of a target's secrets that have a decision in effect. Raises errors of the storage."""
        if (started := self._clock()) >= self._due:
            self._refresh()
            self._due = started + self._pause
        decided, now = self._decided.get(target_id, {}), datetime.now(UTC)
        return frozenset(secret for secret, until in decided.items() if until is None or until > now)

    def end_pause(self) -> None:
        """Make the next lookup check for new decisions."""
        self._due = self._clock()

    def invalidate(self) -> None:
        """Read the decisions again at the next refresh, because a decided secret has a new form."""
        self._read = -1

    def _refresh(self) -> None:
        try:
            if self._table is None:
                self._table = self._location.table(TRIAGE)
            else:
                self._table.refresh()
        except LakeMissingError:
            return  # nobody has decided anything
        version = self._table.delta.version()
        if version != self._read:
            self._read = version
            self._load()

    def _load(self) -> None:
        from gossip.connectors.lake.views import query

        sql = "SELECT DISTINCT target_id, secret_hash, until FROM triage WHERE tenant = $tenant AND status <> 'open'"
        answer = query(self._location, sql, {"tenant": self._tenant})
        self._decided.clear()
        for target, secret, until in answer.rows():
            self._decided[target][secret] = until
        answer.close()
