"""The source of the scan's dataflow: planners that emit the units of their targets, according to a schedule.

With `Once`, each target is planned once and the source ends. With `Polled` and `Assigned`, a target is planned whenever
its fingerprint differs from that of its last round. The ledger says what is done, so an unnecessary round costs little.
Polls run on threads beside the dataflow: they may wait for a network, and an epoch is a barrier for the whole cluster.
"""

from __future__ import annotations

import random
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from functools import cached_property
from itertools import islice

from bytewax.inputs import FixedPartitionedSource

from gossip.engine.retry import Backoff
from gossip.operators.pace import NAP_SECONDS, PacedPartition
from gossip.operators.rounds import INTERVAL_SECONDS, KILLS, Assigned, Assignment, Polled
from gossip.operators.spread import Spread
from gossip.operators.units import Once, Planned, planned, unreadable
from gossip.operators.worker import Worker
from gossip.schemas.errors import GossipError, is_permanent
from gossip.schemas.observer import ENUMERATE
from gossip.schemas.summary import PARKED, Loss
from gossip.schemas.units import PlanReport

Submit = Callable[[Callable[[], bytes]], Future[bytes]]
"""Runs a poll on another thread."""

PLANNERS_MAX = 64
BATCH_UNITS = 8
"""Units in one batch. They are few, so that other workers get some while planning goes on."""
AHEAD_UNITS_MAX = 4096
"""Planning pauses while this many units wait, because every worker holds all of them."""
POLLS_AT_ONCE = 8
"""Polling threads of one process. They wait most of the time."""
JITTER = 0.1
"""Intervals vary by this fraction. Otherwise targets that began together would always be polled together."""
RETRY = Backoff(30.0, 3600.0)
"""The wait after a round that could not read everything."""
_WAITING_SECONDS, _POLLING_SECONDS, _ASSIGNMENT_SECONDS, _RUNNING_SECONDS = 0.001, 0.02, 0.05, 0.2
"""Pauses while units wait to be taken, a poll runs, assignments are being given, and a round runs."""
_IDLE_SECONDS = 1.0
"""The longest pause, which bounds the time until a stop is noticed."""
_QUIET_NAP_SECONDS = 0.05
"""The worker's sleep while no round is being scanned. It can delay only the first units of the next round."""


class PlannerSource(FixedPartitionedSource[Planned, None]):
    """One partition for each planner. Target i belongs to planner i modulo the number of planners.

    It has no recovery state: a planner that is built again starts over, and the ledger says what is done.
    """

    def __init__(self, worker: Worker, schedule: Once | Polled, spread: Spread | None = None) -> None:
        self._worker, self._schedule, self._spread = worker, schedule, spread
        self._planners = min(PLANNERS_MAX, len(worker.config.targets))
        if isinstance(schedule, Assigned):  # few targets are assigned at a time, so one planner a process is enough
            self._planners = 1 if spread is None else spread.queue.workers

    @cached_property
    def _pool(self) -> ThreadPoolExecutor:
        """The polling threads that the planners of one process share. They start after the fork."""
        return ThreadPoolExecutor(POLLS_AT_ONCE, thread_name_prefix="poll")

    def list_parts(self) -> list[str]:
        """The names of the planners."""
        return [f"planner-{n:02d}" for n in range(self._planners)]

    def build_part(self, step_id: str, for_part: str, resume_state: None) -> PacedPartition[Planned]:
        """The planner of one partition."""
        worker, schedule = self._worker, self._schedule
        own = range(int(for_part.removeprefix("planner-")), len(worker.config.targets), self._planners)
        if isinstance(schedule, Once):
            return Planner(worker, schedule, own, self._spread)
        if isinstance(schedule, Assigned):
            return AssignedPlanner(worker, schedule, own, self._pool.submit)
        return PollingPlanner(worker, schedule, own, self._pool.submit)


class Planner(PacedPartition[Planned]):
    """Plans its targets once, one after the other."""

    def __init__(self, worker: Worker, schedule: Once, targets: range, spread: Spread | None) -> None:
        self._worker, self._spread = worker, spread
        self._items = self._plan(schedule, targets)
        if spread is not None:
            spread.givers += 1

    def _plan(self, schedule: Once, targets: range) -> Iterator[Planned]:
        for target in targets:
            yield from schedule.plan(self._worker, target)
        if self._spread is not None:
            self._spread.givers -= 1

    def batch(self) -> list[Planned]:
        """A few units, or none while many wait. Raises StopIteration only when all units have been taken.

        Once a source has ended, Bytewax makes workers do all remaining work at once and send nothing meanwhile.
        """
        waiting = 0 if self._spread is None else self._spread.queue.left
        if waiting >= AHEAD_UNITS_MAX:
            return []
        with self._worker.observer.phase(ENUMERATE):
            batch = list(islice(self._items, BATCH_UNITS))
        if not batch and not waiting:
            raise StopIteration
        return batch

    def pause(self) -> float:
        """The pause while units wait to be taken.

        A lone planner does not pause. Its worker has all units and is never idle, and a sleep that the system draws
        out would keep it from the walks that follow the last unit.
        """
        return _WAITING_SECONDS if len(self._worker.config.targets) > 1 else 0.0

    def snapshot(self) -> None:
        """There is no state to resume from."""


@dataclass(slots=True)
class Followed:
    """A polling planner's state of one target."""

    index: int
    interval: float
    due: float
    fingerprint: bytes | None = None
    """The fingerprint at the start of the last round; None if that round did not read everything."""
    poll: Future[bytes] | None = None
    running: bool = False
    failures: int = 0
    called: int = 0
    """The number of polls that had been requested when the last poll began."""


