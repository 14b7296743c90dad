"""Commits the units of a shard to the lake exactly once, however often they are delivered.

A commit is a durable write to the occurrences, then one to the ledger. The first decides the outcome: it includes a
write-ahead record of the second. If a process ends between the two, readers treat that record as written
(`ledger_rows`), and the next execution writes it. So a commit applies either all of its rows or none. Shards that
opened the same tables commit together, because a table takes only a few commits a second.

Fault model: the process may end at any instruction, units may be delivered again in any batching, and another execution
may hold the same shard (`FencedTables`). Repeats are recognised by ids, never by commit numbers: a replay batches units
differently, so numbers would repeat or drop rows.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import UTC, datetime
from itertools import chain
from typing import TYPE_CHECKING, Any, NamedTuple

from gossip.connectors.lake.storage import LakeMissingError
from gossip.connectors.lake.table import LakeTable
from gossip.schemas.errors import FencedError, PermanentError, RetryableError
from gossip.schemas.ledger import STATUS_OF_LABEL, ShardContext, UnitRecord, status_of
from gossip.schemas.rows import Accepted, Columns, Stamp, ledger_columns, occurrence_columns
from gossip.schemas.tables import KIND_FOUND, LEDGER, OCCURRENCES

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Tables
    from gossip.schemas.finding import Finding
    from gossip.schemas.memory import Outbox

BUFFER_ROWS_MAX = 50_000
"""Most rows that are buffered; reaching this number triggers a commit."""
HOOK_POINTS = ("before-occurrences", "after-occurrences", "before-ledger", "after-ledger")
"""Points at which a test may end the process."""
Key = tuple[str, str]
"""(policy, unit id); or (kind, subject), which identifies a row within its unit: (`found`, occurrence id)."""


class FencedTables:
    """The tables `occurrences` and `ledger`, as one execution writes one shard to them. Creates missing tables.

    Commit numbers are the fence: if either table is not at the number that this shard last saw, another execution is
    alive, and this one stops. Of two that commit at the same instant, one continues.
    """

    def __init__(self, location: Tables, shard: str) -> None:
        self.shard = shard
        self.occurrences = location.table(OCCURRENCES, create=True)
        self.ledger = location.table(LEDGER, create=True)
        self.seen = {table.name: table.shard_version(shard) for table in (self.occurrences, self.ledger)}
        """The shard's last commit in either table, as far as this execution knows."""

    def recover(self) -> None:
        """Complete the commit of an execution that died between its two writes."""
        for seq, rows in _unwritten(self.occurrences, self.ledger, self.shard):
            _write({self: seq}, self.ledger, rows)

    @property
    def seq(self) -> int:
        """Number of the next commit."""
        return max(self.seen.values()) + 1

    def moved(self, table: LakeTable) -> str:
        """Describe another writer's commit on this shard, as of the table's last refresh; empty if there is none."""
        found, seen = table.shard_version(self.shard), self.seen[table.name]
        return "" if found == seen else f"{table.shown} is at commit {found}, not {seen}"

    def fenced(self, why: str) -> FencedError:
        """Return the error to raise when another execution was noticed."""
        return FencedError(
            f"shard {self.shard}: another execution writes to it ({why}; ours was {self.seq}); end all executions on "
            "this state folder, then start one; nothing is lost"
        )


def _check_fence(shards: Sequence[FencedTables], table: LakeTable) -> None:
    """Raise FencedError if another writer has committed to one of the shards. A later writer conflicts with ours."""
    table.refresh()
    for shard in shards:
        if why := shard.moved(table):
            raise shard.fenced(why)


def _write(
    seqs: Mapping[FencedTables, int], table: LakeTable, rows: Columns, write_ahead: Columns | None = None
) -> None:
    """Atomically append rows for several shards, each under its number. Raises FencedError and storage errors."""
    from deltalake.exceptions import CommitFailedError

    try:
        table.write(rows, {shard.shard: seq for shard, seq in seqs.items()}, write_ahead)
    except CommitFailedError as err:
        _check_fence(list(seqs), table)
        raise RetryableError(f"{table.shown}: a commit lost a race with other writers; try again") from err
    for shard, seq in seqs.items():
        shard.seen[table.name] = seq


