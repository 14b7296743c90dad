"""The source of the scan's dataflow: planners that emit the units of their targets, according to a schedule.

With `Once`, each target is planned once and the source ends. With `Polled` and `Assigned`, a target is planned whenever
its fingerprint differs from that of its last round. The ledger says what is done, so an unnecessary round costs little.
Polls run on threads beside the dataflow: they may wait for a network, and an epoch is a barrier for the whole cluster.

A planner's snapshot holds its cursor and, if it polls, each target's fingerprint, failures and next poll.
"""

from __future__ import annotations

import random
import time
from abc import abstractmethod
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import cached_property
from itertools import islice
from typing import Any

from blake3 import blake3
from bytewax.inputs import FixedPartitionedSource

from gossip.engine.snapshots import Snapshot, packed, unpacked
from gossip.operators.cursors import Cursor, Emitted
from gossip.operators.epochs import Epochs
from gossip.operators.pace import AT_ONCE, NAP_SECONDS, PacedPartition
from gossip.operators.polls import JITTER, Followed, ledger_digest
from gossip.operators.rounds import INTERVAL_SECONDS, KILLS, Assigned, Assignment, Polled
from gossip.operators.spread import Spread
from gossip.operators.units import Once, Planned, planned, unreadable
from gossip.operators.worker import Worker
from gossip.schemas.errors import GossipError, is_permanent
from gossip.schemas.observer import ENUMERATE
from gossip.schemas.summary import PARKED, Loss
from gossip.schemas.units import PlanReport, Target

Submit = Callable[[Callable[[], bytes]], Future[bytes]]
"""Runs a poll on another thread."""

PLANNERS = tuple(f"planner-{number:02d}" for number in range(64))
"""The partitions. A flow that can resume lists all: Bytewax panics on a snapshot of a partition that is gone."""
BATCH_UNITS = 8
"""Units in one batch. They are few, so that other workers get some while planning goes on."""
AHEAD_UNITS_MAX = 4096
"""Planning pauses while this many units wait, because every worker holds all of them."""
POLLS_AT_ONCE = 8
"""Polling threads of one process. They wait most of the time."""
_WAITING_SECONDS, _POLLING_SECONDS, _ASSIGNMENT_SECONDS, _RUNNING_SECONDS = 0.001, 0.02, 0.05, 0.2
"""Pauses while units wait to be taken, a poll runs, assignments are being given, and a round runs."""
_IDLE_SECONDS = 1.0
"""The longest pause, which bounds the time until a stop is noticed."""
_QUIET_NAP_SECONDS = 0.05
"""The worker's sleep while no round is being scanned. It can delay only the first units of the next round."""


def planner_of(target: Target) -> str:
    """The partition of a target. It depends on the name alone, so a snapshot stays valid when targets come and go."""
    return PLANNERS[int(_digest(target.name), 16) % len(PLANNERS)]


def _digest(text: str) -> str:
    return blake3(text.encode(errors="surrogatepass")).hexdigest(8)


@dataclass(frozen=True)
class Part:
    """The inputs of one planner: its targets by index, its worker's place in the cluster, and its snapshot."""

    worker: Worker
    targets: Sequence[int]
    spread: Spread | None = None
    epochs: Epochs | None = None
    resumed: Snapshot | None = None


class PlannerSource(FixedPartitionedSource[Emitted, Snapshot | None]):
    """One partition for each planner. A planner that is resumed plans its targets again, less what the ledger has."""

    def __init__(
        self, worker: Worker, schedule: Once | Polled, spread: Spread | None = None, epochs: Epochs | None = None
    ) -> None:
        self._worker, self._schedule, self._spread, self._epochs = worker, schedule, spread, epochs

    @cached_property
    def _pool(self) -> ThreadPoolExecutor:
        """The polling threads that the planners of one process share. They start after the fork."""
        return ThreadPoolExecutor(POLLS_AT_ONCE, thread_name_prefix="poll")

    @cached_property
    def _targets(self) -> dict[str, Sequence[int]]:
        """The indexes of each planner's targets."""
        targets = self._worker.config.targets
        if isinstance(self._schedule, Assigned):  # few are assigned at a time, so one planner a process is enough
            names = PLANNERS[: 1 if self._spread is None else self._spread.queue.workers]
            return {name: range(number, len(targets), len(names)) for number, name in enumerate(names)}
        found: dict[str, list[int]] = {}
        for target in targets:
            found.setdefault(planner_of(target), []).append(target.index)
        return dict(found)

    def list_parts(self) -> list[str]:
        """The names of the planners. A local cluster that scans once without a state is never resumed, and starts
        sooner with only those that have targets.
        """
        if self._spread is not None and isinstance(self._schedule, Once) and not self._worker.incremental:
            return sorted(self._targets) or [PLANNERS[0]]
        return list(PLANNERS)

    def build_part(self, step_id: str, for_part: str, resume_state: Snapshot | None) -> PacedPartition[Emitted]:
        """The planner of one partition."""
        schedule = self._schedule
        part = Part(self._worker, self._targets.get(for_part, ()), self._spread, self._epochs, resume_state)
        if not part.targets:
            return _NoTargets()
        if isinstance(schedule, Once):
            return OncePlanner(part, schedule)
        if isinstance(schedule, Assigned):
            return AssignedPlanner(part, schedule, self._pool.submit)
        return PollingPlanner(part, schedule, self._pool.submit)


