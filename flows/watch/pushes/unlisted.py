"""Push events for repositories that an organisation did not have at its last listing."""

from __future__ import annotations

import threading
import time
from collections import deque
from collections.abc import Callable, Iterable
from functools import lru_cache
from typing import TYPE_CHECKING, NamedTuple
from zlib import crc32

from gossip.connectors.git.remote.hosts import one_spelling
from gossip.connectors.git.remote.urls import normal_url
from gossip.connectors.state.last_listings import read_listing
from gossip.operators.shared import SharedLog, shared_counters

if TYPE_CHECKING:
    from gossip.connectors.hosts.names import Name
    from gossip.connectors.webhooks.bodies import Event

EVENTS_MAX, KEEP_SECONDS = 1000, 4500.0
"""Events wait for their repositories within these limits, which allow for an hour's rate limit."""
AGAIN_SECONDS = 10.0
"""After this time a second listing is requested, because a host may send an event before it lists the repository."""
_STEP_SECONDS, _FILTERED_SECONDS = 0.5, 10.0
_COUNTERS = 1024


class _Place(NamedTuple):
    """An organisation, and how the URLs and the full names of its repositories begin."""

    name: str
    url: str
    path: str
    filters_idle: bool


class ListingRequests:
    """Lets the process that receives events ask for listings. Create it before forking."""

    def __init__(self, folder: str) -> None:
        self._folder, self._places = folder, list[_Place]()
        self._log, self._counts = SharedLog(self._set), shared_counters(_COUNTERS)

    def follow(self, names: Iterable[Name]) -> None:
        """Set the organisations in all processes."""
        self._log.append([*map(_place, names)])

    def _set(self, places: list[tuple[str, str, str, bool]]) -> None:
        self._places = [_Place(*one) for one in places]

    def count(self, name: str) -> int:
        """Return a number that changes whenever a listing of the name is requested."""
        return self._counts[_counter(name)]

    def request(self, event: Event) -> bool:
        """Ask for a listing of each organisation that may have the event's repository. Returns whether there is one."""
        self._log.catch_up()
        urls, paths = set(map(_url, event.urls)), set(map(_path, event.names))
        period, found = int(time.monotonic() / _FILTERED_SECONDS), False
        for place in self._places:
            by_path = (place.path != "/" or not urls) and any(path.startswith(place.path) for path in paths)
            if not (by_path or any(url.startswith(place.url) for url in urls)):
                continue
            if place.filters_idle or _filtered(self._folder, place.name, period).isdisjoint(urls | paths):
                self._counts[_counter(place.name)] += 1
                found = True
        return found


class UnlistedEvents:
    """Keeps events until their repositories are targets, so that a commit that is force-pushed away is still fetched.

    `take` passes an event on to its targets, and returns whether it has any.
    """

    def __init__(self, requests: ListingRequests) -> None:
        self._requests, self._lock = requests, threading.Lock()
        self._waiting: deque[tuple[float, Event, Callable[[Event], bool]]] = deque(maxlen=EVENTS_MAX)
        self._stepped_at = 0.0

    def add(self, event: Event, take: Callable[[Event], bool]) -> bool:
        """Keep an event if it may be about an organisation of the watch, and return whether that is so."""
        with self._lock:
            if wanted := self._requests.request(event):
                self._waiting.append((time.monotonic(), event, take))
            return wanted

    def run(self) -> None:
        """Pass events on for ever. Raises what `take` does."""
        while True:
            time.sleep(_STEP_SECONDS)
            self.step(time.monotonic())

    def step(self, now: float) -> None:
        """Pass on the events whose repositories have become targets, and drop those that are too old."""
        with self._lock:
            for one in list(self._waiting):
                came, event, take = one
                if now - came > KEEP_SECONDS or take(event):
                    self._waiting.remove(one)
                elif self._stepped_at < came + AGAIN_SECONDS <= now:
                    self._requests.request(event)
            self._stepped_at = now


def _place(name: Name) -> _Place:
    from gossip.connectors.hosts.api import host_of

    path = host_of(name.kind).prefix(name)
    return _Place(name.shown, _url(f"{name.web}/{name.path}"), _path(path), "pushed" in name.filters.given)


@lru_cache(maxsize=16)
def _filtered(folder: str, name: str, _period: int) -> frozenset[str]:
    """Return the URLs and full names of the repositories that the filters of a name have left out."""
    listing = read_listing(folder, name)
    return frozenset(key for one in (listing.filtered if listing else ()) for key in (_url(one.url), _path(one.path)))


def _url(url: str) -> str:
    return one_spelling(normal_url(url)).rstrip("/") + "/"


def _path(path: str) -> str:
    return f"/{path.lower()}".rstrip("/") + "/"


def _counter(name: str) -> int:
    return crc32(name.encode()) % _COUNTERS
