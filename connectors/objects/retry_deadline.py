"""How long a server is waited for.

A request is repeated until it has failed for as long as the retry deadline lasts. Once one was waited for in vain, the
server is not waited for again for a long time: so a run loses the retry deadline once, not once an object.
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
"""Of one process to one server."""
IMPATIENT_SECONDS = 1800.0
"""How long a server is not waited for. For watches and very long scans, which have to be patient again some time."""
FAILURES_IN_A_ROW_MAX = 32
DOWN_SECONDS = 30.0
"""After so many requests were given up, with no answer between them, none is made for so long: each may cost a timeout.
"""
HOLD_SECONDS_MAX = 3600.0


@dataclass(frozen=True, slots=True)
class RetryPolicy:
    """How often a request is made, and how long that may take in all. Times in seconds."""

    attempts: int = 4
    """These are made even where a server is not waited for."""
    base: float = 0.05
    cap: float = 15.0
    jitter: float = 0.2
    """Waits differ by up to this part of them."""
    deadline: float = 180.0
    """The retry deadline."""

    def __post_init__(self) -> None:
        if self.attempts < 1 or not 0 <= self.jitter <= 1 or self.base < 0 or not 0 <= self.deadline < math.inf:
            raise MisuseError("a retry policy needs an attempt, a jitter from 0 to 1 and a deadline")

    def wait(self, failures: int, asked: float | None, draw: float) -> float:
        """Seconds to wait after so many failures; `draw` is from 0 to 1, `asked` what the server wants at least."""
        return max(Backoff(self.base, self.cap, self.jitter).wait(failures, draw), asked or 0.0)


def usual_policy() -> RetryPolicy:
    """With the retry deadline that the environment names. Raises MisuseError."""
    text = os.environ.get(VARIABLE)
    try:
        return RetryPolicy(deadline=float(text)) if text else RetryPolicy()
    except (ValueError, MisuseError) as err:
        raise MisuseError(f"{VARIABLE}: not a number of seconds, such as 600 or 0") from err


class Server:
    """What one process knows of a server. Its threads share it; a change that one of them misses costs a request."""

    def __init__(self) -> None:
        self.permits = threading.BoundedSemaphore(REQUESTS_AT_ONCE)
        self.known = False
        """It has answered: name and port are right."""
        self._failures = 0
        self._impatient_until = -math.inf
        self._hold: tuple[float, Problem] | None = None

    def answered(self) -> None:
        """A request had an answer, whichever."""
        self.known, self._failures = True, 0

    def patient(self, now: float) -> bool:
        """Whether it is waited for."""
        return now >= self._impatient_until

    def hold(self, now: float, seconds: float, problem: Problem) -> None:
        """No request is to be made for so long."""
        self._hold = now + min(seconds, HOLD_SECONDS_MAX), problem

    def held(self, now: float) -> tuple[float, Problem] | None:
        """For how long no request is to be made, and why."""
        hold = self._hold
        return (hold[0] - now, hold[1]) if hold is not None and hold[0] > now else None

    def waited_in_vain(self, now: float) -> None:
        """A request has used the retry deadline up."""
        self._impatient_until = now + IMPATIENT_SECONDS

    def given_up(self, now: float, problem: Problem) -> None:
        """A request that might have succeeded later is not made again."""
        self._failures += 1
        if self._failures >= FAILURES_IN_A_ROW_MAX and not self.patient(now) and self.held(now) is None:
            self.hold(now, DOWN_SECONDS, problem)


_servers: dict[tuple[int, str], Server] = {}
_listeners: list[Callable[[str, str], None]] = []


def server_at(endpoint: str) -> Server:
    """This process's. After a fork there is a new one: the permits of the other may be held by no thread."""
    return _servers.setdefault((os.getpid(), endpoint), Server())


def tell_waits_to(listener: Callable[[str, str], None]) -> None:
    """From now on, in this process and those that it forks, `listener` gets server and sentence of each long wait."""
    _listeners[:] = [listener]


def announce(endpoint: str, sentence: str) -> None:
    """Tell of a wait, if somebody listens."""
    for listener in _listeners:
        listener(endpoint, sentence)
