"""Connects a machine's dataflow with its lease process, which lists the key ranges that the machine holds."""

from __future__ import annotations

import multiprocessing
import queue
from collections.abc import Iterator
from contextlib import suppress

from gossip.operators.shared import shared_counters
from gossip.schemas.ranges import RangeResult, RangeTotals, RangeUnit


class RangeExchange:
    """Passes units to the planners and their results back. Create it before forking, and close it afterwards."""

    def __init__(self, targets: int) -> None:
        context = multiprocessing.get_context("fork")
        self._units: multiprocessing.Queue[RangeUnit] = context.Queue()
        self._results: multiprocessing.SimpleQueue[RangeResult | str] = context.SimpleQueue()
        self._owned, self._last_owned = shared_counters(targets), shared_counters(1)
        self._busy, self._replaced = shared_counters(1), shared_counters(1)

    def close(self) -> None:
        """Close this process's ends of the pipes."""
        self._units.close()
        self._results.close()

    def send(self, unit: RangeUnit) -> None:
        """Queue a unit for the first planner that is free. It never blocks."""
        self._units.put(unit)

    @property
    def has_units(self) -> bool:
        """Whether a unit waits for a planner."""
        return self.busy and not self._units.empty()

    def take_units(self) -> Iterator[RangeUnit]:
        """Yield the units that wait."""
        with suppress(queue.Empty):
            while self.busy:
                yield self._units.get_nowait()

    def hand_back(self, result: RangeResult) -> RangeTotals:
        """Send a result to the holder of its range, and return the part that this machine reports."""
        self._results.put(result)
        return RangeTotals(result.target, totals=result.totals, helping=not self.owned(result.target))

    def warn(self, text: str) -> None:
        """Have the lease process log a warning, which a worker cannot do."""
        self._results.put(text)

    def receive(self) -> RangeResult | str:
        """Wait for the next result or warning."""
        return self._results.get()

    @property
    def busy(self) -> bool:
        """Whether the machine holds a range, so that its workers should not sleep for long."""
        return bool(self._busy[0])

    @busy.setter
    def busy(self, value: bool) -> None:
        self._busy[0] = value

    def own(self, target: int, division: int) -> None:
        """Record the id of the division that this machine owns for a target; 0 once that has ended."""
        self._owned[target] = division
        if division:
            self._last_owned[0] = division

    def owned(self, target: int) -> int:
        """The id that `own` has recorded."""
        return self._owned[target]

    @property
    def last_owned(self) -> int:
        """A number that changes whenever the machine comes to own a division."""
        return self._last_owned[0]

    def note_replaced(self) -> None:
        """Record that another machine has taken over a division that this one owned."""
        self._replaced[0] = True

    @property
    def replaced(self) -> bool:
        """Whether `note_replaced` was called."""
        return bool(self._replaced[0])
