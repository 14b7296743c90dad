"""Records the listings of organisations in a state: their repositories, renames, deletions and failures."""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator, Sequence
from functools import cache, partial
from hashlib import sha256
from typing import TYPE_CHECKING

from gossip.connectors.hosts.names import parse_name
from gossip.connectors.lake.sql.coverage import listing_id
from gossip.connectors.state.catalog import table_version
from gossip.connectors.state.repositories import ListingsNote, read_note, write_note
from gossip.flows.process.child import run_in_child
from gossip.flows.run.health import ERROR_CHARS_MAX
from gossip.flows.run.identities import UrlIdentities
from gossip.flows.run.observations import Named, Observations, is_outdated, recorded_fields
from gossip.flows.run.renames import Member, departures, renames, with_targets
from gossip.flows.targets.ids import aliases_of
from gossip.flows.targets.naming import is_organisation
from gossip.schemas.health import Health
from gossip.schemas.repository_table import CODE, Recorded, Records
from gossip.schemas.tables import REPOSITORIES
from gossip.schemas.target_changes import GONE, GONE_NOTE, MERGED, RENAMED, RETURNED, Catalog, TargetChange

if TYPE_CHECKING:
    from gossip.connectors.state.folder import State
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.repositories import Listing
    from gossip.schemas.units import Target

SENTENCES_MAX = 20
_DIGESTS_MAX = 64


def known_parents(state_folder: str, host: str) -> dict[str, str]:
    """Return the id of each fork's parent, as far as a state knows them. The state need not exist."""
    return dict(read_note(state_folder).parents.get(host, {}))


def record_listings(
    config: ScanConfig, state: State, listings: Iterable[Listing], *, names: Iterable[str] = (), forks: bool = True
) -> list[str]:
    """Record listings and follow their renames. Returns sentences on what has changed.

    Call it once for each new listing, even an unchanged one, after `with_identities` and before `catalogued`. `names`
    are the typed names, with their logins. A local lake is opened only if something has changed, and then in a child
    if this process `forks` later. Raises ClusterError, and without `forks` the errors of the lake.
    """
    typed = {name.shown: name for name in map(parse_name, filter(is_organisation, names))}
    named = [Named(typed.get(one.name) or parse_name(one.name), one) for one in listings]
    content = [one for one in config.targets if one.option("repository_id")]
    digest = _digest(config.tenant, named, content)
    note, version = read_note(state.folder), table_version(state, REPOSITORIES)
    if not named or (version and version == note.version and digest in note.digests):
        return []
    work = partial(_record, config.tenant, state, named, content, digest)
    return run_in_child(work) if forks else work()


def _digest(tenant: str, listings: Iterable[Named], content: Iterable[Target]) -> str:
    digest = sha256(ascii((tenant, sorted(one.name for one in content))).encode())
    for _, one in listings:
        repositories = recorded_fields(one.repositories), recorded_fields(one.filtered)
        digest.update(ascii((one.name, repositories, sorted(one.attached), one.losses, one.anonymous)).encode())
    return digest.hexdigest()


def _record(tenant: str, state: State, listings: Sequence[Named], content: Sequence[Target], digest: str) -> list[str]:
    from gossip.connectors.lake.repositories import RepositoryTable, first_scans
    from gossip.connectors.lake.target_changes import read_catalog, record_changes

    note, table = read_note(state.folder), RepositoryTable(state.lake, tenant)
    if note.digests:  # they would be wrong if this run were killed after it has recorded a failure
        write_note(state.folder, note._replace(digests=()))
    current = [one for one in listings if not is_outdated(one, table.records)]
    observations, urls = Observations(current, table.records), UrlIdentities(state.folder)
    members = list({one.name: one for one in _members(current, observations, urls)}.values())
    members += _content_members(content, observations)

    def new_rows(records: Records) -> list[Recorded]:
        rows = with_targets(observations.applied(records), members, read_catalog(state.lake, tenant))
        return [row for key, row in rows.items() if row != records.get(key)]

    table.record(new_rows)
    version, records = table_version(state, REPOSITORIES), table.records
    scans = cache(partial(first_scans, state.lake, tenant))
    changes = record_changes(
        state.lake, lambda its: [*renames(records, members, scans, its), *departures(records, its)], tenant=tenant
    )
    unchanged = not _record_failures(tenant, state, current, urls) and version == note.version
    digests = list(note.digests[-_DIGESTS_MAX:] if unchanged else ())
    if len(current) == len(listings) and observations.is_settled(records):
        digests.append(digest)
    write_note(state.folder, ListingsNote(version, digests, _parents(records)))
    said = list(dict.fromkeys(_sentences(changes, members, records)))
    rest = len(said) - SENTENCES_MAX
    return [*said[:SENTENCES_MAX], f"and {rest:,} more changes; see `gossip targets`"] if rest > 1 else said


