"""The process that sends the messages of a watch, and the memory through which the other processes steer it."""

from __future__ import annotations

import os
import select
import stat
import threading
import time
from contextlib import suppress
from dataclasses import astuple
from typing import TYPE_CHECKING, Any

from gossip.connectors.notify.queue import KEPT_DAYS
from gossip.connectors.notify.routes import Route
from gossip.connectors.report.display import counted
from gossip.flows.notify.courier import Courier
from gossip.flows.service.log import log
from gossip.operators.shared import SharedLog, shared_counters
from gossip.schemas.errors import GossipError

if TYPE_CHECKING:
    from gossip.connectors.notify.messages import Labels
    from gossip.connectors.notify.queue import Queue
    from gossip.connectors.notify.shared import SharedNotices

    Receivers = dict[str, list[Route]]

ON, LEADER, DIGESTS, STOP, DIGESTS_MADE, HELD, WAITING, SINCE, SENT, FAILURES = range(10)
"""The cells of `Sender.cells`. The supervisor writes the first four, and the sender the others."""
COLLECT_SECONDS = 5.0
STOP_SECONDS = 3.0


class Sender:
    """Create it before forking. One child calls `run`, and sleeps until some process calls `wake`."""

    def __init__(self, queue: Queue, shared: SharedNotices | None) -> None:
        self._queue, self._shared = queue, shared
        self.cells = shared_counters(FAILURES + 1)
        self._settings = SharedLog(self._configure)
        """The receivers and the signing key, each time that they change."""
        self._labels: Labels = {}
        self._label_changes = SharedLog(self._labels.update)
        self._pipe = os.pipe()
        os.set_blocking(self._pipe[1], False)
        self._receivers: Receivers = {}
        self._key: bytes | None = None
        self._couriers: dict[str, tuple[Courier, threading.Thread]] = {}
        self._published: dict[Courier, tuple[int, int, str]] = {}
        self._lock, self._collect_due = threading.Lock(), 0.0

    def configure(self, receivers: Receivers, key: bytes | None) -> None:
        """Hand the receivers and the signing key to the sender, which need not run yet."""
        fields = {name: [*map(astuple, routes)] for name, routes in receivers.items()}
        self._settings.append((fields, None if key is None else key.hex()))

    def label(self, labels: Labels) -> None:
        """Hand the labels of all targets to the sender. Only changes are logged, because the log never shrinks."""
        self._label_changes.catch_up()
        every: Labels = {name: {} for name in self._labels} | labels
        if changed := {name: own for name, own in every.items() if own != self._labels.get(name, {})}:
            self._label_changes.append(changed)

    def wake(self) -> None:
        """Make the sender look at the queue and the cells."""
        with suppress(BlockingIOError):  # it has been woken already
            os.write(self._pipe[1], b".")

    def run(self) -> None:
        """Send until STOP is set, and then for a little longer if receivers answer."""
        _drop_sockets()
        problem, stop = "", False
        while not stop:
            stop = bool(self.cells[STOP])
            try:
                self._step()
                problem = ""
            except GossipError as err:
                if problem != (problem := str(err)):
                    log(f"notifications are delayed: {problem}", "warning")
            polls = problem or (self._shared is not None and self.cells[LEADER])
            poll = select.poll()
            poll.register(self._pipe[0], select.POLLIN)
            if not stop and poll.poll(COLLECT_SECONDS * 1000 if polls else None):
                os.read(self._pipe[0], 1 << 16)
        self._stop()

    def _configure(self, record: list[Any]) -> None:
        receivers, key = record
        self._receivers = {name: [_route_from(*fields) for fields in routes] for name, routes in receivers.items()}
        self._key = None if key is None else bytes.fromhex(key)

    def _step(self) -> None:
        self._settings.catch_up()
        self._match_couriers()
        self._route(digest=False)
        asked = self.cells[DIGESTS]
        digest = asked != self.cells[DIGESTS_MADE]
        if self._shared is not None and self.cells[LEADER] and (digest or time.monotonic() >= self._collect_due):
            self._collect_due = time.monotonic() + COLLECT_SECONDS
            self._shared.tidy(self._queue, self._receivers)
            self._shared.collect(self._queue, at_once=digest)
            self._route(digest=digest)
        elif digest:
            self._route(digest=True)
        self.cells[HELD], self.cells[DIGESTS_MADE] = self._queue.held(), asked
        if expired := self._queue.expire():
            log(f"gave up {counted(expired, 'notification')} after {KEPT_DAYS} days", "error")

    def _route(self, *, digest: bool) -> None:
        self._label_changes.catch_up()
        self._queue.route(self._receivers, {}, digest=digest, labels=self._labels)
        for courier, _ in self._couriers.values():
            courier.woken.set()

    def _match_couriers(self) -> None:
        for name in set(self._couriers) - set(self._receivers):
            courier, _ = self._couriers.pop(name)
            courier.stopped.set()
            courier.woken.set()
            self._publish(courier)
            if courier.waiting:
                log(f"{courier.name}: was removed with {counted(courier.waiting, 'unsent message')}", "warning")
        for name, (route, *_) in self._receivers.items():
            if name not in self._couriers:
                courier = Courier(name, route, self._key, self._queue, self._shared)
                self._couriers[name] = (
                    courier,
                    threading.Thread(target=courier.serve, args=(self._publish,), daemon=True),
                )
                self._couriers[name][1].start()
            self._couriers[name][0].name = route.name

    def _publish(self, courier: Courier) -> None:
        with self._lock:
            sent, failures, problem = self._published.get(courier, (0, 0, ""))
            self._published[courier] = courier.sent, courier.failures, courier.problem
            self.cells[SENT] += courier.sent - sent
            self.cells[FAILURES] += courier.failures - failures
            behind = [one for one in self._published if one.waiting and not one.stopped.is_set()]
            self.cells[SINCE] = int(min((one.since for one in behind), default=0))
            self.cells[WAITING] = sum(one.waiting for one in behind)
        if courier.problem and courier.problem != problem:
            log(f"{courier.name}: {courier.problem}; its messages are kept and tried again", "warning")
        elif problem and not courier.problem:
            log(f"{courier.name}: no message waits any more")

    def _stop(self) -> None:
        deadline = time.monotonic() + STOP_SECONDS
        for name, (courier, _) in self._couriers.items():
            while not courier.problem and time.monotonic() < deadline and self._queue.due(name, time.time()):
                time.sleep(0.02)
            courier.stopped.set()
            courier.woken.set()
        for _, thread in self._couriers.values():
            thread.join()


def _route_from(url: str, written: str, name: str, *conditions: list[str]) -> Route:
    return Route(url, written, name, *map(tuple, conditions))


def _drop_sockets() -> None:
    """Let go of the supervisor's sockets, or a port that it closes would stay taken. Their numbers stay reserved."""
    with open(os.devnull, "rb") as nothing:
        for number in set(map(int, os.listdir("/proc/self/fd"))) - {0, 1, 2}:
            with suppress(OSError):
                if stat.S_ISSOCK(os.fstat(number).st_mode):
                    os.dup2(nothing.fileno(), number)
