"""The lease manager of a machine's leases: it claims shards as the machine gets through them, gives their targets to
the planners, renews, and completes or releases.

It has a process of its own, which lives as long as one cluster: no slow output holds up a renewal, and the libraries
of the stores stay out of the process that forks.

One shard while this machine holds it: which of its targets wait, run and have ended, and what its record is to say.

A target is written down as under way before it begins, so that whoever takes the shard from a dead machine knows what
may have killed it.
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
    from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

    from gossip.operators.rounds import Assignments, Rounds
    from gossip.schemas.units import Target

ANNOUNCED_MAX = 16
"""Targets that one write of the record announces."""
UNREAD = "could not be read in full"
"""Why a scan's target is parked."""


class HeldShard:
    """The first round of each target of a shard; in a watch, planners go on by themselves after that.

    What a scan cannot read is left to the shard's next holder, after a `pause` in seconds; the third time it is parked.
    """

    def __init__(
        self, machine: str, targets: Iterable[Target], rounds: Rounds, assignments: Assignments, pause: float
    ) -> None:
        self.assignment = Assignment.FIRST
        """What its targets are given."""
        self.record: ShardRecord | None = None
        """As it was last stored."""
        self.leaving: float | None = None
        """Since when its planners were told to let go."""
        self.accused = ""
        """The suspect that may be written down as under way: it is going to be alone on the machine."""
        self._machine, self._rounds, self._assignments, self._pause = machine, rounds, assignments, pause
        self._targets = {target.index: target for target in sorted(targets, key=lambda t: key_of(t.name))}
        self._names = {index: target.name for index, target in self._targets.items()}
        self._waiting: deque[int] = deque()
        self._running: dict[int, int] = {}
        """By target: the number of the round that it has been given."""
        self._pauses: list[float] = []
        """When each of them ends."""
        self._left_out: set[int] = set()
        self._ended: dict[str, str] = {}
        """Since the record was stored, by name: why the target is parked, or nothing."""
        self._unread: set[str] = set()
        """Those of them that are to be tried again."""

    def begin(self, record: ShardRecord) -> ShardRecord:
        """Find out what is left to do of a shard that is claimed. Returns the record to store."""
        cursor = record.shard.cursor.key or b""
        self._left_out = {index for index, name in self._names.items() if name in record.parked}
        self._waiting = deque(
            index
            for index, name in self._names.items()
            if name in record.deaths or name in record.tried or (key_of(name) > cursor and name not in record.parked)
        )
        own = set(self._names.values())  # a watch's list may have changed
        deaths = {name: count for name, count in record.deaths.items() if name in own}
        parked = {name: why for name, why in record.parked.items() if name in own}
        return self.noted(replace(record, deaths=deaths, parked=parked))

    def noted(self, record: ShardRecord) -> ShardRecord:
        """The record with what has ended, and with what is under way or may begin before it is stored again."""
        deaths = {name: count for name, count in record.deaths.items() if name not in self._ended}
        parked = {**record.parked, **{name: why for name, why in self._ended.items() if why}}
        tried = {name: machines for name, machines in record.tried.items() if name not in self._ended}
        tried |= {name: [*record.tried.get(name, ()), self._machine] for name in self._unread}
        later = () if self._assignments.once else filter(self._rounds.running, self._names)
        begun = (self._names[index] for index in (*self._running, *later))
        soon = (self._names[index] for index in islice(self._waiting, ANNOUNCED_MAX))
        names = (*begun, *(name for name in soon if name == self.accused or not record.suspects(name)))
        return replace(record, under_way=tuple(dict.fromkeys(names)), deaths=deaths, tried=tried, parked=parked)

    def stored(self, record: ShardRecord) -> None:
        """The record was written. It may say that somebody has unparked a target."""
        self.record, self._ended, self._unread = record, {}, set()
        again = {index for index in self._left_out if self._names[index] not in record.parked}
        self._left_out -= again
        self._waiting.extend(sorted(again))

    def cursor(self) -> bytes | None:
        """The last target of a scan up to which all have ended, if that is beyond the one in the record."""
        assert self.record is not None
        open_ones, last = {*self._waiting, *self._running}, b""
        for index, name in self._names.items() if self._assignments.once else ():
            if index in open_ones:
                break
            last = key_of(name)
        return last if last > (self.record.shard.cursor.key or b"") else None

    @property
    def next_name(self) -> str | None:
        """The target whose turn it is; None where none waits."""
        return self._names[self._waiting[0]] if self._waiting and self.leaving is None else None

    def take_next(self) -> int:
        """That target runs from now on, though its planner is not told yet."""
        index, self.accused = self._waiting.popleft(), ""
        self._running[index] = self._rounds.current(index) + 1
        return index

    def assign(self, index: int) -> None:
        """Tell its planner."""
        assert self.record is not None
        self._assignments.give(index, Assignment.PARKED if self.record.kills(self._names[index]) else self.assignment)

    @property
    def load(self) -> int:
        """Targets that keep the machine busy. Pauses count: one that cannot read anything must not take all shards."""
        rounds = self._rounds
        scanning = (
            rounds.current(t) < n or (rounds.current(t) == n and rounds.scanning(t)) for t, n in self._running.items()
        )
        return sum(scanning) + len(self._pauses)

    def runs(self, index: int | None = None) -> bool:
        """Whether the first round of a target (default: of any) is not committed yet."""
        return bool(self._running) if index is None else index in self._running

    @property
    def done(self) -> bool:
        """Whether every target has had its first round."""
        return not (self._waiting or self._running or self._pauses)

    def follow(self, now: float) -> list[Target]:
        """Take note of rounds that have ended, and of pauses. Returns the targets of those rounds."""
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
            self._left_out.add(index)

    def withdraw(self, now: float) -> None:
        """Let no round begin any more."""
        self.leaving = now
        for index in self._names:
            self._assignments.give(index, Assignment.NONE)
        self._running = {t: number for t, number in self._running.items() if self._rounds.current(t) >= number}

    @property
    def quiet(self) -> bool:
        """Whether none of its targets has a round."""
        return not any(map(self._rounds.running, self._names))


