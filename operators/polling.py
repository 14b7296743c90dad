"""The planners of a watch and of a share, which plan a target whenever its fingerprint differs from its last round's.

The ledger says what is done, so an unnecessary round costs little. Polls and fetches run on threads beside the
dataflow: they may wait for a network, and an epoch is a barrier for the whole cluster. A snapshot holds each target's
fingerprint, failures and next poll.
"""

from __future__ import annotations

import heapq
import math
import random
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import Future
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from itertools import islice
from typing import Any

from gossip.engine.snapshots import Snapshot
from gossip.operators.pace import AT_ONCE, Nap
from gossip.operators.planners import BATCH_UNITS, Part, Planner, short_digest
from gossip.operators.polls import JITTER, UNREACHABLE_FAILURES_MAX, Followed, ledger_digest
from gossip.operators.requests import Answer, Requests
from gossip.operators.rounds import INTERVAL_SECONDS, KILLS, Assigned, Assignment, Polled
from gossip.operators.server_pool import Priority
from gossip.operators.units import Planned, planned, unreadable_report
from gossip.schemas.summary import PARKED, Loss
from gossip.schemas.units import PlanReport

QUEUED_UNITS_MAX = 16
"""With this many units waiting for each worker, long plans pause, so that the units of a push do not wait long."""
CATCH_UP_RATE = 20
"""Polls a second that make up for missed events."""
_HELD_BACK_SECONDS = 0.2
_IDLE_SECONDS = 5.0
"""The longest pause. Whatever needs the planner sooner wakes it."""
_NAP_SECONDS_MIN, _NAP_SECONDS_MAX = 0.05, 0.9
"""The worker's sleep while no round is being scanned. Polls that become due meanwhile begin together."""


