"""Delivers the queued messages of one receiver. Each has its own thread, so that none delays another."""

from __future__ import annotations

import math
import threading
import time
from typing import TYPE_CHECKING

from gossip.connectors.notify.services import Service
from gossip.connectors.notify.webhook import Failure, Webhook
from gossip.engine.retry import Backoff
from gossip.schemas.errors import GossipError

if TYPE_CHECKING:
    from collections.abc import Callable

    from gossip.connectors.notify.messages import Message
    from gossip.connectors.notify.queue import Queue
    from gossip.connectors.notify.routes import Route
    from gossip.connectors.notify.shared import SharedNotices

BACKOFF = Backoff(0.5, 30.0, 0.2)
WAIT_SECONDS_MAX = 3600.0
SCAN_ATTEMPTS, SCAN_WAIT_SECONDS_MAX = 4, 60.0
_CLAIMED_SECONDS = 5.0


class Courier:
    """Sends a receiver's messages in order, and records each one after the receiver has accepted it."""

    def __init__(
        self, receiver: str, route: Route, key: bytes | None, queue: Queue, shared: SharedNotices | None
    ) -> None:
        self._receiver, self._queue, self._shared = receiver, queue, shared
        self._client = Webhook(route.url, key) if route.is_webhook else Service(route.url, route.name)
        self.name = route.name
        self.woken, self.stopped = threading.Event(), threading.Event()
        self.sent = self.failures = self._failures_in_a_row = 0
        self.waiting, self.since = 0, 0.0
        self.problem = ""
        """The reason of the last failure; empty once nothing waits."""
        self._accepted = ""
        """The last accepted message, which must not be sent again if recording it fails."""

    def serve(self, changed: Callable[[Courier], None]) -> None:
        """Deliver until `stopped` is set. Set `woken` when there are new messages, and after `stopped`."""
        while not self.stopped.is_set():
            self.woken.clear()
            pause, idle = self._round(time.time())
            changed(self)
            if pause:
                self.stopped.wait(pause)
            elif not self.stopped.is_set():
                self.woken.wait(idle)

    def finish(self) -> None:
        """Deliver until nothing waits, or until the receiver has failed more often than a scan waits for."""
        pause, idle = self._round(math.inf)
        while idle is not None and self._failures_in_a_row < SCAN_ATTEMPTS and (pause or idle) <= SCAN_WAIT_SECONDS_MAX:
            time.sleep(pause or idle)
            pause, idle = self._round(time.time())

    def _round(self, now: float) -> tuple[float, float | None]:
        """Send some messages. Returns the pause that the receiver needs, and the time until another one is due."""
        pause = 0.0
        try:
            for message in self._queue.due(self._receiver, now):
                if self.stopped.is_set() or (pause := self._deliver(message)):
                    break
            self.waiting, self.since, due = self._queue.waiting(self._receiver)
        except Exception as err:  # the text of a library's error may hold the URL
            return self._failed(Failure(str(err) if isinstance(err, GossipError) else type(err).__name__)), 0
        if not self.waiting:
            self.problem = ""
        return pause, max(0, due - time.time()) if self.waiting else None

    def _deliver(self, message: Message) -> float:
        which, failure = (self._receiver, message["id"]), None
        claim = "ours" if self._shared is None else self._shared.claim(*which)
        if claim == "taken":
            self._queue.postpone(*which, _CLAIMED_SECONDS)
            return 0
        if claim == "ours":
            if self._accepted != message["id"] and (failure := self._client.send(message)) is None:
                self._accepted, self._failures_in_a_row, self.sent = message["id"], 0, self.sent + 1
            if self._shared is not None:
                self._shared.release(*which, done=failure is None)
        if failure is None:
            self._queue.sent(*which)
            return 0
        pause = self._failed(failure)
        if failure.rejected:
            self._queue.postpone(*which, WAIT_SECONDS_MAX)
        return 0 if failure.rejected and not failure.wait else pause

    def _failed(self, failure: Failure) -> float:
        self.failures += 1
        self._failures_in_a_row += 1
        self.problem = failure.reason
        return max(BACKOFF.wait(self._failures_in_a_row), min(failure.wait, WAIT_SECONDS_MAX))