RENEWALS = 3
"""In the time of one lease."""
LOOK_SECONDS = 2.0
"""Between two looks for a free shard, of a machine that could do more."""
_REQUESTS_AT_ONCE = 16
_WINDOW_MORE_MAX = 64
_CLAIMING_SECONDS = 0.2
"""Of one step: renewals must not wait for many claims."""
_WITHDRAWAL_SECONDS = 0.2
"""A planner that saw a target's turn just before it was withdrawn has begun its round by then."""


@dataclass(frozen=True, slots=True)
class Work:
    """What a lease manager hands out, and what it asks of its machine."""

    shards: Mapping[int, Sequence[Target]]
    rounds: Rounds
    assignments: Assignments
    window: int
    """Targets that are fetched and scanned at once; where they are quickly done, as many more as end in a second."""
    lease: float
    hungry: Callable[[], bool] = lambda: True
    """Whether so few units wait that the machine is not better left without another shard."""
    near: Callable[[Target], bool] = lambda _target: False
    """Whether a target's mirror is here."""
    recover: Callable[[int], None] = lambda _shard: None
    """Ends what a shard's earlier holders have left: a half-written commit, events that were not sent."""
    scanned: Callable[[Target], None] = lambda _target: None
    """Is told of a scan's target that has ended."""
    say: Callable[[str], None] = lambda _text: None


