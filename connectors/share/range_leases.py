"""Claims, advances and splits key ranges: the transitions of `engine/shards`, stored by conditional puts.

A put may have been applied although it seems to have failed, so every change can be applied twice.
"""

from __future__ import annotations

import secrets
import threading
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import NamedTuple

from gossip.connectors.share.leases import OP, LostShardError, at_cursor, own_lease
from gossip.connectors.share.ranges import Child, RangeRecord, RangeTable
from gossip.connectors.share.records import RUN, TENANT
from gossip.connectors.share.store import OvertakenError
from gossip.engine.identity import op_id
from gossip.engine.limits import FAILURES_BEFORE_PARK
from gossip.engine.shards import shard as transitions
from gossip.engine.shards.records import Lease, ParkReason, Shard
from gossip.engine.shards.sampling import Cut
from gossip.engine.shards.splits import plan_residual

FAILURES_MAX = FAILURES_BEFORE_PARK - 1
"""After this many failures without progress only the owner may claim a range, and its failure is the target's."""


class Claimant(NamedTuple):
    """A machine's id, the seconds of its leases, and the store's clock in Unix time."""

    id: int
    seconds: float
    clock: Callable[[], float]

    @property
    def duration(self) -> int:
        """The milliseconds of a lease."""
        return int(self.seconds * 1000)

    def now(self) -> int:
        """Return the store's time in milliseconds."""
        return int(self.clock() * 1000)

    def may_claim(self, record: RangeRecord, *, owner: bool) -> bool:
        """Whether a range is free for this machine. One whose release it could not store is."""
        state = record.shard
        free = state.available(self.now()) or (state.hold is not None and state.hold.owner == self.id)
        return free and (owner or state.failures < FAILURES_MAX)


class Progress(NamedTuple):
    """A checkpoint: the cursor if it moves, this lease's records of results, and the range's content so far."""

    cursor: bytes | None
    results: int
    objects: int
    size: int


def claim_range(table: RangeTable, seen: RangeRecord, claimant: Claimant, *, owner: bool) -> RangeLease | None:
    """Claim a range; None if it is not free. An expired lease counts as a failure. Raises `GossipError`."""
    stored, tag = table.read(seen.shard.id)
    record, token = stored or seen, secrets.token_hex(8)
    if not claimant.may_claim(record, owner=owner):
        return None
    now = claimant.now()
    outcome, lease = transitions.acquire(record.shard, TENANT, claimant.id, now, claimant.duration)
    expired = record.shard.hold is not None and record.shard.hold.owner != claimant.id
    state = _failed(outcome.shard, lease, now) if expired else outcome.shard
    results = {earlier: count for earlier, count in record.results.items() if count} | {token: 0}
    record = replace(record, shard=state, results=results, short=False)
    try:
        return RangeLease(table, claimant, record, table.write(record, tag))
    except OvertakenError:
        return None


def request_split(table: RangeTable, shard: int) -> bool:
    """Ask the holder of a range to split it, and return whether this call has made the request."""
    record, tag = table.read(shard)
    if record is not None and not (record.shard.terminal or record.split_wanted or record.short):
        with suppress(OvertakenError):
            table.write(replace(record, split_wanted=True), tag)
            return True
    return False


def _failed(state: Shard, lease: Lease, now: int) -> Shard:
    return replace(transitions.fail(state, lease, now, OP).shard, ops=()) if state.failures < FAILURES_MAX else state


class RangeLease:
    """The lease of one range. Thread-safe. Methods raise LostShardError once it has ended, and errors of the store."""

    def __init__(self, table: RangeTable, claimant: Claimant, record: RangeRecord, tag: str | None) -> None:
        self.table, self.record, self._tag = table, record, tag
        self.token = [*record.results][-1]
        """Names the results of this lease. Those of a holder that was replaced are never mistaken for them."""
        self._claimant, self._lock = claimant, threading.RLock()

    def refresh(self) -> None:
        """Read the record again, to learn of a request for a split."""
        with self._lock:
            record, tag = self.table.read(self.record.shard.id)
            self.record, self._tag = self._still_held(record), tag

    def renew(self) -> None:
        """Extend the lease, as every other change does too."""
        self._update(lambda record, _lease, _now: record)

    def checkpoint(self, progress: Progress) -> None:
        """Move the cursor past the units whose results are stored."""
        self._update(lambda record, lease, now: self._advanced(record, lease, now, progress))

    def finish(self, progress: Progress, reason: ParkReason | None = None) -> None:
        """Mark the range as done, or with a `reason` as parked."""

        def change(record: RangeRecord, lease: Lease, now: int) -> RangeRecord:
            record = self._advanced(record, lease, now, progress)
            if reason is None:
                return replace(record, shard=transitions.complete(record.shard, lease, now, OP).shard)
            return replace(record, shard=transitions.park(record.shard, lease, now, OP, reason).shard)

        self._update(change)

    def split(self, cut: Cut) -> None:
        """Give the keys after the cut to a new range, which any machine can claim."""
        parts = plan_residual(self.record.shard.spec, cut.key + b"\0")

        def change(record: RangeRecord, lease: Lease, now: int) -> RangeRecord:
            op = op_id(RUN, lease.shard, "split_residual", 0, cut.key)
            outcome = transitions.split_residual(record.shard, lease, now, op, parts)
            if outcome.replayed:
                return record
            children = (*record.children, Child(outcome.result[0], parts[1].range, cut.upper_ceiling))
            record = replace(record, shard=outcome.shard, ceiling=cut.lower_ceiling, children=children)
            return replace(record, objects_at_split=record.objects, split_wanted=False)

        self._update(change)

    def refuse_split(self) -> None:
        """Record that too little is left for a split."""
        self._update(lambda record, _lease, _now: replace(record, split_wanted=False, short=True))

    def release(self, *, failed: bool = False) -> None:
        """Let any machine claim the range, and go on from its cursor."""

        def change(record: RangeRecord, lease: Lease, now: int) -> RangeRecord:
            state = _failed(record.shard, lease, now) if failed else record.shard
            return replace(record, shard=transitions.release(state, lease, now).shard, split_wanted=False)

        self._update(change)

    def _advanced(self, record: RangeRecord, lease: Lease, now: int, progress: Progress) -> RangeRecord:
        state, results = at_cursor(record.shard, lease, now, progress.cursor), dict(record.results)
        results[self.token] = progress.results
        return replace(record, shard=state, results=results, objects=progress.objects, size=progress.size)

    def _still_held(self, record: RangeRecord | None) -> RangeRecord:
        if record is None or record.shard.hold is None or [*record.results][-1] != self.token:
            raise LostShardError(f"{self.table.division.target}: this machine no longer holds its range")
        return record

    def _update(self, change: Callable[[RangeRecord, Lease, int], RangeRecord]) -> None:
        machine, duration = self._claimant.id, self._claimant.duration
        with self._lock:
            while True:
                found, now = self._still_held(self.record), self._claimant.now()
                state, lease = own_lease(replace(found.shard, ops=()), machine, now, duration)
                state = transitions.renew(state, lease, now, duration)[0].shard
                record = change(replace(found, shard=state), lease, now)
                try:
                    self.record, self._tag = record, self.table.write(record, self._tag)
                except OvertakenError:  # by a request for a split, by a new holder, or by an earlier put of this one
                    self.refresh()
                else:
                    return
