"""A machine's lease manager: claims shards, assigns their targets to planners, and renews and releases the leases.

A target is recorded as under way before it begins, so that a machine that takes over from a dead one knows which
targets may have killed it. A target that was under way at two deaths is a suspect: it is scanned alone, and parked if
that machine dies too.
"""

from __future__ import annotations

import random
import time
from collections import deque
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import islice
from typing import TYPE_CHECKING

from gossip.connectors.share.leases import Leases
from gossip.connectors.share.records import ShardRecord, key_of
from gossip.engine.limits import FAILURES_BEFORE_PARK
from gossip.flows.process.errors import error_of
from gossip.operators.rounds import KILLS, Assignment
from gossip.schemas.errors import GossipError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

    from gossip.operators.rounds import Assignments, Rounds
    from gossip.schemas.units import Target

ANNOUNCED_MAX = 16
"""Most waiting targets that one write of a shard's record marks as under way."""
UNREAD = "could not be read in full"
"""The reason that is given for a target that a scan has parked because it could not read it."""
RENEWALS = 3
"""Renewals within the duration of one lease."""
REFRESH_SECONDS = 2.0
"""Time between two refreshes of the list of free shards, while the machine has spare capacity."""
FETCH_PATIENCE_SECONDS = 1.0
_REQUESTS_AT_ONCE = 16
_WINDOW_EXTRA_MAX = 64
_CLAIMING_SECONDS = 0.2
"""Longest time that one step spends on claims, so that renewals are not delayed."""
_WITHDRAWAL_SECONDS = 0.2
"""Time by which a planner that read an assignment just before its withdrawal has begun that round."""