class LeaseManager:
    """`step` is called again and again. It raises errors of ours; after a RetryableError it may go on."""

    def __init__(self, machine: str, leases: Leases, work: Work, clock: Callable[[], float] = time.monotonic) -> None:
        self.held: dict[int, HeldShard] = {}
        self.living: Sequence[str] = [machine]
        self.quota = len(work.shards)
        """Shards that this machine is to hold at most."""
        self.finished = False
        """All shards of a scan have ended, on whatever machine."""
        self.completed = 0
        self._machine, self._leases, self._work, self._clock = machine, leases, work, clock
        self._requests = ThreadPoolExecutor(_REQUESTS_AT_ONCE)
        self._recovery = ThreadPoolExecutor(1)
        self._recovering: dict[int, Future[None]] = {}
        self._alone: tuple[HeldShard, int] | None = None
        self._free: Iterator[int] = iter(())
        self._look_due = 0.0
        self._load = 0
        self._ends: deque[float] = deque(maxlen=_WINDOW_MORE_MAX)
        """When the last targets ended."""

    @property
    def busy(self) -> bool:
        """Whether the next step should come soon."""
        return self._work.assignments.once or not all(each.done and each.leaving is None for each in self.held.values())

    def renew(self) -> None:
        """Move the deadlines of all shards."""
        self._for_each(self._write, self.held)

    def step(self) -> None:
        """Do what has become possible."""
        now = self._clock()
        for shard, held_shard in list(self.held.items()):
            for target in held_shard.follow(now):
                self._work.scanned(target)
            if shard in self._recovering and self._recovering[shard].done():
                self._recovered(shard)
            if shard not in self._recovering:
                self._let_go(shard, held_shard, now)
        if self._work.rounds.stopping or not self._suspect_has_ended():
            return
        staying = [held_shard for held_shard in self.held.values() if held_shard.leaving is None]
        for held_shard in staying[self.quota :]:
            held_shard.withdraw(now)
        while self._assign(now) and len(self.held) < self.quota and self._work.hungry():
            if self._clock() > now + _CLAIMING_SECONDS or not self._claim(now):
                break

    def close(self, *, crashed: bool) -> None:
        """Give all shards back, as far as the store lets: the cluster has ended. `crashed`: a worker of it has died."""

        def release(shard: int) -> None:
            held_shard = self.held[shard]
            held_shard.follow(self._clock())

            def change(record: ShardRecord) -> ShardRecord:
                noted = held_shard.noted(record)
                return noted.after_death() if crashed else replace(noted, under_way=())

            with suppress(GossipError):  # its lease will end
                self._leases.release(shard, change, held_shard.cursor())

        self._for_each(release, self.held)

    def _for_each(self, do: Callable[[int], None], shards: Iterable[int]) -> None:
        begun = [self._requests.submit(do, shard) for shard in shards]
        for error in [each.exception() for each in begun]:
            if error is not None:
                raise error

    def _recovered(self, shard: int) -> None:
        """The shard is of no use where settling has failed: that ends the cluster."""
        if (error := self._recovering.pop(shard).exception()) is not None:
            raise error_of(error) from error

    def _recover(self, shard: int) -> None:
        self._recovering[shard] = self._recovery.submit(self._work.recover, shard)

    def _write(self, shard: int) -> None:
        held_shard = self.held[shard]
        held_shard.stored(self._leases.renew(shard, held_shard.noted, held_shard.cursor()))

    def _let_go(self, shard: int, held_shard: HeldShard, now: float) -> None:
        """Complete a scan's shard whose targets have ended; release a watch's that was withdrawn, once it is quiet."""
        work = self._work
        if work.assignments.once and held_shard.done:
            if held_shard.assignment is Assignment.TAKEN_OVER:  # once more: its last holder may have woken up meanwhile
                held_shard.assignment = Assignment.NONE
                self._recover(shard)
                return
            self._leases.complete(shard, held_shard.noted, held_shard.cursor())
            self.completed += 1
        elif held_shard.leaving is not None and now > held_shard.leaving + _WITHDRAWAL_SECONDS and held_shard.quiet:
            self._leases.release(shard, lambda record: replace(held_shard.noted(record), under_way=()))
        else:
            return
        del self.held[shard]
        work.assignments.change_hands(shard)
        if not self.held:
            self._look_due = 0.0

    def _assign(self, now: float) -> bool:
        """Give waiting targets to the planners; whether there is room for more."""
        load = sum(held_shard.load for held_shard in self.held.values())
        self._ends.extend([now] * (self._load - load))
        room = self._work.window + sum(end > now - 1 for end in self._ends) - load
        self._load = load
        for shard, held_shard in self.held.items():
            if shard in self._recovering:
                room -= 1
                continue
            while room > 0 and (name := held_shard.next_name) is not None:
                assert held_shard.record is not None
                if held_shard.record.suspects(name):
                    self._try_alone(held_shard, name)
                    return False
                if name not in held_shard.record.under_way:
                    self._write(shard)
                held_shard.assign(held_shard.take_next())
                room, self._load = room - 1, self._load + 1
        self._work.assignments.let_all_begin()
        return room > 0

    def _try_alone(self, held_shard: HeldShard, name: str) -> None:
        """Scan a target beside which two machines have died, and nothing else: a third death is then its own."""
        assignments = self._work.assignments
        if any(other.runs() for other in self.held.values()):
            assignments.let_all_begin()  # they may have got their turns just after another suspect
            return
        assignments.hold_back()
        if self._work.rounds.quiet:
            held_shard.accused = name
            self.renew()
            self._work.say(f"{name}: two machines died while it was under way; it is scanned alone")
            self._alone = held_shard, held_shard.take_next()
            assignments.hold_back(but=self._alone[1])
            held_shard.assign(self._alone[1])

    def _suspect_has_ended(self) -> bool:
        if self._alone is not None and not self._alone[0].runs(self._alone[1]):
            self._alone = None
        return self._alone is None

    def _claim(self, now: float) -> bool:
        """Try the next free shard; whether there was one."""
        shard = next(self._free, None)
        if shard is None and now >= self._look_due:
            self._look_due = now + min(LOOK_SECONDS, self._work.lease / RENEWALS)
            self._leases.look()
            self._free = self._candidates()
            shard = next(self._free, None)
        if shard is None:
            return False
        work = self._work
        held_shard = HeldShard(self._machine, work.shards[shard], work.rounds, work.assignments, work.lease / RENEWALS)
        claim = self._leases.claim(shard, held_shard.begin)
        if claim is None:  # another machine is working its way through these
            self._free = self._candidates()
            return True
        held_shard.stored(claim.record)
        self.held[shard] = held_shard
        if claim.had:
            held_shard.assignment = Assignment.TAKEN_OVER
            self._recover(shard)
        if claim.expired:
            work.say(f"shard {shard} is taken over from a machine that fell silent")
        return True

    def _candidates(self) -> Iterator[int]:
        """Free shards: first those whose mirrors are here, then those that cost no request to ask about.

        Each machine goes on from a shard of its own choice: they seldom meet, and the shards in a commit's file lie
        close together, so that readers of others can pass it by.
        """
        leases, work = self._leases, self._work
        shards = sorted(work.shards.keys() - self.held.keys())
        first = random.choice([at for at, shard in enumerate(shards) if leases.untouched(shard)] or [0])  # noqa: S311
        shards = shards[first:] + shards[:first]
        shards.sort(key=lambda shard: (not work.near(work.shards[shard][0]), not leases.untouched(shard)))
        for shard in shards:
            if leases.free(shard) and not leases.record(shard).leaves_to_others(self._machine, self.living):
                yield shard
        self.finished = work.assignments.once and not self.held and all(map(leases.ended, work.shards))
