"""The source of the scan's dataflow: one planner for each partition, of the kind that the schedule needs.

With `Once`, each target is planned once and the source ends. With `Polled` and `Assigned`, it is planned whenever it
has changed.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property, partial

from bytewax.inputs import FixedPartitionedSource

from gossip.engine.snapshots import Snapshot
from gossip.operators.cursors import Emitted
from gossip.operators.dividing import Divided, DividingPlanner
from gossip.operators.epochs import Epochs
from gossip.operators.pace import PacedPartition
from gossip.operators.planners import PLANNERS, OncePlanner, Part, planner_of
from gossip.operators.polling import AssignedPlanner, PollingPlanner
from gossip.operators.requests import Requests
from gossip.operators.rounds import Assigned, Polled
from gossip.operators.spread import Spread
from gossip.operators.target_list import TargetList
from gossip.operators.turns import Turns
from gossip.operators.units import Once
from gossip.operators.worker import Worker
from gossip.schemas.units import Target


class PlannerSource(FixedPartitionedSource[Emitted, Snapshot | None]):
    """One partition for each planner. A planner that is resumed plans its targets again, less what the ledger has."""

    def __init__(
        self, worker: Worker, schedule: Once | Polled, spread: Spread | None = None, epochs: Epochs | None = None
    ) -> None:
        self._worker, self._schedule, self._spread, self._epochs = worker, schedule, spread, epochs
        self._turns = Turns(schedule.arrivals if isinstance(schedule, Once) else None)

    @cached_property
    def _requests(self) -> Requests:
        """The threads and limits that the planners of one process share."""
        assert isinstance(self._schedule, Polled)
        return Requests(self._schedule, self._processes)

    @property
    def _processes(self) -> int:
        return 1 if self._spread is None else self._spread.queue.workers

    @cached_property
    def _targets(self) -> dict[str, Sequence[int]]:
        """The indexes of each planner's first targets."""
        given = self._worker.config.targets
        targets = given.first if isinstance(given, TargetList) else given
        if isinstance(self._schedule, Assigned):  # few are assigned at a time, so one planner a process is enough
            names = PLANNERS[: self._processes]
            return {name: range(number, len(targets), len(names)) for number, name in enumerate(names)}
        grows = isinstance(self._schedule, Polled) and self._schedule.grows
        found: dict[str, list[int]] = {name: [] for name in PLANNERS if grows}
        for target in targets:
            found.setdefault(planner_of(target), []).append(target.index)
        return dict(found)

    def _owns(self, planner: str, target: Target) -> bool:
        """Whether a planner has a target. One that had none at first has ended, so others take its later ones."""
        if isinstance(self._schedule, Assigned) or (own := planner_of(target)) not in self._targets:
            own = list(self._targets)[target.index % len(self._targets)]
        return own == planner

    def list_parts(self) -> list[str]:
        """The names of the planners. A local cluster that scans once without a state is never resumed, and starts
        sooner with only those that have targets.
        """
        if self._spread is not None and isinstance(self._schedule, Once) and not self._worker.incremental:
            return sorted(self._targets) or [PLANNERS[0]]
        return list(PLANNERS)

    def build_part(self, step_id: str, for_part: str, resume_state: Snapshot | None) -> PacedPartition[Emitted]:
        """The planner of one partition."""
        if for_part not in self._targets:
            return _NoTargets()
        schedule, owns = self._schedule, partial(self._owns, for_part)
        part = Part(self._worker, self._targets[for_part], self._spread, self._epochs, resume_state, owns)
        if isinstance(schedule, Once):
            return OncePlanner(part, schedule, self._turns)
        if isinstance(schedule, Divided):
            return DividingPlanner(part, schedule, self._requests)
        if isinstance(schedule, Assigned):
            return AssignedPlanner(part, schedule, self._requests)
        return PollingPlanner(part, schedule, self._requests)


class _NoTargets(PacedPartition[Emitted]):
    """A partition without targets, which ends at once."""

    def batch(self) -> list[Emitted]:
        raise StopIteration

    def pause(self) -> float:
        return 0.0

    def snapshot(self) -> None:
        return None
