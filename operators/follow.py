"""Planners without an end: each looks at its targets from time to time, and plans those that have changed.

A poll is a source's fingerprint, taken on a thread beside the dataflow: it may wait for a network, and an epoch is a
barrier for the whole cluster. A target with another fingerprint than at its last round is planned; what is done is told
by the ledger, so a round too many costs little and a restart nothing.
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

from gossip.operators.pace import NAP_SECONDS, PacedPartition
from gossip.operators.planners import BATCH_UNITS, PLANNERS_MAX
from gossip.operators.plans import Planned, planned, unreadable
from gossip.operators.rounds import Rounds
from gossip.operators.worker import Worker
from gossip.schemas.errors import GossipError
from gossip.schemas.units import PlanReport, Target

POLLS_AT_ONCE = 8
"""Threads of a process that look: most of the time they wait."""
INTERVAL_SECONDS = 60.0
JITTER = 0.1
"""Intervals differ by so much, or targets that were started together would be looked at together for ever."""
RETRY_SECONDS = 30.0
"""After a round that could not read everything; doubled each time up to RETRY_SECONDS_MAX."""
RETRY_SECONDS_MAX = 3600.0
_POLLING_SECONDS = 0.02
_RUNNING_SECONDS = 0.2
_IDLE_SECONDS = 1.0
"""However long nothing is due: so soon a stop is noticed."""
_QUIET_NAP_SECONDS = 0.05
"""While no round is scanned there is nothing in the flow: only the first units of the next one can be kept waiting."""


@dataclass(slots=True)
class Followed:
    """What a planner knows of one of its targets."""

    index: int
    interval: float
    due: float
    fingerprint: bytes | None = None
    """At the beginning of the last round; None where that round did not read everything."""
    poll: Future[bytes] | None = None
    running: bool = False
    failures: int = 0
    called: int = 0
    """How often it had been called when its last poll began."""


class FollowSource(FixedPartitionedSource[Planned, None]):
    """One partition a planner; target i belongs to planner i modulo their number. Ends when the rounds are stopped."""

    def __init__(self, worker: Worker, rounds: Rounds) -> None:
        self._worker = worker
        self._rounds = rounds

    @cached_property
    def _pool(self) -> ThreadPoolExecutor:
        """The threads that the planners of a process share. They begin after the fork."""
        return ThreadPoolExecutor(POLLS_AT_ONCE, thread_name_prefix="poll")

    def list_parts(self) -> list[str]:
        """As many planners as targets, up to PLANNERS_MAX."""
        return [f"planner-{n:02d}" for n in range(min(PLANNERS_MAX, len(self._worker.config.targets)))]

    def build_part(self, step_id: str, for_part: str, resume_state: None) -> FollowPartition:
        """The planner of one partition."""
        targets = self._worker.config.targets
        planner = int(for_part.removeprefix("planner-"))
        own = targets[planner :: min(PLANNERS_MAX, len(targets))]
        return FollowPartition(self._worker, self._rounds, own, self._pool.submit)


class FollowPartition(PacedPartition[Planned]):
    """A planner without an end. `submit` runs a function on another thread; `clock` is monotonic, in seconds."""

    def __init__(
        self,
        worker: Worker,
        rounds: Rounds,
        targets: Iterable[Target],
        submit: Callable[[Callable[[], bytes]], Future[bytes]],
        clock: Callable[[], float] = time.monotonic,
        jitter: Callable[[], float] = lambda: random.uniform(1 - JITTER, 1 + JITTER),  # noqa: S311 - spreads load
    ) -> None:
        self._worker = worker
        self._rounds = rounds
        self._submit = submit
        self._clock = clock
        self._jitter = jitter
        self._targets = {target.index: self._followed(target) for target in targets}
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
        if batch:  # the next target's turn: one with a long history must not keep the others waiting
            self._plans.append(plan)
        return batch

    def pause(self) -> float:
        """No pause while there is something to plan."""
        if self._plans:
            return 0.0
        if any(followed.poll for followed in self._targets.values()):
            return _POLLING_SECONDS
        idle = [followed.due for followed in self._targets.values() if not followed.running]
        wait = max(0.0, min(idle) - self._clock()) if idle else _RUNNING_SECONDS
        return min(wait, _IDLE_SECONDS if len(idle) == len(self._targets) else _RUNNING_SECONDS)

    def nap(self) -> float:
        """Longer while no planner of the cluster has a round that is being scanned."""
        return _QUIET_NAP_SECONDS if self._rounds.idle else NAP_SECONDS

    def snapshot(self) -> None:
        """Nothing to resume from: the ledger says what is done."""

    def _followed(self, target: Target) -> Followed:
        return Followed(target.index, float(target.option("interval", str(INTERVAL_SECONDS))), self._clock())

    def _advance(self, followed: Followed) -> None:
        if followed.running:
            if not self._rounds.running(followed.index):
                self._ended(followed)
        elif followed.poll is not None:
            if followed.poll.done():
                self._polled(followed, followed.poll)
        elif self._clock() >= followed.due or self._rounds.called(followed.index) != followed.called:
            followed.called = self._rounds.called(followed.index)
            target, poll = self._worker.config.targets[followed.index], self._worker.poll
            assert poll is not None, "who follows targets has a way to look at them"
            followed.poll = self._submit(lambda: poll(target))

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
            wait = max(wait, min(RETRY_SECONDS * 2**followed.failures, RETRY_SECONDS_MAX))
            followed.failures += 1
        else:
            followed.failures = 0
        followed.due = self._clock() + wait * self._jitter()