class HeldShard:
    """A shard that this machine holds: tracks which of its targets wait, run and have ended, and updates its record.

    Only each target's first round is tracked; in a watch, the planners continue by themselves after it. A target that a
    scan cannot read is left to the shard's next holder. If the error may be transient, the shard is first kept for
    `pause` seconds times the number of attempts. The third failure parks the target.
    """

    def __init__(
        self, machine: str, targets: Iterable[Target], rounds: Rounds, assignments: Assignments, pause: float
    ) -> None:
        self.assignment = Assignment.FIRST
        """The assignment that the shard's targets are given."""
        self.record: ShardRecord | None = None
        """The shard's record as it was last stored."""
        self.withdrawn_at: float | None = None
        """The time at which the shard's assignments were withdrawn, if they were."""
        self.suspect = ""
        """The name of the suspect that is about to be scanned alone. No other suspect may be marked as under way."""
        self._machine, self._rounds, self._assignments, self._pause = machine, rounds, assignments, pause
        self._targets = {target.index: target for target in sorted(targets, key=lambda t: key_of(t.name))}
        self._names = {index: target.name for index, target in self._targets.items()}
        self._waiting: deque[int] = deque()
        self._running: dict[int, int] = {}
        """The number of the round that each running target was assigned for."""
        self._assigned_at = 0.0
        self._pauses: list[float] = []
        """The end times of the pauses that follow failed reads."""
        self._parked: set[int] = set()
        self._ended: dict[str, str] = {}
        """Targets that have ended since the record was stored, by name: the reason for parking each, or "" for none."""
        self._unread: set[str] = set()
        """The names in `_ended` of the targets that are to be retried."""

    def begin(self, record: ShardRecord) -> ShardRecord:
        """Queue the remaining targets of a newly claimed shard, and return the record to store."""
        cursor = record.shard.cursor.key or b""
        self._parked = {index for index, name in self._names.items() if name in record.parked}
        self._waiting = deque(
            index
            for index, name in self._names.items()
            if name in record.deaths or name in record.tried or (key_of(name) > cursor and name not in record.parked)
        )
        own = set(self._names.values())  # a watch's targets may have changed
        deaths = {name: count for name, count in record.deaths.items() if name in own}
        parked = {name: why for name, why in record.parked.items() if name in own}
        return self.updated(replace(record, deaths=deaths, parked=parked))

    def change(self, targets: Iterable[Target]) -> None:
        """Queue the targets that are new, and withdraw those that have left. These keep their place until they end."""
        assert self.record is not None
        current = {target.index: target for target in targets}
        left = self._targets.keys() - current.keys()
        self._withdraw(left)
        self._parked -= left
        self._waiting = deque(index for index in self._waiting if index in current)
        for index in sorted(current.keys() - self._targets.keys()):
            self._targets[index], self._names[index] = current[index], current[index].name
            (self._parked.add if current[index].name in self.record.parked else self._waiting.append)(index)

    def updated(self, record: ShardRecord) -> ShardRecord:
        """The record updated with the targets that have ended, are under way, or may begin before the next write."""
        deaths = {name: count for name, count in record.deaths.items() if name not in self._ended}
        parked = {**record.parked, **{name: why for name, why in self._ended.items() if why}}
        tried = {name: machines for name, machines in record.tried.items() if name not in self._ended}
        tried |= {name: [*record.tried.get(name, ()), self._machine] for name in self._unread}
        later = () if self._assignments.once else filter(self._rounds.running, self._names)
        begun = (self._names[index] for index in (*self._running, *later))
        soon = (self._names[index] for index in islice(self._waiting, ANNOUNCED_MAX))
        names = (*begun, *(name for name in soon if name == self.suspect or not record.suspects(name)))
        return replace(record, under_way=tuple(dict.fromkeys(names)), deaths=deaths, tried=tried, parked=parked)

    def stored(self, record: ShardRecord) -> None:
        """Adopt the record that was just written, and queue any targets that a user has unparked meanwhile."""
        self.record, self._ended, self._unread = record, {}, set()
        unparked = {index for index in self._parked if self._names[index] not in record.parked}
        self._parked -= unparked
        self._waiting.extend(sorted(unparked))

    def cursor(self) -> bytes | None:
        """The key up to which all targets of a scan have ended; None unless that is beyond the record's cursor."""
        assert self.record is not None
        unfinished, last = {*self._waiting, *self._running}, b""
        for index, name in self._names.items() if self._assignments.once else ():
            if index in unfinished:
                break
            last = key_of(name)
        return last if last > (self.record.shard.cursor.key or b"") else None

    @property
    def next_name(self) -> str | None:
        """The name of the next target to assign; None if none waits or the shard was withdrawn."""
        return self._names[self._waiting[0]] if self._waiting and self.withdrawn_at is None else None

    def take_next(self) -> int:
        """Mark the next target as running and return its index. Its planner learns of it only through `assign`."""
        index, self.suspect = self._waiting.popleft(), ""
        self._running[index], self._assigned_at = self._rounds.current(index) + 1, time.monotonic()
        return index

    def assign(self, index: int) -> None:
        """Assign a target to its planner, as parked if it has killed too many machines."""
        assert self.record is not None
        self._assignments.give(index, Assignment.PARKED if self.record.kills(self._names[index]) else self.assignment)
        self._rounds.wake()

    @property
    def load(self) -> int:
        """Targets being scanned, plus pauses, so that a machine that can read nothing does not take all shards."""
        rounds, recent = self._rounds, time.monotonic() - FETCH_PATIENCE_SECONDS
        # In a watch, targets whose server is slow must not keep the others from being assigned.
        fetching = self._assignments.once or self._assigned_at > recent
        scanning = (
            fetching if rounds.current(t) < n else rounds.current(t) == n and rounds.scanning(t)
            for t, n in self._running.items()
        )
        return sum(scanning) + len(self._pauses)

    def runs(self, index: int | None = None) -> bool:
        """Whether the first round of the given target, or by default of any target, is still uncommitted."""
        return bool(self._running) if index is None else index in self._running

    @property
    def done(self) -> bool:
        """Whether every target has had its first round."""
        return not (self._waiting or self._running or self._pauses)

    def collect_ended(self, now: float) -> list[Target]:
        """Record the rounds that have ended and return their targets. Also drop the pauses that are over."""
        ended = []
        for index, number in list(self._running.items()):
            current = self._rounds.current(index)
            if current > number or (current == number and not self._rounds.running(index)):
                del self._running[index]
                self._end(index, now)
                ended.append(self._targets[index])
        self._pauses = [end for end in self._pauses if end > now]
        return ended

    def _end(self, index: int, now: float) -> None:
        assert self.record is not None
        name, why = self._names[index], KILLS if self._assignments.of(index) is Assignment.PARKED else ""
        if self._assignments.once and not why and self._rounds.lost(index):
            attempts = len(self.record.tried.get(name, ())) + 1
            if attempts >= FAILURES_BEFORE_PARK:
                why = UNREAD
            else:
                self._unread.add(name)
                self._pauses += [] if self._assignments.given_up(index) else [now + self._pause * attempts]
        self._ended[name] = why
        if why:
            self._parked.add(index)

    def withdraw(self, now: float) -> None:
        """Withdraw all assignments of the shard, so that no further round begins."""
        self.withdrawn_at = now
        self._withdraw(self._names)

    def _withdraw(self, indexes: Iterable[int]) -> None:
        for index in indexes:
            self._assignments.give(index, Assignment.NONE)
            if self._rounds.current(index) < self._running.get(index, 0):
                del self._running[index]
        self._rounds.wake()

    @property
    def quiet(self) -> bool:
        """Whether none of the shard's targets has a round running."""
        return not any(map(self._rounds.running, self._names))


