"""Lists organisations at their intervals, on threads, since a listing may wait an hour for a rate limit."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

from gossip.connectors.rest.connections import REQUESTS_AT_ONCE
from gossip.engine.retry import Backoff
from gossip.flows.following.members import Organisation
from gossip.flows.following.pace import paces_of
from gossip.flows.following.relisting import Update
from gossip.operators.server_pool import ServerPool
from gossip.schemas.errors import GossipError
from gossip.schemas.repositories import Listing

if TYPE_CHECKING:
    from gossip.connectors.share.listings import SharedListings

RETRY = Backoff(30.0, 3600.0)
"""The wait after a listing with losses, unless the interval is shorter."""
_REQUESTED_SECONDS = 1.0
"""The shortest time between two listings that push events cause."""
_SHARED_SECONDS = 2.0
"""The time between two checks for the listings of other machines."""


@dataclass(slots=True)
class _Schedule:
    """The listings of one organisation. Times are monotonic."""

    organisation: Organisation
    due: float
    requests: int
    """The number of listings that events had requested when the last one began."""
    requests_due: float = -math.inf
    task: Future[Update] | None = None
    failures: int = 0
    yields: bool = False
    """Whether the next regular listing may be left to another machine."""
    overtaken: bool = False
    """Whether the listing of another machine has come since this one's began, and so may be newer."""


class Lister:
    """Lists each organisation when it is due, starting from the `last` listings by name. Call `step` repeatedly.

    `requests` counts the listings of a name that events have asked for.
    """

    def __init__(
        self,
        organisations: Sequence[Organisation],
        last: Mapping[str, Listing],
        relist: Callable[[Organisation, Listing | None], Update],
        requests: Callable[[str], int] = lambda _name: 0,
        shared: SharedListings | None = None,
    ) -> None:
        self._last, self._relist, self._requests, self._shared = dict(last), relist, requests, shared
        self._schedules = {
            one.name.shown: _Schedule(one, -math.inf, requests(one.name.shown)) for one in reversed(organisations)
        }
        self._pool, self._shared_due, self._has_read_shared = ServerPool(REQUESTS_AT_ONCE), -math.inf, False

    def note_listed(self, now: float) -> None:
        """Put off the first listings, because the last ones have just been made."""
        for name, one in self._schedules.items():
            one.failures = int(bool(self._last[name].losses))
            one.due = now + self._pause(one)

    def step(self, now: float) -> Iterator[Update]:
        """Begin the listings that are due, and yield those that have ended. It never waits for a host."""
        yield from self._of_other_machines(now)
        for name, one in self._schedules.items():
            if one.task is not None and one.task.done():
                update, one.task = one.task.result(), None
                if not one.overtaken and self._is_latest(update):
                    self._last[name] = update.listing
                    yield update
                one.failures = one.failures + 1 if update.listing.losses else 0
                one.due, one.yields = now + self._pause(one), not update.failed
            if one.task is None and self._is_due(name, one, now):
                work, one.requests = partial(self._relist, one.organisation, self._last.get(name)), self._requests(name)
                one.task, one.overtaken = self._pool.submit(one.organisation.name.host, work), False

    def _is_due(self, name: str, one: _Schedule, now: float) -> bool:
        if self._requests(name) != one.requests and now >= one.requests_due:
            one.requests_due = now + max(_REQUESTED_SECONDS, self._floor(one))
            return True
        if now < one.due:
            return False
        one.due = now + self._pause(one)
        # A machine whose listing fails makes no claim, so that another one takes over.
        with suppress(GossipError):  # the lease manager reports an outage of the store
            return self._shared is None or not one.yields or self._shared.claim(name)
        return True

    def _is_latest(self, update: Update) -> bool:
        with suppress(GossipError):
            return self._shared is None or update.failed or self._shared.publish(update.listing)
        return True

    def _of_other_machines(self, now: float) -> Iterator[Update]:
        if self._shared is None or now < self._shared_due:
            return
        self._shared_due = now + _SHARED_SECONDS
        with suppress(GossipError):
            for listing in self._shared.changed(self._schedules):
                self._last[listing.name], one = listing, self._schedules[listing.name]
                if self._has_read_shared:
                    one.overtaken = one.yields = True
                yield Update(listing, recent=self._has_read_shared)
            self._has_read_shared = True

    def _pause(self, one: _Schedule) -> float:
        retry = RETRY.wait(one.failures) if one.failures else math.inf
        return max(min(one.organisation.interval, retry), self._floor(one))

    def _floor(self, one: _Schedule) -> float:
        names = (each.organisation.name for each in self._schedules.values())
        return paces_of(names, self._last)[one.organisation.name.host].listing
