"""Derives the health of targets from the results of a run, and keeps it in the state folder and in the lake."""

from __future__ import annotations

import math
import os
import time
from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from gossip.connectors.git.remote.urls import is_remote
from gossip.connectors.report.display import visible
from gossip.connectors.state.health import read_health, write_health
from gossip.engine.incremental.records import TRANSIENT_LOSSES, is_whole_target
from gossip.flows.process.stdio import say
from gossip.flows.targets.ids import item_if_readable
from gossip.operators.shared import shared_counters
from gossip.schemas.credentials import without_credentials
from gossip.schemas.errors import GossipError
from gossip.schemas.health import WATCH_LIST, Health
from gossip.schemas.results import PlanResult, Result, TargetEnd
from gossip.schemas.summary import PARKED, Loss
from gossip.schemas.units import Target

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location
    from gossip.schemas.repositories import Listing

ERROR_CHARS_MAX = 500
TARGETS_SAVED_PER_SECOND = 1000
"""Limits how often the file is written, so that its cost does not grow with the number of targets."""


class HealthRecorder:
    """Records the reads and errors of one run's targets. Lock the folder first. Raises MisuseError when created."""

    def __init__(self, folder: str, wall: Callable[[], float] = time.time) -> None:
        self.known = read_health(folder)
        self.targets: Sequence[Target] = ()
        self.retired: frozenset[str] = frozenset()
        """The names of the targets whose failures are recorded, but not reported."""
        self._folder, self._wall = folder, wall
        self._failed: set[int] = set()
        """The targets whose current round has had an error."""
        self._erred: set[str] = set()
        """The names of the targets that have had an error in this run."""
        self._unsaved = self._warned = False
        self._saved_at = -math.inf
        self._changes = 0
        self._changed: dict[str, int] = {}
        """By name, the number of each target's last change that the ledger does not show."""
        self._published = shared_counters(1)
        """The number of the last change that the lake has. A child process may have written it."""

    @classmethod
    def of_scan(
        cls, folder: str, targets: Sequence[Target], lists: Iterable[str] = (), listings: Sequence[Listing] = ()
    ) -> HealthRecorder:
        """The recorder of a scan. `lists` are the files that name its targets; else its organisations do."""
        recorder = cls(folder)
        recorder.targets = targets
        files = sorted(os.path.abspath(path) for path in lists if os.path.isfile(path) and not path.startswith("/dev/"))
        listed_in = os.pathsep.join(files or sorted(one.name for one in listings))
        unreadable = {one.url for listing in listings for one in listing.repositories if one.unreadable}
        staying = recorder.known if any(one.losses for one in listings) else unreadable
        recorder._set_list(listed_in, {target.name: 0 for target in targets}, staying)
        recorder.save()
        return recorder

    def _set_list(self, listed_in: str, intervals: Mapping[str, float], staying: Container[str] = ()) -> None:
        """Record the current targets of a list. Its earlier ones have left, except for those that are `staying`."""
        for name, one in self.known.items():
            if listed_in and one.listed_in == listed_in and name not in intervals and name not in staying:
                self._put(name, one._replace(left=True))
        for name, interval in intervals.items():
            one = self.known.get(name, Health())._replace(elsewhere=False)
            # A single scan of a target does not take it out of the watch or the list that it belongs to.
            if one.left or listed_in == WATCH_LIST or (listed_in and one.listed_in != WATCH_LIST):
                one = one._replace(listed_in=listed_in, interval=interval, left=False)
            self._put(name, one)
            if name not in self._changed:
                self._note_change(name)

    def take(self, result: Result) -> bool:
        """Note a result that has been committed, with all its losses. Returns whether its target has recovered."""
        index, name = result.target, self.targets[result.target].name
        one = before = self.known.get(name, Health())
        if isinstance(result, PlanResult) and result.item:
            one = one._replace(target_id=result.item.hex())
        if loss := next((loss for loss in result.losses if _is_error(loss, name)), None):
            self._failed.add(index)
            one = one.failed(self._wall(), _error_text(loss, name), permanent=loss.kind not in TRANSIENT_LOSSES)
        if isinstance(result, TargetEnd):
            one = one if index in self._failed else one.read(self._wall())
            self._failed.discard(index)
        self._put(name, one)
        if isinstance(result, TargetEnd) and result.in_ledger and not (before.failing_since or one.failing_since):
            self._note_read_in_ledger(name)
        self.save_if_due()
        return bool(before.failing_since) and not one.failing_since

    def reported_losses(self, result: Result) -> list[Loss]:
        """Return the losses of a result, except that a retired target cannot be read at all."""
        name = self.targets[result.target].name
        return [loss for loss in result.losses if not (name in self.retired and is_whole_target(loss, name))]

    def _put(self, name: str, health: Health) -> None:
        before = self.known.get(name, Health())
        if (before.read_at, before.error_at) != (health.read_at, health.error_at):
            self._note_change(name)
        if before.error_at != health.error_at:
            self._erred.add(name)
        self._keep(name, health)

    def _keep(self, name: str, health: Health) -> None:
        if self.known.get(name) != health:
            self.known[name], self._unsaved = health, True

    def _note_change(self, name: str) -> None:
        self._changed[name] = self._changes = self._changes + 1

    def _note_read_in_ledger(self, name: str) -> None:
        """Spare the usual scan a commit. An error of this run may still have to be published."""
        if name not in self._erred:
            self._changed[name] = 0

    def _unpublished(self) -> dict[str, Health]:
        return {name: self.known[name] for name, number in self._changed.items() if number > self._published[0]}

    def publish(self, lake: Location, tenant: str) -> None:
        """Write to the lake what it lacks. This process must not fork afterwards. A failure is only a warning."""
        if not (changed := self._unpublished()):
            return
        from gossip.connectors.lake.health import record_health

        for target in self.targets:
            if target.name in changed and not changed[target.name].target_id:
                changed[target.name] = changed[target.name]._replace(target_id=_id_of(target))
        try:
            record_health(lake, tenant, changed)
            self._published[0] = self._changes
        except GossipError as err:
            self._warn(f"the health of the targets could not be written to the lake: {err}")

    def save_if_due(self) -> None:
        """Write the changes, unless the file was written a moment ago."""
        if time.monotonic() - self._saved_at >= max(1, len(self.known) / TARGETS_SAVED_PER_SECOND):
            self.save()

    def save(self) -> None:
        """Write the changes. A failure causes one warning, because it must not keep findings from being reported."""
        if not self._unsaved:
            return
        try:
            write_health(self._folder, self.known)
            self._unsaved = self._warned = False
        except GossipError as err:
            if not self._warned:
                self._warn(f"the health of the targets could not be stored: {err}")
            self._warned = True
        self._saved_at = time.monotonic()

    def _warn(self, text: str) -> None:
        say(f"gossip: {visible(text)}\n")


def _id_of(target: Target) -> str:
    """Return the id of a target that has not been planned, if it can be known without asking a server."""
    if target.kind == "git" and is_remote(target.name):
        target = replace(target, kind="lost", location=target.name)  # its mirror may not exist
    return item_if_readable(target).hex() if target.kind in ("files", "git", "lost") else ""


def _is_error(loss: Loss, name: str) -> bool:
    """Whether a loss makes its target fail. One that the content causes, such as an encrypted archive, does not."""
    return loss.kind in TRANSIENT_LOSSES or loss.kind == PARKED or is_whole_target(loss, name)


def _error_text(loss: Loss, name: str) -> str:
    place = "" if is_whole_target(loss, name) else f"{loss.kind} {loss.where}"
    text = ": ".join(filter(None, (place, loss.detail))) or loss.kind
    return without_credentials(text, message=True)[:ERROR_CHARS_MAX]
