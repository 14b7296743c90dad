"""Reports waits for unresponsive stores: one line per minute and server, across all threads and processes.

Workers have no stderr, so the run's is duplicated for them. Call these functions before the workers are forked.
"""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Callable
from contextlib import redirect_stderr, suppress
from zlib import crc32

from gossip.connectors.objects.retry_deadline import tell_waits_to
from gossip.connectors.report.display import visible
from gossip.operators.shared import shared_counters

SILENT_SECONDS = 60
_SERVERS = 1024
_ERASE_LINE = "\r\x1b[K"


def say_waits() -> None:
    """Report a scan's waits on stderr. On a terminal the line replaces the progress bar, which is redrawn below."""
    stderr = os.dup(2)
    start = _ERASE_LINE if os.isatty(stderr) and os.environ.get("TERM") != "dumb" else ""

    def write(sentence: str) -> None:
        with suppress(OSError):
            os.write(stderr, f"{start}gossip: {visible(sentence)}\n".encode("utf-8", "replace"))

    _listen(write)


def log_waits(log: Callable[[str], None]) -> None:
    """Report a service's waits through `log`, which writes to stderr."""
    stderr = open(os.dup(2), "w", encoding="utf-8", closefd=False)  # noqa: SIM115 - lives as long as the process

    def write(sentence: str) -> None:
        with redirect_stderr(stderr):
            log(sentence)

    _listen(write)


def _listen(write: Callable[[str], None]) -> None:
    silent_until, lock = shared_counters(_SERVERS), threading.Lock()

    def waiting(server: str, sentence: str) -> None:
        number, now = crc32(server.encode("utf-8", "replace")) % _SERVERS, int(time.monotonic())
        with lock:
            if now >= silent_until[number]:
                silent_until[number] = now + SILENT_SECONDS
                write(sentence)

    tell_waits_to(waiting)