def _members(listings: Sequence[Named], observations: Observations, urls: UrlIdentities) -> Iterator[Member]:
    """Yield the parts of the repositories that were seen. Where two listings disagree on a URL, the last one counts."""
    with_code = (one for one in listings if not one.name.parts.isdisjoint((CODE, "pull-refs")))
    chosen = {(named.host, one.id) for named in with_code for one in named.listing.repositories}
    for key, one in observations.seen.items():
        yield Member(key, CODE, one.url, *urls.of(one.url), key in chosen)
    for named in listings:
        for attached in named.listing.attached:
            if owner := observations.seen.get(key := (named.host, attached.repository_id)):
                rest = attached.url.removeprefix(owner.url.removesuffix(".git")).rpartition("/")[2]
                yield Member(key, f"{attached.kind} {rest}", attached.url, *urls.of(attached.url))


def _content_members(targets: Iterable[Target], observations: Observations) -> Iterator[Member]:
    """Yield the targets for issues and the like. A rename changes only their names, and not their ids."""
    for target in targets:
        name = parse_name(target.name)
        if (key := (name.host + name.root, target.option("repository_id"))) in observations.seen:
            yield Member(key, target.kind, target.name, " ".join(key), aliases_of(target))


def _parents(records: Records) -> dict[str, dict[str, str]]:
    parents: dict[str, dict[str, str]] = {}
    for row in records.values():
        if row.parent_id:
            parents.setdefault(row.host, {})[row.id] = row.parent_id
    return parents


def _record_failures(tenant: str, state: State, listings: Sequence[Named], urls: UrlIdentities) -> bool:
    """Record the listings that fail or have recovered, and the unreadable repositories. Returns whether there are any.

    The failure of a repository ends with its next scan.
    """
    from gossip.connectors.lake.health import last_errors, record_health
    from gossip.connectors.lake.target_changes import read_catalog

    catalog, now = cache(partial(read_catalog, state.lake, tenant)), time.time()
    ids = {name: listing_id(name) for name in (one.listing.name.partition("?")[0] for one in listings)}
    errors = last_errors(state.lake, tenant, list(ids.values()))
    health = {name: errors[its].read(now) for name, its in ids.items() if its in errors}
    for _, listing in listings:
        for loss in listing.losses[:1]:
            name, place = listing.name.partition("?")[0], "" if loss.where == listing.name else f"{loss.where}: "
            health[name] = Health(ids[name]).failed(now, (place + loss.detail)[:ERROR_CHARS_MAX])
        for one in (one for one in listing.repositories if one.unreadable):
            target_id = catalog().target_id(urls.of(one.url)[1])
            health[one.url] = Health(target_id).failed(now, one.unreadable[:ERROR_CHARS_MAX])
    if health:
        record_health(state.lake, tenant, health)
    return bool(health)


def _sentences(changes: Iterable[TargetChange], members: Iterable[Member], records: Records) -> Iterator[str]:
    rows = {one.name: records[one.key] for one in members}
    for one in changes:
        if one.kind == RENAMED and (row := rows[one.target]).former_urls:
            left = "" if row.listed_in else "; it is outside the organisations that are scanned"
            yield f"{row.former_urls[-1]} is now {row.url}, and keeps its findings and decisions{left}"
        elif one.kind == RENAMED:
            yield f"{row.url} is not the repository that had this name before, and does not share its decisions"
        elif one.kind == MERGED:
            yield f"{one.target} was already scanned under this name; the two targets are merged"
        elif one.kind == GONE:
            yield f"{one.target} was deleted, or the login no longer sees it ({GONE_NOTE}); its findings stay open"
        elif one.kind == RETURNED:
            yield f"{one.target} is no longer gone"


def gone_from(listings: Iterable[Listing], catalog: Catalog) -> set[str]:
    """Return the URLs of the repositories that are gone from some organisations, and that nobody has retired."""
    named = (Named(parse_name(one.name), one) for one in listings)
    places = {f"{one.host}/{one.organisation}" for one in named}
    gone = (one for its, one in catalog.gone.items() if its not in catalog.retired and its not in catalog.merged)
    return {one.target for one in gone if not places.isdisjoint((one.listed_in or "").split())}


def retired_members(state_folder: str, listings: Iterable[Listing], catalog: Catalog) -> set[str]:
    """Return the URLs of the listed repositories whose targets are retired, even of those that cannot be fetched."""
    urls = UrlIdentities(state_folder)
    listed = (one.url for listing in listings if catalog.retired for one in listing.repositories)
    return {url for url in listed if catalog.target_id(urls.of(url)[1]) in catalog.retired}
