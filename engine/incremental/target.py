"""The state that a shard keeps for one target while it commits.

It gives each occurrence one valid row, owned by the unit that found it first; the same content can come in two units
after a repack, a touched file or a blob at a new path. It also decides which findings are new (not yet known under any
rule, and not triaged), and which earlier findings a change of rules retracts or restores.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from datetime import datetime
from typing import Any, NamedTuple

from gossip.engine.identity import lowered_version, match_id, occurrence_id, tenant_id
from gossip.engine.incremental.ledger import last_end
from gossip.engine.incremental.news import Backfill, SecretRanks, Shown
from gossip.engine.incremental.partial import PARTIAL_COLUMNS, PARTIAL_UNITS, outdated_occurrences, retractions
from gossip.engine.incremental.policies import LedgerRow, Standing
from gossip.engine.incremental.records import Records
from gossip.schemas.finding import Finding
from gossip.schemas.ledger import KIND_CHANGE, KIND_HEAD, KIND_RULES, Event, UnitRecord
from gossip.schemas.memory import News
from gossip.schemas.protocols import Head, Seen
from gossip.schemas.tables import KIND_FOUND, KIND_RESTORED, KIND_RETRACTED

COLUMNS = ("occurrence_id", "unit_id", "policy_hash", "rule_fingerprint", "kind")
"""The occurrence columns that are needed to tell which findings are new."""


class StoredPlace(NamedTuple):
    """The lake's columns for the place at which a rule found a secret."""

    rule_fingerprint: str
    secret_hash: str
    start: int
    end: int
    object_id: str
    path: str
    finding_id: str
    former_id: str | None

    def holds(self, finding: Finding) -> bool:
        """Whether at least half of a finding's span lies in this one. Both must be in the same content."""
        if (self.start, self.secret_hash) == (finding.start, finding.cut_hash):
            return True
        shared = min(self.end, finding.end) - max(self.start, finding.start)
        return 2 * shared >= finding.end - finding.start > 0 or (self.start, self.end) == (finding.start, finding.end)


PLACE_COLUMNS = StoredPlace._fields[1:]
"""Further columns, needed if the rules have changed."""


class TargetNews:
    """Decides which findings of a target are new. Takes 100 bytes per occurrence, or 600 after a rule change."""

    def __init__(self, tenant: str, target_id: str) -> None:
        self._tenant, self._item = tenant_id(tenant.encode()), bytes.fromhex(target_id)
        self._reported: set[bytes] = set()
        """Ids of occurrences already reported, under another policy or by an earlier attempt at a unit."""
        self._places: defaultdict[str, list[StoredPlace]] = defaultdict(list)
        """Stored places, by blob id or path."""
        self.decided: frozenset[str] = frozenset()
        """The hashes of secrets that have a triage decision."""
        self._counted: set[str] = set()
        """The hashes of triaged secrets that this scan has already counted."""
        self.secrets = SecretRanks(Shown())
        self.backfill: Backfill | None = None

    def know(self, occurrence: bytes, place: StoredPlace | None) -> None:
        """Register a stored occurrence as known. `place` is needed only if rules rescan known content."""
        self._reported.add(occurrence)
        if place is not None:
            self._places[place.object_id or place.path].append(place)

    def named(self, findings: Iterable[Finding]) -> list[Finding]:
        """The findings, with `former_id` set if a rule captured other bytes there before. Triage carries over."""
        return [self._named(finding) for finding in findings]

    def _named(self, finding: Finding) -> Finding:
        place = self._before(finding)
        if place is None or place.secret_hash == finding.secret_hash:
            return finding
        if place.secret_hash in self.decided:
            self.decided |= {finding.secret_hash}
        return finding._replace(former_id=place.former_id or place.finding_id)

    def take(self, findings: Iterable[Finding]) -> News:
        """The new ones among a unit's findings. They are known from then on, since two clones can yield one unit."""
        fresh = []
        for finding in findings:
            occurrence = bytes.fromhex(finding.occurrence_id)
            if occurrence not in self._reported and self._before(finding) is None and not self._demoted(finding):
                fresh.append(finding)
            else:
                self.secrets.carry_over(finding)
            self._reported.add(occurrence)
        reported = [finding for finding in fresh if finding.secret_hash not in self.decided]
        settled = {finding.secret_hash for finding in fresh} & self.decided - self._counted
        self._counted |= settled
        if self.backfill is not None:
            reported = [finding._replace(backfill=self.backfill.holds(finding)) for finding in reported]
        return News(self.secrets.marked(reported), len(settled))

    def _demoted(self, finding: Finding) -> bool:
        """Whether a lowered occurrence was reported before at its full level, as when its file moves into the tests."""
        return finding.lowered and self._occurrence(finding, bytes.fromhex(finding.version_id)) in self._reported

    def _before(self, finding: Finding) -> StoredPlace | None:
        """The place that another rule, or an earlier version of this one, found here. Prefers the same secret."""
        version = bytes.fromhex(finding.version_id)
        versions = (version, lowered_version(version)) if finding.lowered else (version,)
        found = None
        for place in self._places.get(finding.object_id or finding.path, ()):
            if place.holds(finding) and any(self._occurrence(place, one) in self._reported for one in versions):
                if place.secret_hash == finding.secret_hash:
                    return place
                found = found or place
        return found

    def _occurrence(self, place: StoredPlace | Finding, version: bytes) -> bytes:
        """The occurrence id of a place in `version`. It is a known id only if the place was found in that version."""
        match = match_id(
            self._tenant, self._item, bytes.fromhex(place.rule_fingerprint), bytes.fromhex(place.secret_hash)
        )
        return occurrence_id(match, version, place.start, max(1, place.end - place.start))