class _NoTargets(PacedPartition[Emitted]):
    """A partition without targets, which ends at once."""

    def batch(self) -> list[Emitted]:
        raise StopIteration

    def pause(self) -> float:
        return 0.0

    def snapshot(self) -> None:
        return None


class Planner(PacedPartition[Emitted]):
    """Base class: passes the items of a subclass through the cursor, and makes the snapshot."""

    def __init__(self, part: Part) -> None:
        self._worker, self._spread = part.worker, part.spread
        self._resumed: dict[str, Any] = unpacked(part.resumed, part.worker.scope) or {}
        units = self._resumed.get("units", {})
        resumed = {index: units[name] for index in part.targets if (name := self._name(index)) in units}
        self._cursor = Cursor(part.worker, part.spread, resumed)

    @abstractmethod
    def plan(self) -> list[Planned]:
        """The next items of the plans, if any. Raises StopIteration at the end."""

    def batch(self) -> list[Emitted]:
        """The next items to emit. Raises StopIteration at the end."""
        self._note(waiting=False)
        return self._cursor.passing(self.plan())

    def snapshot(self) -> Snapshot:
        """The state that a restarted planner resumes from."""
        self._note(waiting=True)
        return packed(self._state(), self._worker.scope)

    def close(self) -> None:
        """Stop holding back the workers."""
        if self._spread is not None and self._spread.closing is not None:
            self._spread.closing.remove(self._spread.me, self)

    def _note(self, *, waiting: bool) -> None:
        if self._spread is not None and self._spread.closing is not None:
            self._spread.closing.note(self._spread.me, self, waiting=waiting)

    def _state(self) -> dict[str, Any]:
        return {"units": {self._name(index): units for index, units in self._cursor.snapshot().items()}}

    def _name(self, index: int) -> str:
        return self._worker.config.targets[index].name


class OncePlanner(Planner):
    """Plans its targets once, one after the other."""

    def __init__(self, part: Part, schedule: Once) -> None:
        super().__init__(part)
        self._items = self._plans(schedule, part.targets)
        self._more = True
        self._set_giving(on=True)

    def _plans(self, schedule: Once, targets: Sequence[int]) -> Iterator[Planned]:
        for target in targets:
            if self._worker.rounds is not None:
                self._worker.rounds.begin(target)
            yield from schedule.plan(self._worker, target)
        self._more = False
        self._set_giving(on=False)

    def _set_giving(self, *, on: bool) -> None:
        if self._spread is not None:
            (self._spread.givers.add if on else self._spread.givers.discard)(self)

    def plan(self) -> list[Planned]:
        """A few units, or none while many wait. Raises StopIteration only when all units have been taken.

        Once a source has ended, Bytewax makes workers do all remaining work at once and send nothing meanwhile.
        """
        self._set_giving(on=self._more)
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

    def snapshot(self) -> Snapshot:
        """The cursor. The planner is not polled until the epoch is stored, so its worker may take units meanwhile."""
        self._set_giving(on=False)
        return super().snapshot()


