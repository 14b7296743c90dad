"""Gives a repository the identity that it has in a state, however its URL is spelled.

An identity is the `host/path` of a URL, and ids are hashes of it. The first spelling that a lake sees becomes the
identity of all others, so no id that was ever reported changes. The state's folder records each choice. Machines that
share a lake agree on one record in it, because they must all put a target into the same shard.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from gossip.connectors.git.identity import known_as
from gossip.connectors.git.remote.hosts import origin_remote, repository_key
from gossip.connectors.git.remote.lost import LostSource
from gossip.connectors.git.remote.urls import SERVER, normal_url
from gossip.connectors.git.repository import origin_of
from gossip.connectors.state.folder import folders_of, identities_of, note_identities, note_servers
from gossip.engine.findings import item_of
from gossip.flows.process.child import run_in_child
from gossip.flows.process.errors import keeping_misuse
from gossip.flows.targets.mirrors import is_waiting
from gossip.schemas.errors import MisuseError, PermanentError
from gossip.schemas.finding import LINK
from gossip.schemas.tables import LEDGER, OCCURRENCES

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location
    from gossip.connectors.state.folder import State
    from gossip.schemas.config import ScanConfig

FORMAT = 1
_SHARED_FOLDER, _FILE = "_share/_all", "identities.json"
"""No share can have a name that begins with an underscore."""


class Known(NamedTuple):
    """The record of one spelling: its `repository_key`, and the identity that it stands for."""

    key: str
    identity: str


def with_identities(config: ScanConfig, state: State, *, shared: bool = False, forks: bool = True) -> ScanConfig:
    """Return the settings with each repository under its identity in a state. Call it before anything is fetched.

    The lake is read only if a spelling is new to the state, and then in a child if this process `forks` later. Raises
    MisuseError and ClusterError, and without `forks` the errors of the lake.
    """
    urls = {t: t.location if is_waiting(t) else origin_of(t.location) for t in config.targets if t.kind == "git"}
    spellings = {target: normal_url(url) for target, url in urls.items() if url}
    note_servers(state.folder, {one.split("/")[0]: its for t, one in spellings.items() if (its := t.option(SERVER))})
    stored = identities_of(state.folder)
    own = _parsed(stored, state.folder)
    known = own if stored.get("shared") or not shared else {}
    new = {one: key for t, one in spellings.items() if one not in known and (key := repository_key(urls[t]))}
    if new:
        decide = partial(_agreed if shared else _extended, state, own, new)
        with keeping_misuse():
            known = run_in_child(decide) if forks and (shared or _may_exist(state.lake)) else decide()
        note_identities(state.folder, {"format": FORMAT, "shared": shared, "spellings": known})
    kept = {t: known_as(t, one, known[one].identity) for t, one in spellings.items() if one in known}
    return replace(config, targets=tuple(kept.get(target, target) for target in config.targets))


def recorded_identities(folder: str) -> dict[str, str]:
    """Return the identities that a state's folder has recorded, by spelling. Raises GossipError."""
    return {spelling: one.identity for spelling, one in _parsed(identities_of(folder), folder).items()}


class UrlIdentities:
    """The identities of URLs in a state's folder, also of those that are no targets of the run. Raises GossipError."""

    def __init__(self, folder: str) -> None:
        self._known = _parsed(identities_of(folder), folder)
        self._by_key = {one.key: one for one in self._known.values()}

    def of(self, url: str) -> tuple[str, list[str]]:
        """Return the identity of a URL, and the aliases that its target would have."""
        spelling, key = normal_url(url), repository_key(url)
        known = self._known.get(spelling) or self._by_key.get(key)
        identity = known.identity if known else spelling
        return identity, [id_of_identity(identity), *filter(None, [key])]


def _parsed(record: dict[str, Any], where: str) -> dict[str, Known]:
    try:
        if record and record["format"] > FORMAT:
            raise MisuseError(f"{where}: {_FILE} has a newer format than this Gossip knows; update Gossip")
        return {spelling: Known(*map(str, pair)) for spelling, pair in record.get("spellings", {}).items()}
    except (AttributeError, KeyError, TypeError) as err:
        raise PermanentError(f"{where}: {_FILE} is damaged") from err


