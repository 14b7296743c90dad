"""Makes one listing of a followed organisation, records it in the lake, and combines it with the last one."""

from __future__ import annotations

import math
import threading
import time
from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.hosts.listing import listing_of
from gossip.flows.following.members import Organisation, members_beside
from gossip.flows.process.errors import describe
from gossip.flows.run.identities import with_identities
from gossip.flows.run.repositories import known_parents, record_listings
from gossip.schemas.errors import MisuseError
from gossip.schemas.repositories import Listing
from gossip.schemas.summary import Loss

if TYPE_CHECKING:
    from gossip.connectors.state.folder import State
    from gossip.schemas.config import ScanConfig

LOST_LOGIN = "there is no login any more; give it again, or add visibility=public to the name"
RECORD_SECONDS = 900.0
"""The time between two records of a listing that does not change."""


class Update(NamedTuple):
    """The result of one listing."""

    listing: Listing
    """If it has losses, it keeps the earlier members that the host has not named this time."""
    failed: bool = False
    """Whether it has nothing to tell the other machines of a share, whose logins may be better."""
    recent: bool = True
    """False for a listing of unknown age."""


class Relisting:
    """Lists organisations for one run. Any thread may call it, but with a state its process must not fork afterwards.

    A listing is recorded before anybody gets it, so a renamed repository is never scanned as a new one.
    """

    def __init__(
        self, config: ScanConfig, state: State | None, say: Callable[[str], None], *, shared: bool = False
    ) -> None:
        self._config, self._state, self._say, self._shared = config, state, say, shared
        self._lock = threading.Lock()
        self._recorded: dict[str, tuple[object, float]] = {}
        """By name: what was last recorded, and when that is due again."""

    def __call__(self, organisation: Organisation, last: Listing | None) -> Update:
        """List an organisation. Any failure is a loss, and removes no member of the `last` listing."""
        name = organisation.name
        parents = {} if self._state is None else known_parents(self._state.folder, name.host + name.root)
        parents |= {one.id: one.parent_id for one in (last.repositories if last else ()) if one.parent_id}
        try:
            fresh = _checked(listing_of(name, parents), last)
            self._record(organisation, fresh)
        except Exception as err:  # the members are still polled, and the next listing may work
            if isinstance(err, MisuseError) and not organisation.interval:
                raise
            detail = describe(err).removeprefix(f"{name.shown}: ")
            fresh = Listing(name.shown, name.host, losses=(Loss("unreadable", name.shown, detail),), anonymous=True)
        if not fresh.losses:
            return Update(fresh)
        failed = fresh.anonymous or not (fresh.repositories or fresh.filtered)
        return Update(fresh if last is None else _with_earlier(fresh, last), failed)

    def _record(self, organisation: Organisation, listing: Listing) -> None:
        (before, due), facts = self._recorded.get(listing.name, (None, 0.0)), lasting_facts(listing)
        if self._state is None or (facts == before and time.monotonic() < due):
            return
        targets = members_beside(self._config.targets, [organisation], {listing.name: listing}).targets
        with self._lock:
            config = replace(self._config, targets=targets)
            config = with_identities(config, self._state, shared=self._shared, forks=False)
            for line in record_listings(config, self._state, [listing], names=[organisation.entry.name], forks=False):
                self._say(line)
        # A change is recorded twice, because a repository is gone only when two listings lack it.
        self._recorded[listing.name] = facts, time.monotonic() + RECORD_SECONDS if facts == before else -math.inf


def lasting_facts(listing: Listing) -> object:
    """Return what a push does not change in a listing."""
    lists = (listing.repositories, listing.filtered)
    repositories = [{one.without_activity() for one in each} for each in lists]
    return repositories, set(listing.attached), {loss.where for loss in listing.losses}, listing.anonymous


def _checked(fresh: Listing, last: Listing | None) -> Listing:
    """Add a loss if private repositories are missing because the login is."""
    if last is None or last.anonymous or fresh.losses or not fresh.anonymous:
        return fresh
    hidden = any(one.visibility in ("private", "internal") for one in last.repositories)
    return fresh._replace(losses=(Loss("unreadable", fresh.name, LOST_LOGIN),)) if hidden else fresh


def _with_earlier(fresh: Listing, last: Listing) -> Listing:
    named = {key for one in (*fresh.repositories, *fresh.filtered) for key in (one.id, one.url)}
    repositories = (*fresh.repositories, *(one for one in last.repositories if named.isdisjoint((one.id, one.url))))
    same = {(one.id, one.url) for one in repositories} & {(one.id, one.url) for one in last.repositories}
    staying = {"", *dict(same)}
    attached = {one.url: one for one in last.attached if one.repository_id in staying}
    return fresh._replace(
        repositories=repositories,
        filtered=(*fresh.filtered, *(one for one in last.filtered if one.id not in named)),
        attached=tuple((attached | {one.url: one for one in fresh.attached}).values()),
        anonymous=fresh.anonymous and last.anonymous,
    )