def ledger_rows(
    location: Tables, columns: tuple[str, ...], shard: str, where: Mapping[str, str | int]
) -> Iterator[tuple[Any, ...]]:
    """Yield columns of a shard's ledger rows that match `where`, including rows that are only in write-ahead records.

    Raises LakeMissingError and errors of the storage.
    """
    ledger = location.table(LEDGER)  # first: what is written from here on is seen once
    yield from ledger.rows(columns, shard, where)
    for _, rows in _unwritten(location.table(OCCURRENCES), ledger, shard):
        wanted = zip(*(rows[name] for name in where), strict=True)
        for there, row in zip(wanted, zip(*(rows[name] for name in columns), strict=True), strict=True):
            if there == tuple(where.values()):
                yield row


def half_committed(location: Tables, shards: Iterable[str]) -> list[str]:
    """Return the shards whose last commit has not reached the ledger. Opening such a shard completes the commit."""
    with suppress(LakeMissingError):
        found, ledger = location.table(OCCURRENCES), location.table(LEDGER)
        # Each lookup may read a log, and most shards were never written to.
        return [
            shard for shard in shards if (last := found.shard_version(shard)) and last > ledger.shard_version(shard)
        ]
    return []


def _unwritten(occurrences: LakeTable, ledger: LakeTable, shard: str) -> list[tuple[int, Columns]]:
    """Return the write-ahead records that the ledger lacks, each with its commit number."""
    written = ledger.shard_version(shard)
    return occurrences.write_ahead_records(shard, written) if occurrences.shard_version(shard) > written else []


class _Past(NamedTuple):
    """The attempts and rows that the lake has for a unit that is not done."""

    attempts: int
    keys: set[Key]


class Written:
    """The units of a shard that are done, and the rows of those that are not. Loading reads its part of both tables."""

    def __init__(self, tables: FencedTables, context: ShardContext) -> None:
        self._tables = tables
        self._context = context
        self._done: set[Key] = set()
        self._past: dict[Key, _Past] = {}
        """Keyed by policy and unit, like `_done`."""
        self._loaded: set[str] = set()
        self._load(context.policy_hash)

    def accept(self, record: UnitRecord) -> Accepted | None:
        """Return a record's unwritten rows, which count as written from now on; None if the unit is done."""
        if self.is_done(record.unit_id, record.policy):
            return None
        unit = (record.policy or self._context.policy_hash, record.unit_id)
        attempts, keys = self._past.pop(unit, _Past(0, set()))
        findings = [f for f in record.findings if _new(keys, (KIND_FOUND, f.occurrence_id))]
        events = [event for event in record.events if _new(keys, (event.kind, event.subject))]
        total = sum(kind == KIND_FOUND for kind, _ in keys)
        status = status_of(record.outcome, total)
        if status.done:
            self._done.add(unit)
        else:
            self._past[unit] = _Past(attempts + 1, keys)
        return Accepted(record, findings, events, total, status, attempts + 1)

    def is_done(self, unit_id: str, policy: str = "") -> bool:
        """Whether the unit needs no scan under a policy (default: the context's); buffered units count."""
        policy = policy or self._context.policy_hash
        if policy not in self._loaded:
            self._load(policy)
        return (policy, unit_id) in self._done

    def forget(self, units: Iterable[Key]) -> None:
        """Forget units, as (policy, id), that are not delivered again, or not before `recall`."""
        self._done.difference_update(units)

    def recall(self, done: Iterable[Key]) -> list[Key]:
        """Restore units that the ledger has as done, and return those that had been forgotten."""
        forgotten = [unit for unit in done if unit[0] in self._loaded and unit not in self._done]
        self._done.update(forgotten)
        return forgotten

    def _load(self, policy: str) -> None:
        """Read what the shard has done under a policy, before it writes anything under it."""
        self._loaded.add(policy)
        done: set[str] = set()
        tried: dict[str, int] = {}
        for unit, label, attempts in self._rows(self._tables.ledger, policy, ("unit_id", "status", "attempts")):
            status = STATUS_OF_LABEL.get(label)
            if status is None:
                raise PermanentError(f"{self._tables.ledger.shown}: unit {unit} has the unknown status {label!r}")
            if status.done:
                done.add(unit)
            else:
                tried[unit] = max(attempts, tried.get(unit, 0))
        self._done.update((policy, unit) for unit in done)
        self._past.update({(policy, unit): _Past(tried[unit], set()) for unit in tried.keys() - done})
        columns = ("unit_id", "kind", "occurrence_id", "rule_fingerprint")
        for unit, kind, occurrence, fingerprint in self._rows(self._tables.occurrences, policy, columns, done):
            past = self._past.setdefault((policy, unit), _Past(0, set()))
            past.keys.add((kind, occurrence or fingerprint))

    def _rows(
        self, table: LakeTable, policy: str, columns: tuple[str, ...], without: set[str] | None = None
    ) -> Iterator[tuple[Any, ...]]:
        """Yield columns of the shard's rows for this tenant and a policy. Later writers are caught by the fence."""
        where = {"tenant": self._context.tenant, "policy_hash": policy}
        return table.rows(columns, self._tables.shard, where, without or ())


