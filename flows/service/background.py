"""Runs lake maintenance in a child process, because a process that forks workers must not load the Delta library."""

from __future__ import annotations

import os
from contextlib import suppress
from typing import TYPE_CHECKING

from gossip.connectors.state.folder import State
from gossip.flows.process.child import end_child, start_child
from gossip.flows.service.log import log_failure
from gossip.flows.service.metrics import LakeGauges

if TYPE_CHECKING:
    from collections.abc import Callable
    from multiprocessing.process import BaseProcess

UPKEEP_SECONDS = 300.0
"""Interval between checks whether the lake needs compacting."""
_NICENESS = 3


class Background:
    """Runs one task at a time, in a child process. A failure is only logged."""

    def __init__(self, *, urgent: bool = False) -> None:
        """Unless they are `urgent`, the tasks have a lower priority than the scan."""
        self._niceness = 0 if urgent else _NICENESS
        self._process: BaseProcess | None = None

    @property
    def running(self) -> bool:
        """Whether a task is running."""
        return self._process is not None and self._process.is_alive()

    def start(self, what: str, work: Callable[[], None]) -> bool:
        """Start a task and return True, or return False if one is still running."""
        if self.running:
            return False

        def run() -> None:
            os.nice(self._niceness)
            work()

        self._process = start_child("gossip-background", run, log_failure(what))
        return True

    def wait(self, seconds: float) -> None:
        """Wait up to `seconds` for the task to end, then kill it."""
        if self._process is not None:
            end_child(self._process, seconds)
        self._process = None


def measure_lake(state: State, gauges: LakeGauges) -> None:
    """Update the gauges from the lake. Call it in a background process. Raises the lake's errors."""
    from gossip.connectors.lake.liveness import verdict_counts
    from gossip.connectors.lake.maintain import sizes
    from gossip.connectors.lake.status import parked_units
    from gossip.connectors.lake.storage import LakeMissingError

    with suppress(LakeMissingError):  # nothing was committed yet
        files, size = sizes(state.lake)
        gauges.put_verdicts(verdict_counts(state.lake))
        gauges.put(parked=len(parked_units(state.lake, state.unparked)), files=files, size=size)


def tidy_lake(state: State, *, vacuum: bool) -> None:
    """Compact the tables that need it, and vacuum them if `vacuum` is set. Raises the lake's errors."""
    from gossip.connectors.lake import maintain
    from gossip.connectors.lake.storage import LakeMissingError

    with suppress(LakeMissingError):
        maintain.compact(state.lake, only_if_needed=True)
        if vacuum:
            maintain.vacuum(state.lake)
