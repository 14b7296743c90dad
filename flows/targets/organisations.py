"""Expands `org://` names into ordinary targets, so that their ids equal those of a scan by URL."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple
from urllib.parse import quote

from gossip.connectors.git.remote.urls import is_remote
from gossip.connectors.hosts.listing import checked_name, listing_of
from gossip.connectors.hosts.names import Name
from gossip.flows.targets.labels import Listed
from gossip.flows.targets.naming import by_target_name, is_organisation
from gossip.schemas.repositories import Listing, Repository
from gossip.schemas.summary import Loss
from gossip.schemas.units import Target


class Expansion(NamedTuple):
    """The names of a run, after its organisations have been listed."""

    names: tuple[str, ...]
    """The names that are no organisations, and then the members of the others. They may hold logins."""
    listed: tuple[Listed, ...]
    """The entries of lists, and one for each member."""
    listings: tuple[Listing, ...]

    @property
    def losses(self) -> list[Loss]:
        """What could not be listed, and the listed repositories that cannot be fetched."""
        return list(dict.fromkeys(loss for listing in self.listings for loss in losses_of(listing)))


def listings_of(names: Iterable[str]) -> tuple[Listing, ...]:
    """List each organisation among `names`, after all have been checked. Raises MisuseError."""
    checked = {name.shown: name for name in map(checked_name, filter(is_organisation, names))}
    return tuple(map(listing_of, checked.values()))


def expanded(names: Sequence[str], listed: Sequence[Listed], listings: Iterable[Listing]) -> Expansion:
    """Replace the organisations among `names` by their members, which inherit their labels. Sends no request."""
    by_name, entries = {one.name: one for one in listings}, {one.name: one for one in reversed(listed)}
    members: list[Listed] = []
    for text in dict.fromkeys(filter(is_organisation, names)):
        name = checked_name(text)
        members += members_of(name, by_name[name.shown], entries.get(text, Listed(text, {}, "")))
    return Expansion(
        (*(name for name in names if not is_organisation(name)), *(one.name for one in members)),
        (*(one for one in listed if not is_organisation(one.name)), *members),
        tuple(by_name.values()),
    )


def members_of(name: Name, listing: Listing, entry: Listed) -> Iterator[Listed]:
    """Yield the targets of one organisation, with the labels of its `entry`."""
    listed_in = f"org://{name.host}/{name.path}"
    for one in listing.repositories:
        labels = {**_labels(one), **entry.labels}
        if not name.parts.isdisjoint(("code", "pull-refs")) and not one.unreadable:
            yield Listed(_git_name(name, one.url), labels, listed_in, repository=one)


def losses_of(listing: Listing) -> list[Loss]:
    """Return what a listing lacks, and its repositories that cannot be fetched."""
    unreadable = (Loss("unreadable", one.url, one.unreadable) for one in listing.repositories if one.unreadable)
    return [*listing.losses, *unreadable]


def with_member_options(targets: Sequence[Target], listed: Iterable[Listed]) -> tuple[Target, ...]:
    """Add the options of their entries to the members among `targets`."""
    entries = by_target_name(targets, (one for one in listed if one.options))
    return tuple(
        replace(one, options=tuple(sorted({**entries[one.name].options, **dict(one.options)}.items())))
        if one.name in entries
        else one
        for one in targets
    )


def _git_name(name: Name, url: str) -> str:
    """Return the name of a Git target, with the login of its organisation."""
    prefix = "" if is_remote(url) else "git+"
    login = "" if name.login is None else ":".join(quote(part, safe="") for part in name.login) + "@"
    return prefix + url.replace("://", f"://{login}", 1)


def _labels(repository: Repository) -> dict[str, str]:
    topics = ",".join(sorted(filter(str.isprintable, repository.topics)))
    return {"visibility": repository.visibility, "topics": topics}
