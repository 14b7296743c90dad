"""Metrics, `/healthz` and `/readyz` over HTTP: a process of its own, which reads what the watch leaves in memory.

A thread would not do: the watch forks workers, and a watch that hangs must still be seen to hang.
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
from gossip.operators.shared import shared_bytes

if TYPE_CHECKING:
    import socket
    from collections.abc import Callable, Mapping

STALE_SECONDS = 60.0
"""A watch that has said nothing for so long hangs: it says something every half second."""
PAGE_BYTES_MAX = 4 << 20
_HEAD = Struct("qdqq")
"""Sequence (odd while it is written), monotonic time of the last sign of life, whether ready, bytes of the page."""
_TEXT = "text/plain; version=0.0.4; charset=utf-8"


class MetricsPage:
    """A page in memory that forked processes share. One writes, the others read."""

    def __init__(self) -> None:
        self._memory = shared_bytes(_HEAD.size + PAGE_BYTES_MAX)
        self._sequence = 0
        self.put("", ready=False)

    def put(self, page: str, *, ready: bool) -> None:
        """Show a page, which is a sign of life too. What is over PAGE_BYTES_MAX is left out."""
        data = page.encode()[:PAGE_BYTES_MAX]
        _HEAD.pack_into(self._memory, 0, self._sequence + 1, time.monotonic(), ready, len(data))
        self._memory[_HEAD.size : _HEAD.size + len(data)] = data
        self._sequence += 2
        _HEAD.pack_into(self._memory, 0, self._sequence, time.monotonic(), ready, len(data))

    def get(self) -> tuple[bytes, float, bool]:
        """The page, seconds since the last sign of life, whether the watch is ready."""
        while True:
            before, when, ready, size = _HEAD.unpack_from(self._memory, 0)
            data = bytes(self._memory[_HEAD.size : _HEAD.size + size])
            after = _HEAD.unpack_from(self._memory, 0)[0]
            if before == after and not before % 2:
                return data, time.monotonic() - when, bool(ready)
            time.sleep(0.001)


@contextmanager
def served(place: str | None, *, quiet: bool) -> Iterator[MetricsPage | None]:
    """A page that is served at `HOST:PORT`; None for no place. Raises MisuseError where nobody can listen there.

    To be entered before a state is held: a process that shares the lock would keep it for a moment after this one is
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
        """The page of a path."""
        page = _PAGES.get(self.path.partition("?")[0])
        code, text = (404, b"there are /metrics, /healthz and /readyz\n") if page is None else page(self.server.shown)
        return code, text, {"Content-Type": _TEXT}


def _metrics(shown: MetricsPage) -> tuple[int, bytes]:
    page, age, _ = shown.get()
    extra = "# HELP gossip_heartbeat_age_seconds Seconds since the watch's last sign of life.\n"
    extra += f"# TYPE gossip_heartbeat_age_seconds gauge\ngossip_heartbeat_age_seconds {age:.3f}\n"
    return 200, page + extra.encode()


def _alive(shown: MetricsPage) -> tuple[int, bytes]:
    _, age, _ = shown.get()
    return (200, b"ok\n") if age < STALE_SECONDS else (503, f"no sign of life for {age:.0f} s\n".encode())


def _ready(shown: MetricsPage) -> tuple[int, bytes]:
    _, _, ready = shown.get()
    code, text = _alive(shown)
    return (code, text) if code != 200 or ready else (503, b"the workers do not run\n")


_PAGES: dict[str, Callable[[MetricsPage], tuple[int, bytes]]] = {
    "/healthz": _alive,
    "/metrics": _metrics,
    "/readyz": _ready,
}
