"""Takes the events for this machine's targets from the store of its share."""

from __future__ import annotations

import time

from gossip.connectors.share.pushes import PushRecords
from gossip.flows.watch.pushes.calls import Calls
from gossip.flows.watch.pushes.directory import Directory

LIST_SECONDS = 1.0
KEEP_SECONDS_MIN, KEEP_SECONDS_MAX = 5.0, 3600.0


class Relay:
    """Keeps a record until its commits are scanned, so that a machine that takes over the target finds it too."""

    def __init__(self, records: PushRecords, directory: Directory, calls: Calls) -> None:
        self._records, self._directory, self._calls = records, directory, calls
        self._seen: dict[str, float] = {}
        self._taken: dict[str, float] = {}

    def run(self) -> None:
        """Take events for ever. Raises GossipError and OSError."""
        while True:
            self.step(time.monotonic())
            time.sleep(LIST_SECONDS)

    def step(self, now: float) -> None:
        """Take the new records of held targets, then remove those that are done or that nobody has finished."""
        listed, calls = self._records.listed(), self._calls
        held = {name: [*filter(calls.holds, self._directory.with_key(key))] for name, key in listed.items()}
        self._seen = {name: self._seen.get(name, now) for name in listed}
        self._taken = {name: when for name, when in self._taken.items() if held.get(name)}
        for name, indexes in held.items():
            if indexes and name not in self._taken:
                for index in indexes:
                    calls.call(index, self._records.tips(name))
                self._taken[name] = now
        for name, indexes in held.items():
            done = now - self._taken.get(name, now) >= KEEP_SECONDS_MIN and not any(map(self._is_busy, indexes))
            if done or now - self._seen[name] >= KEEP_SECONDS_MAX:
                self._records.remove(name)

    def _is_busy(self, index: int) -> bool:
        return self._calls.awaits_commits(index) or self._calls.rounds.in_use(index) or self._calls.rounds.stopping
