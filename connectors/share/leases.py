"""The lanes of a share as one machine leases them: the transitions of `engine/shards`, stored by conditional puts.

A lease only avoids double work. What makes results exact is the lake's fence, whatever happens here.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from contextlib import suppress
from dataclasses import replace
from typing import NamedTuple

from gossip.connectors.share.records import FOLDER, RUN, TENANT, LaneRecord, name_of, read_lane, write_lane
from gossip.connectors.share.store import OvertakenError, Store
from gossip.engine.shards import shard as transitions
from gossip.engine.shards.cursor import Cursor
from gossip.engine.shards.records import Lease, ParkReason, Shard, ShardStatus
from gossip.schemas.errors import GossipError

_OP = 1
"""Of every operation: records keep no log of them, for a put that is repeated is known by its bytes."""
_DONE = "done"
"""A folder with an empty record for each lane that is done: one listing spares every machine a request a lane."""

Change = Callable[[LaneRecord], LaneRecord]


class LostLaneError(GossipError):
    """Another machine has a lane that was this one's."""


class Claim(NamedTuple):
    """A lane that was taken."""

    record: LaneRecord
    had: bool
    """Some machine had it before, and may have left a commit half written."""
    expired: bool
    """That machine did not give it back."""


class Leases:
    """`owner`: the machine's id. `clock`: seconds since the epoch, by the store's clock. Threads may use it at once,
    each for another lane. Methods raise errors of ours.
    """

    def __init__(self, store: Store, owner: int, seconds: float, clock: Callable[[], float]) -> None:
        self._store = store
        self._owner = owner
        self._duration = int(seconds * 1000)
        self._clock = clock
        self._read: dict[int, tuple[LaneRecord, str | None]] = {}
        """By lane: the record as it was last seen, with its tag."""
        self._listed: dict[str, str] = {}
        self._done: set[str] = set()

    def look(self) -> None:
        """Learn which records there are, which have changed, and which lanes are done."""
        self._listed = {name: listed.tag for name, listed in self._store.listed(FOLDER).items()}
        self._done = set(self._store.listed(_DONE))

    def untouched(self, lane: int) -> bool:
        """Whether nobody had a lane, as far as is known without a request."""
        return name_of(lane) not in self._listed

    def record(self, lane: int) -> LaneRecord:
        """A lane's record, no older than the last look."""
        tag = self._listed.get(name_of(lane))
        if tag is None:
            self._read.setdefault(lane, (LaneRecord.new(lane), None))
        elif lane not in self._read or self._read[lane][1] != tag:
            self._keep(lane, *read_lane(self._store, lane))
        return self._read[lane][0]

    def ended(self, lane: int) -> bool:
        """Whether a lane is done or parked."""
        return name_of(lane) in self._done or self.record(lane).shard.terminal

    def parked(self, lane: int) -> Collection[str]:
        """The targets that a lane leaves out."""
        return () if name_of(lane) in self._done else self.record(lane).parked

    def free(self, lane: int) -> bool:
        """Whether a lane can be claimed. One that this machine had in its last cluster can."""
        if self.ended(lane):
            return False
        shard = self.record(lane).shard
        return shard.available(self._now()) or (shard.hold is not None and shard.hold.owner == self._owner)

    def claim(self, lane: int, change: Change) -> Claim | None:
        """Take a lane, and store its record with a change; None where it has ended, or another machine has it."""
        if not self.free(lane):
            return None
        (found, tag), now = self._read[lane], self._now()
        expired = found.shard.hold is not None and found.shard.hold.owner != self._owner
        shard = transitions.acquire(found.shard, TENANT, self._owner, now, self._duration)[0].shard
        record = change(replace(found.after_death() if expired else found, shard=shard))
        try:
            self._keep(lane, record, write_lane(self._store, record, tag))
        except OvertakenError:
            self.look()
            return None
        return Claim(record, tag is not None, expired)

    def renew(self, lane: int, change: Change, cursor: bytes | None = None) -> LaneRecord:
        """Move the deadline, and store a change and how far the lane is. Raises LostLaneError, as do the next two."""

        def step(shard: Shard, lease: Lease, now: int) -> Shard:
            return transitions.renew(_at(shard, lease, now, cursor), lease, now, self._duration)[0].shard

        return self._update(lane, change, step)

    def release(self, lane: int, change: Change, cursor: bytes | None = None) -> LaneRecord:
        """Give a lane back, for whoever wants it."""

        def step(shard: Shard, lease: Lease, now: int) -> Shard:
            return transitions.release(_at(shard, lease, now, cursor), lease, now).shard

        return self._update(lane, change, step)

    def complete(self, lane: int, change: Change, cursor: bytes | None) -> None:
        """End a lane. One with parked targets is parked; one with targets that are to be tried again is given back."""

        def step(shard: Shard, lease: Lease, now: int) -> Shard:
            shard, record = _at(shard, lease, now, cursor), change(self._read[lane][0])
            if record.deaths or record.tried:
                return transitions.release(shard, lease, now).shard
            if record.parked:
                return transitions.park(shard, lease, now, _OP, ParkReason.TOO_MANY_ERRORS).shard
            return transitions.complete(shard, lease, now, _OP).shard

        if self._update(lane, change, step).shard.status is ShardStatus.DONE:
            with suppress(GossipError):  # the lane's record says it too
                self._store.put(f"{_DONE}/{name_of(lane)}", b"", None)

    def _update(self, lane: int, change: Change, step: Callable[[Shard, Lease, int], Shard]) -> LaneRecord:
        fence = self._read[lane][0].shard.fence
        while True:
            (found, tag), now = self._read[lane], self._now()
            shard = found.shard
            if shard.hold is None and shard.fence == fence:  # let go by a put of ours that had no answer
                return found
            if shard.hold is None or shard.hold.owner != self._owner:
                raise LostLaneError(f"lane {lane} was taken over by another machine")
            if not shard.leased(now):  # too late, but if the put passes, nobody has made use of that
                shard = transitions.acquire(shard, TENANT, self._owner, now, self._duration)[0].shard
            lease = Lease(TENANT, RUN, lane, self._owner, shard.fence, now + self._duration)
            record = replace(change(found), shard=step(shard, lease, now))
            try:
                self._keep(lane, record, write_lane(self._store, record, tag))
            except OvertakenError:  # by a new holder, by who unparks, or by a put of ours whose answer was lost
                self._keep(lane, *read_lane(self._store, lane))
            else:
                return record

    def _keep(self, lane: int, record: LaneRecord, tag: str | None) -> None:
        self._read[lane] = replace(record, shard=replace(record.shard, ops=())), tag
        if tag is not None:
            self._listed[name_of(lane)] = tag

    def _now(self) -> int:
        return int(self._clock() * 1000)


def _at(shard: Shard, lease: Lease, now: int, cursor: bytes | None) -> Shard:
    """The shard with its cursor moved on."""
    if cursor is None:
        return shard
    return replace(transitions.checkpoint(shard, lease, now, _OP, Cursor(cursor)).shard, ops=())
