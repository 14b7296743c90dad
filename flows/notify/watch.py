"""The notifications of a watch, as its supervising process sees them."""

from __future__ import annotations

import math
import os
import time
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from gossip.connectors.notify.queue import Queue
from gossip.connectors.notify.routes import by_receiver
from gossip.connectors.notify.shared import SharedNotices
from gossip.connectors.notify.webhook import signing_key
from gossip.connectors.share.manifest import store_of
from gossip.connectors.state.asked import ASKED_FILE
from gossip.flows.notify import sender
from gossip.flows.notify.announcer import Announcer
from gossip.flows.notify.gathering import DigestTimer, Outages
from gossip.flows.service.background import Background
from gossip.flows.service.log import log
from gossip.operators.shared import shared_counters
from gossip.schemas.errors import GossipError

if TYPE_CHECKING:
    from gossip.connectors.notify.messages import Labels
    from gossip.connectors.notify.routes import Route
    from gossip.connectors.state.folder import State
    from gossip.flows.notify.gathering import Failing
    from gossip.flows.run.baseline import KnownSecrets
    from gossip.flows.run.scan import Scan
    from gossip.operators.rounds import Rounds
    from gossip.operators.target_list import TargetList

_PAUSE_SECONDS, _RETRY_SECONDS = 5.0, 60.0


class Notifier:
    """Lives as long as the watch. Without routes it starts no process and writes no file."""

    _announcer: Announcer
    _targets: TargetList
    _rounds: Rounds

    def __init__(self, state: State, share: str | None = None) -> None:
        """`share` is the name of the watch's share, if it has one."""
        self._state, self._queue = state, Queue(state.folder)
        self._shared = None if share is None else SharedNotices(store_of(state.lake, f"_notify/watch-{share}"))
        self._sender = sender.Sender(self._queue, self._shared)
        self._cells = self._sender.cells
        self._sending, self._reading = Background(urgent=True), Background()
        self._routes: tuple[Route, ...] = ()
        self._delay, self._timer = math.inf, DigestTimer()
        self._outages: Outages | None = None
        self._failing: Failing = {}
        self._indexes: dict[str, int] = {}
        self._unread: list[tuple[str, int]] = []
        self._changes = -1
        self._started = self._read_at = -math.inf
        self._verified = shared_counters(1)
        """The time of the last verification whose verdicts have been queued."""
        self._tried = 0

    def configure(self, routes: tuple[Route, ...], unreadable_after: float) -> None:
        """Use these routes from now on, also in a cluster that runs. Raises GossipError."""
        if routes != self._routes:
            key = signing_key(self._state.folder) if any(route.is_webhook for route in routes) else None
            self._outages = self._outages or Outages(self._queue)
            self._sender.configure(by_receiver(routes, self._state.tenant_key), key)
            self._routes, self._cells[sender.ON] = routes, bool(routes)
            self._reading.wait(0)  # it looks only for the verdicts of the old routes
            self._verified[0] = self._tried = 0
            self._sender.wake()
        self._delay = unreadable_after

    def label(self, labels: Labels) -> None:
        """Use these labels from now on. Call it before their targets are scanned."""
        self._sender.label(labels)

    def attach(self, scan: Scan, known: KnownSecrets | None, targets: TargetList, rounds: Rounds) -> None:
        """Announce the findings of a cluster that is about to be forked. Raises GossipError."""
        assert scan.session is not None, "a watch has a state"
        scan.worker.owners_wanted.set()
        self._announcer = scan.session.memory.announcer = Announcer(
            scan, known, self._queue, self._shared, (), lambda: bool(self._cells[sender.ON]), self._sender.wake
        )
        self._targets, self._rounds, self._changes = targets, rounds, -1
        if self._routes:
            self._queue.release()  # the last cluster may have been killed right after a commit
            self._sender.wake()
            self._keep_sending(time.monotonic())

    def tick(self, now: float, *, leader: bool = True) -> None:
        """Keep the sender running, and queue digests and verdicts when they are due. A share has one `leader`."""
        if not self._routes:
            return
        cells = self._cells
        self._keep_sending(now)
        if leader != cells[sender.LEADER]:
            cells[sender.LEADER] = leader
            self._sender.wake()
        if leader and cells[sender.DIGESTS] == cells[sender.DIGESTS_MADE] and self._is_digest_due(now):
            cells[sender.DIGESTS] += 1
            self._sender.wake()
        self._read_verdicts(now)

    def unreadable(self, failing: Failing) -> None:
        """Take the targets that fail now, by name, each with the Unix time of its first failure and its error."""
        self._failing = failing
        try:
            if (
                self._routes
                and self._outages
                and self._outages.update(time.time(), failing, self._delay, self._is_read)
            ):
                self._sender.wake()
        except GossipError as err:
            log(f"notifications are delayed: {err}", "warning")

    def backlog(self) -> tuple[int, float, int, int]:
        """Return the number of waiting messages, the age of the oldest, and the totals of deliveries and failures."""
        waiting, since, sent, failures = self._cells[sender.WAITING :]
        return waiting, max(0, time.time() - since) if since else 0, sent, failures

    def close(self) -> None:
        """Stop the sender. What it has not sent stays in the queue."""
        self._reading.wait(0)
        self._cells[sender.STOP] = True
        self._sender.wake()
        self._sending.wait(2 * sender.STOP_SECONDS)

    def _keep_sending(self, now: float) -> None:
        if now - self._started >= _PAUSE_SECONDS and self._sending.start("send notifications", self._sender.run):
            self._started = now

    def _follow_targets(self) -> None:
        if self._changes != len(self._targets.changes):
            self._changes = len(self._targets.changes)
            self._indexes = {target.name: target.index for target in self._targets.current()}
            self._unread = list(self._indexes.items())

    def _is_read(self, name: str) -> bool | None:
        """A target also stops failing when it leaves the list or moves to another machine, which is no recovery."""
        self._follow_targets()
        if name not in self._indexes or self._outages is None:
            return None
        return self._rounds.read_at(self._indexes[name]) > self._outages.announced[name][0]

    def _is_digest_due(self, now: float) -> bool:
        if not (held := self._cells[sender.HELD]):
            return False
        self._follow_targets()
        rounds = self._rounds
        self._unread = [
            (name, index)
            for name, index in self._unread
            if not (rounds.read_at(index) or rounds.lost(index) or name in self._failing)
        ]
        scanning = any(rounds.running(index) for _, index in self._unread)
        return self._timer.is_due(now, held, len(self._unread), scanning=scanning)

    def _read_verdicts(self, now: float) -> None:
        """Every verification on this state, also that of `gossip verify`, touches its journal when it ends."""
        with suppress(OSError):
            stamp = os.stat(os.path.join(self._state.folder, ASKED_FILE)).st_mtime_ns
            rested = now - self._read_at >= (_RETRY_SECONDS if stamp == self._tried else _PAUSE_SECONDS)
            work = partial(self._add_verdicts, stamp)
            if stamp != self._verified[0] and rested and self._reading.start("announce verdicts", work):
                self._read_at, self._tried = now, stamp

    def _add_verdicts(self, stamp: int) -> None:
        self._announcer.add_verdicts({verdict for route in self._routes for verdict in route.liveness})
        self._verified[0] = stamp
