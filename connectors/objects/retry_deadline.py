"""The retry policy for object stores, and what a process remembers about each server.

A request is retried until the retry deadline. Once a request has reached it, later requests to that server get only a
few quick attempts, so a run loses the length of the deadline once and not for every object.
"""

from __future__ import annotations

import math
import os
import threading
from collections.abc import Callable
from dataclasses import dataclass

from gossip.connectors.objects.failures import Problem
from gossip.engine.retry import Backoff
from gossip.schemas.errors import MisuseError

VARIABLE = "GOSSIP_STORE_PATIENCE"
REQUESTS_AT_ONCE = 32
"""Most concurrent requests from one process to one server."""
NO_WAIT_SECONDS = 1800.0
"""How long waiting stays off after a missed deadline. Watches and very long scans have to resume it eventually."""
FAILURES_IN_A_ROW_MAX = 32
DOWN_SECONDS = 30.0
"""Pause in all requests after FAILURES_IN_A_ROW_MAX failed ones, as each further one may cost a timeout."""
HOLD_SECONDS_MAX = 3600.0


@dataclass(frozen=True, slots=True)
class RetryPolicy:
    """Limits on the attempts of a request and on their total time, in seconds."""

    attempts: int = 4
    """This many attempts are made even when waiting for the server is off."""
    base: float = 0.05
    cap: float = 15.0
    jitter: float = 0.2
    """The fraction by which waits vary at random."""
    deadline: float = 180.0

    def __post_init__(self) -> None:
        if self.attempts < 1 or not 0 <= self.jitter <= 1 or self.base < 0 or not 0 <= self.deadline < math.inf:
            raise MisuseError("a retry policy needs an attempt, a jitter from 0 to 1 and a deadline")

    def wait(self, failures: int, asked: float | None, draw: float) -> float:
        """Seconds to wait: the back-off, but at least the `asked` seconds of the server. `draw` is from 0 to 1."""
        return max(Backoff(self.base, self.cap, self.jitter).wait(failures, draw), asked or 0.0)


def usual_policy() -> RetryPolicy:
    """The default policy, with the retry deadline from the environment. Raises MisuseError."""
    text = os.environ.get(VARIABLE)
    try:
        return RetryPolicy(deadline=float(text)) if text else RetryPolicy()
    except (ValueError, MisuseError) as err:
        raise MisuseError(f"{VARIABLE}: not a number of seconds, such as 600 or 0") from err


class Server:
    """One process's record of a server. Threads share it without a lock; a missed update costs one request."""

    def __init__(self) -> None:
        self.permits = threading.BoundedSemaphore(REQUESTS_AT_ONCE)
        self.known = False
        """Whether the server has ever answered, which shows that name and port are right."""
        self._failures = 0
        self._no_wait_until = -math.inf
        self._hold: tuple[float, Problem] | None = None

    def answered(self) -> None:
        """Record that the server answered, even if with an error."""
        self.known, self._failures = True, 0

    def may_wait(self, now: float) -> bool:
        """Whether requests may wait for this server, up to the retry deadline."""
        return now >= self._no_wait_until

    def hold(self, now: float, seconds: float, problem: Problem) -> None:
        """Suspend all requests for `seconds`."""
        self._hold = now + min(seconds, HOLD_SECONDS_MAX), problem

    def held(self, now: float) -> tuple[float, Problem] | None:
        """The seconds for which requests stay suspended, and the reason; None if they are not."""
        hold = self._hold
        return (hold[0] - now, hold[1]) if hold is not None and hold[0] > now else None

    def deadline_missed(self, now: float) -> None:
        """Record that a request has reached the retry deadline."""
        self._no_wait_until = now + NO_WAIT_SECONDS

    def given_up(self, now: float, problem: Problem) -> None:
        """Record that a request with a transient error is not retried any more."""
        self._failures += 1
        if self._failures >= FAILURES_IN_A_ROW_MAX and not self.may_wait(now) and self.held(now) is None:
            self.hold(now, DOWN_SECONDS, problem)


_servers: dict[tuple[int, str], Server] = {}
_listeners: list[Callable[[str, str], None]] = []


def server_at(endpoint: str) -> Server:
    """This process's record of a server. A forked child gets a new one, as inherited permits may never be released."""
    return _servers.setdefault((os.getpid(), endpoint), Server())


def tell_waits_to(listener: Callable[[str, str], None]) -> None:
    """Call `listener` with server and message for each long wait, in this process and those that it forks."""
    _listeners[:] = [listener]


def announce(endpoint: str, sentence: str) -> None:
    """Report a wait to the listener, if there is one."""
    for listener in _listeners:
        listener(endpoint, sentence)
