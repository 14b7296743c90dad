"""Follows repositories by their ids at the host.

Each part of a repository, such as its code or its wiki, is given a target once, in the table `repositories`. The
changes of targets are derived from that table and the listing, so the next run completes what a killed one has begun.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from typing import NamedTuple

from gossip.connectors.git.remote.urls import normal_url
from gossip.flows.run.identities import id_of_identity
from gossip.schemas.repository_table import Key, Part, Recorded, Records
from gossip.schemas.target_changes import GONE, MIRROR, RENAMED, RETURNED, Catalog, TargetChange


class Member(NamedTuple):
    """A part of a repository under its current name."""

    key: Key
    part: str
    name: str
    identity: str
    aliases: list[str]
    chosen: bool = True
    """False if it is not scanned. It is then followed only if it has a target, or has taken the name of one."""


def with_targets(records: Records, members: Iterable[Member], catalog: Catalog) -> Records:
    """Give each new member the target that its name stands for, or a new one if another repository has that."""
    rows, owners = dict(records), _owners(records, catalog)
    unknown = (one for one in members if one.part not in records[one.key].parts)
    new = (one for one in unknown if one.chosen or owners[catalog.target_id(one.aliases)])
    for one in sorted(new, key=lambda one: catalog.is_former_name(one.aliases)):
        target_id = catalog.target_id(one.aliases)
        part, row = Part(target_id, catalog.mirrors.get(target_id, one.identity)), rows[one.key]
        if not _was_handed_over(one, row, owners[target_id], catalog):
            identity = one.identity
            while any(owner.host == row.host for owner in owners[_current_id(part, catalog)]):
                identity += f"#{row.id}"
                part = Part(id_of_identity(identity), identity)
        rows[one.key] = row._replace(parts={**row.parts, one.part: part})
        owners[part.target_id].append(row)
    return rows


def _current_id(part: Part, catalog: Catalog) -> str:
    return catalog.merged.get(part.target_id, part.target_id)


def _had_url(row: Recorded, url: str) -> bool:
    return normal_url(url).lower() in (normal_url(one).lower() for one in (row.url, *row.former_urls))


def _owners(records: Records, catalog: Catalog) -> defaultdict[str, list[Recorded]]:
    owners = defaultdict(list)
    for row in records.values():
        for part in row.parts.values():
            owners[_current_id(part, catalog)].append(row)
    return owners


def _was_handed_over(one: Member, row: Recorded, owners: Iterable[Recorded], catalog: Catalog) -> bool:
    """Whether a user has renamed a target to this member, whose name the target's own repository never had."""
    by_user = catalog.renamed_by_user(catalog.target_id(one.aliases)) and not catalog.is_former_name(one.aliases)
    return by_user and not any(_had_url(owner, row.url) for owner in owners)


def renames(
    records: Records, members: Iterable[Member], first_scans: Callable[[], Mapping[str, datetime]], catalog: Catalog
) -> Iterator[TargetChange]:
    """Yield the changes after which the name of each member stands for its target. `first_scans` are by target id."""
    owners = _owners(records, catalog)
    users = Counter(url for row in records.values() for url in (row.url, *row.former_urls))
    for one in members:
        row = records[one.key]
        if (part := row.parts.get(one.part)) is None:
            continue
        target_id, other = _current_id(part, catalog), catalog.target_id(one.aliases)
        if other == target_id and not _shows_former_name(one, row, owners[target_id], catalog):
            continue
        mirror = MIRROR + catalog.mirrors.get(target_id, part.identity)
        renamed = TargetChange(RENAMED, target_id, one.name, aliases=[*one.aliases, mirror])
        # What was scanned under the new name before this repository was listed under its old one is another repository.
        free = not owners[other] and other not in catalog.renamed and users[row.url] == 1
        if free and (scanned := first_scans().get(other)) and scanned > row.first_listed:
            yield from catalog.merging(renamed, [other])
        else:
            yield renamed


def _shows_former_name(one: Member, row: Recorded, owners: Sequence[Recorded], catalog: Catalog) -> bool:
    """Whether a name that stands for the right target is not its current one: after a rename back, or one of case."""
    target_id = catalog.target_id(one.aliases)
    if not row.former_urls or sum(not owner.missing_since for owner in owners) > 1:
        return False
    if (last := catalog.renamed.get(target_id)) is None:
        return True
    return last.target != one.name and (not catalog.renamed_by_user(target_id) or _had_url(row, last.target))


def departures(records: Records, catalog: Catalog) -> Iterator[TargetChange]:
    """Yield the changes for the targets whose repositories are gone, or are there again."""
    for target_id, owners in _owners(records, catalog).items():
        row = owners[-1]
        migrated = catalog.renamed_by_user(target_id) and not _had_url(row, catalog.renamed[target_id].target)
        gone = all(owner.gone_since for owner in owners) and not migrated
        if gone != (target_id in catalog.gone):
            listed_in = " ".join(f"{row.host}/{one}" for one in row.listed_in)
            yield TargetChange(GONE if gone else RETURNED, target_id, row.url, listed_in=listed_in)
