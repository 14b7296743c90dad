"""Leases and unparks the shards of a shared scan: the transitions of `engine/shards`, stored by conditional puts.

A lease only avoids duplicate work. The lake's fence keeps results exact whatever happens here.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import NamedTuple

from gossip.connectors.share.records import (
    FOLDER,
    RUN,
    TENANT,
    ShardRecord,
    decoded,
    encoded,
    name_of,
    read_shard,
    write_shard,
)
from gossip.connectors.share.store import OvertakenError, Store
from gossip.engine.shards import shard as transitions
from gossip.engine.shards.cursor import Cursor
from gossip.engine.shards.records import Lease, ParkReason, Shard, ShardStatus
from gossip.schemas.errors import GossipError

OP = 1
"""The id of every operation. Records keep no operation log, because a repeated put is recognised by its bytes."""
_DONE = "done"
"""A folder with an empty record for each finished shard, so that one listing replaces a request per shard."""
_UNPARKED = "unparked.json"

Change = Callable[[ShardRecord], ShardRecord]


class LostShardError(GossipError):
    """Another machine has taken over a shard that this one held."""


class Claim(NamedTuple):
    """A shard that was taken."""

    record: ShardRecord
    had: bool
    """The shard was held before, so a commit may be half written."""
    expired: bool
    """Its last holder did not release it."""


class Leases:
    """One machine's leases. `owner` is its id, and `clock` returns Unix time by the store's clock.

    Several threads may use it at once, each for a different shard. Methods raise `GossipError`.
    """

    def __init__(self, store: Store, owner: int, seconds: float, clock: Callable[[], float]) -> None:
        self._store = store
        self._owner = owner
        self._duration = int(seconds * 1000)
        self._clock = clock
        self._read: dict[int, tuple[ShardRecord, str | None]] = {}
        """By shard: the record as it was last seen, with its tag."""
        self._listed: dict[str, str] = {}
        self._done: set[str] = set()

    def refresh(self) -> None:
        """List the store, to learn which records exist or have changed, and which shards are done."""
        self._listed = {name: listed.tag for name, listed in self._store.listed(FOLDER).items()}
        self._done = set(self._store.listed(_DONE))

    def untouched(self, shard: int) -> bool:
        """Whether a shard was never held, as far as is known without a request."""
        return name_of(shard) not in self._listed

    def record(self, shard: int) -> ShardRecord:
        """Return a shard's record, at least as recent as the last listing."""
        tag = self._listed.get(name_of(shard))
        if tag is None:
            self._read.setdefault(shard, (ShardRecord.new(shard), None))
        elif shard not in self._read or self._read[shard][1] != tag:
            self._keep(shard, *read_shard(self._store, shard))
        return self._read[shard][0]

    def ended(self, shard: int) -> bool:
        """Whether a shard is done or parked."""
        return name_of(shard) in self._done or self.record(shard).shard.terminal

    def parked(self, shard: int) -> Collection[str]:
        """The targets that a shard leaves out."""
        return () if name_of(shard) in self._done else self.record(shard).parked

    def free(self, shard: int) -> bool:
        """Whether a shard can be claimed. One that this machine had in its last cluster can."""
        if self.ended(shard):
            return False
        state = self.record(shard).shard
        return state.available(self._now()) or (state.hold is not None and state.hold.owner == self._owner)

    def claim(self, shard: int, change: Change) -> Claim | None:
        """Claim a shard and store its record with a change; None if it has ended or another machine holds it."""
        if not self.free(shard):
            return None
        (found, tag), now = self._read[shard], self._now()
        expired = found.shard.hold is not None and found.shard.hold.owner != self._owner
        state = transitions.acquire(found.shard, TENANT, self._owner, now, self._duration)[0].shard
        record = change(replace(found.after_death() if expired else found, shard=state))
        try:
            self._keep(shard, record, write_shard(self._store, record, tag))
        except OvertakenError:
            self.refresh()
            return None
        return Claim(record, tag is not None, expired)

    def renew(self, shard: int, change: Change, cursor: bytes | None = None) -> ShardRecord:
        """Extend the lease, and store a change and the cursor. Raises LostShardError, as do the next two methods."""

        def step(state: Shard, lease: Lease, now: int) -> Shard:
            return transitions.renew(at_cursor(state, lease, now, cursor), lease, now, self._duration)[0].shard

        return self._update(shard, change, step)

    def release(self, shard: int, change: Change, cursor: bytes | None = None) -> ShardRecord:
        """Release a shard, so that any machine can claim it."""

        def step(state: Shard, lease: Lease, now: int) -> Shard:
            return transitions.release(at_cursor(state, lease, now, cursor), lease, now).shard

        return self._update(shard, change, step)

    def complete(self, shard: int, change: Change, cursor: bytes | None) -> None:
        """Finish a shard. It is released if it has targets to retry, and otherwise parked if it has parked targets."""

        def step(state: Shard, lease: Lease, now: int) -> Shard:
            state, record = at_cursor(state, lease, now, cursor), change(self._read[shard][0])
            if record.deaths or record.tried:
                return transitions.release(state, lease, now).shard
            if record.parked:
                return transitions.park(state, lease, now, OP, ParkReason.TOO_MANY_ERRORS).shard
            return transitions.complete(state, lease, now, OP).shard

        if self._update(shard, change, step).shard.status is ShardStatus.DONE:
            with suppress(GossipError):  # the shard's record says it too
                self._store.put(f"{_DONE}/{name_of(shard)}", b"", None)

    def _update(self, shard: int, change: Change, step: Callable[[Shard, Lease, int], Shard]) -> ShardRecord:
        fence = self._read[shard][0].shard.fence
        while True:
            (found, tag), now = self._read[shard], self._now()
            state = found.shard
            if state.hold is None and state.fence == fence:  # released by our own put, whose response was lost
                return found
            if state.hold is None or state.hold.owner != self._owner:
                raise LostShardError(f"shard {shard} was taken over by another machine")
            state, lease = own_lease(state, self._owner, now, self._duration)
            record = replace(change(found), shard=step(state, lease, now))
            try:
                self._keep(shard, record, write_shard(self._store, record, tag))
            except OvertakenError:  # by a new holder, by `unpark`, or by our own put whose response was lost
                self._keep(shard, *read_shard(self._store, shard))
            else:
                return record

    def _keep(self, shard: int, record: ShardRecord, tag: str | None) -> None:
        self._read[shard] = replace(record, shard=replace(record.shard, ops=())), tag
        if tag is not None:
            self._listed[name_of(shard)] = tag

    def _now(self) -> int:
        return int(self._clock() * 1000)


