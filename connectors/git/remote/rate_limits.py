"""Waits for a server that answers Git's requests with status 429. All threads of a process wait together."""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import closing
from itertools import count
from typing import TypeVar

from gossip.connectors.git.remote.urls import Remote
from gossip.engine.retry import Backoff
from gossip.schemas.errors import GossipError, RetryableError

BACKOFF = Backoff(2.0, 60.0)
"""The waits for a server that names no time."""
_CHECK_SECONDS = 0.2
X = TypeVar("X")
_held_until: dict[str, float] = {}
_limited_since: dict[str, float] = {}
"""When each server began to refuse all requests. So a limit without an end costs the longest wait only once."""


class RateLimitedError(RetryableError):
    """A server has answered with status 429. `remote` has the URL and the login of that request."""

    def __init__(self, message: str, remote: Remote) -> None:
        super().__init__(message)
        self.remote = remote


def within_rate_limit(remote: Remote, request: Callable[[], X], cancelled: Callable[[], bool] = lambda: False) -> X:
    """Return the result of a request, which is repeated after each rate limit. Raises GossipError."""
    host, since = remote.host, None
    for refusals in count(1):
        while (left := _held_until.get(host, 0) - time.monotonic()) > 0:
            if cancelled():
                raise RetryableError(f"{remote.name}: fetch was cancelled")
            time.sleep(min(left, _CHECK_SECONDS))
        try:
            result = request()
        except RateLimitedError as err:
            # Other requests may succeed in between, so this one keeps its own time.
            since = since or _limited_since.setdefault(host, time.monotonic())
            if not _hold(remote, _seconds_named(err.remote), refusals, time.monotonic() - since):
                raise RetryableError(str(err)) from None
        else:
            _limited_since.pop(host, None)
            return result
    raise AssertionError("a loop that returns or raises")


def _hold(remote: Remote, named: float | None, refusals: int, waited: float) -> bool:
    """Suspend the requests to a server and say so. Return False instead if the wait would be too long."""
    from gossip.connectors.objects.retry_deadline import announce, usual_policy
    from gossip.connectors.rest.client import LIMIT_SECONDS_MAX

    seconds = BACKOFF.wait(refusals) if named is None else max(named, 1.0)
    # The known hosts count by the hour. Any other server that names no time may never answer otherwise.
    if waited + seconds > max(usual_policy().deadline, LIMIT_SECONDS_MAX if named or remote.kind else 0):
        return False
    _held_until[remote.host] = max(_held_until.get(remote.host, 0), time.monotonic() + seconds)
    announce(f"git {remote.host}", f"{remote.host}: the rate limit for fetches is reached; waiting {seconds:,.0f} s")
    return True


def _seconds_named(remote: Remote) -> float | None:
    """Ask the server again to read the time that it names, because libgit2 does not pass on headers."""
    from urllib3.exceptions import HTTPError

    from gossip.connectors.objects.failures import ForeignError, lowered, seconds_asked
    from gossip.connectors.rest.connections import connections_to, server_of

    url = f"{remote.url.rstrip('/')}/info/refs?service=git-upload-pack"
    headers = {"User-Agent": "git/2.0 (gossip)"} | ({"Authorization": remote.login.basic()} if remote.login else {})
    try:
        with closing(connections_to(server_of(url)).send("GET", url, headers, None)) as response:
            return seconds_asked(lowered(response.headers))
    except (ForeignError, GossipError, HTTPError, OSError):
        return None
