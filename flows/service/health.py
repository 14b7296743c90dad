"""The health of the targets of a watch or a share, whose polls give no result while nothing changes."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import TYPE_CHECKING

from gossip.flows.run.health import ERROR_CHARS_MAX, TARGETS_SAVED_PER_SECOND, HealthRecorder
from gossip.flows.service.background import Background
from gossip.flows.service.log import log
from gossip.operators.rounds import INTERVAL_SECONDS, Assigned, Assignment, Assignments, Polled, Rounds
from gossip.operators.target_list import TargetList
from gossip.schemas.health import FAILING, WATCH_LIST, Health

if TYPE_CHECKING:
    from gossip.flows.run.session import Session

PUBLISH_SECONDS, PUBLISH_SOON_SECONDS = 180.0, 20.0
"""The time between two writes to the lake: usually, and after a failure, a recovery or a change of the list."""
REFRESH_SECONDS_MIN, REFRESH_SECONDS_MAX = 5.0, 60.0
"""Bounds of the time between two collections of the polls. Within them, it is half the shortest interval."""
ABSENT = "not there: the path cannot be found"


class TargetHealth(HealthRecorder):
    """Follows the targets of a service through all its clusters."""

    targets: TargetList

    def __init__(self, folder: str, wall: Callable[[], float] = time.time) -> None:
        super().__init__(folder, wall)
        self.indexes: dict[str, int] = {}
        """The current targets by name, without the absent ones."""
        self.absent: frozenset[str] = frozenset()
        self.unlisted: Mapping[str, str] = {}
        """The errors of the organisations that cannot be listed in full, and of members that cannot be fetched."""
        self._rounds = Rounds(0)
        self._assignments: Assignments | None = None
        self._assigned = 0
        self._polled: dict[int, int] = {}
        self._failing: dict[str, tuple[float, str]] = {}
        self._refreshed_at, self._period = -math.inf, REFRESH_SECONDS_MIN
        self._publish: Callable[[], None] | None = None
        self._publishing, self._published_at, self._publish_soon = Background(), time.monotonic(), False

    def attach(self, session: Session) -> None:
        """Write to the lake of a session, regularly and at its end."""
        session.health, self._publish = self, partial(self.publish, session.state.lake, session.context.tenant)

    def begin(self, targets: TargetList, schedule: Polled, absent: Iterable[str] = ()) -> None:
        """Follow a cluster that is about to start."""
        self.targets, self._rounds = targets, schedule.rounds
        self._assignments = schedule.assignments if isinstance(schedule, Assigned) else None
        self._assigned, self._polled, self._failed = 0, {}, set()
        self.list_changed(absent)

    def list_changed(self, absent: Iterable[str]) -> None:
        """Take over the current targets of the list, and the names of the local targets that do not exist."""
        current = self.targets.current()
        self.indexes, self.absent = {target.name: target.index for target in current}, frozenset(absent)
        intervals = {target.name: float(target.option("interval", str(INTERVAL_SECONDS))) for target in current}
        period = min(min(intervals.values(), default=math.inf) / 2, REFRESH_SECONDS_MAX)
        self._period = max(REFRESH_SECONDS_MIN, period, len(current) / TARGETS_SAVED_PER_SECOND)
        if self._assignments is not None and self._assignments.once:
            self._set_list("", dict.fromkeys(intervals, 0))
        else:
            intervals = {name: max(own, self._rounds.rest(self.indexes[name])) for name, own in intervals.items()}
            self._set_list(WATCH_LIST, dict.fromkeys(self.absent, 0) | intervals)
        for name in self.unlisted:
            self._keep(name, self.known[name]._replace(left=False))
        for name in self.absent:
            self._put(name, self.known[name].failed(self._wall(), ABSENT))
        self._note_assignments(self.indexes.values())
        self._publish_soon = True
        self.save()

    def set_unlisted(self, errors: Mapping[str, str]) -> None:
        """Show the losses of listings like failing targets, for as long as they last."""
        before, self.unlisted = self.unlisted, errors
        for name in (name for name in before if name not in errors and name not in self.indexes):
            self._keep(name, self.known[name]._replace(left=True))
            if not self.known[name].target_id and name not in self._changed:
                del self.known[name]
        for name, error in errors.items() - before.items():
            one = self.known.get(name, Health())._replace(listed_in=WATCH_LIST, left=False, elsewhere=False)
            self._keep(name, one.failed(self._wall(), error[:ERROR_CHARS_MAX]))
        if errors != before:
            self.save()  # the lake already has the failure, so `gossip status` would show it as a target that has left

    def tick(self, now: float) -> None:
        """Collect the polls and write the file and the lake, each when it is due. `now` is monotonic."""
        self._follow_assignments()
        if now >= self._refreshed_at + self._period:
            self._refreshed_at = now
            self.refresh()
        self.save_if_due()
        pause = PUBLISH_SOON_SECONDS if self._publish_soon else PUBLISH_SECONDS
        if self._publish is not None and now >= self._published_at + pause and not self._publishing.running:
            self.refresh()
            self._published_at, self._publish_soon = now, False
            if self._unpublished():
                self._publishing.start("write the health of the targets to the lake", self._publish)

    def end(self) -> None:
        """Store what a cluster has done, after it has ended."""
        self._publishing.wait(0)  # the end of the session writes the rest
        self._follow_assignments()
        self.refresh()
        self.save()

    def refresh(self) -> None:
        """Collect the times at which polls found the targets unchanged."""
        for name, index in self.indexes.items():
            if (rest := self._rounds.rest(index)) > self.known[name].interval:
                self._keep(name, self.known[name]._replace(interval=rest))
            when = self._rounds.read_at(index)
            if when != self._polled.get(index, 0):
                self._polled[index], one = when, self.known[name]
                if not one.failing_since or (when > one.error_at and not one.permanent):
                    self._put(name, one.read(when))

    def listed(self) -> dict[str, Health]:
        """The health of the current targets, absent ones and the losses of listings included."""
        return {name: self.known[name] for name in (*self.indexes, *self.absent, *self.unlisted)}

    def failing(self) -> Mapping[str, tuple[float, str]]:
        """This machine's failing targets, each with the Unix time since which it fails, and its last error."""
        return {name: failure for name, failure in self._failing.items() if name not in self.retired}

    def _follow_assignments(self) -> None:
        if self._assignments is not None:
            self._assigned, changed = self._assignments.since(self._assigned)
            self._note_assignments(index for index in changed if index < len(self.targets))

    def _note_assignments(self, indexes: Iterable[int]) -> None:
        if self._assignments is None:
            return
        for index in indexes:
            name = self.targets[index].name
            if self.indexes.get(name) == index:
                self._put(name, self.known[name]._replace(elsewhere=self._assignments.of(index) is Assignment.NONE))

    def _put(self, name: str, health: Health) -> None:
        self._publish_soon |= self.known.get(name, health).failing_since != health.failing_since
        super()._put(name, health)

    def _keep(self, name: str, health: Health) -> None:
        super()._keep(name, health)
        if health.state(0) == FAILING:
            self._failing[name] = health.failing_since, health.error
        else:
            self._failing.pop(name, None)

    def _warn(self, text: str) -> None:
        log(text, "warning")
