"""Shows on stderr the progress of the fetches of remote targets in `gossip scan`."""

from __future__ import annotations

import threading
import time
from typing import TYPE_CHECKING

from gossip.flows.process.stdio import say

if TYPE_CHECKING:
    from gossip.connectors.git.remote.client import Progress

SHOW_SECONDS = 0.2
_TO_LINE_START = "\r\x1b[K"


class FetchProgress:
    """Prints one line per fetch; on a terminal it is updated in place."""

    def __init__(self, *, lines: bool, moving: bool) -> None:
        self._lines = lines
        self._moving = moving
        self._lock = threading.Lock()
        self._begun: set[str] = set()
        self._last = 0.0

    def __call__(self, name: str, progress: Progress | None) -> None:
        """Report a step of the fetch `name`, or its end if `progress` is None."""
        if not self._lines:
            return
        with self._lock:
            if progress is None:
                if name in self._begun and self._moving:
                    say(_TO_LINE_START)
            elif self._moving:
                self._begun.add(name)
                now = time.monotonic()
                if now - self._last >= SHOW_SECONDS:
                    self._last = now
                    done, total = progress.objects, progress.objects_total
                    say(f"{_TO_LINE_START}fetching {name}: {done} of {total} objects, {progress.bytes / 1e6:.1f} MB")
            elif name not in self._begun:
                self._begun.add(name)
                say(f"gossip: fetching {name}\n")
