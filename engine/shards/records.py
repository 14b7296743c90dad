"""A shard's record, its lease, and the log of its last operations. Frozen, small, and all of it can be pickled."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from enum import Enum, IntEnum

from gossip.engine.identity import DERIVED_SHARD_BIT, HASH_BYTES
from gossip.engine.limits import FAILURES_BEFORE_PARK, SHARD_OPS_KEPT
from gossip.engine.shards.cursor import INITIAL, Cursor, CursorSemantics
from gossip.engine.shards.errors import ClockError, OpIdConflictError
from gossip.engine.shards.hints import ShardSpec


class ShardStatus(IntEnum):
    """Active, or one of three terminal states. Only a parked shard can become active again."""

    ACTIVE = 0
    DONE = 1
    SPLIT = 2
    PARKED = 3


class ParkReason(IntEnum):
    """The reason why a shard was parked."""

    PERMISSION_DENIED = 0
    NOT_FOUND = 1
    POISONED = 2
    """The connector broke a rule, or the shard's own record is invalid."""
    TOO_MANY_ERRORS = 3
    """Likely to work later: the one reason for which an automatic retry makes sense."""
    OTHER = 4


class EventKind(Enum):
    """The kinds of events, for logs and counters. No decision depends on events."""

    RUN_CREATED = "run-created"
    RUN_ACTIVATED = "run-activated"
    RUN_DONE = "run-done"
    RUN_FAILED = "run-failed"
    RUN_CANCELLED = "run-cancelled"
    ACQUIRED = "acquired"
    RENEWED = "renewed"
    RELEASED = "released"
    CHECKPOINTED = "checkpointed"
    COMPLETED = "completed"
    FAILED = "failed"
    PARKED = "parked"
    UNPARKED = "unparked"
    SPLIT = "split"
    SHRUNK = "shrunk"
    SPAWNED = "spawned"


@dataclass(frozen=True, slots=True)
class Event:
    """One thing that happened to a run, or to a shard of it."""

    kind: EventKind
    run: int
    at: int
    shard: int | None = None
    detail: int = 0
    """The new fence, the count of failures, of children, or of shards; the park reason; else 0."""


@dataclass(frozen=True, slots=True)
class Lease:
    """The right to work on a shard until `deadline`, excluded. Only `acquire` makes one.

    After a renewal, old copies are out of date: the deadline in the shard's record counts.
    """

    tenant: bytes
    run: int
    shard: int
    owner: int
    fence: int
    deadline: int

    def active(self, now: int) -> bool:
        """Whether the right still holds, as far as this copy knows."""
        return now < self.deadline


@dataclass(frozen=True, slots=True)
class Hold:
    """The owner of a shard and the lease deadline, in one value so that neither exists without the other."""

    owner: int
    deadline: int


@dataclass(frozen=True, slots=True)
class OpRecord:
    """A completed operation, kept so that a retry gets the same result."""

    op: int
    name: str
    payload: int
    result: tuple[int, ...]
    """Ids of the shards that it made."""
    at: int


@dataclass(frozen=True, slots=True)
class Shard:
    """The complete state of a shard. Transitions do not need the record of its run."""

    tenant: bytes
    run: int
    id: int
    spec: ShardSpec
    cursor: Cursor = INITIAL
    status: ShardStatus = ShardStatus.ACTIVE
    park_reason: ParkReason | None = None
    hold: Hold | None = None
    fence: int = 1
    """The fencing token, incremented by each lease and unparking. A lease with a lower one is stale."""
    parent: int | None = None
    spawned: tuple[int, ...] = ()
    """Children and residuals, in the order in which they were made."""
    ops: tuple[OpRecord, ...] = field(default=(), repr=False)
    semantics: CursorSemantics = CursorSemantics.COMPLETED
    failures: int = 0
    """Consecutive failures. Stored here because a worker that crashes would lose its own count."""
    failures_max: int = FAILURES_BEFORE_PARK

    @property
    def terminal(self) -> bool:
        """Whether the shard is done, split or parked."""
        return self.status is not ShardStatus.ACTIVE

    def leased(self, now: int) -> bool:
        """Whether the shard has an unexpired lease."""
        return self.hold is not None and now < self.hold.deadline

    def available(self, now: int) -> bool:
        """Whether any worker can acquire the shard."""
        return not self.terminal and not self.leased(now)


@dataclass(frozen=True, slots=True)
class Outcome:
    """The result of an operation on a shard. Parent and children must be stored atomically."""

    shard: Shard
    children: tuple[Shard, ...] = ()
    events: tuple[Event, ...] = ()
    replayed: bool = False
    """Whether this was a retry: nothing changed, and `result` is the original one."""
    result: tuple[int, ...] = ()
    """Ids of the shards that it made."""


def is_derived(shard: int) -> bool:
    """Whether a split made the shard with this id."""
    return shard & DERIVED_SHARD_BIT != 0


def check_time(now: int) -> None:
    """Raise ClockError unless the logical time is positive."""
    if now <= 0:
        raise ClockError(f"logical time {now}: a clock that works is past 0")


def check_tenant(tenant: bytes) -> None:
    """ValueError unless a tenant is named by its 32-byte id."""
    if len(tenant) != HASH_BYTES:
        raise ValueError(f"a tenant id has {HASH_BYTES} bytes, not {len(tenant)}")


def replayed(ops: tuple[OpRecord, ...], op: int, name: str, payload: int) -> OpRecord | None:
    """The record of an operation that was done before. OpIdConflictError if its id was used for another one."""
    for record in ops:
        if record.op == op:
            if (record.name, record.payload) == (name, payload):
                return record
            raise OpIdConflictError(f"operation id {op} was used before, with other arguments: give each its own")
    return None


def logged(ops: tuple[OpRecord, ...], record: OpRecord, kept: int) -> tuple[OpRecord, ...]:
    """The log with one more operation, the oldest ones forgotten beyond `kept`."""
    return (*ops, record)[-kept:]


def with_op(shard: Shard, record: OpRecord) -> Shard:
    """The shard with one more operation in its log."""
    return replace(shard, ops=logged(shard.ops, record, SHARD_OPS_KEPT))