Moment = tuple[int, int]
Events = list[tuple[str, Event]]
"""Events, each with the policy whose findings it concerns."""
RULE_COLUMNS = ("policy_hash", "rule_fingerprint", "rule_id", "kind", "seq", "ordinal")


def change_marks(
    records: Records, stands: Standing, rows: Iterable[tuple[Any, ...]], *, partial: bool = False
) -> tuple[list[UnitRecord], list[UnitRecord]]:
    """The marks of a change of rules: (write first, write when the scan is complete).

    `rows`: RULE_COLUMNS of the target's occurrences and events. A `partial` target gets no retractions here.
    """
    opened = records.mark(KIND_RULES, stands.policy, stands.previous)
    opening = [] if stands.opened else [replace(opened, version=stands.regimes[stands.policy].text())]
    now, later = rule_events(rows, stands)
    if partial:
        now, later = [(policy, event) for policy, event in now if event.kind == KIND_RESTORED], []
    return [*opening, *_marks(records, now, opened.unit_id)], [*_marks(records, later, f"settled {opened.unit_id}")]


def _marks(records: Records, events: Events, cause: str) -> Iterator[UnitRecord]:
    for policy in sorted({policy for policy, _ in events}):
        change = records.mark(KIND_CHANGE, policy, cause)
        change.events = [event for under, event in events if under == policy]
        yield change


def rule_events(rows: Iterable[tuple[Any, ...]], stands: Standing) -> tuple[Events, Events]:
    """Events that retract or restore findings of other policies: (write now, write when the scan is complete)."""
    found: dict[tuple[str, str], tuple[str, Moment, Moment]] = {}
    """By policy and fingerprint: the rule id, and the moments of its first and last finding."""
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
        # A retraction applies only to findings that precede it.
        if (gone and first < moment) if holds else (not gone or last > moment):
            event = Event("restored" if holds else "retracted", rule_id=rule, rule_fingerprint=mark)
            # Findings of a rule that is being rerun stay valid until the rescan is complete.
            at_once = holds or stands.settled or not stands.knows(mark)
            (now if at_once else later).append((policy, event))
    return now, later


Occurrences = Callable[[tuple[str, ...]], Iterable[tuple[Any, ...]]]
"""Returns the given columns of a target's occurrences and events, for all policies, in any order."""


SECRET_COLUMNS = (
    "kind", "seq", "ordinal", "policy_hash", "rule_fingerprint", "seen_at", "secret_hash", "confidence", "role",
    "occurrence_id",
)  # fmt: skip


def known_secrets(
    rows: Iterable[tuple[Any, ...]], stands: Standing, last_seq: int, opened: Mapping[str, datetime], kept: set[str]
) -> Iterator[tuple[str, int, str | None]]:
    """Yield the hash, confidence and role of the occurrences that make their secrets known. `rows`: SECRET_COLUMNS.

    An occurrence does not count if it was found before its secret was `opened` again, or if it was retracted by the end
    of the last complete scan, `last_seq`. A later retraction belongs to a rescan that may find the secret again.
    `kept` has the ids of the occurrences that retractions have left out.
    """
    doubtful = set()
    events: dict[tuple[str, str], tuple[int, int, str]] = {}
    for kind, seq, ordinal, policy, rule, seen_at, secret, confidence, role, occurrence in rows:
        if kind in (KIND_RETRACTED, KIND_RESTORED) and seq <= last_seq:
            events[policy, rule] = max(events.get((policy, rule), (0, 0, "")), (seq, ordinal, kind))
        elif kind == KIND_FOUND and (secret not in opened or seen_at >= opened[secret]):
            if occurrence in kept or stands.holds(policy, rule):
                yield secret, confidence, role
            else:
                doubtful.add(((policy, rule), (secret, confidence, role)))
    yield from (found for rule, found in doubtful if rule not in events or events[rule][2] == KIND_RESTORED)


