"""Keeps the epochs of a machine's workers in step.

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
