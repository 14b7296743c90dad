"""Metrics, `/healthz` and `/readyz` over HTTP: a process of its own, which reads what the watch leaves in memory.

A thread would not do: the watch forks workers, and a watch that hangs must still be seen to hang.
"""

from __future__ import annotations

import contextlib
import mmap
import multiprocessing
import os
import signal
import threading
import time
from struct import Struct
from typing import TYPE_CHECKING

from gossip.flows.process.http import Handler, Server, listen, url_of

if TYPE_CHECKING:
    import socket
    from collections.abc import Callable, Mapping
    from multiprocessing.process import BaseProcess

STALE_SECONDS = 60.0
"""A watch that has said nothing for so long hangs: it says something every half second."""
PAGE_BYTES_MAX = 4 << 20
_HEAD = Struct("qdqq")
"""Sequence (odd while it is written), monotonic time of the last sign of life, whether ready, bytes of the page."""
_TEXT = "text/plain; version=0.0.4; charset=utf-8"


class Board:
    """A page in memory that forked processes share. One writes, the others read."""

    def __init__(self) -> None:
        self._memory = mmap.mmap(-1, _HEAD.size + PAGE_BYTES_MAX)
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
            data = self._memory[_HEAD.size : _HEAD.size + size]
            after = _HEAD.unpack_from(self._memory, 0)[0]
            if before == after and not before % 2:
                return data, time.monotonic() - when, bool(ready)
            time.sleep(0.001)


class Endpoint:
    """Serves a board until it is closed, or the process that made it is gone."""

    def __init__(self, place: str, board: Board) -> None:
        """Listens at once. Raises MisuseError where that is not possible, or `place` is no HOST:PORT."""
        listener = listen(place, "--metrics")
        self.url = url_of(listener)
        self._lifeline = os.pipe()
        context = multiprocessing.get_context("fork")
        self._process: BaseProcess = context.Process(target=self._serve, args=(listener, board), daemon=True)
        self._process.start()
        listener.close()
        os.close(self._lifeline[0])

    def close(self) -> None:
        """End it. Never raises."""
        with contextlib.suppress(OSError):
            os.close(self._lifeline[1])
        self._process.kill()
        self._process.join()

    def _serve(self, listener: socket.socket, board: Board) -> None:
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, signal.SIG_IGN)
        os.close(self._lifeline[1])
        threading.Thread(target=_exit_with, args=(self._lifeline[0],), daemon=True).start()
        _Server(listener, board).serve_forever()


def _exit_with(lifeline: int) -> None:
    os.read(lifeline, 1)
    os._exit(0)


class _Server(Server):
    def __init__(self, listener: socket.socket, board: Board) -> None:
        super().__init__(listener, _Handler)
        self.board = board


class _Handler(Handler):
    server: _Server

    def respond(self) -> tuple[int, bytes, Mapping[str, str]]:
        """The page of a path."""
        page = _PAGES.get(self.path.partition("?")[0])
        code, text = (404, b"there are /metrics, /healthz and /readyz\n") if page is None else page(self.server.board)
        return code, text, {"Content-Type": _TEXT}


def _metrics(board: Board) -> tuple[int, bytes]:
    page, age, _ = board.get()
    extra = "# HELP gossip_heartbeat_age_seconds Seconds since the watch's last sign of life.\n"
    extra += f"# TYPE gossip_heartbeat_age_seconds gauge\ngossip_heartbeat_age_seconds {age:.3f}\n"
    return 200, page + extra.encode()


def _alive(board: Board) -> tuple[int, bytes]:
    _, age, _ = board.get()
    return (200, b"ok\n") if age < STALE_SECONDS else (503, f"no sign of life for {age:.0f} s\n".encode())


def _ready(board: Board) -> tuple[int, bytes]:
    _, _, ready = board.get()
    code, text = _alive(board)
    return (code, text) if code != 200 or ready else (503, b"the workers do not run\n")


_PAGES: dict[str, Callable[[Board], tuple[int, bytes]]] = {"/healthz": _alive, "/metrics": _metrics, "/readyz": _ready}
