"""Asks the planners of a cluster to poll targets, and the mirrors to fetch pushed commits."""

from __future__ import annotations

import threading
import time
from collections import defaultdict
from contextlib import suppress
from typing import TYPE_CHECKING

from gossip.connectors.git.remote.pushed import PushedCommits
from gossip.operators.rounds import Assigned, Assignment, Polled

if TYPE_CHECKING:
    from gossip.connectors.webhooks.bodies import Tips
    from gossip.flows.targets.poller import Poller

CATCH_UP_RATE = 20
"""Polls a second that make up for missed events. All at once would delay the polls that new events ask for."""


class Calls:
    """The only caller of `Rounds.call`. Any thread may use it, but only one process at a time."""

    def __init__(self, poller: Poller, schedule: Polled) -> None:
        self.poller, self.rounds = poller, schedule.rounds
        self._assignments = schedule.assignments if isinstance(schedule, Assigned) else None
        self._lock = threading.Lock()
        # A restarted watch keeps its schedule, but the machines of a share poll each target when they get it.
        repositories = [target.index for target in poller.targets.current() if target.kind == "git"]
        self._behind = repositories if self._assignments is None else []

    def holds(self, index: int) -> bool:
        """Whether this machine polls a target."""
        return self._assignments is None or self._assignments.of(index) != Assignment.NONE

    def call(self, index: int, tips: Tips = ()) -> None:
        """Store the commits for the next fetch, and ask for a poll even if that fails. Raises OSError."""
        by_ref = defaultdict[str, dict[str, str]](dict)  # a commit may be on two refs, of which one is selected
        for commit, ref in tips:
            by_ref[ref][commit] = ref
        with self._lock:
            try:
                for commits in by_ref.values():
                    self.poller.want(self.poller.targets[index], commits)
            finally:
                self.rounds.call(index)

    def awaits_commits(self, index: int) -> bool:
        """Whether a target has pushed commits that were not fetched yet."""
        if self.poller.remote(index) is not None:
            with suppress(OSError):  # its poll will report the error
                return bool(PushedCommits(self.poller.targets[index].location).waiting())
        return False

    def begin_catching_up(self) -> None:
        """Call the first repositories before the planners start, so that one that is due anyway is polled only once."""
        for index in self._behind[:CATCH_UP_RATE]:
            self.call(index)

    def catch_up(self) -> None:
        """Have each repository polled once, because the events that came while no cluster ran may be lost."""
        for index in self._behind:
            if not self.rounds.called(index) and self.awaits_commits(index):
                self.call(index)
        for index in self._behind:
            if not (self.rounds.called(index) or self.rounds.read_at(index) or self.rounds.current(index)):
                self.call(index)
                time.sleep(1 / CATCH_UP_RATE)
