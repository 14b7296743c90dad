"""Expands `org://` names into ordinary targets, so that their ids equal those of a scan by URL."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple
from urllib.parse import quote

from gossip.connectors.git.remote.urls import SERVER, is_remote
from gossip.connectors.hosts.listing import NOT_FOUND, checked_name, listing_of
from gossip.connectors.hosts.names import Name
from gossip.flows.targets.forks import family_options
from gossip.flows.targets.labels import Listed
from gossip.flows.targets.naming import by_target_name, is_organisation
from gossip.flows.targets.repository_parts import combined, other_members, pull_options
from gossip.schemas.errors import MisuseError
from gossip.schemas.repositories import TOPICS, Listing, Repository
from gossip.schemas.summary import ANONYMOUS, Loss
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
        """The failures of the listings, and the listed repositories that cannot be fetched."""
        return list(dict.fromkeys(loss for listing in self.listings for loss in losses_of(listing)))


def listings_of(
    names: Iterable[str], parents: Callable[[str], Mapping[str, str]] = lambda _host: {}
) -> tuple[Listing, ...]:
    """List each organisation among `names`, after all have been checked. Raises MisuseError.

    `parents` gives the known parents of the forks at a host.
    """
    checked = {name.shown: name for name in map(checked_name, filter(is_organisation, names))}
    return tuple(listing_of(name, parents(name.host + name.root)) for name in checked.values())


def expanded(names: Sequence[str], listed: Sequence[Listed], listings: Iterable[Listing]) -> Expansion:
    """Replace the organisations among `names` by their members, which inherit their labels. Sends no request."""
    by_name, entries = {one.name: one for one in listings}, {one.name: one for one in reversed(listed)}
    members: list[Listed] = []
    families = family_options(*by_name.values())
    for text in dict.fromkeys(filter(is_organisation, names)):
        name = checked_name(text)
        for one in members_of(name, by_name[name.shown], entries.get(text, Listed(text, {}, ""))):
            server = {SERVER: name.kind + name.root} if is_remote(one.name) else {}
            family = families[one.repository.url] if one.repository else {}
            members.append(one._replace(options={**one.options, **server, **family}))
    members = combined(members, names)
    return Expansion(
        (*(name for name in names if not is_organisation(name)), *(one.name for one in members)),
        (*(one for one in listed if not is_organisation(one.name)), *members),
        tuple(by_name.values()),
    )


def checked_expansion(names: Sequence[str], listed: Sequence[Listed], listings: Iterable[Listing]) -> Expansion:
    """Expand the names of a bounded run, which must not pass because it has seen nothing.

    An organisation without repositories is a loss. Raises MisuseError if the names select nothing at all.
    """
    expansion = expanded(names, listed, map(_lost_if_empty, listings))
    losses, filtering = expansion.losses, [one for one in expansion.listings if one.filtered]
    if expansion.names or any(one.repositories for one in expansion.listings):
        return expansion
    if losses and all(loss.kind == NOT_FOUND for loss in losses):
        raise MisuseError(f"{losses[0].where}: {losses[0].detail}")
    # A daily job with `pushed=1d` has made no mistake on a day without pushes.
    if not (losses or any("pushed" in checked_name(name).filters.given for name in names)):
        unseen = f"; {ANONYMOUS}" if filtering[0].anonymous else ""
        count = len(filtering[0].filtered)
        raise MisuseError(f"{filtering[0].name}: the filters leave none of its repositories ({count:,} listed){unseen}")
    return expansion


def _lost_if_empty(listing: Listing) -> Listing:
    if listing.repositories or listing.filtered or listing.attached or listing.losses:
        return listing
    advice = ANONYMOUS if listing.anonymous else "check what the login may read"
    return listing._replace(losses=(Loss(NOT_FOUND, listing.name, f"the server lists no repository; {advice}"),))


def members_of(name: Name, listing: Listing, entry: Listed) -> Iterator[Listed]:
    """Yield the targets of one organisation, with the labels of its `entry`."""
    listed_in = entry.listed_in or f"org://{name.host}/{name.path}"
    for one in listing.repositories:
        labels = {**_labels(one), **entry.labels}
        if not name.parts.isdisjoint(("code", "pull-refs")) and not one.unreadable:
            options = pull_options(name)
            yield Listed(
                _git_name(name, one.url), labels, listed_in, repository=one, member_of=one.url, options=options
            )
    yield from other_members(name, listing, entry._replace(listed_in=listed_in), _labels, _git_name)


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
    return {"visibility": repository.visibility, TOPICS: topics}
