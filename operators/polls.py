"""A polling planner's state of one target, and the form in which it outlives a restart."""

from __future__ import annotations

import math
from concurrent.futures import Future
from dataclasses import dataclass
from typing import Any

from blake3 import blake3

from gossip.engine.retry import Backoff
from gossip.operators.requests import Answer
from gossip.operators.units import ledger_state
from gossip.operators.worker import Worker
from gossip.schemas.errors import GossipError

JITTER = 0.1
"""Intervals vary by this fraction. Otherwise targets that began together would always be polled together."""
RETRY = Backoff(30.0, 3600.0)
"""The wait after a round that could not read everything."""
UNREACHABLE_FAILURES_MAX = 4
"""The wait after failed polls stops doubling here, at four minutes, so that the end of an outage is noticed soon."""


@dataclass(slots=True, eq=False)
class Followed:
    """A polling planner's state of one target. `due` is a time of the planner's monotonic clock."""

    index: int
    key: str
    """Names the target and its settings in a snapshot."""
    interval: float
    due: float
    fingerprint: bytes | None = None
    """The fingerprint at the start of the last round; None if that round did not read everything."""
    request: Future[Answer] | None = None
    urgent: bool = False
    """Whether the last request followed a push event."""
    pushed: bool = False
    """Whether a push event has come that no successful request has followed."""
    lacks_commits: bool = False
    """Whether the last fetch could not get a commit that an event named."""
    running: bool = False
    failures: int = 0
    called: int = 0
    """The number of polls that had been requested when the last poll began."""
    ledger: str = ""
    """The `ledger_digest` after the last round; empty while a round runs, and if it was not committed in full."""
    resumed: bool = False
    """Whether the fingerprint comes from a snapshot, and has not been checked against the ledger yet."""
    hinted: int = 0
    """The number of hints that had been given when the last poll began."""
    expected: bool = False
    """Whether the last request followed an event or a hint. The server may show that push only to the next one."""
    unchanged_at: float = -math.inf
    """The time of the last request, if that was a regular poll and found no change."""

    @property
    def wait(self) -> float:
        """The seconds between the end of a round and the next poll, without jitter."""
        if not self.failures:
            return self.interval
        if self.lacks_commits:  # the server works, so the polls go on as usual
            return min(self.interval, RETRY.base)
        return max(0.0 if self.pushed else self.interval, RETRY.wait(self.failures))

    def stored(self, to_wall: float, *, overdue: bool) -> dict[str, Any]:
        """The form for JSON. `to_wall` is the wall clock less the monotonic one."""
        fingerprint = self.fingerprint.hex() if self.fingerprint is not None and self.ledger else None
        due = 0.0 if overdue else round(self.due + to_wall, 3)
        return {"fingerprint": fingerprint, "ledger": self.ledger, "failures": self.failures, "due": due}

    def resume(self, stored: dict[str, Any], to_wall: float) -> None:
        """Take over the result of `stored`. A wall clock that was set back does not make the wait any longer."""
        self.failures = stored["failures"]
        self.due = min(stored["due"] - to_wall, self.due + self.wait * (1 + JITTER))
        if stored["fingerprint"] is not None:
            self.fingerprint, self.ledger, self.resumed = bytes.fromhex(stored["fingerprint"]), stored["ledger"], True


def ledger_digest(worker: Worker, target: int) -> str:
    """A digest of all that the ledger has as done for a target; empty if the ledger or the target cannot be read.

    A stored fingerprint is the one hint that could hide a secret. It counts only while this digest is what it was after
    the fingerprint's round, which is not so in a lake that was deleted, replaced or restored from a backup, nor
    after a run under other rules, which may leave the done units of this policy as they were.
    """
    try:
        state = ledger_state(worker, target)
    except (GossipError, OSError):
        return ""
    marks = state.policy, str(state.opened), state.head_unit, state.totals.unit, *(unit for _, unit in state.outages)
    return blake3(" ".join((*marks, *sorted(state.covered), *sorted(state.done))).encode()).hexdigest(16)
