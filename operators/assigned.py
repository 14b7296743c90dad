"""Planners of a machine that shares its targets with others: they follow those whose turn has come."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from concurrent.futures import Future

from gossip.operators.follow import Followed, FollowPartition, FollowSource
from gossip.operators.plans import Planned
from gossip.operators.rounds import Assignment, Assignments, Rounds
from gossip.operators.worker import Worker
from gossip.schemas.errors import GossipError, RetryableError
from gossip.schemas.summary import PARKED, Loss
from gossip.schemas.units import PlanReport

KILLS = "machines died each time it was scanned"
"""Why a target is parked."""
_ASSIGNMENT_SECONDS = 0.05
"""So soon a turn is noticed."""


class AssignmentSource(FollowSource):
    """One planner a process; target i belongs to planner i modulo their number."""

    def __init__(self, worker: Worker, rounds: Rounds, assignments: Assignments) -> None:
        super().__init__(worker, rounds)
        self._assignments = assignments
        self._planners = 1 if worker.units is None else worker.units.queue.workers

    def list_parts(self) -> list[str]:
        """As many planners as processes."""
        return [f"planner-{n:02d}" for n in range(self._planners)]

    def build_part(self, step_id: str, for_part: str, resume_state: None) -> AssignmentPartition:
        """The planner of one partition."""
        own = range(int(for_part.removeprefix("planner-")), len(self._worker.config.targets), self._planners)
        return AssignmentPartition(self._worker, self._rounds, self._assignments, own, self._pool.submit)


class AssignmentPartition(FollowPartition):
    """Follows those of its `own` targets that have a turn."""

    def __init__(
        self,
        worker: Worker,
        rounds: Rounds,
        assignments: Assignments,
        own: range,
        submit: Callable[[Callable[[], bytes]], Future[bytes]],
    ) -> None:
        super().__init__(worker, rounds, (), submit)
        self._assignments = assignments
        self._own = own
        self._changes = 0

    def batch(self) -> list[Planned]:
        """A few units, after the turns that were given meanwhile have been taken."""
        self._changes, targets = self._assignments.since(self._changes)
        for index in targets:
            if index in self._own:
                self._take(index, self._assignments.of(index))
        return super().batch()

    def pause(self) -> float:
        """Short while turns are being given."""
        return min(super().pause(), _ASSIGNMENT_SECONDS) if self._assignments.once else super().pause()

    def _take(self, index: int, assignment: Assignment) -> None:
        self._targets.pop(index, None)
        target = self._worker.config.targets[index]
        if assignment is Assignment.PARKED:
            parked = PlanReport(index, 0, 0, 0, (Loss(PARKED, target.name, KILLS),))
            super()._begin(self._followed(target), iter([parked]))
        elif assignment is not Assignment.NONE:
            if assignment is Assignment.TAKEN_OVER and self._worker.memory is not None:
                self._worker.memory.look_again()
            self._targets[index] = self._followed(target)

    def _advance(self, followed: Followed) -> None:
        if followed.running or self._assignments.may_begin(followed.index):
            super()._advance(followed)

    def _unreachable(self, followed: Followed, err: GossipError | OSError) -> None:
        if not isinstance(err, RetryableError | OSError):
            self._assignments.give_up(followed.index)
        super()._unreachable(followed, err)

    def _begin(self, followed: Followed, plan: Iterator[Planned]) -> None:
        super()._begin(followed, plan)
        if self._assignments.once:
            del self._targets[followed.index]
