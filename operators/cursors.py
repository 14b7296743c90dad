"""A planner's cursor: the units of its unfinished histories that have been scanned, and whose matches `held` keeps.

A cursor is only a hint. After a restart, a unit that it names is sent to `held` instead of the work queue, and `held`
scans the unit if it has no matches for it. So no result depends on the two snapshots being consistent.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from gossip.operators.spread import Spread
from gossip.operators.units import Planned, has_history
from gossip.operators.worker import Worker
from gossip.schemas.units import PlanReport, ScanUnit


class Recall(NamedTuple):
    """A request for the result of a unit that an earlier execution has scanned."""

    unit: ScanUnit

    @property
    def unit_id(self) -> str:
        """The id of the unit."""
        return self.unit.id


class Forget(NamedTuple):
    """A notice that a unit's round was committed, so that its matches are no longer needed."""

    unit_id: str


Emitted = Planned | Recall | Forget
"""The items of the scan's source."""


class Cursor:
    """The cursor of one planner. `resumed` holds the unit ids of an earlier execution, by target index."""

    def __init__(self, worker: Worker, spread: Spread | None, resumed: Mapping[int, Iterable[str]]) -> None:
        self._worker, self._spread = worker, spread
        self._units = defaultdict(set, {target: set(ids) for target, ids in resumed.items()})
        self._queued: deque[tuple[int, int, str]] = deque()
        """The number in the work queue, the target and the id of each unit that may not have been taken yet."""
        self._planned: dict[int, bool] = {}
        """The targets whose plans have ended, and for each whether an epoch has ended since."""

    def passing(self, items: list[Planned]) -> list[Emitted]:
        """Note a batch of the planner, and return the items to emit for it."""
        if not self._worker.holds_matches:
            return list(items)
        return [*self._forgotten(), *map(self._noted, items)]

    def _noted(self, item: Planned) -> Emitted:
        if isinstance(item, PlanReport):
            self._planned[item.target] = False
        if not isinstance(item, ScanUnit):
            return item
        waits = item.kind != "files" and has_history(self._worker.config.targets[item.target])
        if waits and item.again is None and item.id in self._units[item.target]:
            return Recall(item)
        number = 0 if self._spread is None else self._spread.next_number()
        if waits:
            self._queued.append((number, item.target, item.id))
        return item

    def _forgotten(self) -> list[Forget]:
        """The notices for the targets whose rounds have ended. Without rounds, the end of an epoch stands for that."""
        rounds = self._worker.rounds
        ended = [t for t, closed in self._planned.items() if (closed if rounds is None else not rounds.running(t))]
        if ended:
            self._note_taken()
        for target in ended:
            del self._planned[target]
        return [Forget(unit) for target in ended for unit in sorted(self._units.pop(target, ()))]

    def _note_taken(self, *, everything: bool = False) -> None:
        spread = None if everything else self._spread
        while self._queued and (spread is None or spread.is_taken(self._queued[0][0])):
            _, target, unit = self._queued.popleft()
            self._units[target].add(unit)

    def snapshot(self) -> dict[int, list[str]]:
        """By target, the units that have been taken. Their results belong to the epoch that ends.

        The workers of a run that is being stopped scan all units in the queue before the last epoch ends.
        """
        rounds = self._worker.rounds
        self._note_taken(everything=rounds is not None and rounds.stopping)
        self._planned = dict.fromkeys(self._planned, True)
        return {target: sorted(units) for target, units in self._units.items() if units}
