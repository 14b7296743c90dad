"""The regular work beside a watch: measuring and compacting its lake, and removing mirrors.

Each task costs a process, so it is left out while nothing has changed.
"""

from __future__ import annotations

import math
import os
import time
from contextlib import suppress
from typing import TYPE_CHECKING

from gossip.connectors.git.remote.mirror_folder import remove_unwanted, shrink
from gossip.flows.service.background import UPKEEP_SECONDS, Background, TableUpdates, lake_version, tidy_lake
from gossip.flows.targets.copies import has_copy
from gossip.operators.shared import shared_counters

if TYPE_CHECKING:
    from collections.abc import Callable

    from gossip.connectors.state.folder import State
    from gossip.flows.service.metrics import LakeGauges
    from gossip.flows.targets.poller import Poller
    from gossip.operators.rounds import Rounds

GAUGES_SECONDS = 60.0
"""Time between two measurements of a lake that may have changed."""
FIRST_GAUGES_SECONDS = 2.0
"""The same interval until a measurement finds files: a new lake is missing or empty before its first commit."""
UNCHANGED_SECONDS = 3600.0
"""A lake is measured at least this often, because acceptances expire."""
COMPACT_COMMITS = 70
"""After this many commits the lake is compacted at once, since each has added a small file."""
VACUUM_SECONDS = 86400.0
LEFT_SECONDS = 10.0
"""Mirrors of targets that left stay this long, so that a list that is being written again costs no fetches."""
SHRINK_SECONDS = 3.0
END_SECONDS = 60.0


class LakeUpkeep:
    """Measures a lake for the metrics, if there are `gauges`, and updates, compacts and vacuums its tables."""

    def __init__(self, gauges: LakeGauges | None) -> None:
        self._gauges, self._measuring, self._tidying = gauges, Background(), Background()
        self._measure_due = self._measured_at = self._vacuum_due = -math.inf
        self._tidy_due = time.monotonic() + UPKEEP_SECONDS
        self._measured: object = None
        self._tidied: object = None
        """The versions of the lake at the last measurement and the last compaction."""
        self._commits = 0
        self._tables = TableUpdates()

    def measure_soon(self) -> None:
        """Measure the lake at the next tick."""
        self._measure_due = self._measured_at = -math.inf

    def tick(self, now: float, state: State, commits: int) -> None:
        """Start what is due. `commits` is the number of the running cluster's commits."""
        if self._gauges is not None and now >= self._measure_due and not self._measuring.running:
            self._measure(now, state, self._gauges)
        self._tables.tick(now, state)
        self._commits = min(self._commits, commits)
        if (now >= self._tidy_due or commits >= self._commits + COMPACT_COMMITS) and not self._tidying.running:
            version, vacuum = lake_version(state), now >= self._vacuum_due
            if vacuum or version != self._tidied:
                self._tidying.start("compact the lake", lambda: tidy_lake(state, vacuum=vacuum))
            self._tidy_due, self._commits, self._tidied = now + UPKEEP_SECONDS, commits, version
            self._vacuum_due = now + VACUUM_SECONDS if vacuum else self._vacuum_due

    def _measure(self, now: float, state: State, gauges: LakeGauges) -> None:
        version, (_, _, files, _) = (lake_version(state), state.unparked), gauges.get()
        if version != self._measured or now >= self._measured_at + UNCHANGED_SECONDS:
            self._measuring.start("measure the lake", lambda: measure_lake(state, gauges))
            self._measured, self._measured_at = version, now
        self._measure_due = now + (GAUGES_SECONDS if files else FIRST_GAUGES_SECONDS)

    def write(self, what: str, work: Callable[[], None]) -> None:
        """Write to the lake in a child, once no compaction runs, and wait for it."""
        self._tidying.wait(END_SECONDS)
        self._tidying.start(what, work)
        self._tidying.wait(END_SECONDS)

    def end(self) -> None:
        """Let a compaction finish, and stop a measurement or an update."""
        self._tables.end()
        self._tidying.wait(END_SECONDS)
        self._measuring.wait(0)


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


class MirrorUpkeep:
    """Removes the mirrors of targets that have left, and those beyond the size limit. It lives as long as a cluster."""

    def __init__(self, poller: Poller, rounds: Rounds) -> None:
        self._poller, self._rounds, self._task = poller, rounds, Background()
        self._size = shared_counters(1)
        self._seen: object = None
        self._changes, self._due = 0, time.monotonic() + SHRINK_SECONDS
        self._left = {-1: time.monotonic() + LEFT_SECONDS}
        """The time until which each target that has left keeps its mirror. -1 stands for those of earlier clusters."""

    @property
    def size(self) -> int:
        """The bytes of all mirrors when they were last measured."""
        return self._size[0]

    def tick(self, now: float, bytes_max: int | None, *, incomplete: bool = False) -> None:
        """Start the task if a target has left, or if anything may have been fetched since its last run.

        While the list of targets is `incomplete`, a mirror that belongs to none of them may still be needed.
        """
        if incomplete:
            self._left[-1] = now + LEFT_SECONDS
        for change in self._poller.targets.changes[self._changes :]:
            self._changes += 1
            self._left |= dict.fromkeys(change.removed, now + LEFT_SECONDS)
        if self._task.running:
            return
        left = {t: end for t, end in self._left.items() if now < end or (t >= 0 and self._rounds.in_use(t))}
        seen = self._seen
        if now >= self._due:
            seen = self._rounds.ended, self._rounds.calls, bytes_max
            self._due = now + (SHRINK_SECONDS if bytes_max else GAUGES_SECONDS)
        if len(left) < len(self._left) or seen != self._seen:
            self._left, self._seen = left, seen
            if os.path.isdir(self._poller.folder):
                self._task.start("remove mirrors", lambda: self._tidy(bytes_max))

    def _tidy(self, bytes_max: int | None) -> None:
        folder, targets = self._poller.folder, self._poller.targets
        if -1 not in self._left:
            staying = {targets[index].location for index in self._left}
            remove_unwanted(folder, lambda path: path in staying or targets.has(path))
        self._size[0] = shrink(folder, bytes_max, lambda path: any(map(self._is_needed, targets.at(path))))

    def _is_needed(self, index: int) -> bool:
        """A copy of issues and other content is needed by every poll, which would otherwise list everything again."""
        targets = self._poller.targets
        return self._rounds.in_use(index) or (has_copy(targets[index]) and targets.is_current(index))

    def end(self) -> None:
        """Stop the task, which must not outlive the rounds that tell it what is in use."""
        self._task.wait(0)