def _agreed(state: State, own: dict[str, Known], new: dict[str, str]) -> dict[str, Known]:
    """Add spellings to the record in the lake, and return that record."""
    from gossip.connectors.share.manifest import store_of
    from gossip.connectors.share.records import decoded
    from gossip.connectors.share.store import OvertakenError

    store = store_of(state.lake, _SHARED_FOLDER)
    while True:
        data, tag = store.get(_FILE) or (b"{}", None)
        with decoded(store, _FILE, data) as fields:
            theirs = _parsed(fields, store.shown)
        if new.keys() <= theirs.keys():
            return theirs
        decided = {one.key for one in theirs.values()}
        known = _extended(state, {name: one for name, one in own.items() if one.key not in decided} | theirs, new)
        with suppress(OvertakenError):
            store.put(_FILE, json.dumps({"format": FORMAT, "spellings": known}).encode(), tag)
            return known


def _extended(state: State, known: dict[str, Known], new: dict[str, str]) -> dict[str, Known]:
    """Return `known` with the `new` spellings, which are given with their keys."""
    names = _names_in(state.lake) if _may_exist(state.lake) else {}
    order = {target_id: at for at, target_id in enumerate(names)}
    # An earlier version may have scanned two spellings. Each stays a target, because each may have decisions.
    own = {spelling: Known(key, spelling) for spelling, key in new.items() if id_of_identity(spelling) in names}
    keys = (Known(key, key) for key in new.values() if id_of_identity(key) in names)
    candidates = [*known.values(), *own.values(), *keys]
    explained = {id_of_identity(one.identity) for one in candidates}
    candidates += _earlier(state, {target_id: its for target_id, its in names.items() if target_id not in explained})
    first: dict[str, str] = {}
    for one in sorted(candidates, key=lambda one: order.get(id_of_identity(one.identity), len(order))):
        first.setdefault(one.key, one.identity)
    return {spelling: Known(key, first.setdefault(key, spelling)) for spelling, key in new.items()} | own | known


def _may_exist(lake: Location) -> bool:
    return lake.local is None or os.path.exists(lake.local)


def _names_in(lake: Location) -> dict[str, set[str]]:
    """Return the names of the lake's targets by id. Targets with findings come first."""
    from gossip.connectors.lake.storage import LakeMissingError

    names: dict[str, set[str]] = {}
    for table in (OCCURRENCES, LEDGER):
        with suppress(LakeMissingError):
            for target_id, name in sorted(set(lake.table(table).rows(("target_id", "target"), None, {}))):
                names.setdefault(target_id, set()).add(name)
    return names


def _earlier(state: State, names: dict[str, set[str]]) -> Iterator[Known]:
    """Recover the identities of targets, of which the lake has only hashes, from their names, clones and links."""
    folders, left = folders_of(state.folder), []
    for target_id, its in names.items():
        urls = (name if origin_remote(name) else origin_of(path) for name in its for path in folders.get(name, (name,)))
        if found := _matching(target_id, urls):
            yield found
        else:
            left.append(target_id)
    rows = state.lake.table(OCCURRENCES).rows(("target_id", "facts"), None, {"target_id": left}) if left else ()
    links = {target_id: fact for target_id, facts in rows for fact in facts or () if fact.startswith(f"{LINK}=")}
    for target_id, fact in links.items():
        parts = fact.removeprefix(f"{LINK}=").partition("?")[0].split("/")
        if found := _matching(target_id, ("/".join(parts[: end + 1]) for end in range(len(parts)))):
            yield found


def _matching(target_id: str, urls: Iterable[str]) -> Known | None:
    fitting = (url for url in urls if url and id_of_identity(normal_url(url)) == target_id)
    return next((Known(repository_key(url), normal_url(url)) for url in fitting), None)


def id_of_identity(identity: str) -> str:
    """Return the id of the Git target that has an identity."""
    return item_of(LostSource.connector, identity.encode("utf-8", "surrogateescape")).hex()
