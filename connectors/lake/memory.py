"""The lake as the memory of scans: what the ledger says of a target, and lanes that drop what it holds already."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from gossip.connectors.lake import news
from gossip.connectors.lake.lane import CommitLane, half_committed, ledger_rows
from gossip.connectors.lake.storage import LakeMissingError
from gossip.engine.identity import match_id, tenant_id, unit_id
from gossip.engine.memory.policies import LedgerRow, Running, Standing, standing
from gossip.schemas.ledger import (
    KIND_CHANGE,
    KIND_COVERED,
    KIND_HEAD,
    KIND_RULES,
    STATUS_OF_LABEL,
    Event,
    LaneContext,
    Status,
    UnitRecord,
    read_coverage,
)
from gossip.schemas.protocols import Failure, Known, News, Seen
from gossip.schemas.tables import (
    KIND_ABSENT,
    KIND_FOUND,
    KIND_PRESENT,
    KIND_RESTORED,
    KIND_RETRACTED,
    OCCURRENCES,
)

if TYPE_CHECKING:
    from typing import Any

    from gossip.connectors.lake.storage import Location
    from gossip.schemas.protocols import Outbox

Changes = list[tuple[str, Event]]
Moment = tuple[int, int]
_FAILED = (Status.FAILED_RETRYABLE, Status.FAILED_PERMANENT)


class LakeMemory:
    """A `Memory` in a lake. Opens nothing until it is asked, so that it can be handed to processes that fork later.

    `unparked`: how many attempts at a unit are forgiven. `running`: the rules; without them, nothing that was done
    under others is of use.
    """

    def __init__(
        self,
        location: Location,
        context: LaneContext,
        lanes: int,
        unparked: Mapping[str, int] | None = None,
        running: Running | None = None,
        outbox: Callable[[int, Callable[[int, int], set[str]]], Outbox] | None = None,
    ) -> None:
        self._outbox = outbox
        self.location = location
        self.context = context
        self.lanes = lanes
        self._unparked = dict(unparked or {})
        self._running = running
        self.verdicts = news.Verdicts(location, context.tenant)

    def known(self, target_id: str, lane: int) -> Known:
        """What the ledger says of a target under this run's rules; nothing where there is no lake yet."""
        rows = list(self._rows(target_id, lane))
        stands = standing(rows, self.context, self._running)
        base = self._known(rows, stands.inherited(stands.base)) if stands.base and stands.again else None
        heads = max((row for row in rows if row.kind == KIND_HEAD), default=None)
        end = _end(rows, stands)
        return replace(
            self._known(rows, stands.inherited(stands.policy)),
            policy=stands.policy,
            base=base,
            again=stands.again,
            opened=stands.opened or self._running is None,
            head=end.version if end else "",
            head_unit=heads.unit if heads is not None else "",
            unheaded=heads is None or any(row.findings and row.moment > heads.moment for row in rows),
        )

    def stands(self, target_id: str, lane: int) -> tuple[Standing, list[LedgerRow]]:
        """Where a target stands: the same whoever asks, until the run ends. And its rows in the ledger."""
        rows = list(self._rows(target_id, lane))
        return standing(rows, self.context, self._running), rows

    def _rows(self, target_id: str, lane: int) -> Iterator[LedgerRow]:
        named = ("policy_hash", "unit_id", "kind", "status", "attempts", "version", "loss_names", "findings")
        columns = ("seq", "ordinal", *named)
        with suppress(LakeMissingError):
            rows = ledger_rows(self.location, columns, lane_name(lane), self._of_target(target_id))
            for seq, ordinal, *rest in rows:
                row = LedgerRow((seq, ordinal), *rest)
                yield row._replace(losses=row.losses or [])

    def _of_target(self, target_id: str) -> dict[str, str | int]:
        return {"tenant": self.context.tenant, "target_id": target_id}

    def _known(self, rows: list[LedgerRow], policies: Iterable[str]) -> Known:
        wanted = set(policies)
        best: dict[str, tuple[Status, int, list[str]]] = {}
        coverage: list[tuple[tuple[int, int], str]] = []
        for row in rows:
            if row.policy in wanted:
                status = STATUS_OF_LABEL[row.status]
                if row.kind == KIND_COVERED and status.done:
                    coverage.append((row.moment, row.version))
                found = (status, row.attempts, row.losses)
                best[row.unit] = max(best.get(row.unit, found), found)
        failed = {
            unit: Failure(attempts - self._unparked.get(unit, 0), status is Status.FAILED_PERMANENT, tuple(losses))
            for unit, (status, attempts, losses) in best.items()
            if status in _FAILED
        }
        done = frozenset(unit for unit, (status, _, _) in best.items() if status.done)
        tips: set[str] = set()
        missing: tuple[tuple[str, str], ...] = ()
        for _, version in sorted(coverage):
            more, missing = read_coverage(version)
            tips.update(more)
        return Known(done, failed, frozenset(tips), missing)

    def changes(
        self, of: UnitRecord, lane: int, stands: Standing, rows: list[LedgerRow]
    ) -> tuple[list[UnitRecord], list[UnitRecord]]:
        """That the rules of a record's target are others now, and what that means for what they had found: what is to
        be said before anything else, and what once all of the target was scanned.
        """
        if _end(rows, stands):
            return [], []

        def record(kind: str, content: str, policy: str) -> UnitRecord:
            name = unit_id(bytes.fromhex(of.target_id), kind, content.encode()).hex()
            return UnitRecord(name, of.target, of.target_id, kind, policy=policy)

        opened = record(KIND_RULES, f"{stands.policy} {stands.previous}", stands.policy)

        def changes(events: Changes, why: str) -> Iterator[UnitRecord]:
            for policy in sorted({policy for policy, _ in events}):
                change = record(KIND_CHANGE, f"{policy} {why}{opened.unit_id}", policy)
                change.events = [event for under, event in events if under == policy]
                yield change

        opening = []
        if not (stands.opened or self._running is None):
            opened.version = stands.regimes[stands.policy].text()
            opening.append(opened)
        now, later = self._events(of.target_id, lane, stands)
        return [*opening, *changes(now, "")], [*changes(later, "settled ")]

    def _events(self, target_id: str, lane: int, stands: Standing) -> tuple[Changes, Changes]:
        """What no longer holds or holds again, of what was found under other policies: at once, and in the end."""
        columns = ("policy_hash", "rule_fingerprint", "rule_id", "kind", "seq", "ordinal")
        found: dict[tuple[str, str], tuple[str, Moment, Moment]] = {}
        """The rule, and when it found something first and last."""
        said: dict[tuple[str, str], tuple[Moment, bool]] = {}
        for policy, mark, rule, kind, *when in self.found(target_id, lane, columns):
            moment = when[0], when[1]
            if kind == KIND_FOUND:
                _, first, last = found.get((policy, mark), (rule, moment, moment))
                found[policy, mark] = rule, min(first, moment), max(last, moment)
            elif kind in (KIND_RETRACTED, KIND_RESTORED):
                told = moment, kind == KIND_RETRACTED
                said[policy, mark] = max(said.get((policy, mark), told), told)
        now: Changes = []
        later: Changes = []
        for (policy, mark), (rule, first, last) in sorted(found.items()):
            moment, gone = said.get((policy, mark), (first, False))
            holds = stands.holds(policy, mark)
            # A retraction is about what had been found until then.
            if (gone and first < moment) if holds else (not gone or last > moment):
                event = Event("restored" if holds else "retracted", rule_id=rule, rule_fingerprint=mark)
                # What is looked for again holds until it was.
                at_once = holds or stands.settled or not stands.knows(mark)
                (now if at_once else later).append((policy, event))
        return now, later

    def found(self, target_id: str, lane: int, columns: tuple[str, ...]) -> Iterator[tuple[Any, ...]]:
        """Values of some columns of a target's occurrences and events, of all policies, in no order."""
        with suppress(LakeMissingError):
            yield from self.location.table(OCCURRENCES).rows(columns, lane_name(lane), self._of_target(target_id))

    def seen(self, target_id: str, lane: int) -> Iterator[Seen]:
        """Each occurrence of a target once, whatever the policy, with what was last said about it."""
        named = ("occurrence_id", "finding_id", "path", "object_id", "start", "end", "container_path")
        columns = (*named, "rule_fingerprint", "secret_hash", "kind", "seq", "ordinal")
        tenant, item = tenant_id(self.context.tenant.encode()), bytes.fromhex(target_id)
        told: dict[str, tuple[tuple[int, int], bool]] = {}
        found: dict[str, tuple[Any, ...]] = {}
        for *where, kind, seq, ordinal in self.found(target_id, lane, columns):
            if kind == KIND_FOUND:
                found[where[0]] = tuple(where)
            elif kind in (KIND_PRESENT, KIND_ABSENT):
                said = ((seq, ordinal), kind == KIND_PRESENT)
                told[where[0]] = max(told.get(where[0], said), said)
        for name, (*place, container, mark, secret) in sorted(found.items()):
            present = told[name][1] if name in told else None
            match = match_id(tenant, item, bytes.fromhex(mark), bytes.fromhex(secret))
            yield Seen._make((*place, tuple(container or ()), present, match))

    def lane(self, number: int) -> RememberedLane:
        """The lane of a number. Creates the lake where there is none."""
        return RememberedLane(self, number)

    def settle(self) -> None:
        """End the commits that a killed run began on lanes to which this one did not come. When no lane is open."""
        for name in half_committed(self.location, map(lane_name, range(self.lanes))):
            CommitLane(self.location, name, self.context)

    def outbox(self, number: int) -> Outbox | None:
        """Where what a lane commits is sent to; None for nowhere. What is left of earlier runs is sent first."""
        return None if self._outbox is None else self._outbox(number, self.written)

    def written(self, number: int, seq: int) -> set[str]:
        """Ids of the occurrences of a lane's commit; none where it is not there."""
        with suppress(LakeMissingError):
            found = self.location.table(OCCURRENCES)
            where: dict[str, str | int] = {"seq": seq, "kind": KIND_FOUND}
            return {name for (name,) in found.rows(("occurrence_id",), lane_name(number), where)}
        return set()


