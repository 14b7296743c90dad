"""Compares listings with the lake's repositories, and asks the host about those on which they disagree."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime
from itertools import islice
from typing import NamedTuple
from urllib.parse import quote

from gossip.connectors.git.remote.urls import normal_url
from gossip.connectors.hosts.api import Api
from gossip.connectors.hosts.listing import repository_of
from gossip.connectors.hosts.names import Name
from gossip.connectors.objects.failures import NotThereError
from gossip.schemas.errors import GossipError
from gossip.schemas.repositories import Listing, Repository
from gossip.schemas.repository_table import Key, Recorded, Records

REQUESTS_MAX = 500
"""The most missing repositories to ask for after one listing. The others wait for the next one."""
_CONFIRMATIONS_MAX = 3
_PUBLIC = "public"
_LAST_TIME = 253_402_300_799


class Named(NamedTuple):
    """A listing with its parsed name, which may hold a login."""

    name: Name
    listing: Listing

    @property
    def host(self) -> str:
        """The server. Two that lie below different paths of one host have their own ids."""
        return self.name.host + self.name.root

    @property
    def organisation(self) -> str:
        """The value for `listed_in`, which no filter changes."""
        return quote(self.name.path.lower())

    def should_have(self, row: Recorded) -> bool:
        """Whether the listing would have a repository if nothing had changed at the host."""
        visible = row.visibility == _PUBLIC or not self.listing.anonymous
        return visible and row.host == self.host and self.organisation in row.listed_in

    def everything(self) -> dict[Key, Repository]:
        """Return the listed repositories, whatever the filters."""
        return {(self.host, one.id): one for one in (*self.listing.filtered, *self.listing.repositories)}


def is_outdated(named: Named, records: Records) -> bool:
    """Whether the lake has a later listing. A share or a watch may hold an old one, which would undo a rename."""
    users = Counter(one.url for one in records.values())

    def goes_back(one: Repository, row: Recorded) -> bool:
        return one.url in row.former_urls if one.url != row.url else bool(row.missing_since) and users[one.url] > 1

    pairs = ((one, records[key]) for key, one in named.everything().items() if key in records)
    for one, row in islice((pair for pair in pairs if goes_back(*pair)), _CONFIRMATIONS_MAX):
        try:
            current = _requested(Api(named.name), one)
        except GossipError:
            return False
        if (one.url == row.url) if current is None else (current.url != one.url):
            return True
    return False


def _requested(api: Api, one: Repository) -> Repository | None:
    """Return a repository as it is now, or None if the host has none with its id. Raises GossipError."""
    try:
        return repository_of(api.name, api.host.by_id(api, one))
    except NotThereError:
        if api.access.anonymous and one.visibility != _PUBLIC:  # it may only be hidden
            raise
        return None


class Observations:
    """The state of each repository according to some listings. Creating it asks the host about missing ones."""

    def __init__(self, listings: Sequence[Named], records: Records) -> None:
        self._now = datetime.now(UTC)
        listed = [(one, one.everything()) for one in listings]
        self._seen = {key: one for _, its in listed for key, one in its.items()}
        self._listed_in: dict[Key, set[str]] = {}
        self._lacking_in: dict[Key, set[str]] = {}
        self._not_found: set[Key] = set()
        for named, its in listed:
            for key in its:
                self._listed_in.setdefault(key, set()).add(named.organisation)
            if not named.listing.losses:
                self._look_for(
                    named, [row for row in records.values() if row.key not in its and named.should_have(row)]
                )

    def _look_for(self, named: Named, lacking: Sequence[Recorded]) -> None:
        again = [row for row in lacking if row.missing_since and not row.gone_since and row.key not in self._lacking_in]
        for row in lacking:
            self._lacking_in.setdefault(row.key, set()).add(named.organisation)
        api = Api(named.name)
        failures = 0
        for row in islice((row for row in again if row.key not in self._seen), REQUESTS_MAX):
            try:
                found = _requested(
                    api, Repository(row.id, row.path, row.url, visibility=row.visibility or "", api=row.api)
                )
            except GossipError as err:  # it stays missing, and the next listing asks again
                # A few repositories that the host always refuses must not keep the others from being looked up.
                failures += api.access.anonymous or not err.permanent
                if failures == _CONFIRMATIONS_MAX:
                    return
                continue
            if found is None:
                self._not_found.add(row.key)
            elif found.id == row.id:
                self._seen[row.key] = found

    @property
    def seen(self) -> Mapping[Key, Repository]:
        """The repositories that exist, including those that were transferred to an organisation that is not listed."""
        return self._seen

    def is_settled(self, records: Records) -> bool:
        """Whether no repository waits for the next listing, once `applied` is recorded."""
        return all(records[key].gone_since or not records[key].missing_since for key in self._lacking_in)

    def applied(self, records: Records) -> dict[Key, Recorded]:
        """Return all rows as they are after these observations."""
        rows = dict(records)
        for key in self._lacking_in.keys() - self._seen.keys():
            gone = rows[key].gone_since or (self._now if key in self._not_found else None)
            rows[key] = rows[key]._replace(missing_since=rows[key].missing_since or self._now, gone_since=gone)
        for key, one in self._seen.items():
            rows[key] = self._row(key, one, rows.get(key))
        return rows

    def _row(self, key: Key, one: Repository, last: Recorded | None) -> Recorded:
        created = (
            datetime.fromtimestamp(int(one.created), UTC) if one.created and 0 < one.created < _LAST_TIME else None
        )
        # A server that was set up again gives its ids to other repositories.
        if last is None or (last.url != one.url and created and last.created_at not in (None, created)):
            last = Recorded(*key, "", one.url, one.path, self._now)
        listed_in = {*last.listed_in}.difference(self._lacking_in.get(key, ())).union(self._listed_in.get(key, ()))
        return last._replace(
            identity=normal_url(one.url),
            url=one.url,
            path=one.path,
            api=one.api,
            fork=one.fork,
            parent_id=one.parent_id or (last.parent_id if one.fork else None),
            visibility=one.visibility or None,
            archived=one.archived,
            created_at=created or last.created_at,
            missing_since=None,
            gone_since=None,
            listed_in=sorted(listed_in),
            former_urls=[url for url in (*last.former_urls, last.url) if url != one.url],
        )


def recorded_fields(repositories: Iterable[Repository]) -> list[Repository]:
    """Return repositories in a fixed order, and without the fields that a push changes."""
    return sorted(map(Repository.without_activity, repositories))
