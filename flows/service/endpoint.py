"""Serves `/metrics`, `/healthz` and `/readyz` from a child process, which reads a page in shared memory.

A thread would not do: the service forks workers, and the endpoint must still answer when the service hangs. The
service builds the page only when somebody asks for it.
"""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager
from struct import Struct
from typing import TYPE_CHECKING

from gossip.flows.process.child import child
from gossip.flows.process.http import Handler, Server, listen, url_of
from gossip.flows.service.log import log, log_failure
from gossip.operators.shared import shared_bytes, shared_counters

if TYPE_CHECKING:
    import socket
    from collections.abc import Callable, Mapping

STALE_SECONDS = 60.0
"""A service whose last heartbeat is this old counts as hung. It sends one every half second."""
PAGE_BYTES_MAX = 4 << 20
FRESH_SECONDS = 1.0
"""A request waits this long for a new page, and then gets the last one."""
_HEAD = Struct("qq")
"""Sequence number (odd during a write), and length of the page."""
_TEXT = "text/plain; version=0.0.4; charset=utf-8"


class MetricsPage:
    """The metrics text, in memory that forked processes share. One process writes it, the others read."""

    def __init__(self) -> None:
        self._memory = shared_bytes(_HEAD.size + PAGE_BYTES_MAX)
        self._heartbeat, self._ready, self._asked, self._built = (shared_counters(1) for _ in range(4))
        self._sequence = 0
        self.put("", ready=False)

    def offer(self, build: Callable[[], str], *, ready: bool) -> None:
        """Send a heartbeat. The page is built only if a request waits for it, or if readiness has changed."""
        now = self._heartbeat[0] = time.monotonic_ns()
        if self._asked[0] >= self._built[0] or ready != self.ready:
            self.put(build(), ready=ready)
            self._built[0] = now

    def put(self, page: str, *, ready: bool) -> None:
        """Replace the page, cut to PAGE_BYTES_MAX. This also counts as a heartbeat."""
        data = page.encode()[:PAGE_BYTES_MAX]
        _HEAD.pack_into(self._memory, 0, self._sequence + 1, len(data))
        self._memory[_HEAD.size : _HEAD.size + len(data)] = data
        self._sequence += 2
        _HEAD.pack_into(self._memory, 0, self._sequence, len(data))
        self._heartbeat[0], self._ready[0] = time.monotonic_ns(), ready

    @property
    def age(self) -> float:
        """The seconds since the last heartbeat."""
        return max(0, time.monotonic_ns() - self._heartbeat[0]) / 1e9

    @property
    def ready(self) -> bool:
        """Whether the service's workers run."""
        return bool(self._ready[0])

    def ask(self, seconds: float = FRESH_SECONDS) -> None:
        """Ask the service for a new page, and wait up to `seconds` for it."""
        asked = self._asked[0] = time.monotonic_ns()
        while self._built[0] <= asked and time.monotonic_ns() < asked + seconds * 1e9:
            time.sleep(0.02)

    def get(self) -> bytes:
        """The last page."""
        while True:
            before, size = _HEAD.unpack_from(self._memory, 0)
            data = bytes(self._memory[_HEAD.size : _HEAD.size + size])
            after = _HEAD.unpack_from(self._memory, 0)[0]
            if before == after and not before % 2:
                return data
            time.sleep(0.001)


@contextmanager
def served(place: str | None, *, quiet: bool) -> Iterator[MetricsPage | None]:
    """Serve a page at `HOST:PORT` and yield it; yield None if `place` is None. Raises MisuseError if listening fails.

    Enter it before locking a state folder: a child that shares the lock keeps it for a moment after its parent is
    killed.
    """
    if place is None:
        yield None
        return
    page, listener = MetricsPage(), listen(place, "--metrics")
    url = url_of(listener)
    with child("gossip-metrics", lambda: _Server(listener, page).serve_forever(), log_failure("serve metrics")):
        listener.close()
        if not quiet:
            log(f"metrics at {url}/metrics")
        yield page


class _Server(Server):
    def __init__(self, listener: socket.socket, shown: MetricsPage) -> None:
        super().__init__(listener, _Handler)
        self.shown = shown


class _Handler(Handler):
    server: _Server

    def respond(self) -> tuple[int, bytes, Mapping[str, str]]:
        """The response for the requested path."""
        page = _PAGES.get(self.path.partition("?")[0])
        if page is _metrics:
            self.server.shown.ask()
        code, text = (404, b"there are /metrics, /healthz and /readyz\n") if page is None else page(self.server.shown)
        return code, text, {"Content-Type": _TEXT}


def _metrics(shown: MetricsPage) -> tuple[int, bytes]:
    page, age = shown.get(), shown.age
    extra = "# HELP gossip_heartbeat_age_seconds Seconds since the watch's last sign of life.\n"
    extra += f"# TYPE gossip_heartbeat_age_seconds gauge\ngossip_heartbeat_age_seconds {age:.3f}\n"
    return 200, page + extra.encode()


def _alive(shown: MetricsPage) -> tuple[int, bytes]:
    age = shown.age
    return (200, b"ok\n") if age < STALE_SECONDS else (503, f"no sign of life for {age:.0f} s\n".encode())


def _ready(shown: MetricsPage) -> tuple[int, bytes]:
    code, text = _alive(shown)
    return (code, text) if code != 200 or shown.ready else (503, b"the workers do not run\n")


_PAGES: dict[str, Callable[[MetricsPage], tuple[int, bytes]]] = {
    "/healthz": _alive,
    "/metrics": _metrics,
    "/readyz": _ready,
}
