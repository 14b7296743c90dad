"""Tells the planners of a bounded scan which of its remote targets have been fetched."""

from __future__ import annotations

import threading
from collections.abc import Iterable, Iterator

from gossip.operators.shared import SharedLog, shared_counters

_SIGNAL_SECONDS = 0.5
"""The longest single wait. A signal that comes just before one is handled only after it."""


class Arrivals:
    """The ends of the fetches of the `awaited` targets, which one process announces. Create it before forking."""

    def __init__(self, awaited: Iterable[int]) -> None:
        self.awaited = frozenset(awaited)
        self._order, self._count = shared_counters(len(self.awaited)), shared_counters(1)
        self._failed = shared_counters(max(self.awaited, default=0) + 1)
        self._reasons: dict[int, str] = {}
        self._log = SharedLog(self._reasons.update)
        self._changed = threading.Condition()

    def announce(self, target: int, failure: str = "") -> None:
        """Let a target be planned. `failure` is the reason why it could not be fetched. Any thread may call this."""
        with self._changed:
            if failure:
                self._failed[target] = True
                self._log.append([(target, failure)])
            self._order[self._count[0]] = target
            self._count[0] += 1
            self._changed.notify_all()

    def since(self, count: int) -> list[int]:
        """The targets that have arrived after the first `count`."""
        return self._order[count : self._count[0]].tolist()

    def failure(self, target: int) -> str:
        """The reason why a target could not be fetched, or an empty string."""
        if target not in self.awaited or not self._failed[target]:
            return ""
        self._log.catch_up()
        return self._reasons.get(target, "it could not be fetched")

    def __iter__(self) -> Iterator[int]:
        """Wait for each target in the order of arrival. This works only in the process that announces them."""
        for position in range(len(self.awaited)):
            with self._changed:
                while self._count[0] <= position:
                    self._changed.wait(_SIGNAL_SECONDS)
            yield self._order[position]
