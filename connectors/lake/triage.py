"""Writes and reads triage decisions. The table is append-only: of two decisions on a finding, the later commit wins."""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Callable, Sequence
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.lake.storage import LakeMissingError
from gossip.connectors.lake.table import append_next
from gossip.schemas.live import WORKING
from gossip.schemas.rows import triage_columns
from gossip.schemas.tables import LIVENESS, TRIAGE

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location
    from gossip.connectors.lake.table import LakeTable
    from gossip.schemas.triage import Verdict

_DECISIONS = """
SELECT DISTINCT target_id, secret_hash, status, decided_at,
       if(status = 'open', decided_at, coalesce(reopened_at, until))
FROM triage WHERE tenant = $tenant
"""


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


def record_for_all(place: Location, verdict: Verdict, findings: Sequence[tuple[str, str]]) -> int:
    """Add the same decision for findings, given by tenant and id, in one commit. Returns as `record_verdicts` does."""
    if not findings:
        return 0
    names = {"tenant": [tenant for tenant, _ in findings], "finding_id": [finding for _, finding in findings]}
    verdicts = [verdict] * len(findings)
    return append_next(place.table(TRIAGE, create=True), lambda seq: triage_columns(verdicts, "", seq) | names)


class _Decision(NamedTuple):
    status: str
    at: datetime
    ends: datetime | None
    """When the secret is or was open again."""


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
        self._tables: dict[str, LakeTable] = {}
        self._read = self._answers_read = -1
        self._decided: defaultdict[str, dict[str, _Decision]] = defaultdict(dict)
        """By target and secret hash."""
        self._claims: dict[str, datetime] = {}
        """Since when each secret is fixed in some target."""

    def on(self, target_id: str) -> frozenset[str]:
        """Return the hashes of a target's secrets that have a decision in effect. Raises errors of the storage."""
        if (started := self._clock()) >= self._due:
            self._refresh()
            self._due = started + self._pause
        decided, now = self._decided.get(target_id, {}), datetime.now(UTC)
        return frozenset(
            secret
            for secret, one in decided.items()
            if one.ends is None or (one.status == "accepted" and one.ends > now)
        )

    def fixed(self, target_id: str) -> dict[str, datetime]:
        """Return when a target's secrets were marked as fixed, even if they are open again. Call `on` first."""
        return {secret: one.at for secret, one in self._decided.get(target_id, {}).items() if one.status == "fixed"}

    def opened(self, target_id: str) -> dict[str, datetime]:
        """Return when the acceptances of a target's secrets end, or somebody reopened them. Call `on` first."""
        decided = self._decided.get(target_id, {})
        return {secret: one.ends for secret, one in decided.items() if one.ends and one.status != "fixed"}

    def end_pause(self) -> None:
        """Make the next lookup check for new decisions."""
        self._due = self._clock()

    def invalidate(self) -> None:
        """Read the decisions again at the next refresh, because a decided secret has a new form."""
        self._read = -1

    def _refresh(self) -> None:
        version = self._version(TRIAGE)
        if version != self._read or self._disproved():
            self._load()
            self._read = version

    def _version(self, name: str) -> int:
        """Refresh a table and return its version; -1 if nothing was written to it yet."""
        try:
            if name in self._tables:
                self._tables[name].refresh()
            else:
                self._tables[name] = self._location.table(name)
        except LakeMissingError:
            return -1
        return self._tables[name].delta.version()

    def _disproved(self) -> bool:
        """Whether a provider has accepted a secret that was fixed when the decisions were read."""
        if not self._claims or (version := self._version(LIVENESS)) == self._answers_read:
            return False
        self._answers_read = version
        where = {"secret_hash": list(self._claims), "status": sorted(WORKING)}
        answers = self._tables[LIVENESS].rows(("secret_hash", "asked_at"), None, where)
        return any(asked_at > self._claims[secret] for secret, asked_at in answers)

    def _load(self) -> None:
        from gossip.connectors.lake.views import query

        answer = query(self._location, _DECISIONS, {"tenant": self._tenant})
        self._decided.clear()
        self._claims.clear()
        for target, secret, *rest in answer.rows():
            one = self._decided[target][secret] = _Decision(*rest)
            if secret and one.status == "fixed" and one.ends is None:
                self._claims[secret] = min(one.at, self._claims.get(secret, one.at))
        answer.close()