class PollingPlanner(Planner):
    """Polls its targets until the rounds are stopped, and plans those that have changed. `clock` is monotonic."""

    def __init__(
        self,
        part: Part,
        schedule: Polled,
        requests: Requests,
        clock: Callable[[], float] = time.monotonic,
        jitter: Callable[[], float] = lambda: random.uniform(1 - JITTER, 1 + JITTER),  # noqa: S311 - spreads load
    ) -> None:
        super().__init__(part)
        self._rounds, self._mirrors, self._conditions = schedule.rounds, schedule.mirrors, schedule.conditions
        self._requests, self._clock, self._jitter, self._owns = requests, clock, jitter, part.owns
        self._epochs, self._epoch = part.epochs, 0
        self._targets: dict[int, Followed] = {}
        self._due_times: list[tuple[float, int]] = []
        """A heap of targets by their next poll. An entry is out of date unless its target still has that time."""
        self._answered: deque[tuple[Followed, Future[Answer], float]] = deque()
        """The requests that have ended, and when. Other threads append to it."""
        self._changed: dict[int, tuple[Followed, Answer]] = {}
        """The targets that wait for their round to begin."""
        self._running: list[Followed] = []
        self._new_plans, self._long_plans = deque[Iterator[Planned]](), deque[Iterator[Planned]]()
        self._signal = self._napped = self._calls = self._list_changes = 0
        self._follow_first(part.targets, catch_up=schedule.catch_up)

    def _follow_first(self, indexes: Sequence[int], *, catch_up: bool) -> None:
        """Follow the targets, each with the schedule that it had, unless its settings have changed."""
        stored, to_wall = self._resumed.pop("polls", {}), self._to_wall()
        for index in indexes:
            followed = self._follow(index)
            if followed.key in stored:
                followed.resume(stored[followed.key], to_wall)
                latest = self._clock() + index / CATCH_UP_RATE if catch_up else followed.due
                self._schedule(followed, min(followed.due, latest))

    def _follow(self, index: int) -> Followed:
        target = self._worker.config.targets[index]
        key = short_digest(ascii((target.name, target.kind, target.location, target.options, self._conditions)))
        interval = float(target.option("interval", str(INTERVAL_SECONDS)))
        followed = self._targets[index] = Followed(index, key, interval, self._clock())
        self._requests.interval_min = min(self._requests.interval_min, interval)
        self._schedule(followed, followed.due)
        return followed

    def _unfollow(self, index: int) -> None:
        """Poll a target no more. A round that has begun goes on to its end."""
        if (followed := self._targets.pop(index, None)) is not None:
            if followed.request is not None:
                followed.request.cancel()
            self._changed.pop(index, None)
            self._requests.release(index)

    def _schedule(self, followed: Followed, due: float) -> None:
        followed.due = due
        if self._targets.get(followed.index) is followed:
            heapq.heappush(self._due_times, (due, followed.index))
            self._heed_call(followed)

    def _to_wall(self) -> float:
        return self._worker.clock().timestamp() - self._clock()

    def plan(self) -> list[Planned]:
        """A few units of a target that is being planned. Raises StopIteration once the rounds are stopped."""
        self._signal = self._rounds.signal
        if self._rounds.stopping:
            raise StopIteration
        self._update_targets()
        self._collect_ended()
        while self._answered:
            self._take_answer(*self._answered.popleft())
        self._request_due()
        self._begin_changed()
        return self._next_units()

    def _update_targets(self) -> None:
        for change in () if self._mirrors is None else self._mirrors.targets.changes[self._list_changes :]:
            self._list_changes += 1
            for index in change.removed:
                self._unfollow(index)
            for target in filter(self._owns, change.added):
                self._follow(target.index)

    def _request_due(self) -> None:
        if self._calls != (calls := self._rounds.calls + self._rounds.hints):
            self._calls = calls
            for one in self._targets.values():
                self._heed_call(one)
        now = self._clock()
        while self._due_times and self._due_times[0][0] <= now:
            due, index = heapq.heappop(self._due_times)
            followed = self._targets.get(index)
            if followed is None or followed.due != due or self._is_busy(followed) or self._skip(followed, now):
                continue
            fetch = followed.fingerprint is None and not followed.failures
            if self._may_begin(index) and not (fetch and self._requests.waits(self._worker.config.targets[index])):
                self._request(followed, fetch=fetch)
            else:
                self._schedule(followed, now + _HELD_BACK_SECONDS)

    def _heed_call(self, followed: Followed) -> None:
        """If a push was announced, make the target due now. After an event, it goes ahead of waiting requests."""
        if not self._is_wanted(followed) or not self._may_begin(followed.index):
            return
        overtakes = self._is_called(followed) and not followed.urgent
        if followed.request is not None and overtakes and followed.request.cancel():
            followed.request = None
        if not self._is_busy(followed):
            followed.due = self._clock()
            heapq.heappush(self._due_times, (followed.due, followed.index))

    def _is_called(self, followed: Followed) -> bool:
        return self._rounds.called(followed.index) != followed.called

    def _skip(self, followed: Followed, now: float) -> bool:
        """Leave out a poll that a listing has made unnecessary, and return whether that was so."""
        if now >= followed.unchanged_at + self._rounds.rest(followed.index) or self._is_wanted(followed):
            return False
        self._schedule(followed, now + followed.interval * self._jitter())
        return True

    def _is_wanted(self, followed: Followed) -> bool:
        return self._is_called(followed) or self._rounds.hinted(followed.index) != followed.hinted

    def _is_busy(self, followed: Followed) -> bool:
        return followed.running or followed.request is not None or followed.index in self._changed

    def _may_begin(self, _index: int) -> bool:
        return True

    def _request(self, followed: Followed, *, fetch: bool) -> None:
        """Poll a target. A fetch lists the refs too, so it replaces the poll if a change is likely."""
        followed.expected, followed.unchanged_at = self._is_wanted(followed), -math.inf
        called, followed.hinted = self._rounds.called(followed.index), self._rounds.hinted(followed.index)
        followed.urgent, followed.called = called != followed.called, called
        priority = Priority.URGENT if followed.urgent else Priority.LOW if followed.failures else Priority.NORMAL
        target, known = self._worker.config.targets[followed.index], followed.fingerprint

        def ended(request: Future[Answer]) -> None:
            if not request.cancelled():
                self._answered.append((followed, request, self._clock()))
                same = known is not None and not request.exception() and request.result().fingerprint == known
                if not same or self._is_wanted(followed):
                    self._rounds.wake()

        followed.request = self._requests.submit(target, priority, fetch=fetch or followed.urgent)
        followed.request.add_done_callback(ended)

    def _take_answer(self, followed: Followed, request: Future[Answer], when: float) -> None:
        followed.request, answer = None, request.result()
        followed.pushed = answer.unreachable and (followed.pushed or followed.urgent)
        followed.lacks_commits = bool(answer.losses) and not answer.unreachable
        if self._targets.get(followed.index) is not followed:
            if followed.index not in self._targets:
                self._requests.release(followed.index)
        elif not answer.losses and answer.fingerprint == followed.fingerprint and self._is_valid(followed):
            self._requests.release(followed.index)
            self._rounds.note_read(followed.index, when + self._to_wall())
            followed.unchanged_at = -math.inf if followed.expected else when
            self._schedule(followed, when + followed.interval * self._jitter())
        elif answer.needs_fetch:
            self._request(followed, fetch=True)
        else:
            self._changed[followed.index] = followed, answer

    def _is_valid(self, followed: Followed) -> bool:
        """Whether the ledger has the round of the fingerprint. One that comes from a snapshot is checked once."""
        if followed.resumed:
            followed.resumed = False
            self._note_item(followed.index)
            if followed.ledger != ledger_digest(self._worker, followed.index):
                followed.fingerprint = None
        return followed.fingerprint is not None

    def _note_item(self, index: int) -> None:
        """Give the tools a target's id, which they cannot read from a mirror that does not exist."""
        if self._mirrors is not None:
            self._worker.tools.follow(index, 0, self._mirrors.item(index))

    def _begin_changed(self) -> None:
        for index, (followed, answer) in list(self._changed.items()):
            first = followed.fingerprint is None and not followed.urgent
            if self._may_begin(index) and self._requests.admit(index, first=first):
                del self._changed[index]
                self._note_item(index)
                self._begin(followed, self._plan_of(followed, answer))

    def _plan_of(self, followed: Followed, answer: Answer) -> Iterator[Planned]:
        followed.fingerprint = answer.fingerprint
        if not answer.unreachable:
            return _with_losses(planned(self._worker, followed.index), answer.losses)
        followed.failures = min(followed.failures, UNREACHABLE_FAILURES_MAX - 1)
        return iter([unreadable_report(self._worker, followed.index, answer.losses)])

    def _begin(self, followed: Followed, plan: Iterator[Planned]) -> None:
        followed.running, followed.ledger, followed.resumed = True, "", False
        self._rounds.begin(followed.index)
        self._requests.release(followed.index)
        self._running.append(followed)
        self._new_plans.append(plan)

    def _next_units(self) -> list[Planned]:
        """The next batch of one plan. Plans alternate, so that a long history does not keep other targets waiting."""
        if not self._new_plans and (not self._long_plans or self._queue_is_full()):
            return []
        plan = (self._new_plans or self._long_plans).popleft()
        batch = list(islice(plan, BATCH_UNITS))
        if len(batch) == BATCH_UNITS:
            self._long_plans.append(plan)
        return batch

    def _queue_is_full(self) -> bool:
        # Without the jitter, the planner that the runtime calls first would always take the free places.
        queue = None if self._spread is None else self._spread.queue
        return queue is not None and queue.left >= QUEUED_UNITS_MAX * queue.workers * self._jitter()

    def _collect_ended(self) -> None:
        for followed in [one for one in self._running if not self._rounds.running(one.index)]:
            self._running.remove(followed)
            followed.running = False
            if self._rounds.lost(followed.index):
                followed.fingerprint, followed.failures = None, followed.failures + 1
            else:
                followed.failures = 0
                self._rounds.note_read(followed.index, self._worker.clock().timestamp())
                self._note_committed(followed)
            self._schedule(followed, self._clock() + followed.wait * self._jitter())

    def _note_committed(self, followed: Followed) -> None:
        followed.ledger = ledger_digest(self._worker, followed.index)

    def woken(self) -> bool:
        """Whether a poll is due or has ended, or anything has happened to the rounds, since the last batch."""
        due = bool(self._due_times) and self._due_times[0][0] <= self._clock()
        return due or bool(self._answered) or self._rounds.signal != self._signal

    def pause(self) -> float:
        """Seconds until something may be due; 0 while there is something to plan."""
        if self._new_plans or self._long_plans:
            return 0.0
        longest = _HELD_BACK_SECONDS if self._changed else _IDLE_SECONDS
        return min(longest, max(0.0, self._due_times[0][0] - self._clock())) if self._due_times else longest

    def nap(self) -> Nap:
        """The worker's sleep, which is long while no round of the cluster is being scanned.

        Outside a cluster of Gossip's own it stays short, because the flow may have other sources.
        """
        # After a signal, all planners get one more pass before the worker sleeps.
        before, self._napped = self._napped, self._rounds.signal
        if before != self._napped or not self._rounds.idle:
            return Nap()
        self._worker.tools.close_ended()
        short = self._spread is None or (self._epochs is not None and self._epochs.uneven)
        seconds = 0.0 if short else min(_NAP_SECONDS_MAX, self._requests.interval_min * JITTER)
        return Nap(max(_NAP_SECONDS_MIN, seconds), lambda: self._rounds.signal != self._napped)

    def next_awake(self) -> datetime:
        """A past time, except when this worker has to let the others' epochs catch up."""
        wait = 0.0 if self._epochs is None or self._spread is None else self._epochs.wait(self._spread.me)
        return datetime.now(UTC) + timedelta(seconds=wait) if wait else AT_ONCE

    def snapshot(self) -> Snapshot:
        """The cursor, and the schedule of each target."""
        self._epoch += 1
        if self._epochs is not None and self._spread is not None:
            self._epochs.end(self._spread.me, self._epoch)
            self._rounds.wake()  # this worker waits for the others in a busy loop
        return super().snapshot()

    def _state(self) -> dict[str, Any]:
        return super()._state() | {"polls": self._polls()}

    def _polls(self) -> dict[str, Any]:
        self._collect_ended()
        to_wall, targets = self._to_wall(), self._targets.values()
        return {one.key: one.stored(to_wall, overdue=self._is_wanted(one) or self._is_busy(one)) for one in targets}


