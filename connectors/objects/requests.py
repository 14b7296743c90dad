"""Runs requests to a store: limits their concurrency and retries them.

Retries use exponential back-off with jitter. A request fails at once if the server wants a wait beyond the retry
deadline. It releases its permit while it waits.
"""

from __future__ import annotations

import random
import threading
import time
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from itertools import count
from typing import TypeVar

from gossip.connectors.objects.failures import Problem, judged
from gossip.connectors.objects.retry_deadline import VARIABLE, RetryPolicy, announce, server_at
from gossip.schemas.errors import GossipError, Interruption

SLOW_SECONDS = 9.0
"""An attempt this slow has probably timed out, so it is repeated only within the retry deadline."""
SILENT_SECONDS = 1.0
"""Waits are announced only once a request has been failing for this long."""

T = TypeVar("T")


class Requester:
    """Makes requests to one server. Safe to use from several threads."""

    def __init__(
        self,
        endpoint: str,
        policy: RetryPolicy | None = None,
        *,
        one_at_a_time: bool = False,
        clock: Callable[[], float] = time.monotonic,
        sleep: Callable[[float], None] = time.sleep,
        draw: Callable[[], float] = random.random,
    ) -> None:
        """Set `one_at_a_time` for libraries whose objects are not thread-safe."""
        self._endpoint = endpoint
        self._server = server_at(endpoint)
        self._one: AbstractContextManager[object] = threading.Lock() if one_at_a_time else nullcontext()
        self._policy = policy or RetryPolicy()
        self._clock = clock
        self._sleep = sleep
        self._draw = draw

    def __call__(self, where: str, request: Callable[[], T], *, listed: bool = True) -> T:
        """Return the result of `request`, with retries. Raises a GossipError whose message names `where`.

        A GossipError that the request itself raises is not retried, so nested requests do not multiply their attempts.
        """
        began = None
        for attempt in count(1):
            while (held := self._server.held(self._clock())) is not None:
                began = self._clock() if began is None else began
                if not self._waited(where, held[1], held[0], began):
                    raise held[1].error(where)
            with self._one, self._server.permits:
                asked = self._clock()
                began = asked if began is None else began
                try:
                    answer = request()
                except (GossipError, Interruption):
                    raise
                except Exception as err:
                    failure = err
                else:
                    self._server.answered()
                    return answer
            problem = judged(failure, listed=listed)
            wait = self._policy.wait(attempt, problem.wait, self._draw())
            quick = attempt < self._policy.attempts and self._clock() - asked < SLOW_SECONDS
            if problem.transient and quick and not problem.wait:
                self._sleep(wait)
            elif not self._again(where, problem, wait, began, listed=listed):
                raise problem.error(where) from failure
        raise AssertionError("a loop that returns or raises")

    def _again(self, where: str, problem: Problem, wait: float, began: float, *, listed: bool) -> bool:
        """Wait for another attempt and return True, or return False if none should be made."""
        if not problem.transient:
            self._server.answered()
            return False
        if problem.server_wide and problem.wait:
            self._server.hold(self._clock(), problem.wait, problem)
        # A server that has never answered is more likely a wrong name or port than one that will come back.
        if problem.unreachable and not (listed or self._server.known):
            return False
        if self._waited(where, problem, wait, began):
            return True
        self._server.given_up(self._clock(), problem)
        return False

    def _waited(self, where: str, problem: Problem, wait: float, began: float) -> bool:
        """Sleep for `wait`, cut to the retry deadline. Returns False instead if no time is left, or less than
        requested.
        """
        now, retry_deadline = self._clock(), self._policy.deadline
        left = began + retry_deadline - now
        if not self._server.may_wait(now):
            return False
        if left <= 0 or (problem.wait and wait > left):
            if now - began >= retry_deadline / 2:  # else one wait was too long, and little time was lost
                self._server.deadline_missed(now)
            return False
        wait = min(wait, left)
        if now + wait - began >= SILENT_SECONDS:
            announce(
                self._endpoint, f"{where}: {problem.cause}; waiting for it, {retry_deadline:g} s at most ({VARIABLE})"
            )
        self._sleep(wait)
        return True
