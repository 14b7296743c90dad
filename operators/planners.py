"""Planners: each plans its targets one after the other and emits their units."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice

from bytewax.inputs import FixedPartitionedSource

from gossip.operators.pace import PacedPartition
from gossip.operators.plans import Planned, planned
from gossip.operators.worker import Worker
from gossip.schemas.observer import ENUMERATE

PLANNERS_MAX = 64
BATCH_UNITS = 8
"""Few, so that units reach the other workers while planning goes on."""
AHEAD_UNITS_MAX = 4096
"""Nothing more is planned while so many wait: each worker holds them all."""
_WAITING_SECONDS = 0.001


class PlannerSource(FixedPartitionedSource[Planned, None]):
    """One partition a planner; target i belongs to planner i modulo the number of planners.

    Bounded, and without recovery: a planner that is built again plans from the beginning.
    """

    def __init__(self, worker: Worker) -> None:
        self._worker = worker

    def list_parts(self) -> list[str]:
        """As many planners as targets, up to PLANNERS_MAX."""
        return [f"planner-{n:02d}" for n in range(min(PLANNERS_MAX, len(self._worker.config.targets)))]

    def build_part(self, step_id: str, for_part: str, resume_state: None) -> Planner:
        """The planner of one partition."""
        return Planner(self._worker, int(for_part.removeprefix("planner-")))


class Planner(PacedPartition[Planned]):
    """Plans its share of the targets, one after the other."""

    def __init__(self, worker: Worker, planner: int) -> None:
        self._worker = worker
        planners = min(PLANNERS_MAX, len(worker.config.targets))
        self._items = self._plan(range(planner, len(worker.config.targets), planners))
        if worker.units is not None:
            worker.units.givers += 1

    def _plan(self, targets: range) -> Iterator[Planned]:
        for target in targets:
            yield from planned(self._worker, target)
        if self._worker.units is not None:
            self._worker.units.givers -= 1

    def batch(self) -> list[Planned]:
        """A few units, none while many wait. Raises StopIteration after the last target, once all of its units were
        taken: when nothing more can come, the runtime has workers do all that is left in one go, and send nothing
        meanwhile.
        """
        waiting = 0 if self._worker.units is None else self._worker.units.queue.left
        if waiting >= AHEAD_UNITS_MAX:
            return []
        with self._worker.observer.phase(ENUMERATE):
            batch = list(islice(self._items, BATCH_UNITS))
        if not batch and not waiting:
            raise StopIteration
        return batch

    def pause(self) -> float:
        """While units wait to be taken. A lone planner's worker has been sent all of them and is never idle; and a
        sleep, which the system may draw out, would keep it from the walks that follow the last unit.
        """
        return _WAITING_SECONDS if len(self._worker.config.targets) > 1 else 0.0

    def snapshot(self) -> None:
        """Nothing to resume from."""