def _with_losses(plan: Iterable[Planned], losses: tuple[Loss, ...]) -> Iterator[Planned]:
    for item in plan:
        yield replace(item, known=(*item.known, *losses)) if losses and isinstance(item, PlanReport) else item


class AssignedPlanner(PollingPlanner):
    """Polls those of its targets that the lease manager has assigned to this machine.

    It stores no schedule, because another machine may have had a target in the meantime.
    """

    def __init__(self, part: Part, schedule: Assigned, requests: Requests) -> None:
        super().__init__(part, schedule, requests)
        self._assignments, self._changes = schedule.assignments, 0

    def _follow_first(self, indexes: Sequence[int], *, catch_up: bool) -> None:
        """Do nothing: no target is assigned yet."""

    def _polls(self) -> dict[str, Any]:
        return {}

    def _note_committed(self, followed: Followed) -> None:
        """Do nothing: no fingerprint is stored."""

    def _update_targets(self) -> None:
        self._changes, indexes = self._assignments.since(self._changes)
        targets = self._worker.config.targets
        for index in indexes:
            if index < len(targets) and self._owns(targets[index]):
                self._take(index, self._assignments.of(index))

    def _take(self, index: int, assignment: Assignment) -> None:
        self._unfollow(index)
        if assignment is Assignment.PARKED:
            parked = PlanReport(index, 0, 0, 0, (Loss(PARKED, self._name(index), KILLS),))
            self._begin(self._follow(index), iter([parked]))
            self._unfollow(index)
        elif assignment is not Assignment.NONE:
            if assignment is Assignment.TAKEN_OVER and self._worker.memory is not None:
                self._worker.memory.refresh()
            self._follow(index)

    def _may_begin(self, index: int) -> bool:
        return self._assignments.may_begin(index)

    def _plan_of(self, followed: Followed, answer: Answer) -> Iterator[Planned]:
        if answer.permanent:
            self._assignments.give_up(followed.index)
        return super()._plan_of(followed, answer)

    def _begin(self, followed: Followed, plan: Iterator[Planned]) -> None:
        super()._begin(followed, plan)
        if self._assignments.once:
            self._unfollow(followed.index)
