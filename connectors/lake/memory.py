"""Stores incremental scans in the lake: reads each target's state from the ledger, and opens shards for writing."""

from __future__ import annotations

import threading
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from datetime import timedelta
from functools import partial
from itertools import chain
from typing import TYPE_CHECKING, cast

from gossip.connectors.lake.location import OpenedTables
from gossip.connectors.lake.shard import CommitShard, commit_together, half_committed, ledger_rows
from gossip.connectors.lake.storage import LakeMissingError
from gossip.connectors.lake.triage import Verdicts
from gossip.engine.identity import match_id, tenant_id
from gossip.engine.incremental.ledger import ledger_state
from gossip.engine.incremental.policies import LedgerRow, Running, Standing, standing
from gossip.engine.incremental.records import Records, shard_of
from gossip.engine.incremental.target import TargetMemory
from gossip.schemas.errors import MisuseError
from gossip.schemas.ledger import KIND_ACCESS, KIND_HEAD, KIND_RULES, STATUS_OF_LABEL, ShardContext, UnitRecord
from gossip.schemas.memory import LedgerState, News, Shard
from gossip.schemas.protocols import Seen
from gossip.schemas.tables import KIND_ABSENT, KIND_FOUND, KIND_PRESENT, OCCURRENCES

if TYPE_CHECKING:
    from typing import Any

    from gossip.connectors.lake.location import Location
    from gossip.schemas.memory import Outbox, Unreported
    from gossip.schemas.rows import Columns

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
        columns = ("seq", "ordinal", *named)
        with suppress(LakeMissingError):
            rows = ledger_rows(self.tables, columns, shard_name(shard), self._of_target(target_id))
            for seq, ordinal, *rest in rows:
                row = LedgerRow((seq, ordinal), *rest)
                yield row._replace(losses=row.losses or [])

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
            "date",
            "kind",
            "seq",
            "ordinal",
        )
        tenant, item = tenant_id(self.context.tenant.encode()), bytes.fromhex(target_id)
        later = zip(*(buffered[name] for name in columns), strict=True)
        presence: dict[str, tuple[tuple[int, int], bool, str]] = {}
        found: dict[str, tuple[Any, ...]] = {}
        for *where, date, kind, seq, ordinal in chain(self.found(target_id, shard, columns), later):
            if kind == KIND_FOUND:
                found[where[0]] = (date or "", *where)
            elif kind in (KIND_PRESENT, KIND_ABSENT):
                event = ((seq, ordinal), kind == KIND_PRESENT, where[2] or "")
                presence[where[0]] = max(presence.get(where[0], event), event)
        for _, *place, container, mark, secret, preview, steps in sorted(found.values(), reverse=True):
            _, present, value_path = presence.get(place[0], (None, None, ""))
            match = match_id(tenant, item, bytes.fromhex(mark), bytes.fromhex(secret))
            value = secret, preview or "", tuple(steps or ()), value_path
            yield Seen._make((*place, tuple(container or ()), present, match, *value, False))

    def shard(self, number: int) -> LakeShard:
        """Open a shard for writing. Creates the lake if there is none."""
        return LakeShard(self, number)

    def commit(self, shards: Iterable[Shard]) -> None:
        """Commit the buffers of some shards together. Raises FencedError and errors of the storage."""
        if self.unreported is not None:
            self.unreported.sync()
        commit_together(cast("LakeShard", shard).commits for shard in shards)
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
        """Ids of the occurrences of a shard's commit; none where it is not there."""
        with suppress(LakeMissingError):
            found = self.location.table(OCCURRENCES)  # not cached: a shard may be between its check and its write
            where: dict[str, str | int] = {"seq": seq, "kind": KIND_FOUND}
            return {name for (name,) in found.rows(("occurrence_id",), shard_name(number), where)}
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
        new = {finding.occurrence_id for finding in news.findings}
        if self._memory.unreported is not None:  # first, because a full buffer commits at once
            self._memory.unreported.add(record.target_id, news.findings)
        self.commits.add(record, (f.occurrence_id for f in record.findings if f.occurrence_id not in new))
        return news

    def close(self) -> None:
        """Close the outbox. Call this after the last commit."""
        if self.commits.outbox is not None:
            self.commits.outbox.close()

    def forget(self, target_id: str) -> None:
        """Drop the cached state of a target; the next round reads what it needs again."""
        self._targets.pop(target_id, None)
        self.commits.written.forget(self._units.pop(target_id, []))

    def last_head(self, record: UnitRecord) -> str:
        """The version of the last `head` mark of a record's target; empty if the rules have changed since."""
        return (self._targets.get(record.target_id) or self._load(record)).head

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
        target.news.decided = memory.verdicts.on(target_id)
        return target