def own_lease(state: Shard, owner: int, now: int, duration: int) -> tuple[Shard, Lease]:
    """Return a shard whose record names this holder, and its lease."""
    if not state.leased(now):  # expired, but if the next put succeeds, nobody else has claimed it
        state = transitions.acquire(state, TENANT, owner, now, duration)[0].shard
    return state, Lease(TENANT, RUN, state.id, owner, state.fence, now + duration)


def at_cursor(state: Shard, lease: Lease, now: int, cursor: bytes | None) -> Shard:
    """Return the shard with its cursor advanced."""
    if cursor is None:
        return state
    return replace(transitions.checkpoint(state, lease, now, OP, Cursor(cursor)).shard, ops=())


def read_unparked(store: Store) -> tuple[dict[str, int], str | None]:
    """Return the attempts that no longer count, by unit, and the tag of that record. Raises `GossipError`."""
    found = store.get(_UNPARKED)
    if found is None:
        return {}, None
    with decoded(store, _UNPARKED, found.data) as fields:
        return dict(fields["units"]), found.tag


def unpark_units(store: Store, attempts: Mapping[str, int]) -> None:
    """Record that these units' attempts so far no longer count. Raises `GossipError`."""
    while attempts:
        before, tag = read_unparked(store)
        with suppress(OvertakenError):
            store.put(_UNPARKED, encoded({"units": {**before, **attempts}}), tag)
            return


def unpark_targets(store: Store, shard: int, names: Collection[str]) -> None:
    """Let targets of a shard be scanned again, by its holder or by the next one. Raises `GossipError`."""
    while True:
        record, tag = read_shard(store, shard)
        chosen = [name for name in record.parked if name in names]
        if not chosen:
            return
        state = record.shard
        if state.terminal:
            state = transitions.unpark(state, TENANT, int(time.time() * 1000), 1).shard
        parked = {name: why for name, why in record.parked.items() if name not in chosen}
        again = replace(record, shard=state, parked=parked, deaths={**record.deaths, **dict.fromkeys(chosen, 0)})
        with suppress(OvertakenError):
            write_shard(store, again, tag)
            return
