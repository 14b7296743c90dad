"""Decides how often an organisation is listed, and how many polls of its members a listing saves."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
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
_ALWAYS_POLLED, _POLL_SECONDS = 50, 3.0
"""A listing may miss a push, so polls are left out only where they cost much. Each repository at a host beyond this
number adds these seconds to the time between two polls.
"""


class _Trust(NamedTuple):
    """How far the time of the last push that a kind of host lists can be relied on."""

    rest: float
    """The most seconds between two polls while that time stays the same."""
    lag: float
    """The seconds after that time in which another push may leave it unchanged."""


_TRUST = {
    "github": _Trust(HOUR, 5.0),
    "gitea": _Trust(600.0, 5.0),
    "gitlab": _Trust(600.0, 2 * HOUR),  # it is updated at most once an hour
    "bitbucket": _Trust(600.0, 2 * HOUR),
}


class Pace(NamedTuple):
    """The shortest times between two requests of a kind at one host, in seconds."""

    listing: float = 0.0
    content: float = 0.0
    """Polls of a repository's issues and the like, which are API requests."""
    code: float = 0.0
    """Polls of a repository for which no listing shows a push."""

    def code_rest(self, name: Name, repository: Repository, now: float) -> float:
        """Return the time for which a repository needs no poll unless a listing shows a push. `now` is a Unix time."""
        trust = _TRUST.get(name.kind)
        if trust is None or repository.pushed is None or now - repository.pushed <= trust.lag:
            return 0.0
        return min(self.code, trust.rest)


def paces_of(names: Iterable[Name], listings: Mapping[str, Listing]) -> defaultdict[str, Pace]:
    """Return the pace at each host. Its organisations count together, because they share its limits."""
    by_host = defaultdict(list)
    for shown, name in {one.shown: one for one in names if one.shown in listings}.items():
        by_host[name.host].append((name, listings[shown]))
    return defaultdict(Pace, {host: _pace(listed) for host, listed in by_host.items()})


def _pace(listed: Sequence[tuple[Name, Listing]]) -> Pace:
    listing = sum(_listing_requests(*one) * _request_seconds(*one) for one in listed) / _LISTINGS_SHARE
    content = sum(_content_requests(*one) * _request_seconds(*one) for one in listed) / _CONTENT_SHARE
    code = max(0, sum(len(one.repositories) for _, one in listed) - _ALWAYS_POLLED) * _POLL_SECONDS
    return Pace(min(listing, PAUSE_SECONDS_MAX), min(content, PAUSE_SECONDS_MAX), code)


def _listing_requests(name: Name, listing: Listing) -> int:
    pages = math.ceil((len(listing.repositories) + len(listing.filtered)) / _PAGE)
    reads = 2 * pages if pages > 1 else 1  # several pages are read twice if the host gives no total
    parts = () if name.kind == "github" else host_of(name.kind).attached  # its wikis are looked for with Git
    return 1 + reads + len(listing.repositories) * len(name.parts.intersection(parts))


def _content_requests(name: Name, listing: Listing) -> int:
    return len(listing.repositories) * sum(len(host_of(name.kind).content.get(part, ())) for part in name.parts)


def _request_seconds(name: Name, listing: Listing) -> float:
    limits = _HOURLY_REQUESTS.get("github.com" if name.host.endswith(".ghe.com") else name.host)
    return 0.0 if limits is None else HOUR / limits[listing.anonymous]
