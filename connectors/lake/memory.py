"""Stores incremental scans in the lake: reads each target's state from the ledger, and opens shards for writing."""

from __future__ import annotations

import threading
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from functools import partial
from itertools import chain
from typing import TYPE_CHECKING, cast

from gossip.connectors.lake.location import OpenedTables
from gossip.connectors.lake.shard import CommitShard, commit_together, half_committed, ledger_rows
from gossip.connectors.lake.storage import LakeMissingError
from gossip.connectors.lake.triage import Verdicts
from gossip.engine.identity import match_id, tenant_id
from gossip.engine.incremental.ledger import ledger_state, searched_tips
from gossip.engine.incremental.news import SecretRanks, Shown, backfill_of
from gossip.engine.incremental.policies import LedgerRow, Running, Standing, standing
from gossip.engine.incremental.records import Records, shard_of
from gossip.engine.incremental.reopening import FixedSecret, LastScan, Row, fixed_secrets, reopenings
from gossip.engine.incremental.target import SECRET_COLUMNS, TargetMemory, known_secrets
from gossip.engine.owners.events import OWNED_COLUMNS, owned_events
from gossip.schemas.errors import MisuseError
from gossip.schemas.ledger import (
    KIND_ACCESS,
    KIND_HEAD,
    KIND_RULES,
    REMOVAL_KINDS,
    STATUS_OF_LABEL,
    UNITS_WITHOUT_CONTENT,
    ShardContext,
    UnitRecord,
)
from gossip.schemas.memory import LedgerState, News, Shard
from gossip.schemas.protocols import Removal, Seen
from gossip.schemas.rows import FINDING_ROW, stored_finding
from gossip.schemas.tables import KIND_ABSENT, KIND_FOUND, KIND_PRESENT, OCCURRENCES

if TYPE_CHECKING:
    from typing import Any

    from gossip.connectors.lake.location import Location
    from gossip.schemas.finding import Finding
    from gossip.schemas.images import ImageTable
    from gossip.schemas.memory import Announcer, Outbox, Unreported
    from gossip.schemas.protocols import Head
    from gossip.schemas.rows import Columns

_NO_PATHS = frozenset[str]()
_VERDICTS_PAUSE = timedelta(seconds=15)
"""Longest time that triage decisions are cached. They are read once for all targets of a commit."""


