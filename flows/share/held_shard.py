"""One shard while this machine holds it: which of its targets wait, run and have ended, and what its record is to say.

A target is written down as under way before it begins, so that whoever takes the shard from a dead machine knows what
may have killed it.
"""

from __future__ import annotations

from collections import deque
from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING

from gossip.connectors.share.records import ShardRecord, key_of
from gossip.engine.limits import FAILURES_BEFORE_PARK
from gossip.operators.assigned import KILLS
from gossip.operators.assignments import Assignment

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gossip.operators.assignments import Assignments
    from gossip.operators.rounds import Rounds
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
