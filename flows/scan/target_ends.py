"""Learns from the results of a bounded scan when each of its targets has ended."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from gossip.operators.history import HistoryEnd
from gossip.operators.shared import shared_counters
from gossip.operators.units import has_history
from gossip.schemas.results import PlanResult, Result, TargetEnd

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from gossip.schemas.units import Target


class TargetEnds:
    """Calls `then` for each target when its last result has been reported. Create it before forking."""

    def __init__(self, targets: Sequence[Target], then: Callable[[int], None], *, incremental: bool) -> None:
        self._then, self._incremental = then, incremental
        self._ended = shared_counters(len(targets))
        self._units = Counter[int]()
        self._reports = [1 + has_history(target) for target in targets]
        """By target: how many of the results of its plan and of its history are still to come."""

    def ended(self, target: int) -> bool:
        """Whether a target has ended. Any process may ask."""
        return bool(self._ended[target])

    def note(self, result: Result) -> None:
        """Count a result. Without a state, those of different workers come in any order."""
        if self.ended(target := result.target):  # a plan without units is followed by a mark of its end
            return
        self._units[target] += (result.planned_units if isinstance(result, PlanResult) else 0) - result.totals.units
        self._reports[target] -= isinstance(result, PlanResult | HistoryEnd)
        if isinstance(result, TargetEnd) if self._incremental else self._units[target] == self._reports[target] == 0:
            self._then(target)
            self._ended[target] = True
