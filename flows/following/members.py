"""Turns the listings of followed organisations into targets."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from gossip.connectors.content.target import LOGIN_OF
from gossip.connectors.git.remote.urls import Remote, parse_remote
from gossip.connectors.hosts.names import Name
from gossip.flows.targets.copies import has_copy
from gossip.flows.targets.labels import Listed
from gossip.flows.targets.mirrors import is_waiting
from gossip.flows.targets.naming import distinct, targets_of
from gossip.flows.targets.organisations import expanded, members_of, with_member_options
from gossip.schemas.credentials import without_credentials
from gossip.schemas.errors import MisuseError
from gossip.schemas.repositories import Listing
from gossip.schemas.summary import Loss
from gossip.schemas.units import Target


class Organisation(NamedTuple):
    """An `org://` name, with the settings that its members inherit."""

    name: Name
    entry: Listed
    interval: float
    """The seconds between two listings and between two polls; 0 if it is scanned once."""
    git_options: Mapping[str, str] = {}


class Members(NamedTuple):
    """The targets of a run that has organisations."""

    targets: tuple[Target, ...]
    """The targets that the user has named, and then the members that are not among them."""
    remotes: dict[int, Remote]
    """The remotes of these members by index, with their logins."""
    listed: tuple[Listed, ...]
    origins: dict[str, tuple[str, str]]
    """By a member's name: that of its organisation, and the id of the repository whose code it is, if any."""
    losses: list[Loss]
    """The members whose URLs cannot be used."""


def members_beside(
    named: Sequence[Target], organisations: Sequence[Organisation], listings: Mapping[str, Listing]
) -> Members:
    """Add the members of the organisations that have a listing. A repository has the options of its first entry."""
    entries = _entries(named, [one for one in organisations if one.name.shown in listings], listings)
    taken = [target.location for target in named]
    new = set(distinct([*taken, *(entry.name for _, entry in entries)])).difference(taken)
    targets, remotes, origins, losses = list(named), {}, {}, []
    for organisation, entry in entries:
        if entry.name not in new:
            continue
        new.remove(entry.name)
        try:
            targets.append(target := _target(organisation, entry, len(targets)))
        except MisuseError as err:
            losses.append(Loss("unreadable", without_credentials(entry.name), str(err)))
            continue
        origins[target.name] = organisation.name.shown, entry.repository.id if entry.repository else ""
        if is_waiting(target):
            remotes[target.index] = parse_remote(entry.name)
    listed = tuple(entry for _, entry in entries)
    return Members(with_member_options(targets, listed), remotes, listed, origins, losses)


def _entries(
    named: Sequence[Target], organisations: Sequence[Organisation], listings: Mapping[str, Listing]
) -> list[tuple[Organisation, Listed]]:
    owners = {
        key: one
        for one in reversed(organisations)
        for entry in members_of(one.name, listings[one.name.shown], one.entry)
        for key in (entry.name, entry.listed_in)
    }
    names = [*(one.location for one in named if is_waiting(one)), *(one.entry.name for one in organisations)]
    members = expanded(names, [one.entry for one in organisations], listings.values()).listed
    # A member that combines the parts of several entries has a name that none of them gives.
    return [(owners.get(entry.name) or owners[entry.listed_in], entry) for entry in members]


def _target(organisation: Organisation, entry: Listed, index: int) -> Target:
    (target,) = targets_of([entry.name], "history", {})
    # The branches of a wiki or a snippet have nothing to do with those of the code.
    options = dict(target.options) | (dict(organisation.git_options) if entry.repository else {})
    options |= {"interval": repr(organisation.interval)} if organisation.interval else {}
    options |= {LOGIN_OF: organisation.name.path} if organisation.name.login and has_copy(target) else {}
    return replace(target, index=index, options=tuple(sorted(options.items())))
