"""The polls and fetches of one process, and its limits on the targets that are under way."""

from __future__ import annotations

import math
import time
from collections.abc import Callable
from concurrent.futures import Future
from functools import cached_property, partial
from typing import TYPE_CHECKING, NamedTuple

from gossip.operators.rounds import Polled
from gossip.operators.server_pool import SERVER_LIMIT, Priority, ServerPool
from gossip.operators.units import unreadable
from gossip.schemas.errors import GossipError, is_permanent
from gossip.schemas.summary import Loss
from gossip.schemas.units import Target

if TYPE_CHECKING:
    from gossip.operators.fork_order import ForkOrder

ROUNDS_MAX = 24
"""Most rounds that a machine scans at once, since each holds open files. First scans get half of the places."""
FETCHED_MAX = 16
"""While this many fetched targets of a process wait for their rounds, it fetches no new mirror."""
_SHARE_MIN = 2
_WAIT_SECONDS = 0.05


class Answer(NamedTuple):
    """The result of a poll or a fetch. An error is a loss in it, because its traceback would keep a connection open."""

    fingerprint: bytes | None
    losses: tuple[Loss, ...] = ()
    needs_fetch: bool = False
    """Whether the target has to be fetched before it can be planned."""
    permanent: bool = False

    @property
    def unreachable(self) -> bool:
        """Whether the request has failed."""
        return self.fingerprint is None


class Requests:
    """Shared by the planners of one process, which has its share of each limit of the machine."""

    def __init__(self, schedule: Polled, processes: int = 1, pool: Callable[[int], ServerPool] = ServerPool) -> None:
        self._rounds, self._poll, self._mirrors = schedule.rounds, schedule.poll, schedule.mirrors
        limit = SERVER_LIMIT if self._mirrors is None else self._mirrors.server_limit
        self._polls, self._fetches = (pool(max(min(_SHARE_MIN, limit), limit // processes)) for _ in range(2))
        self._rounds_max = max(_SHARE_MIN, ROUNDS_MAX // processes)
        self._fetched, self._scanning = set[int](), list[int]()
        self._schedule = schedule
        self.interval_min = math.inf
        """The shortest interval of any target of this process."""

    def waits(self, target: Target) -> bool:
        """Whether the first fetch of a fork should wait, because a relative that it can borrow from is under way."""
        return self._mirrors is not None and bool(target.option("ancestry")) and self._forks.waits(target.index)

    @cached_property
    def _forks(self) -> ForkOrder:
        from gossip.operators.fork_order import ForkOrder

        assert self._mirrors is not None
        return ForkOrder(self._schedule, self._mirrors)

    def submit(self, target: Target, priority: Priority, *, fetch: bool) -> Future[Answer]:
        """Poll a target on another thread. With `fetch`, a target that has a mirror is fetched instead."""
        mirrors = self._mirrors
        server, mirrored = ("", False) if mirrors is None else (mirrors.server(target), mirrors.is_mirrored(target))
        if mirrors is None or not (fetch and mirrored):
            return self._polls.submit(server, partial(self._answer, target, self._polled), priority)
        if priority is Priority.NORMAL and not mirrors.has_mirror(target):
            priority = Priority.LOW
        return self._fetches.submit(server, partial(self._answer, target, partial(self._fetch, priority)), priority)

    def _answer(self, target: Target, request: Callable[[Target], Answer]) -> Answer:
        try:
            return request(target)
        except (GossipError, OSError) as err:
            return Answer(None, (unreadable(target.name, err),), permanent=is_permanent(err))
        finally:
            self._rounds.count_poll(target.index)

    def _polled(self, target: Target) -> Answer:
        return Answer(self._poll(target), needs_fetch=self._mirrors is not None and self._mirrors.is_mirrored(target))

    def _fetch(self, priority: Priority, target: Target) -> Answer:
        assert self._mirrors is not None
        while priority is Priority.LOW and len(self._fetched) >= FETCHED_MAX:
            time.sleep(_WAIT_SECONDS)
        self._rounds.set_fetching(target.index, on=True)
        answer = Answer(*self._mirrors.fetch(target))
        self._fetched.add(target.index)
        return answer

    def admit(self, target: int, *, first: bool) -> bool:
        """Whether there is room for a round of the target, which must then begin at once."""
        self._scanning = list(filter(self._rounds.scanning, self._scanning))
        if len(self._scanning) >= (self._rounds_max // 2 if first else self._rounds_max):
            return False
        self._scanning.append(target)
        return True

    def release(self, target: int) -> None:
        """Record that a target no longer waits for a round: the round has begun, or is not needed."""
        self._fetched.discard(target)
        self._rounds.set_fetching(target, on=False)
