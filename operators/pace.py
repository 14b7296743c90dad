"""Waiting in a dataflow by the monotonic clock.

Bytewax compares `next_awake` and `notify_at` with the wall clock, and waits a millisecond by that clock for an idle
source that names no time. If the clock is set back meanwhile, the wait grows by as much. So a waiting step always tells
the runtime that it is due, and checks the monotonic clock itself. The runtime then calls every step in each pass over
the flow, and a worker that finds nothing to do in a whole pass sleeps briefly.
"""

from __future__ import annotations

import threading
import time
from abc import abstractmethod
from collections.abc import Callable, Iterable
from datetime import UTC, datetime
from functools import cache
from typing import NamedTuple, TypeVar

from bytewax.inputs import StatefulSourcePartition
from bytewax.operators import StatefulBatchLogic

from gossip.engine.snapshots import Snapshot

X = TypeVar("X")
Y = TypeVar("Y")

AT_ONCE = datetime.fromtimestamp(0, UTC)
"""A time that is in the past however the clock is set."""
NAP_SECONDS = 0.002
"""Longest sleep while other workers may send items, which a sleeping worker does not notice."""
HURRIED_PASSES = 16
"""Passes without sleep after a step has emitted items; each pass moves them one step further."""
_WAKE_SECONDS = 0.03


class Nap(NamedTuple):
    """The longest sleep of a worker. With `woken` it ends when that returns True, and not when a source is due."""

    seconds: float = NAP_SECONDS
    woken: Callable[[], bool] | None = None


class Pace:
    """Decides when one worker sleeps."""

    def __init__(self) -> None:
        self._waiting: dict[object, float] = {}
        """The steps that were idle in this pass, and when each is due."""
        self._began = 0.0
        """Start time of this pass."""
        self._hurried = 0

    def hurry(self) -> None:
        """Skip sleeping for the next passes, because there are new items in the flow."""
        self._hurried = HURRIED_PASSES

    def wait(self, who: object, due: float, nap: Callable[[], Nap] = Nap) -> None:
        """Note that the step `who` is idle until `due`, and sleep if a whole pass was idle.

        The `nap` of the first step in a pass bounds the sleep, less the time that the pass took.
        """
        if who in self._waiting:  # a pass is over
            if self._hurried:
                self._hurried -= 1
            else:
                self._sleep(nap())
            self._waiting.clear()
        if not self._waiting:
            self._began = time.monotonic()
        self._waiting[who] = due

    def _sleep(self, nap: Nap) -> None:
        dues = (due for who, due in self._waiting.items() if not (nap.woken and isinstance(who, PacedPartition)))
        end = min((self._began + nap.seconds, *dues))
        while (left := end - time.monotonic()) > 0 and not (nap.woken and nap.woken()):
            time.sleep(min(left, _WAKE_SECONDS) if nap.woken else left)
            if nap.woken is None:
                return


@cache
def _pace(_thread: int) -> Pace:
    """Return a worker's `Pace`. `threading.local` fails here: Python sees a runtime thread as new on each call."""
    return Pace()


def hurry() -> None:
    """Keep the calling worker from sleeping in its next passes."""
    _pace(threading.get_ident()).hurry()


class PacedPartition(StatefulSourcePartition[X, Snapshot | None]):
    """A source partition that is polled again at once after it gave items, and otherwise after `pause` seconds."""

    _due = 0.0
    _pause: float | None = None
    """A pause that has not started yet."""

    @abstractmethod
    def batch(self) -> list[X]:
        """Return the next items, if any. Raises StopIteration at the end."""

    @abstractmethod
    def pause(self) -> float:
        """Return the seconds until there may be items, after `batch` returned none."""

    def woken(self) -> bool:
        """Return whether the pause should end early."""
        return False

    def nap(self) -> Nap:
        """Return the longest single sleep of the worker during a pause."""
        return Nap()

    def next_batch(self) -> list[X]:
        """Return `batch()` once the pause is over, else nothing."""
        pace = _pace(threading.get_ident())
        if self.woken():
            self._due, self._pause = 0.0, None
        if self._pause is not None:
            # The pause starts one pass later. Otherwise, if polling all partitions took longer than a pause, every pass
            # would poll them all, and items would advance only one step in that time.
            self._due, self._pause = time.monotonic() + self._pause, None
        elif time.monotonic() >= self._due:
            if items := self.batch():
                pace.hurry()
                return items
            self._pause = self.pause()
        pace.wait(self, self._due, self.nap)
        return []

    def next_awake(self) -> datetime:
        """Return a past time, so that the runtime calls this partition in every pass."""
        return AT_ONCE


class PacedLogic(StatefulBatchLogic[X, Y, None]):
    """Adapts a logic whose `notify_at` uses the monotonic `clock` to the runtime, which uses the wall clock."""

    def __init__(self, logic: StatefulBatchLogic[X, Y, None], clock: Callable[[], datetime]) -> None:
        self.logic = logic
        self._clock = clock

    def on_batch(self, values: list[X]) -> tuple[Iterable[Y], bool]:
        """Delegate to the wrapped logic."""
        return self.logic.on_batch(values)

    def on_notify(self) -> tuple[Iterable[Y], bool]:
        """Delegate to the wrapped logic once it is due."""
        pace, due = _pace(threading.get_ident()), self.logic.notify_at()
        if due is None:  # a batch earlier in this pass cancelled the wait
            return (), StatefulBatchLogic.RETAIN
        if (left := (due - self._clock()).total_seconds()) > 0:
            pace.wait(self, time.monotonic() + left)
            return (), StatefulBatchLogic.RETAIN
        pace.hurry()
        return self.logic.on_notify()

    def on_eof(self) -> tuple[Iterable[Y], bool]:
        """Delegate to the wrapped logic."""
        return self.logic.on_eof()

    def notify_at(self) -> datetime | None:
        """Request a notification in every pass while the wrapped logic is waiting for one."""
        return None if self.logic.notify_at() is None else AT_ONCE

    def snapshot(self) -> None:
        """Return no state: there is nothing to resume from."""