def _end(rows: list[LedgerRow], stands: Standing) -> LedgerRow | None:
    """What ended the last complete scan of a target, if its rules were not changed since."""
    last = max((row for row in rows if row.kind in (KIND_RULES, KIND_HEAD)), default=None)
    return last if last is not None and last.kind == KIND_HEAD and last.policy == stands.policy else None


def lane_name(number: int) -> str:
    """What the lake's rows call a lane."""
    return f"lane-{number:04d}"


class RememberedLane:
    """A `Lane`. A place of a secret has one row that holds in its target, whichever unit came upon it first.

    One content comes in two units where storage was arranged anew: a repository was packed, a file was touched, a blob
    came back at another path.
    """

    def __init__(self, memory: LakeMemory, number: int) -> None:
        self._memory = memory
        self._number = number
        outbox = memory.outbox(number)  # first: what it has to send is of the lake as earlier runs left it
        self._lane = CommitLane(memory.location, lane_name(number), memory.context, outbox=outbox)
        self._owners: dict[str, dict[bytes, str]] = {}
        """By target id: the unit that has an occurrence which holds."""
        self._news: dict[str, news.TargetNews] = {}
        """By target id."""
        self._policies: dict[str, str] = {}
        self._changes: dict[str, tuple[list[UnitRecord], list[UnitRecord]]] = {}
        """By target id: what is still to be said before anything else, and once all of it was scanned."""
        self._units: defaultdict[str, list[tuple[str, str]]] = defaultdict(list)
        """By target id: the units that were added or recalled, each after its policy."""

    def add(self, record: UnitRecord) -> News | None:
        """Take a unit. Raises FencedError and errors of the storage."""
        if record.target_id not in self._owners:
            self._load(record)
        policy = self._policies[record.target_id]
        if record.policy not in ("", policy):
            raise self._lane.fenced(f"{record.target} was scanned by other rules since it was planned")
        opening, closing = self._changes[record.target_id]
        for changes in (opening, closing) if record.kind == KIND_HEAD else (opening,):
            while changes:
                self._lane.add(changes.pop(0))
        if record.kind == KIND_RULES:
            return None  # that was it
        record.policy = record.policy or policy
        if self._lane.is_done(record.unit_id, record.policy):
            return None
        owners, known = self._owners[record.target_id], self._news[record.target_id]
        unit = record.unit_id
        named = [(bytes.fromhex(finding.occurrence_id), finding) for finding in record.findings]
        record.findings = [finding for name, finding in named if owners.setdefault(name, unit) == unit]
        record.findings = known.named(record.findings)
        if any(finding.former_id for finding in record.findings):
            self._memory.verdicts.look_again()
        fresh = known.take(record.findings)
        self._units[record.target_id].append((record.policy, unit))
        told = {finding.occurrence_id for finding in fresh.findings}
        self._lane.add(record, (f.occurrence_id for f in record.findings if f.occurrence_id not in told))
        return fresh

    def commit(self) -> None:
        """Make everything that was added durable. Raises FencedError and errors of the storage."""
        self._lane.commit()

    def forget(self, target_id: str) -> None:
        """Let go of what is held of a target: the next round reads anew what it needs."""
        for held in (self._owners, self._news, self._policies, self._changes):
            held.pop(target_id, None)
        self._lane.forget(self._units.pop(target_id, []))

    def seen(self, target_id: str) -> Iterator[Seen]:
        """Each occurrence of a target once, as the lake has it."""
        return self._memory.seen(target_id, self._number)

    def _load(self, record: UnitRecord) -> None:
        target_id = record.target_id
        stands, rows = self._memory.stands(target_id, self._number)
        self._policies[target_id] = stands.policy
        recorded = {(row.policy, row.unit) for row in rows}
        # No plan drops a history that is done: it comes again as long as something else was not read.
        done = ((row.policy, row.unit) for row in rows if STATUS_OF_LABEL[row.status].done)
        self._units[target_id] += self._lane.recall(done)
        owners: dict[bytes, str] = {}
        known = news.TargetNews(self._memory.context.tenant, target_id)
        units: dict[str, str] = {}
        # Only other rules find something else in what is known.
        columns = news.COLUMNS if stands.settled else news.COLUMNS + news.PLACE_COLUMNS
        for occurrence, unit, policy, mark, kind, *place in self._memory.found(target_id, self._number, columns):
            if kind == KIND_FOUND:
                name = bytes.fromhex(occurrence)
                if policy != stands.policy or (policy, unit) in recorded:
                    known.know(name, news.Place(mark, *place) if place else None)
                if policy == stands.policy:
                    owners[name] = units.setdefault(unit, unit)
                elif stands.holds(policy, mark):
                    # No unit may write it again, not even the one that has the same id under this policy.
                    owners.setdefault(name, "")
        known.decided = self._memory.verdicts.on(target_id)
        self._owners[target_id], self._news[target_id] = owners, known
        # Not when it is planned: others may have changed the rules since then.
        self._changes[target_id] = self._memory.changes(record, self._number, stands, rows)