class LakeMemory:
    """A `Memory` in a lake. It opens nothing until first use, so it can be handed to processes that fork later.

    `unparked`: by unit, the attempts that no longer count. `running`: the current rules; without them, no work done
    under other rules is reused.
    """

    def __init__(
        self,
        location: Location,
        context: ShardContext,
        shards: int,
        *,
        unparked: Mapping[str, int] | None = None,
        running: Running | None = None,
        outbox: Callable[[int, Callable[[int, int], set[str]]], Outbox] | None = None,
    ) -> None:
        self._outbox = outbox
        self.unreported: Unreported | None = None
        """Receives the new findings before they are committed, if the run has outputs that must get them."""
        self.shown = Shown()
        self.left: Mapping[str, set[str]] = {}
        """By target id, the secrets that earlier runs have left for this one to report."""
        self.announcer: Announcer | None = None
        self.location = location
        self.context = context
        self.shards = shards
        self._unparked = dict(unparked or {})
        self._running = running
        self.verdicts = Verdicts(location, context.tenant, _VERDICTS_PAUSE)
        self._tables: dict[int, OpenedTables] = {}
        """Open tables by thread id."""
        self._planned: set[str] = set()
        """Targets that were planned here."""

    @property
    def tables(self) -> OpenedTables:
        """The lake as this thread sees it."""
        return self._tables.setdefault(threading.get_ident(), OpenedTables(self.location))

    def refresh(self) -> None:
        """Refresh the tables at their next use, because other processes have committed."""
        self.tables.invalidate()

    def known(self, target_id: str, shard: int) -> LedgerState:
        """Return a target's state in the ledger under this run's rules; empty if there is no lake yet."""
        if target_id in self._planned:  # another process may have committed its last round
            self.refresh()
        self._planned.add(target_id)
        stands, rows = self.stands(target_id, shard)
        return ledger_state(rows, stands, self._unparked)

    def stands(self, target_id: str, shard: int) -> tuple[Standing, list[LedgerRow]]:
        """Return a target's standing, which is the same for every caller until the run ends, and its ledger rows."""
        rows = list(self._rows(target_id, shard))
        return standing(rows, self.context, self._running), rows

    def has_target(self, target_id: str) -> bool:
        """Whether the ledger has a row of a target, under any policy."""
        return any(True for _ in self._rows(target_id, shard_of(target_id, self.shards)))

    def _rows(self, target_id: str, shard: int) -> Iterator[LedgerRow]:
        named = ("policy_hash", "unit_id", "kind", "status", "attempts", "version", "loss_names", "findings")
        columns = ("seq", "ordinal", *named, "documents", "bytes", "losses")
        with suppress(LakeMissingError):
            rows = ledger_rows(self.tables, columns, shard_name(shard), self._of_target(target_id))
            for seq, ordinal, *rest in rows:
                row = LedgerRow((seq, ordinal), *rest)
                yield row._replace(losses=row.losses or [])

    def recorded_at(self, target_id: str, shard: int, row: LedgerRow) -> datetime:
        """Return the time at which one of a target's ledger rows was written."""
        where = self._of_target(target_id) | {"seq": row.moment[0]}
        time: datetime = next(ledger_rows(self.tables, ("recorded_at",), shard_name(shard), where))[0]
        return time

    def _of_target(self, target_id: str) -> dict[str, str | int]:
        return {"tenant": self.context.tenant, "target_id": target_id}

    def found(self, target_id: str, shard: int, columns: tuple[str, ...]) -> Iterator[tuple[Any, ...]]:
        """Values of some columns of a target's occurrences and events, of all policies, in no order."""
        with suppress(LakeMissingError):
            yield from self.tables.table(OCCURRENCES).rows(columns, shard_name(shard), self._of_target(target_id))

    def occurrences(self, target_id: str) -> set[str]:
        """The ids of a target's committed occurrences, of all policies."""
        return {name for (name,) in self.found(target_id, shard_of(target_id, self.shards), ("occurrence_id",))}

    def seen(self, target_id: str, shard: int, buffered: Columns) -> Iterator[Seen]:
        """Yield each occurrence of a target once, the newest first, with its last known presence."""
        named = ("occurrence_id", "finding_id", "path", "object_id", "start", "end", "container_path")
        columns = (
            *named,
            "rule_fingerprint",
            "secret_hash",
            "preview",
            "decode_path",
            "commit",
            "date",
            "kind",
            "seq",
            "ordinal",
        )
        tenant, item = tenant_id(self.context.tenant.encode()), bytes.fromhex(target_id)
        later = zip(*(buffered[name] for name in columns), strict=True)
        presence: dict[str, tuple[tuple[int, int], bool, str]] = {}
        found: dict[str, tuple[Any, ...]] = {}
        value_paths: dict[str, frozenset[str]] = {}
        removals: list[tuple[tuple[int, int], str, Removal | None]] = []
        for *where, commit, date, kind, seq, ordinal in chain(self.found(target_id, shard, columns), later):
            if kind == KIND_FOUND:
                found[where[0]] = (date or "", *where)
            elif kind in (KIND_PRESENT, KIND_ABSENT):
                event = ((seq, ordinal), kind == KIND_PRESENT, where[2] or "")
                presence[where[0]] = max(presence.get(where[0], event), event)
                if where[2]:
                    value_paths[where[0]] = value_paths.get(where[0], _NO_PATHS) | {where[2]}
            elif kind in REMOVAL_KINDS:
                removals.append(((seq, ordinal), where[0], Removal(commit or "", date or "", where[2] or "")))
        if removals:  # a later change of presence cancels a removal
            removals += ((moment, name, None) for name, (moment, _, _) in presence.items())
        secret_at = 1 + columns.index("secret_hash")
        last = {found[name][secret_at]: removal for _, name, removal in sorted(removals) if name in found}
        for _, *place, container, mark, secret, preview, steps in sorted(found.values(), reverse=True):
            _, present, value_path = presence.get(place[0], (None, None, ""))
            match = match_id(tenant, item, bytes.fromhex(mark), bytes.fromhex(secret))
            value = secret, preview or "", tuple(steps or ()), value_path
            past = value_paths.get(place[0], _NO_PATHS), last.get(secret)
            yield Seen._make((*place, tuple(container or ()), present, match, *value, False, *past))

    def shard(self, number: int) -> LakeShard:
        """Open a shard for writing. Creates the lake if there is none."""
        return LakeShard(self, number)

    def commit(self, shards: Iterable[Shard]) -> None:
        """Commit the buffers of some shards together. Raises FencedError and errors of the storage."""
        if self.unreported is not None:
            self.unreported.sync()
        commit_together(cast("LakeShard", shard).commits for shard in shards)
        if self.announcer is not None:
            self.announcer.committed()
        self.verdicts.end_pause()

    def recover(self, shards: Iterable[int] | None = None) -> None:
        """Complete the commits that a killed run began on some shards (default: all).

        No other process may have them open: one that is between its two writes would be fenced.
        """
        self.refresh()
        for name in half_committed(self.tables, map(shard_name, range(self.shards) if shards is None else shards)):
            CommitShard(self.tables, name, self.context)

    def outbox(self, number: int) -> Outbox | None:
        """Open a shard's outbox, which first sends what earlier runs left; None if no events are sent."""
        return None if self._outbox is None else self._outbox(number, self.written)

    def written(self, number: int, seq: int) -> set[str]:
        """Ids of the occurrences that a shard's commit has added or opened again; none where it is not there."""
        with suppress(LakeMissingError):
            found = self.location.table(OCCURRENCES)  # not cached: a shard may be between its check and its write
            rows = found.rows(("occurrence_id", "kind", "facts"), shard_name(number), {"seq": seq})
            return {name for name, kind, facts in rows if kind == KIND_FOUND or facts}
        return set()