class PollingPlanner(PacedPartition[Planned]):
    """Polls its targets until the rounds are stopped, and plans those that have changed. `clock` is monotonic."""

    def __init__(
        self,
        worker: Worker,
        schedule: Polled,
        targets: Iterable[int],
        submit: Submit,
        clock: Callable[[], float] = time.monotonic,
        jitter: Callable[[], float] = lambda: random.uniform(1 - JITTER, 1 + JITTER),  # noqa: S311 - spreads load
    ) -> None:
        self._worker, self._rounds, self._poll = worker, schedule.rounds, schedule.poll
        self._submit, self._clock, self._jitter = submit, clock, jitter
        self._targets = {index: self._followed(index) for index in targets}
        self._plans: deque[Iterator[Planned]] = deque()

    def batch(self) -> list[Planned]:
        """A few units of a target that is being planned. Raises StopIteration once the rounds are stopped."""
        if self._rounds.stopping:
            raise StopIteration
        for followed in list(self._targets.values()):
            self._advance(followed)
        if not self._plans:
            return []
        plan = self._plans.popleft()
        batch = list(islice(plan, BATCH_UNITS))
        if batch:  # plans alternate, so that a long history does not keep the other targets waiting
            self._plans.append(plan)
        return batch

    def pause(self) -> float:
        """Seconds until something may be due; 0 while there is something to plan."""
        if self._plans:
            return 0.0
        if any(followed.poll for followed in self._targets.values()):
            return _POLLING_SECONDS
        idle = [followed.due for followed in self._targets.values() if not followed.running]
        wait = max(0.0, min(idle) - self._clock()) if idle else _RUNNING_SECONDS
        return min(wait, _IDLE_SECONDS if len(idle) == len(self._targets) else _RUNNING_SECONDS)

    def nap(self) -> float:
        """The worker's longest sleep, which is longer while no round of the cluster is being scanned."""
        return _QUIET_NAP_SECONDS if self._rounds.idle else NAP_SECONDS

    def snapshot(self) -> None:
        """There is no state to resume from: the ledger says what is done."""

    def _followed(self, index: int) -> Followed:
        interval = self._worker.config.targets[index].option("interval", str(INTERVAL_SECONDS))
        return Followed(index, float(interval), self._clock())

    def _advance(self, followed: Followed) -> None:
        if followed.running:
            if not self._rounds.running(followed.index):
                self._ended(followed)
        elif followed.poll is not None:
            if followed.poll.done():
                self._polled(followed, followed.poll)
        elif self._clock() >= followed.due or self._rounds.called(followed.index) != followed.called:
            followed.called = self._rounds.called(followed.index)
            target = self._worker.config.targets[followed.index]
            followed.poll = self._submit(lambda: self._poll(target))

    def _polled(self, followed: Followed, poll: Future[bytes]) -> None:
        followed.poll = None
        try:
            found = poll.result()
        except (GossipError, OSError) as err:
            self._unreachable(followed, err)
            return
        if found == followed.fingerprint:
            followed.due = self._clock() + followed.interval * self._jitter()
            return
        followed.fingerprint = found
        self._begin(followed, planned(self._worker, followed.index))

    def _unreachable(self, followed: Followed, err: GossipError | OSError) -> None:
        loss = unreadable(self._worker.config.targets[followed.index].name, err)
        self._begin(followed, iter([PlanReport(followed.index, 0, 0, 0, (loss,))]))

    def _begin(self, followed: Followed, plan: Iterator[Planned]) -> None:
        followed.running = True
        self._rounds.begin(followed.index)
        self._plans.append(plan)

    def _ended(self, followed: Followed) -> None:
        followed.running = False
        wait = followed.interval
        if self._rounds.lost(followed.index):
            followed.fingerprint = None
            followed.failures += 1
            wait = max(wait, RETRY.wait(followed.failures))
        else:
            followed.failures = 0
        followed.due = self._clock() + wait * self._jitter()


class AssignedPlanner(PollingPlanner):
    """Polls those of its `own` targets that the lease manager has assigned to this machine."""

    def __init__(self, worker: Worker, schedule: Assigned, own: range, submit: Submit) -> None:
        super().__init__(worker, schedule, (), submit)
        self._assignments, self._own = schedule.assignments, own
        self._changes = 0

    def batch(self) -> list[Planned]:
        """A few units, after the latest assignments have been applied."""
        self._changes, targets = self._assignments.since(self._changes)
        for index in targets:
            if index in self._own:
                self._take(index, self._assignments.of(index))
        return super().batch()

    def pause(self) -> float:
        """The pause, which is short in a scan, because new assignments keep coming."""
        return min(super().pause(), _ASSIGNMENT_SECONDS) if self._assignments.once else super().pause()

    def _take(self, index: int, assignment: Assignment) -> None:
        self._targets.pop(index, None)
        if assignment is Assignment.PARKED:
            parked = PlanReport(index, 0, 0, 0, (Loss(PARKED, self._worker.config.targets[index].name, KILLS),))
            super()._begin(self._followed(index), iter([parked]))
        elif assignment is not Assignment.NONE:
            if assignment is Assignment.TAKEN_OVER and self._worker.memory is not None:
                self._worker.memory.refresh()
            self._targets[index] = self._followed(index)

    def _advance(self, followed: Followed) -> None:
        if followed.running or self._assignments.may_begin(followed.index):
            super()._advance(followed)

    def _unreachable(self, followed: Followed, err: GossipError | OSError) -> None:
        if is_permanent(err):
            self._assignments.give_up(followed.index)
        super()._unreachable(followed, err)

    def _begin(self, followed: Followed, plan: Iterator[Planned]) -> None:
        super()._begin(followed, plan)
        if self._assignments.once:
            del self._targets[followed.index]
