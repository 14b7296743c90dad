"""The supervisor's side of push events: the listening socket, and the child process that receives them.

The child starts and ends with each cluster. The socket stays open, so requests wait in its queue between two clusters.
"""

from __future__ import annotations

import os
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING

from gossip.connectors.share.manifest import folder_of, store_of
from gossip.flows.process.child import end_child, start_child
from gossip.flows.process.http import listen, parse_place, url_of
from gossip.flows.service.log import log, log_failure
from gossip.flows.watch.pushes.calls import Calls
from gossip.flows.watch.pushes.unlisted import ListingRequests, UnlistedEvents
from gossip.operators.shared import shared_counters

if TYPE_CHECKING:
    import socket
    from multiprocessing.process import BaseProcess

    from gossip.connectors.state.folder import State
    from gossip.flows.targets.poller import Poller
    from gossip.flows.watch.settings import WatchSettings
    from gossip.operators.rounds import Polled

OUTCOMES = ("accepted", "unknown", "refused")
RESTART_SECONDS = 3.0
"""The least time between two restarts of the child."""
_END_SECONDS = 1.0
"""The time that open requests get at the end of a cluster."""


class Pushes:
    """Receives the push events of a watch. Raises MisuseError if `place` is not an address, or has no secret."""

    def __init__(self, place: str | None, *, quiet: bool) -> None:
        self._place = f":{place}" if place and place.isdecimal() else place
        self._secrets: tuple[bytes, ...] = ()
        if self._place is not None:
            from gossip.connectors.webhooks.signatures import webhook_secrets

            parse_place(self._place, "listen")
            self._secrets = webhook_secrets(os.environ)
        self._quiet, self._restart_due = quiet, 0.0
        self._counts, self._stop, self._lock = shared_counters(len(OUTCOMES)), shared_counters(1), threading.Lock()
        self._listener: socket.socket | None = None
        self._start: Callable[[], BaseProcess]
        self._child: BaseProcess | None = None

    @contextmanager
    def listening(self) -> Iterator[None]:
        """Keep the socket open, if there is an address. Raises MisuseError.

        Enter it after locking the state. The children of a killed watch keep both the lock and the socket for a moment,
        so waiting for the lock also waits for the port.
        """
        if self._place is None:
            yield
            return
        with listen(self._place, "listen") as self._listener:
            if not self._quiet:
                log(f"webhooks at {url_of(self._listener)}/")
            yield

    @contextmanager
    def receiving(
        self, settings: WatchSettings, poller: Poller, schedule: Polled, state: State, listings: ListingRequests
    ) -> Iterator[None]:
        """Receive events for the cluster that runs in the block."""
        if self._listener is None and settings.events is None:
            yield
            return
        calls = Calls(poller, schedule)
        receive = partial(self._receive, settings, calls, state, listings)
        self._start, self._stop[0] = partial(start_child, "gossip-events", receive, log_failure("receive events")), 0
        self._child = self._start()
        try:
            yield
        finally:
            child, self._child, self._stop[0] = self._child, None, 1
            end_child(child, 0 if self._listener is None else _END_SECONDS)

    def tick(self, now: float) -> None:
        """Replace the child if it has died."""
        if self._child is not None and now >= self._restart_due and not self._child.is_alive():
            log(f"events: the receiving process ended with status {self._child.exitcode}; starting it again", "error")
            self._child, self._restart_due = self._start(), now + RESTART_SECONDS

    def counts(self) -> dict[str, int]:
        """The number of events with each outcome since the watch started."""
        return dict(zip(OUTCOMES, self._counts, strict=True))

    def _count(self, outcome: str) -> int:
        with self._lock:
            self._counts[OUTCOMES.index(outcome)] += 1
            return self.counts()[outcome]

    def _receive(self, settings: WatchSettings, calls: Calls, state: State, listings: ListingRequests) -> None:
        from gossip.connectors.share.pushes import PushRecords
        from gossip.connectors.webhooks.bodies import BODY_BYTES_MAX
        from gossip.flows.process.posts import PostServer
        from gossip.flows.watch.pushes.receiver import Receiver
        from gossip.flows.watch.pushes.relay import Relay

        records = None
        if settings.share is not None and self._listener is not None:
            records = PushRecords(store_of(state.lake, folder_of(settings.share.name)))
        receiver = Receiver(calls, self._secrets, self._count, records)
        receiver.unlisted = UnlistedEvents(listings)
        receiver.in_background(receiver.unlisted.run)
        receiver.in_background(calls.catch_up if records is None else Relay(records, receiver.directory, calls).run)
        if settings.events is not None:
            receiver.in_background(partial(receiver.follow, settings.events, dict(settings.kafka)))
        if self._listener is None:
            threading.Event().wait()
        else:
            PostServer(receiver, BODY_BYTES_MAX).serve(self._listener, lambda: bool(self._stop[0]))