def _new(keys: set[Key], key: Key) -> bool:
    if key in keys:
        return False
    keys.add(key)
    return True


class CommitShard:
    """Commits the units of one shard, which one execution at a time may hold. Not shared between threads."""

    def __init__(  # noqa: PLR0913 - one more than usual, each with a default
        self,
        location: Tables,
        shard: str,
        context: ShardContext,
        *,
        buffer_rows: int = BUFFER_ROWS_MAX,
        clock: Callable[[], datetime] = lambda: datetime.now(UTC),
        hook: Callable[[str], None] = lambda _point: None,
        outbox: Outbox | None = None,
    ) -> None:
        self.shard = shard
        self.outbox = outbox
        self._known: set[str] = set()
        """Ids of buffered occurrences that were reported before."""
        self._again: list[Finding] = []
        """Findings of the secrets that buffered events open again."""
        self._context = context
        self._buffer_rows = buffer_rows
        self._clock = clock
        self.hook = hook
        self._buffer: list[Accepted] = []
        self.waiting = 0
        """Rows that the next commit will write."""
        self.tables = FencedTables(location, shard)
        self.tables.recover()
        self.written = Written(self.tables, context)

    def add(self, record: UnitRecord, known: Iterable[str] = (), again: Iterable[Finding] = ()) -> bool:
        """Buffer one unit; return False if it is already done and was dropped. May commit, and raise as `commit` does.

        `known`: ids of its occurrences that the outbox need not send. `again`: other findings that it must send.
        """
        unit = self.written.accept(record)
        if unit is None:
            return False
        self._buffer.append(unit)
        self._again += again
        self.waiting += len(unit.findings) + len(unit.events) + 1
        self._known.update({finding.occurrence_id for finding in unit.findings}.intersection(known))
        if self.waiting >= self._buffer_rows:
            self.commit()
        return True

    def buffered(self, target_id: str) -> Columns:
        """The occurrences and events of a target that the next commit will write."""
        units = [unit for unit in self._buffer if unit.record.target_id == target_id]
        return occurrence_columns(units, Stamp(self._context, self.shard, self.tables.seq, self._clock()))

    def commit(self) -> int:
        """Commit the buffer and return the commit number, or 0 if it was empty. Raises as `commit_together` does."""
        return commit_together([self]).get(self.shard, 0)

    def take(self) -> tuple[Columns, Columns]:
        """Empty the buffer into rows of both tables and stage its new findings. The commit must follow at once."""
        units, self._buffer, self.waiting = self._buffer, [], 0
        known, self._known = self._known, set()
        again, self._again = self._again, []
        stamp = Stamp(self._context, self.shard, self.tables.seq, self._clock())
        if self.outbox is not None:
            known.update(finding.occurrence_id for finding in again)
            new = (f for unit in units for f in unit.findings if f.occurrence_id not in known)
            self.outbox.stage(stamp.seq, chain(new, again))
        return occurrence_columns(units, stamp), ledger_columns(units, stamp)


def commit_together(shards: Iterable[CommitShard]) -> dict[str, int]:
    """Write the buffers of several shards in one commit. Returns the commit numbers of those that had any rows.

    Raises FencedError, and the storage's RetryableError and PermanentError. After any error the shards are unusable:
    open them again, and they find out what was written.
    """
    due = [shard for shard in shards if shard.waiting]
    if not due:
        return {}
    tables, hook = due[0].tables, due[0].hook
    assert all(shard.tables.ledger is tables.ledger for shard in due), "they have opened the same tables"
    for table in (tables.occurrences, tables.ledger):
        _check_fence([shard.tables for shard in due], table)
    seqs = {shard.tables: shard.tables.seq for shard in due}
    occurrences, rows = map(_joined, zip(*(shard.take() for shard in due), strict=True))
    hook("before-occurrences")
    _write(seqs, tables.occurrences, occurrences, write_ahead=rows)
    hook("after-occurrences")
    hook("before-ledger")
    _write(seqs, tables.ledger, rows)
    hook("after-ledger")
    for shard in due:
        if shard.outbox is not None:
            shard.outbox.publish()
    return {each.shard: seq for each, seq in seqs.items()}


def _joined(parts: tuple[Mapping[str, list[object]], ...]) -> Columns:
    return {name: [value for part in parts for value in part[name]] for name in parts[0]}