@dataclass(frozen=True, slots=True)
class Workload:
    """The targets that a lease manager assigns, by shard, with its limits and its callbacks into the machine."""

    shards: dict[int, list[Target]]
    rounds: Rounds
    assignments: Assignments
    window: int
    """Targets that are fetched and scanned at once. The number that ended in the last second is added to it."""
    lease: float
    has_capacity: Callable[[], bool] = lambda: True
    """Returns whether so few units wait that the machine should claim another shard."""
    has_mirror: Callable[[Target], bool] = lambda _target: False
    """Returns whether a target's mirror is on this machine."""
    recover: Callable[[int], None] = lambda _shard: None
    """Completes the work that a shard's earlier holders left: a half-written commit, unsent events."""
    scanned: Callable[[Target], None] = lambda _target: None
    """Called with each target whose first round has ended."""
    say: Callable[[str], None] = lambda _text: None
    changed: Callable[[], dict[int, list[Target]] | None] = lambda: None
    """Returns the targets by shard if their list has changed since the last call."""


class LeaseManager:
    """Holds one machine's leases. Call `step` repeatedly. It raises GossipError; a RetryableError is not fatal."""

    def __init__(
        self, machine: str, leases: Leases, work: Workload, clock: Callable[[], float] = time.monotonic
    ) -> None:
        self.held: dict[int, HeldShard] = {}
        self.living: Sequence[str] = [machine]
        self.quota = len(work.shards)
        """The most shards that this machine should hold."""
        self.finished = work.assignments.once and not work.shards
        """Whether all shards of a scan have ended, on any machine."""
        self.completed = 0
        self._machine, self._leases, self._work, self._clock = machine, leases, work, clock
        self._requests = ThreadPoolExecutor(_REQUESTS_AT_ONCE)
        self._recovery = ThreadPoolExecutor(1)
        self._recovering: dict[int, Future[None]] = {}
        self._isolated: tuple[HeldShard, int] | None = None
        self._free: Iterator[int] = iter(())
        self._refresh_due = 0.0
        self._load = 0
        self._end_times: deque[float] = deque(maxlen=_WINDOW_EXTRA_MAX)
        """The times at which the most recent targets ended."""

    @property
    def busy(self) -> bool:
        """Whether the next step should come soon."""
        idle = (held.done and held.withdrawn_at is None for held in self.held.values())
        return self._work.assignments.once or not all(idle)

    def renew(self) -> None:
        """Extend the leases of all held shards, and store their progress."""
        self._for_each(self._write, self.held)

    def step(self) -> None:
        """Collect ended rounds, give up finished or surplus shards, assign targets, and claim more if there is room."""
        now = self._clock()
        if (shards := self._work.changed()) is not None:
            self._change(shards, now)
        for shard, held in list(self.held.items()):
            for target in held.collect_ended(now):
                self._work.scanned(target)
            if shard in self._recovering and self._recovering[shard].done():
                self._recovered(shard)
            if shard not in self._recovering:
                self._release_if_done(shard, held, now)
        if self._work.rounds.stopping or not self._suspect_has_ended():
            return
        staying = [held for held in self.held.values() if held.withdrawn_at is None]
        for held in staying[self.quota :]:
            held.withdraw(now)
        while self._assign(now) and len(self.held) < self.quota and self._work.has_capacity():
            if self._clock() > now + _CLAIMING_SECONDS or not self._claim(now):
                break

    def _change(self, shards: dict[int, list[Target]], now: float) -> None:
        """Take over a changed list of targets. The leases stay, except those of shards that have no target left."""
        self.quota += max(0, len(shards) - len(self._work.shards)) // len(self.living)
        self._work.shards.clear()
        self._work.shards.update(shards)
        self._free, self._refresh_due = iter(()), 0.0
        for shard, held in self.held.items():
            held.change(shards.get(shard, []))
            if shard not in shards and held.withdrawn_at is None:
                held.withdraw(now)

    def close(self, *, crashed: bool) -> None:
        """Release all shards after the cluster has ended, ignoring store errors. `crashed` means that a worker died."""

        def release(shard: int) -> None:
            held = self.held[shard]
            held.collect_ended(self._clock())

            def change(record: ShardRecord) -> ShardRecord:
                updated = held.updated(record)
                return updated.after_death() if crashed else replace(updated, under_way=())

            with suppress(GossipError):  # the lease will expire anyway
                self._leases.release(shard, change, held.cursor())

        self._for_each(release, self.held)

    def _for_each(self, do: Callable[[int], None], shards: Iterable[int]) -> None:
        begun = [self._requests.submit(do, shard) for shard in shards]
        for error in [each.exception() for each in begun]:
            if error is not None:
                raise error

    def _recovered(self, shard: int) -> None:
        """Finish a shard's recovery. If it failed, the shard is unusable, so raise the error to end the cluster."""
        if (error := self._recovering.pop(shard).exception()) is not None:
            raise error_of(error) from error

    def _recover(self, shard: int) -> None:
        self._recovering[shard] = self._recovery.submit(self._work.recover, shard)

    def _write(self, shard: int) -> None:
        held = self.held[shard]
        held.stored(self._leases.renew(shard, held.updated, held.cursor()))

    def _release_if_done(self, shard: int, held: HeldShard, now: float) -> None:
        """Complete a scan's shard once its targets have ended; release a withdrawn shard once its rounds have."""
        work = self._work
        if work.assignments.once and held.done:
            if held.assignment is Assignment.TAKEN_OVER:  # recover again: the last holder may have resumed meanwhile
                held.assignment = Assignment.NONE
                self._recover(shard)
                return
            self._leases.complete(shard, held.updated, held.cursor())
            self.completed += 1
        elif held.withdrawn_at is not None and now > held.withdrawn_at + _WITHDRAWAL_SECONDS and held.quiet:
            self._leases.release(shard, lambda record: replace(held.updated(record), under_way=()))
        else:
            return
        del self.held[shard]
        work.assignments.release_shard(shard)
        if not self.held:
            self._refresh_due = 0.0

    def _assign(self, now: float) -> bool:
        """Assign waiting targets to the planners, and return whether there is room for more."""
        load = sum(held.load for held in self.held.values())
        self._end_times.extend([now] * (self._load - load))
        room = self._work.window + sum(end > now - 1 for end in self._end_times) - load
        self._load = load
        for shard, held in self.held.items():
            if shard in self._recovering:
                room -= 1
                continue
            while room > 0 and (name := held.next_name) is not None:
                assert held.record is not None
                if held.record.suspects(name):
                    self._isolate(held, name)
                    return False
                if name not in held.record.under_way:
                    self._write(shard)
                held.assign(held.take_next())
                room, self._load = room - 1, self._load + 1
        self._work.assignments.let_all_begin()
        return room > 0

    def _isolate(self, held: HeldShard, name: str) -> None:
        """Scan a suspect once nothing else runs on the machine, so that a third death can be attributed to it."""
        assignments = self._work.assignments
        if any(other.runs() for other in self.held.values()):
            assignments.let_all_begin()  # the running targets may still be held back for the previous suspect
            return
        assignments.hold_back()
        if self._work.rounds.quiet:
            held.suspect = name
            self.renew()
            self._work.say(f"{name}: two machines died while it was under way; it is scanned alone")
            self._isolated = held, held.take_next()
            assignments.hold_back(but=self._isolated[1])
            held.assign(self._isolated[1])

    def _suspect_has_ended(self) -> bool:
        if self._isolated is not None and not self._isolated[0].runs(self._isolated[1]):
            self._isolated = None
        return self._isolated is None

    def _claim(self, now: float) -> bool:
        """Try to claim the next free shard, and return whether there was one to try."""
        shard = next(self._free, None)
        if shard is None and now >= self._refresh_due:
            self._refresh_due = now + min(REFRESH_SECONDS, self._work.lease / RENEWALS)
            self._leases.refresh()
            self._free = self._candidates()
            shard = next(self._free, None)
        if shard is None:
            return False
        work = self._work
        held = HeldShard(self._machine, work.shards[shard], work.rounds, work.assignments, work.lease / RENEWALS)
        claim = self._leases.claim(shard, held.begin)
        if claim is None:  # another machine is claiming the same shards, so start elsewhere
            self._free = self._candidates()
            return True
        held.stored(claim.record)
        self.held[shard] = held
        if claim.had:
            held.assignment = Assignment.TAKEN_OVER
            self._recover(shard)
        if claim.expired:
            work.say(f"shard {shard} is taken over from a machine whose lease expired")
        return True

    def _candidates(self) -> Iterator[int]:
        """Yield free shards: first those with mirrors here, then unused ones, which need no request to check.

        Each machine starts at a random shard and continues in order. Machines therefore seldom collide, and the shards
        in one commit's file are close together, so that readers of other shards can skip the file.
        """
        leases, work = self._leases, self._work
        shards = sorted(work.shards.keys() - self.held.keys())
        first = random.choice([at for at, shard in enumerate(shards) if leases.untouched(shard)] or [0])  # noqa: S311
        shards = shards[first:] + shards[:first]
        shards.sort(key=lambda shard: (not work.has_mirror(work.shards[shard][0]), not leases.untouched(shard)))
        for shard in shards:
            if leases.free(shard) and not leases.record(shard).leaves_to_others(self._machine, self.living):
                yield shard
        self.finished = work.assignments.once and not self.held and all(map(leases.ended, work.shards))