def shard_name(number: int) -> str:
    """Return a shard's name in the lake's rows."""
    return f"lane-{number:04d}"


class LakeShard:
    """A `Shard`: a `CommitShard` with the state of each target whose records it receives."""

    def __init__(self, memory: LakeMemory, number: int) -> None:
        self._memory = memory
        self._number = number
        outbox = memory.outbox(number)  # first: it must see the lake as earlier runs left it
        self.commits = CommitShard(memory.tables, shard_name(number), memory.context, outbox=outbox)
        if (shards := self.commits.tables.occurrences.shards) not in (None, memory.shards):
            raise MisuseError(
                f"{memory.location.shown}: machines share this lake, in {shards} shards; write to it with a share, as "
                "docs/run/machines.md shows"
            )
        self._targets: dict[str, TargetMemory] = {}
        """By target id."""
        self._units: defaultdict[str, list[tuple[str, str]]] = defaultdict(list)
        """By target id, the (policy, unit id) pairs that were added or recalled."""
        self._reopened: list[Finding] = []
        """The findings of the secrets that the next record opens again."""
        self._scanned: set[str] = set()
        """The targets whose content this shard has got. Their later rounds are no backfill, even after a loss."""

    def add(self, record: UnitRecord) -> News | None:
        """Take a record; None where it is done already. Raises FencedError and errors of the storage."""
        if record.kind == KIND_ACCESS:  # it opens no policy, since nothing was scanned
            self.commits.add(record)
            return None
        target = self._targets.get(record.target_id) or self._load(record)
        if record.policy not in ("", target.policy):
            raise self.commits.tables.fenced(f"{record.target} was scanned by other rules since it was planned")
        for mark in target.marks_before(record):
            self.commits.add(mark)
        record.policy = target.policy
        # A plan's `rules` mark only triggers the marks above, which are more specific.
        if record.kind == KIND_RULES or self.commits.written.is_done(record.unit_id, record.policy):
            return None
        if record.kind == KIND_HEAD:
            target.head = record.version
        record.findings = target.news.named(target.claim(record))
        if any(finding.former_id for finding in record.findings):
            self._memory.verdicts.invalidate()
        news = target.news.take(record.findings)
        self._units[record.target_id].append((record.policy, record.unit_id))
        if record.kind not in UNITS_WITHOUT_CONTENT:
            self._scanned.add(record.target_id)
        new = {finding.occurrence_id: finding for finding in news.findings}
        record.findings = [new.get(finding.occurrence_id, finding) for finding in record.findings]
        again, self._reopened = self._reopened, []
        if self._memory.unreported is not None:  # first, because a full buffer commits at once
            self._memory.unreported.add(record.target_id, [one for one in news.findings if not one.known] + again)
        if self._memory.announcer is not None:
            self._memory.announcer.add(record.target_id, news.findings + again)
        self.commits.add(record, (f.occurrence_id for f in record.findings if f.occurrence_id not in new), again)
        return news

    def reopen(self, record: UnitRecord, head: Head) -> list[Finding]:
        """Note in a `head` mark which fixed secrets are back, and return a finding of each. Then `add` the mark."""
        target = self._targets.get(record.target_id) or self._load(record)
        fixed = [secret for secret in self._fixed(record.target_id) if not secret.reopened]
        if not fixed or self.commits.written.is_done(record.unit_id, target.policy):
            return []
        last = _last_scan(*self._memory.stands(record.target_id, self._number))
        events = {event.occurrence_id: event for event in reopenings(fixed, head, record.events, last)}
        if not events:
            return []
        record.events = [*(event for event in record.events if event.occurrence_id not in events), *events.values()]
        rows = self._rows(record.target_id, ("kind", *FINDING_ROW))
        found = (stored_finding(row) for kind, *row in rows if kind == KIND_FOUND)
        back = {one.occurrence_id: one._replace(target=record.target) for one in found if one.occurrence_id in events}
        self._reopened = [one.open_again(events[name].reopened) for name, one in back.items()]
        return list(self._reopened)

    def retract_rescanned(self, record: UnitRecord, head: Head, seen: Iterable[Seen]) -> None:
        """Retract the outdated occurrences in the part of a target that was scanned. Then `add` the `head` mark."""
        (self._targets.get(record.target_id) or self._load(record)).retract_rescanned(record, head, seen)

    def set_owners(self, record: UnitRecord, owners: Mapping[str, tuple[str, ...]]) -> None:
        """Note in a `head` mark whose code owners have changed, given all by finding id. Call it after `reopen`."""
        record.events += owned_events(owners, self._rows(record.target_id, OWNED_COLUMNS))
        self._reopened = [one._replace(owners=owners.get(one.finding_id, ())) for one in self._reopened]

    def _fixed(self, target_id: str) -> list[FixedSecret]:
        fixed = self._memory.verdicts.fixed(target_id)
        return fixed_secrets(fixed, map(Row._make, self._rows(target_id, Row._fields))) if fixed else []

    def _rows(self, target_id: str, columns: tuple[str, ...]) -> Iterator[tuple[Any, ...]]:
        """Columns of a target's occurrences and events, as the lake has them after the next commit."""
        yield from self._memory.found(target_id, self._number, columns)
        buffered = self.commits.buffered(target_id)
        yield from zip(*(buffered[name] for name in columns), strict=True)

    def next_round(self, target_id: str) -> None:
        """Begin another round of a target that was not forgotten: the secrets found so far are known from now on."""
        if target_id in self._targets:
            self._begin(target_id, *self._memory.stands(target_id, self._number))

    def close(self) -> None:
        """Close the outbox. Call this after the last commit."""
        if self.commits.outbox is not None:
            self.commits.outbox.close()

    def forget(self, target_id: str) -> None:
        """Drop the cached state of a target; the next round reads what it needs again."""
        self._targets.pop(target_id, None)
        self.commits.written.forget(self._units.pop(target_id, []))

    def images(self, record: UnitRecord) -> ImageTable:
        """The rows of a record's target in the table `images`."""
        from gossip.connectors.lake.images import LakeImages

        return LakeImages(self._memory.location, self._memory.context.tenant, record.target_id, record.target)

    def last_head(self, record: UnitRecord) -> str:
        """The version of the last `head` mark of a record's target; empty if the rules have changed since."""
        return (self._targets.get(record.target_id) or self._load(record)).head

    def searched_tips(self, target_id: str) -> set[str]:
        """The tips whose history the stored removals of a target account for."""
        stands, rows = self._memory.stands(target_id, self._number)
        return searched_tips(rows, stands)

    def seen(self, target_id: str) -> Iterator[Seen]:
        """Each occurrence of a target once, as the lake has it after the next commit."""
        target = self._targets.get(target_id)
        for one in self._memory.seen(target_id, self._number, self.commits.buffered(target_id)):
            valid = target is None or bytes.fromhex(one.occurrence_id) in target.owners
            yield one if valid else one._replace(retracted=True)

    def _load(self, record: UnitRecord) -> TargetMemory:
        memory, target_id = self._memory, record.target_id
        stands, rows = memory.stands(target_id, self._number)
        # Plans never drop a finished history: it is delivered again as long as anything else is unread.
        done = ((row.policy, row.unit) for row in rows if STATUS_OF_LABEL[row.status].done)
        self._units[target_id] += self.commits.written.recall(done)
        records, occurrences = (
            Records(record.target, bytes.fromhex(target_id)),
            partial(memory.found, target_id, self._number),
        )
        target = self._targets[target_id] = TargetMemory(memory.context.tenant, records, stands, rows, occurrences)
        self._begin(target_id, stands, rows)
        return target

    def _begin(self, target_id: str, stands: Standing, rows: list[LedgerRow]) -> None:
        """Read what tells the new secrets of a target's next round from the others."""
        memory, target = self._memory, self._targets[target_id]
        news = target.news
        news.decided = memory.verdicts.on(target_id)
        # The decisions may have been read before a scan opened some of them again.
        news.decided -= {secret.secret_hash for secret in self._fixed(target_id) if secret.reopened}
        news.secrets = SecretRanks(memory.shown, memory.left.get(target_id, ()))
        has_findings, untold = target.owners or any(row.findings for row in rows), target.unrecorded
        target.unrecorded = set()  # this round reports them
        every = self._rows(target_id, SECRET_COLUMNS) if has_findings else ()
        stored, opened = (row for row in every if row[-1] not in untold), memory.verdicts.opened(target_id)
        for known in known_secrets(stored, stands, _last_scan(stands, rows).seq, opened, target.kept):
            news.secrets.know(*known)
        times = partial(memory.recorded_at, target_id, self._number)
        news.backfill = None if target_id in self._scanned else backfill_of(rows, stands, times, datetime.now(UTC))


def _last_scan(stands: Standing, rows: list[LedgerRow]) -> LastScan:
    end = max((row for row in rows if row.kind == KIND_HEAD), default=None)
    return LastScan(end.moment[0], end.version.partition(" ")[0], end.policy == stands.policy) if end else LastScan()
