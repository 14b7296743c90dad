"""Decides how long a watch gathers events, so that thousands of them give one message."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from gossip.connectors.notify.messages import Notice, targets_message

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from gossip.connectors.notify.queue import Queue

    Failing = Mapping[str, tuple[float, str]]

SETTLE_SECONDS, STALL_SECONDS, DIGEST_SECONDS_MAX = 2.0, 15.0, 3600.0
GATHER_SECONDS, GATHER_SECONDS_MAX = 60.0, 300.0


class DigestTimer:
    """Says when the digest of a backfill is due: when it is complete, has stalled, or has lasted an hour."""

    def __init__(self) -> None:
        self._progress: tuple[int, int] | None = None
        self._began = self._changed = self._sent = -math.inf
        self._patience = STALL_SECONDS

    def is_due(self, now: float, held: int, unread: int, *, scanning: bool) -> bool:
        """Take the numbers of waiting secrets and of unread targets, and whether one of those is being scanned."""
        if self._progress is None:
            self._began = now
            if now - self._sent > DIGEST_SECONDS_MAX:
                self._patience = STALL_SECONDS
        if scanning or self._progress != (held, unread):
            self._progress, self._changed = (held, unread), now
        quiet = now - self._changed >= (self._patience if unread else SETTLE_SECONDS)
        if not quiet and now - self._began < DIGEST_SECONDS_MAX:
            return False
        # Slow fetches look like a stall. Waiting longer each time keeps them from giving one digest each.
        self._patience = min(self._patience * 4, DIGEST_SECONDS_MAX) if unread else STALL_SECONDS
        self._progress, self._sent = None, now
        return True


class Outages:
    """Announces each unreadable target once, and its recovery. Raises GossipError."""

    def __init__(self, queue: Queue) -> None:
        self._queue = queue
        self.announced = queue.unreadable()
        self._back: dict[str, float] = {}
        """Since when each announced target has been readable again."""

    def update(self, now: float, failing: Failing, delay: float, is_read: Callable[[str], bool | None]) -> bool:
        """Announce what is due, and return whether anything was. `is_read` gives None for a target that has left."""
        new = {name: failure for name, failure in failing.items() if name not in self.announced}
        due = {name: failure for name, failure in new.items() if now - failure[0] >= delay}
        overdue = now - delay - min((since for since, _ in due.values()), default=now)
        if len(due) < len(new) and overdue < min(max(delay, GATHER_SECONDS), GATHER_SECONDS_MAX):
            due = {}  # targets that fail for one reason do so at their own polls
        states = {name: is_read(name) for name in self.announced if name not in failing}
        back = self._back = {name: self._back.get(name, now) for name, read in states.items() if read}
        if 0 < len(back) < len(self.announced):
            growing = now - max(back.values()) < min(delay, GATHER_SECONDS)
            back = {} if growing and now - min(back.values()) < GATHER_SECONDS_MAX else back
        return self.announce(due, back, [name for name, read in states.items() if read is None])

    def announce(self, failing: Failing, read: Iterable[str], gone: Iterable[str] = ()) -> bool:
        """Queue the messages for targets that fail or were read, and return whether anything has changed."""
        new = {name: failure for name, failure in failing.items() if name not in self.announced}
        back = {name: self.announced[name] for name in read if name in self.announced and name not in failing}
        dropped = {*back, *gone}
        if not new and not dropped:
            return False
        rest = {name: failure for name, failure in self.announced.items() if name not in dropped} | new
        kinds = {"unreadable": new, "recovered": back}
        self._queue.add((Notice(targets_message(kind, some)) for kind, some in kinds.items() if some), unreadable=rest)
        self.announced = rest
        return True
