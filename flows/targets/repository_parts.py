"""The targets and options for the parts of an organisation's repositories other than their code."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from gossip.connectors.content.target import EXPIRING_PARTS, Address, content_name, instance_of
from gossip.connectors.git.refs.selection import OPTION_ATTACHED, OPTION_ONLY_PULLS, OPTION_PULLS
from gossip.connectors.git.remote.links import OPTION_WEB
from gossip.connectors.git.remote.urls import is_remote, normal_url
from gossip.connectors.hosts.api import host_of
from gossip.connectors.hosts.names import Name, parse_name
from gossip.flows.targets.labels import Listed
from gossip.flows.targets.naming import is_organisation
from gossip.schemas.repositories import Listing, Repository


def pull_options(name: Name) -> dict[str, str]:
    """Return the options that add the refs of pull requests to a Git target."""
    if "pull-refs" not in name.parts or not (patterns := host_of(name.kind).pull_refs):
        return {}
    return {OPTION_PULLS: " ".join(patterns)} | ({} if "code" in name.parts else {OPTION_ONLY_PULLS: "yes"})


def name_with_pull_refs(name: Name, repository: Repository) -> str:
    """Return a name for the Git target of one repository that, unlike its URL, includes the refs of pull requests."""
    return content_name(replace(name, parts=name.parts & {"code", "pull-refs"}), Address.of(name, repository))


def other_members(
    name: Name,
    listing: Listing,
    entry: Listed,
    labels_of: Callable[[Repository], Mapping[str, str]],
    git_name: Callable[[Name, str], str],
) -> Iterator[Listed]:
    """Yield the wikis and snippets of a listing, and one target for the other content of each repository."""
    shared = Listed("", entry.labels, entry.listed_in)
    entries = {
        one.id: shared._replace(labels={**labels_of(one), **entry.labels}, member_of=one.url)
        for one in listing.repositories
    }
    for attached in listing.attached:
        options = {OPTION_ATTACHED: attached.kind, OPTION_WEB: attached.web}
        yield entries.get(attached.repository_id, shared)._replace(name=git_name(name, attached.url), options=options)
    offered = replace(name, parts=name.parts.intersection(host_of(name.kind).content))
    # A repository that cannot be fetched may still have issues.
    for one in listing.repositories if offered.parts else ():
        address = Address.of(name, one)
        yield entries[one.id]._replace(name=content_name(offered, address), options=address._asdict())


def combined(members: Sequence[Listed], names: Iterable[str]) -> list[Listed]:
    """Give a repository that comes several times all parts that were chosen for it, since it is scanned only once.

    `names` are the targets as they were typed. A repository among them is scanned with its code.
    """
    keys = [_content_key(one) if is_organisation(one.name) else normal_url(one.name) for one in members]
    groups: defaultdict[object, list[Listed]] = defaultdict(list)
    for key, one in zip(keys, members, strict=True):
        groups[key].append(one)
    for text in filter(is_remote, names):
        groups[normal_url(text)].append(Listed(text, {}, ""))
    return [_with_all(one, groups[key]) if groups[key][1:] else one for key, one in zip(keys, members, strict=True)]


def _with_all(member: Listed, same: list[Listed]) -> Listed:
    if is_organisation(member.name):
        names = [parse_name(one.name) for one in same]
        parts = frozenset(part for one in names for part in one.parts)
        since = max(one.since if one.parts & EXPIRING_PARTS else 0.0 for one in names)
        return member._replace(name=content_name(replace(names[0], parts=parts, since=since), _address(same[0])))
    pulls = {key: value for one in same for key, value in one.options.items() if key == OPTION_PULLS}
    options = {**member.options, **pulls}
    if not all(OPTION_ONLY_PULLS in one.options for one in same):
        options.pop(OPTION_ONLY_PULLS, None)
    return member._replace(options=options)


def _address(member: Listed) -> Address:
    return Address(*(member.options[field] for field in Address._fields))


def _content_key(member: Listed) -> bytes:
    return instance_of(parse_name(member.name), _address(member))
