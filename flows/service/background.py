"""Runs lake maintenance in a child process, because a process that forks workers must not load the Delta library."""

from __future__ import annotations

import os
import time
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from gossip.connectors.state.folder import State
from gossip.flows.process.child import end_child, start_child
from gossip.flows.run.tables import UPDATE_SECONDS
from gossip.flows.service.log import log_failure
from gossip.schemas.tables import DERIVED_TABLES, TARGET_HEALTH

if TYPE_CHECKING:
    from collections.abc import Callable
    from multiprocessing.process import BaseProcess

UPKEEP_SECONDS = 300.0
"""Interval between checks whether the lake needs compacting."""
FIRST_UPDATE_SECONDS = 10.0
FORCED_UPDATE_SECONDS = 240.0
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


class TableUpdates:
    """Keeps the derived tables of a lake up to date while a service writes to it."""

    def __init__(self) -> None:
        self._task = Background()
        self._updated: object = None
        self._due = self._forced = time.monotonic() + FIRST_UPDATE_SECONDS

    def tick(self, now: float, state: State) -> None:
        """Start an update if the lake may have changed, and now and then for expired acceptances and failed updates."""
        if now < self._due or self._task.running:
            return
        version, self._due = lake_version(state, health=True), now + FIRST_UPDATE_SECONDS
        if version != self._updated or now >= self._forced:
            self._task.start("update the tables for analysts", lambda: _update_tables(state))
            self._updated, self._due, self._forced = version, now + UPDATE_SECONDS, now + FORCED_UPDATE_SECONDS

    def end(self) -> None:
        """Stop the update in progress. The end of the run makes the last one."""
        self._task.wait(0)


def _update_tables(state: State) -> None:
    from gossip.connectors.lake.derived.updating import update

    update(state.lake)


def lake_version(state: State, *, health: bool = False) -> object:
    """A value that changes with each event in a local lake. That of any other lake is equal to no earlier one.

    The `health` of targets counts only on request, because it changes even in an idle watch.
    """
    ignored = {*DERIVED_TABLES} if health else {*DERIVED_TABLES, TARGET_HEALTH}
    with suppress(OSError):
        if state.lake.local is not None:
            logs = Path(state.lake.local).glob("*/_delta_log")
            return {log: log.stat().st_mtime_ns for log in logs if log.parent.name not in ignored}
    return object()


def tidy_lake(state: State, *, vacuum: bool) -> None:
    """Compact the tables that need it, and vacuum them if `vacuum` is set. Raises the lake's errors."""
    from gossip.connectors.lake import maintain
    from gossip.connectors.lake.storage import LakeMissingError

    with suppress(LakeMissingError):
        maintain.compact(state.lake, only_if_needed=True)
        if vacuum:
            maintain.vacuum(state.lake)
