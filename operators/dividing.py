"""The planner of a machine that divides large buckets and folders with other machines."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Protocol

from gossip.operators.pace import Nap
from gossip.operators.planners import Part
from gossip.operators.polling import AssignedPlanner
from gossip.operators.polls import Followed
from gossip.operators.range_exchange import RangeExchange
from gossip.operators.requests import Answer, Requests
from gossip.operators.rounds import Assigned, Assignment
from gossip.operators.units import Planned
from gossip.operators.worker import Worker
from gossip.schemas.results import Mark, Result
from gossip.schemas.units import ScanUnit

Batches = Iterator[list[Result | Mark | ScanUnit]]
"""The items of a divided round, as they become ready. A batch is empty while there are none."""
_PAUSE_SECONDS = 0.05


class Divider(Protocol):
    """Runs the rounds of the large targets that this machine owns."""

    exchange: RangeExchange

    def assigned(self, target: int, *, taken_over: bool) -> None:
        """Forget what is known of a target, whose assignment has changed."""

    def round(self, worker: Worker, target: int) -> Batches | None:
        """Return the round of a target that its last poll has found to be large; else None."""


@dataclass(frozen=True)
class Divided(Assigned):
    """The schedule of a machine that also divides large targets. Its `poll` tells the divider which these are."""

    divider: Divider


class DividingPlanner(AssignedPlanner):
    """Also emits the units of the ranges that this machine holds, and the results of the divisions that it owns."""

    def __init__(self, part: Part, schedule: Divided, requests: Requests) -> None:
        super().__init__(part, schedule, requests)
        self._divider, self._exchange = schedule.divider, schedule.divider.exchange
        self._divided: list[Batches] = []

    def plan(self) -> list[Any]:
        """The next items of all three kinds. Raises StopIteration once the rounds are stopped."""
        items: list[Any] = [*super().plan(), *self._exchange.take_units()]
        for batches in list(self._divided):
            if self._queue_is_full():
                break
            if (batch := next(batches, None)) is None:
                self._divided.remove(batches)
            else:
                items += batch
        return items

    def _take(self, index: int, assignment: Assignment) -> None:
        self._divider.assigned(index, taken_over=assignment is Assignment.TAKEN_OVER)
        super()._take(index, assignment)

    def _plan_of(self, followed: Followed, answer: Answer) -> Iterator[Planned]:
        batches = None if answer.unreachable else self._divider.round(self._worker, followed.index)
        if batches is None:
            return super()._plan_of(followed, answer)
        followed.fingerprint = answer.fingerprint
        self._divided.append(batches)
        return iter(())

    def woken(self) -> bool:
        """Also whether a unit of a range waits."""
        return super().woken() or self._exchange.has_units

    def pause(self) -> float:
        """The pause, which is short while results of other machines may arrive."""
        return min(super().pause(), _PAUSE_SECONDS) if self._divided else super().pause()

    def nap(self) -> Nap:
        """The worker's sleep, which is short while the machine holds a range."""
        return Nap() if self._exchange.busy else super().nap()
