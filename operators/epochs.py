"""Keeps the epochs of a machine's workers in step, and gets each of them stored soon after it has ended.

Bytewax gives each source partition a timer of its own, and does not poll a partition whose epoch has ended until all
others have ended it too. A worker that is busy when its timer runs out stays late by that much. From then on the other
workers' planners would wait for it in every epoch, in a busy loop. So a worker that is ahead asks not to be woken until
the last worker's epoch ends, which restarts its timer at the same moment.
"""

from __future__ import annotations

import time
from collections.abc import Callable

from gossip.operators.shared import shared_counters

LEAD_SECONDS_MIN, LEAD_SECONDS_MAX = 0.2, 3.0
"""Smaller leads are ignored. Larger ones are removed in several epochs, because a waiting planner notices no stop."""
NOTICE_SECONDS = 1.0
"""The wait begins this long before the worker's own epoch would end, since one pass over the flow can take as long."""
CLOCK_STEP_SECONDS = 2.0
"""Smaller steps of the wall clock are simply waited for."""
HOLD_SECONDS_MAX, HOLD_SHARE_MAX = 2.0, 0.04
"""Workers are held back for at most this long at a time, and for at most this share of all time."""
PASSES_PER_ITEM = 6
"""Beyond these limits, a worker takes an item in one of this many passes. The others are short, and nobody waits."""


class Closing:
    """Tells the workers when an epoch has ended and is not stored yet. Create it before forking.

    Storing takes some seventy passes over the flow on every worker, and a busy worker scans a unit in each pass. That
    would take longer than the epoch itself. So workers take no work meanwhile, within limits: they all wait for the
    one that is still in a unit.
    """

    def __init__(self, workers: int, steady: Callable[[], float] = time.monotonic) -> None:
        self._polled, self._waiting = shared_counters(workers), shared_counters(workers)
        """By worker: the number of its planners that are being polled, and of those that have ended the epoch."""
        self._planners: dict[object, memoryview] = {}
        """The planners of this process, each with the counters that it is counted in."""
        self._ends = shared_counters(workers)
        self._hold = shared_counters(3)
        """The last hold: the sum of `_ends` then, and its start and end in milliseconds. Races only shift a hold."""
        self._steady, self._passes = steady, 0

    def note(self, worker: int, planner: object, *, waiting: bool) -> None:
        """Record whether a planner has ended the epoch and waits for it to be stored, or is being polled."""
        self._ends[worker] += waiting
        counters = self._waiting if waiting else self._polled
        if self._planners.get(planner) is not counters:
            self.remove(worker, planner)
            self._planners[planner] = counters
            counters[worker] += 1

    def remove(self, worker: int, planner: object) -> None:
        """Record that a planner has ended."""
        if (counters := self._planners.pop(planner, None)) is not None:
            counters[worker] -= 1

    def holds_back(self) -> bool:
        """Whether the calling worker should take no work now."""
        if any(self._polled) or not any(self._waiting):
            return False
        hold, now, ends = self._hold, int(self._steady() * 1000), sum(self._ends)
        if hold[0] != ends or now > hold[1] + HOLD_SECONDS_MAX * 1000:
            if now < hold[1] + (hold[2] - hold[1]) / HOLD_SHARE_MAX:
                self._passes += 1
                return self._passes % PASSES_PER_ITEM != 0
            hold[1] = hold[2] = now
            hold[0] = ends
        hold[2] = now
        return True


class Epochs:
    """The number and the end of each worker's last epoch, in shared counters. Create it before forking."""

    def __init__(
        self,
        workers: int,
        seconds: float,
        steady: Callable[[], float] = time.monotonic,
        wall: Callable[[], float] = time.time,
    ) -> None:
        self._seconds, self._steady, self._wall = seconds, steady, wall
        self._numbers, self._milliseconds, self._waiting = (shared_counters(workers) for _ in range(3))
        self._offset = wall() - steady()

    def end(self, worker: int, number: int) -> None:
        """Record that a worker's planners have ended their epoch `number`, counted from 1."""
        self._milliseconds[worker], self._waiting[worker] = int(self._steady() * 1000), False
        self._numbers[worker] = number

    @property
    def uneven(self) -> bool:
        """Whether some workers have ended an epoch within the last second, and may be waiting for the others."""
        return min(self._numbers) != max(self._numbers) and self._steady() - max(self._milliseconds) / 1000 < 1

    def wait(self, worker: int) -> float:
        """The seconds for which a worker's planners should not be woken; usually 0."""
        ended = self._milliseconds[worker] / 1000
        left = ended + self._seconds - self._steady()
        if not 0 < left < NOTICE_SECONDS or max(self._numbers) > self._numbers[worker]:
            return 0.0
        lead = max(self._milliseconds) / 1000 - ended
        if lead < LEAD_SECONDS_MIN:
            return 0.0
        self._waiting[worker] = True
        return left + min(lead, LEAD_SECONDS_MAX)

    def stalled(self) -> bool:
        """Whether the wall clock was set back since the last call, while one worker waited for another's epoch.

        Bytewax's timers go by that clock, so the wait would grow by the whole step.
        """
        before, self._offset = self._offset, self._wall() - self._steady()
        uneven = len(set(self._numbers) - {0}) > 1 or any(self._waiting) or max(self._numbers) == 1
        return uneven and before - self._offset > CLOCK_STEP_SECONDS
