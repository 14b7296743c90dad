"""How a machine gets a range of a division: it claims a free one, or asks a holder to split."""

from __future__ import annotations

from gossip.connectors.share.range_leases import Claimant, RangeLease, claim_range, request_split
from gossip.connectors.share.ranges import RangeRecord, RangeTable

LOCAL_FAILURES_MAX = 3
"""A helping machine leaves a division after it could not read this many of its ranges."""
PATIENCE_SECONDS = 10.0
"""The time after which a machine whose request is unanswered asks another holder too."""
POLL_SECONDS_MIN, POLL_SECONDS_MAX = 0.3, 5.0
_POLL_PAUSE_TIMES = 5


def poll_pause(took: float) -> float:
    """Return the pause after a poll of the store that took so many seconds. A slow store gets fewer requests."""
    return min(max(POLL_SECONDS_MIN, took * _POLL_PAUSE_TIMES), POLL_SECONDS_MAX)


class RangeSeeker:
    """One machine's search for work in one division. Use it only while the machine holds none of its ranges."""

    def __init__(self, table: RangeTable, claimant: Claimant) -> None:
        self.table, self._claimant = table, claimant
        self.failed: set[int] = set()
        """The ranges that this machine could not read as a helper."""
        self.promising = True
        """Whether the last search saw a range that may still be split."""
        self._request: tuple[int, int] | None = None
        """The range that this machine has asked to be split, and the number of its children then."""
        self._asked_at = 0.0

    def seek(self, *, owner: bool, idle: bool) -> RangeLease | None:
        """Claim a free range. If there is none, an `idle` machine asks for a split. Raises `GossipError`."""
        ranges = self.table.ranges() if owner or len(self.failed) < LOCAL_FAILURES_MAX else []
        # The owner begins with the ranges that others have failed at, since nobody else may take those.
        for record in sorted(ranges, key=lambda record: -record.shard.failures):
            free = self._claimant.may_claim(record, owner=owner) and (owner or record.shard.id not in self.failed)
            if free and (lease := claim_range(self.table, record, self._claimant, owner=owner)):
                self._request = None
                return lease
        now = self._claimant.now()
        long = [record for record in ranges if record.shard.leased(now) and not record.short]
        self.promising = bool(long)
        if idle and not any(map(self._awaits, long)):
            self._ask([record for record in long if not record.split_wanted])
        return None

    def _awaits(self, record: RangeRecord) -> bool:
        unanswered = record.split_wanted and self._request == (record.shard.id, len(record.children))
        return unanswered and self._claimant.clock() < self._asked_at + PATIENCE_SECONDS

    def _ask(self, ranges: list[RangeRecord]) -> None:
        """Ask for a split of the range that has run longest without one, which is likely to have most left."""
        record = max(ranges, key=lambda record: record.objects - record.objects_at_split, default=None)
        if record is not None and request_split(self.table, record.shard.id):
            self._request, self._asked_at = (record.shard.id, len(record.children)), self._claimant.clock()