class TargetMemory:
    """The state of one target. Loaded at its first record, not at planning, since others may write in between."""

    def __init__(
        self, tenant: str, records: Records, stands: Standing, rows: list[LedgerRow], occurrences: Occurrences
    ) -> None:
        self.policy = stands.policy
        self.news = TargetNews(tenant, records.item.hex())
        self.owners: dict[bytes, str] = {}
        """The unit that owns each valid occurrence."""
        self.unrecorded: set[str] = set()
        """The occurrences of commits that never reached the ledger, so that nobody was told of them."""
        self._records = records
        partial = any(row.kind in PARTIAL_UNITS and row.policy != stands.policy for row in rows)
        self._outdated = outdated_occurrences(occurrences(PARTIAL_COLUMNS), stands) if partial else {}
        current = set(stands.inherited(stands.policy))
        self._bytes = {row.unit: row.bytes for row in sorted(rows) if row.policy in current} if self._outdated else {}
        """The bytes that each unit had under this policy. A log that is listed but has expired has none."""
        self._learn(stands, {(row.policy, row.unit) for row in rows}, occurrences)
        end = last_end(rows, stands)
        self.head = end.version if end else ""
        """The version of the last `head` mark, committed or not."""
        self._opening, self._closing = (
            ([], []) if end else change_marks(records, stands, occurrences(RULE_COLUMNS), partial=partial)
        )

    @property
    def kept(self) -> set[str]:
        """The ids of the occurrences of earlier rules or options that stay valid until their content is read again."""
        return {name for occurrences in self._outdated.values() for name in occurrences}

    def retract_rescanned(self, record: UnitRecord, head: Head, seen: Iterable[Seen]) -> None:
        """Retract, with the `head` mark `record`, the kept occurrences whose content this scan has covered."""
        if not (kept := self.kept):
            return
        covers = getattr(head, "covers", None)  # a plugin may use the same unit kinds, and always scan everything
        covered = {one.occurrence_id for one in seen if covers and one.occurrence_id in kept and covers(one)}

        def rescanned(name: str, unit: str) -> bool:
            return not covers or bytes.fromhex(name) in self.owners or (name in covered and self._bytes.get(unit) != 0)

        events = list(retractions(self._outdated, rescanned))
        self._closing += _marks(self._records, events, f"settled {record.unit_id}")
        for policy, event in events:
            key = policy, event.rule_fingerprint
            self._outdated[key] = {name: self._outdated[key][name] for name in event.tags}

    def marks_before(self, record: UnitRecord) -> list[UnitRecord]:
        """The rule-change marks that must be written before this record. Each is returned only once."""
        marks, self._opening = self._opening, []
        if record.kind == KIND_HEAD:
            marks, self._closing = marks + self._closing, []
        return marks

    def claim(self, record: UnitRecord) -> list[Finding]:
        """The findings of a record that no other unit owns. The record's unit owns them from now on."""
        unit, owners = record.unit_id, self.owners
        if self._outdated:
            self._bytes[unit] = record.bytes
        return [one for one in record.findings if owners.setdefault(bytes.fromhex(one.occurrence_id), unit) == unit]

    def _learn(self, stands: Standing, recorded: set[tuple[str, str]], occurrences: Occurrences) -> None:
        units: dict[str, str] = {}  # interns the unit ids
        # Places are needed only after a rule change, when known content can yield different matches.
        columns = COLUMNS if stands.settled and not self._outdated else COLUMNS + PLACE_COLUMNS
        for occurrence, unit, policy, fingerprint, kind, *place in occurrences(columns):
            if kind != KIND_FOUND:
                continue
            name = bytes.fromhex(occurrence)
            if policy != stands.policy or (policy, unit) in recorded:
                self.news.know(name, StoredPlace(fingerprint, *place) if place else None)
            else:
                self.unrecorded.add(occurrence)
            if policy == stands.policy:
                self.owners[name] = units.setdefault(unit, unit)
            elif stands.holds(policy, fingerprint):
                # No unit may write it again, not even the one that has the same id under this policy.
                self.owners.setdefault(name, "")