class PollingPlanner(Planner):
    """Polls its targets until the rounds are stopped, and plans those that have changed. `clock` is monotonic."""

    def __init__(
        self,
        part: Part,
        schedule: Polled,
        submit: Submit,
        clock: Callable[[], float] = time.monotonic,
        jitter: Callable[[], float] = lambda: random.uniform(1 - JITTER, 1 + JITTER),  # noqa: S311 - spreads load
    ) -> None:
        super().__init__(part)
        self._rounds, self._poll, self._conditions = schedule.rounds, schedule.poll, schedule.conditions
        self._submit, self._clock, self._jitter = submit, clock, jitter
        self._epochs, self._epoch = part.epochs, 0
        self._plans: deque[Iterator[Planned]] = deque()
        self._targets = self._first_targets(part.targets)

    def _first_targets(self, indexes: Sequence[int]) -> dict[int, Followed]:
        """The targets, each with the schedule that it had, unless its settings have changed."""
        targets, stored, to_wall = {}, self._resumed.get("polls", {}), self._to_wall()
        for index in indexes:
            targets[index] = self._followed(index)
            if (key := self._poll_key(index)) in stored:
                targets[index].resume(stored[key], to_wall)
        return targets

    def _poll_key(self, index: int) -> str:
        target = self._worker.config.targets[index]
        return _digest(ascii((target.name, target.kind, target.location, target.options, self._conditions)))

    def _to_wall(self) -> float:
        return self._worker.clock().timestamp() - self._clock()

    def plan(self) -> list[Planned]:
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

    def next_awake(self) -> datetime:
        """A past time, except when this worker has to let the others' epochs catch up."""
        wait = 0.0 if self._epochs is None or self._spread is None else self._epochs.wait(self._spread.me)
        return datetime.now(UTC) + timedelta(seconds=wait) if wait else AT_ONCE

    def snapshot(self) -> Snapshot:
        """The cursor, and the schedule of each target."""
        self._epoch += 1
        if self._epochs is not None and self._spread is not None:
            self._epochs.end(self._spread.me, self._epoch)
        return super().snapshot()

    def _state(self) -> dict[str, Any]:
        return super()._state() | {"polls": self._polls()}

    def _polls(self) -> dict[str, Any]:
        polls, to_wall = {}, self._to_wall()
        for index, followed in self._targets.items():
            if followed.running and not self._rounds.running(index):
                self._ended(followed)
            polls[self._poll_key(index)] = followed.stored(to_wall, overdue=self._is_called(followed))
        return polls

    def _followed(self, index: int) -> Followed:
        interval = self._worker.config.targets[index].option("interval", str(INTERVAL_SECONDS))
        return Followed(index, float(interval), self._clock())

    def _is_called(self, followed: Followed) -> bool:
        return self._rounds.called(followed.index) != followed.called

    def _advance(self, followed: Followed) -> None:
        if followed.running:
            if not self._rounds.running(followed.index):
                self._ended(followed)
        elif followed.poll is not None:
            if followed.poll.done():
                self._polled(followed, followed.poll)
        elif self._clock() >= followed.due or self._is_called(followed):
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
        if found == followed.fingerprint and self._is_valid(followed):
            self._rounds.note_read(followed.index, time.time())
            followed.due = self._clock() + followed.interval * self._jitter()
            return
        followed.fingerprint = found
        self._begin(followed, planned(self._worker, followed.index))

    def _is_valid(self, followed: Followed) -> bool:
        """Whether the ledger has the round of the fingerprint. One that comes from a snapshot is checked once."""
        resumed, followed.resumed = followed.resumed, False
        return not resumed or followed.ledger == ledger_digest(self._worker, followed.index)

    def _unreachable(self, followed: Followed, err: GossipError | OSError) -> None:
        loss = unreadable(self._name(followed.index), err)
        self._begin(followed, iter([PlanReport(followed.index, 0, 0, 0, (loss,))]))

    def _begin(self, followed: Followed, plan: Iterator[Planned]) -> None:
        followed.running, followed.ledger, followed.resumed = True, "", False
        self._rounds.begin(followed.index)
        self._plans.append(plan)

    def _ended(self, followed: Followed) -> None:
        followed.running = False
        if self._rounds.lost(followed.index):
            followed.fingerprint, followed.failures = None, followed.failures + 1
        else:
            followed.failures = 0
            self._rounds.note_read(followed.index, time.time())
            self._note_committed(followed)
        followed.due = self._clock() + followed.wait * self._jitter()

    def _note_committed(self, followed: Followed) -> None:
        followed.ledger = ledger_digest(self._worker, followed.index)


class AssignedPlanner(PollingPlanner):
    """Polls those of its targets that the lease manager has assigned to this machine.

    It stores no schedule, because another machine may have had a target in the meantime.
    """

    def __init__(self, part: Part, schedule: Assigned, submit: Submit) -> None:
        super().__init__(part, schedule, submit)
        self._assignments, self._own = schedule.assignments, part.targets
        self._changes = 0

    def _first_targets(self, indexes: Sequence[int]) -> dict[int, Followed]:
        return {}

    def _polls(self) -> dict[str, Any]:
        return {}

    def _note_committed(self, followed: Followed) -> None:
        """Do nothing: no fingerprint is stored."""

    def plan(self) -> list[Planned]:
        """A few units, after the latest assignments have been applied."""
        self._changes, targets = self._assignments.since(self._changes)
        for index in targets:
            if index in self._own:
                self._take(index, self._assignments.of(index))
        return super().plan()

    def pause(self) -> float:
        """The pause, which is short in a scan, because new assignments keep coming."""
        return min(super().pause(), _ASSIGNMENT_SECONDS) if self._assignments.once else super().pause()

    def _take(self, index: int, assignment: Assignment) -> None:
        self._targets.pop(index, None)
        if assignment is Assignment.PARKED:
            parked = PlanReport(index, 0, 0, 0, (Loss(PARKED, self._name(index), KILLS),))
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
