"""What a shard knows of one target while it commits: a place of a secret has one row that holds, whichever unit came
upon it first.

One content comes in two units where storage was arranged anew: a repository was packed, a file was touched, a blob came
back at another path.

Which of a target's findings are news: neither known already, by whichever rule, nor decided on.

What a change of rules means for earlier findings: those of some rules are retracted, or restored.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from typing import Any, NamedTuple

from gossip.engine.identity import match_id, occurrence_id, tenant_id
from gossip.engine.incremental.ledger import last_end
from gossip.engine.incremental.policies import LedgerRow, Standing
from gossip.engine.incremental.records import Records
from gossip.schemas.finding import Finding
from gossip.schemas.ledger import KIND_CHANGE, KIND_HEAD, KIND_RULES, Event, UnitRecord
from gossip.schemas.memory import News
from gossip.schemas.tables import KIND_FOUND, KIND_RESTORED, KIND_RETRACTED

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


Moment = tuple[int, int]
Events = list[tuple[str, Event]]
"""Each with the policy that it is about."""
RULE_COLUMNS = ("policy_hash", "rule_fingerprint", "rule_id", "kind", "seq", "ordinal")


def change_marks(
    records: Records, stands: Standing, rows: Iterable[tuple[Any, ...]]
) -> tuple[list[UnitRecord], list[UnitRecord]]:
    """The marks of a change of rules: (write first, write when the scan is complete).

    `rows`: RULE_COLUMNS of the target's occurrences and events.
    """
    opened = records.mark(KIND_RULES, stands.policy, stands.previous)

    def marks(events: Events, cause: str) -> Iterator[UnitRecord]:
        for policy in sorted({policy for policy, _ in events}):
            change = records.mark(KIND_CHANGE, policy, cause)
            change.events = [event for under, event in events if under == policy]
            yield change

    opening = [] if stands.opened else [replace(opened, version=stands.regimes[stands.policy].text())]
    now, later = rule_events(rows, stands)
    return [*opening, *marks(now, opened.unit_id)], [*marks(later, f"settled {opened.unit_id}")]


def rule_events(rows: Iterable[tuple[Any, ...]], stands: Standing) -> tuple[Events, Events]:
    """Events that retract or restore findings of other policies: (write now, write when the scan is complete)."""
    found: dict[tuple[str, str], tuple[str, Moment, Moment]] = {}
    """The rule, and when it found something first and last."""
    last_event: dict[tuple[str, str], tuple[Moment, bool]] = {}
    for policy, mark, rule, kind, *when in rows:
        moment = when[0], when[1]
        if kind == KIND_FOUND:
            _, first, last = found.get((policy, mark), (rule, moment, moment))
            found[policy, mark] = rule, min(first, moment), max(last, moment)
        elif kind in (KIND_RETRACTED, KIND_RESTORED):
            event_at = moment, kind == KIND_RETRACTED
            last_event[policy, mark] = max(last_event.get((policy, mark), event_at), event_at)
    now: Events = []
    later: Events = []
    for (policy, mark), (rule, first, last) in sorted(found.items()):
        moment, gone = last_event.get((policy, mark), (first, False))
        holds = stands.holds(policy, mark)
        # A retraction is about what had been found until then.
        if (gone and first < moment) if holds else (not gone or last > moment):
            event = Event("restored" if holds else "retracted", rule_id=rule, rule_fingerprint=mark)
            # What is looked for again holds until it was.
            at_once = holds or stands.settled or not stands.knows(mark)
            (now if at_once else later).append((policy, event))
    return now, later


Occurrences = Callable[[tuple[str, ...]], Iterable[tuple[Any, ...]]]
"""Gives some columns of a target's occurrences and events, of all policies, in no order."""


class TargetMemory:
    """Made of a target's rows when its first record comes, not when it is planned: others may have written since."""

    def __init__(
        self, tenant: str, records: Records, stands: Standing, rows: list[LedgerRow], occurrences: Occurrences
    ) -> None:
        self.policy = stands.policy
        self.news = TargetNews(tenant, records.item.hex())
        self.owners: dict[bytes, str] = {}
        """By occurrence that holds: the unit that has it."""
        self._learn(stands, {(row.policy, row.unit) for row in rows}, occurrences)
        self._opening, self._closing = (
            ([], []) if last_end(rows, stands) else change_marks(records, stands, occurrences(RULE_COLUMNS))
        )

    def marks_before(self, record: UnitRecord) -> list[UnitRecord]:
        """The marks of a change of rules that must be written before this record; each is given once."""
        marks, self._opening = self._opening, []
        if record.kind == KIND_HEAD:
            marks, self._closing = marks + self._closing, []
        return marks

    def claim(self, record: UnitRecord) -> list[Finding]:
        """The findings of a record that no other unit has. They are its own from now on."""
        unit, owners = record.unit_id, self.owners
        return [one for one in record.findings if owners.setdefault(bytes.fromhex(one.occurrence_id), unit) == unit]

    def _learn(self, stands: Standing, recorded: set[tuple[str, str]], occurrences: Occurrences) -> None:
        units: dict[str, str] = {}  # one text for all occurrences of a unit
        # Only other rules find something else in what is known.
        columns = COLUMNS if stands.settled else COLUMNS + PLACE_COLUMNS
        for occurrence, unit, policy, fingerprint, kind, *place in occurrences(columns):
            if kind != KIND_FOUND:
                continue
            name = bytes.fromhex(occurrence)
            if policy != stands.policy or (policy, unit) in recorded:
                self.news.know(name, StoredPlace(fingerprint, *place) if place else None)
            if policy == stands.policy:
                self.owners[name] = units.setdefault(unit, unit)
            elif stands.holds(policy, fingerprint):
                # No unit may write it again, not even the one that has the same id under this policy.
                self.owners.setdefault(name, "")
