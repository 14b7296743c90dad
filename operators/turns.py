"""Decides when the planners of a bounded scan begin their targets."""

from __future__ import annotations

import threading
from collections import deque
from typing import TYPE_CHECKING
from weakref import WeakSet

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from gossip.operators.arrivals import Arrivals

PLANS_AT_ONCE = 4
"""Most plans that a process has under way. Each holds an open source, and the commit graph of a history."""


class Turns:
    """The targets that the planners of one process can begin: local ones at once, and remote ones as they arrive."""

    def __init__(self, arrivals: Arrivals | None = None) -> None:
        self.planning = WeakSet[object]()
        """The planners that have begun a plan and not ended it."""
        self._arrivals, self._lock = arrivals, threading.Lock()
        self._queues: dict[int, deque[int]] = {}
        self._arrived: set[int] = set()
        self._running: deque[int] = deque()

    def queue(self, targets: Sequence[int]) -> deque[int]:
        """Return the queue of a planner. It holds those of its targets that are here, and `catch_up` adds others."""
        with self._lock:
            awaited = self._arrivals.awaited if self._arrivals else ()
            queue = deque(target for target in targets if target not in awaited or target in self._arrived)
            self._queues.update(dict.fromkeys(targets, queue))
            self._running += queue
            return queue

    def catch_up(self) -> None:
        """Add the targets that have arrived to their queues."""
        with self._lock:
            for target in self._arrivals.since(len(self._arrived)) if self._arrivals else ():
                self._arrived.add(target)
                self._running.append(target)
                if target in self._queues:
                    self._queues[target].append(target)

    def only_fetching(self, ended: Callable[[int], bool]) -> bool:
        """Whether the scan waits for fetches, and all targets that this process knows to be here have `ended`."""
        if self._arrivals is None:
            return False
        self.catch_up()
        while self._running and ended(self._running[0]):
            self._running.popleft()
        return not self._running and len(self._arrived) < len(self._arrivals.awaited)
