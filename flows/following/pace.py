"""Decides how often an organisation is listed, and how many polls of its members a listing saves."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from gossip.connectors.hosts.api import host_of
from gossip.connectors.hosts.names import Name
from gossip.schemas.repositories import Listing, Repository

HOUR = 3600.0
PAUSE_SECONDS_MAX = 900.0
"""No listing and no poll of issues is put off for longer than this to save requests."""
_HOURLY_REQUESTS = {"github.com": (5000, 60), "gitlab.com": (5000, 5000), "bitbucket.org": (1000, 60)}
"""The lowest rate limits of hosts, with and without a login. Other servers usually have no hourly limit."""
_LISTINGS_SHARE, _CONTENT_SHARE = 0.25, 0.5
_PAGE = 100


class _Trust(NamedTuple):
    """How far the time of the last push that a kind of host lists can be relied on."""

    rest: float
    """The seconds between two polls while that time stays the same."""
    lag: float
    """The seconds after that time in which another push may leave it unchanged."""


_TRUST = {
    "github": _Trust(HOUR, 5.0),
    "gitea": _Trust(600.0, 5.0),
    "gitlab": _Trust(600.0, 2 * HOUR),  # it is updated at most once an hour
    "bitbucket": _Trust(600.0, 2 * HOUR),
}


def listing_pause(listed: Iterable[tuple[Name, Listing]]) -> float:
    """Return the shortest pause between two listings, given all that are made at one host."""
    seconds = 0.0
    for name, listing in listed:
        pages = (len(listing.repositories) + len(listing.filtered)) // _PAGE + 1
        parts = () if name.kind == "github" else host_of(name.kind).attached  # its wikis are looked for with Git
        attached = len(listing.repositories) * len(name.parts.intersection(parts))
        seconds += (1 + pages + attached) * _request_seconds(name, listing)
    return min(seconds / _LISTINGS_SHARE, PAUSE_SECONDS_MAX)


def code_rest(name: Name, repository: Repository, now: float) -> float:
    """Return the time for which a repository needs no poll unless a listing shows a push. `now` is a Unix time."""
    trust = _TRUST.get(name.kind)
    if trust is None or repository.pushed is None:
        return 0.0
    return trust.rest if now - repository.pushed > trust.lag else 0.0


def content_rest(name: Name, listing: Listing) -> float:
    """Return the shortest time between two polls of a repository's issues and the like, which are API requests."""
    lists = sum(len(host_of(name.kind).content.get(part, ())) for part in name.parts)
    return min(len(listing.repositories) * lists * _request_seconds(name, listing) / _CONTENT_SHARE, PAUSE_SECONDS_MAX)


def _request_seconds(name: Name, listing: Listing) -> float:
    limits = _HOURLY_REQUESTS.get("github.com" if name.host.endswith(".ghe.com") else name.host)
    return 0.0 if limits is None else HOUR / limits[listing.anonymous]
