"""Asks the planners of a cluster to poll targets, and the mirrors to fetch pushed commits."""

from __future__ import annotations

import threading
from contextlib import suppress
from typing import TYPE_CHECKING

from gossip.connectors.git.remote.pushed import PushedCommits
from gossip.operators.rounds import Assigned, Assignment, Polled

if TYPE_CHECKING:
    from gossip.connectors.webhooks.bodies import Tips
    from gossip.flows.targets.poller import Poller


class Calls:
    """The only caller of `Rounds.call`. Any thread may use it, but only one process at a time."""

    def __init__(self, poller: Poller, schedule: Polled) -> None:
        self.poller, self.rounds = poller, schedule.rounds
        self._assignments = schedule.assignments if isinstance(schedule, Assigned) else None
        self._lock = threading.Lock()

    def holds(self, index: int) -> bool:
        """Whether this machine polls a target."""
        return self._assignments is None or self._assignments.of(index) != Assignment.NONE

    def call(self, index: int, tips: Tips = ()) -> None:
        """Store the commits for the next fetch, and ask for a poll even if that fails. Raises OSError."""
        with self._lock:
            try:
                if tips:
                    self.poller.want(self.poller.targets[index], tips)
            finally:
                self.rounds.call(index)

    def awaits_commits(self, index: int) -> bool:
        """Whether a target has pushed commits that were not fetched yet."""
        if self.poller.remote(index) is not None:
            with suppress(OSError):  # its poll will report the error
                return bool(PushedCommits(self.poller.targets[index].location).waiting())
        return False

    def catch_up(self) -> None:
        """Call the targets whose pushed commits an earlier cluster has not fetched."""
        for target in self.poller.targets.current():
            if self.awaits_commits(target.index):
                self.call(target.index)
