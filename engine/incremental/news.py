"""Which of a target's findings are news: neither known already, by whichever rule, nor decided on."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.identity import match_id, occurrence_id, tenant_id
from gossip.schemas.memory import News

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gossip.schemas.finding import Finding

COLUMNS = ("occurrence_id", "unit_id", "policy_hash", "rule_fingerprint", "kind")
"""Of the rows that a target's news are told from."""


class StoredPlace(NamedTuple):
    """Where a rule has found a secret: columns of the lake."""

    rule_fingerprint: str
    secret_hash: str
    start: int
    end: int
    object_id: str
    path: str
    finding_id: str
    former_id: str | None

    def holds(self, finding: Finding) -> bool:
        """Whether most of a finding's secret lies here, if both are in the same content."""
        shared = min(self.end, finding.end) - max(self.start, finding.start)
        return 2 * shared >= finding.end - finding.start > 0 or (self.start, self.end) == (finding.start, finding.end)


PLACE_COLUMNS = StoredPlace._fields[1:]
"""More of them, where rules have changed."""


class TargetNews:
    """What is known of one target. Memory: 100 bytes for each occurrence; 600 where rules have changed."""

    def __init__(self, tenant: str, target_id: str) -> None:
        self._tenant, self._item = tenant_id(tenant.encode()), bytes.fromhex(target_id)
        self._told: set[bytes] = set()
        """Occurrences that another policy had, or an earlier attempt at a unit."""
        self._places: defaultdict[str, list[StoredPlace]] = defaultdict(list)
        """By blob or path."""
        self.decided: frozenset[str] = frozenset()
        """Secrets on which somebody has decided."""
        self._settled: set[str] = set()
        """Those of them that were met."""

    def know(self, occurrence: bytes, place: StoredPlace | None) -> None:
        """Take a row of the lake that is no news. `place`: only where rules look again at what is known."""
        self._told.add(occurrence)
        if place is not None:
            self._places[place.object_id or place.path].append(place)

    def named(self, findings: Iterable[Finding]) -> list[Finding]:
        """A unit's findings, each with what stood there before if a rule took other bytes for the secret. What was
        decided on that one holds.
        """
        return [self._named(finding) for finding in findings]

    def _named(self, finding: Finding) -> Finding:
        place = self._before(finding)
        if place is None or place.secret_hash == finding.secret_hash:
            return finding
        if place.secret_hash in self.decided:
            self.decided |= {finding.secret_hash}
        return finding._replace(former_id=place.former_id or place.finding_id)

    def take(self, findings: Iterable[Finding]) -> News:
        """What of a unit's findings is news. It is none from then on: two clones come to a unit twice."""
        fresh = []
        for finding in findings:
            occurrence = bytes.fromhex(finding.occurrence_id)
            if occurrence not in self._told and self._before(finding) is None:
                fresh.append(finding)
            self._told.add(occurrence)
        told = [finding for finding in fresh if finding.secret_hash not in self.decided]
        settled = {finding.secret_hash for finding in fresh} & self.decided - self._settled
        self._settled |= settled
        return News(told, len(settled))

    def _before(self, finding: Finding) -> StoredPlace | None:
        """What another rule, or this one when it was another, has found in this very place: the same secret first."""
        version = bytes.fromhex(finding.version_id)
        found = None
        for place in self._places.get(finding.object_id or finding.path, ()):
            if place.holds(finding) and self._occurrence(place, version) in self._told:
                if place.secret_hash == finding.secret_hash:
                    return place
                found = found or place
        return found

    def _occurrence(self, place: StoredPlace, version: bytes) -> bytes:
        """The id that a place has in a version of the content. It tells whether that is the one in which it was."""
        match = match_id(
            self._tenant, self._item, bytes.fromhex(place.rule_fingerprint), bytes.fromhex(place.secret_hash)
        )
        return occurrence_id(match, version, place.start, max(1, place.end - place.start))
