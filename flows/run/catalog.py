"""Applies the lake's renames, labels and retirements to the targets of a run, and records the labels of its lists."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.git.identity import KNOWN_AS, known_as
from gossip.connectors.git.remote.urls import parse_remote
from gossip.connectors.lake.sql.coverage import provisional_id
from gossip.connectors.state.catalog import catalog_version, copied_catalog, copy_catalog
from gossip.flows.process.child import run_in_child
from gossip.flows.run.identities import id_of_identity
from gossip.flows.targets.ids import aliases_of
from gossip.flows.targets.mirrors import is_waiting
from gossip.flows.targets.naming import by_target_name
from gossip.schemas.rows import encodable
from gossip.schemas.target_changes import LABELLED, Catalog, TargetChange
from gossip.schemas.units import HOST_CONTENT

if TYPE_CHECKING:
    from gossip.connectors.state.folder import State
    from gossip.flows.targets.labels import Listed
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.units import Target

_HOST_LABELS = frozenset({"visibility", "topics"})
"""The labels that every member of an organisation has from its host."""


class Catalogued(NamedTuple):
    """The targets of a run, with what the lake says about them by their names."""

    config: ScanConfig
    """The settings, in which a renamed target has its earlier id. `ids.item_named` returns that id."""
    labels: dict[str, dict[str, str]]
    retired: frozenset[str]
    warnings: list[str]
    catalog: Catalog
    gone: frozenset[str] = frozenset()
    """The URLs of the repositories that are gone from the organisations of a scan."""


def catalogued(config: ScanConfig, state: State, listed: Iterable[Listed] = (), *, forks: bool = True) -> Catalogued:
    """Record the `listed` labels that have changed, and look up the targets. Call it after `with_identities`.

    A local lake is opened only if its catalog or a label has changed. That happens in a child if this process `forks`
    later. Raises ClusterError, and without `forks` the errors of the lake.
    """
    version, listed = catalog_version(state), list(listed)
    catalog = None if version is None else copied_catalog(state, config.tenant, version)
    if catalog is not None and _is_unused(catalog, listed):
        return Catalogued(config, {}, frozenset(), [], catalog)
    # Other kinds of targets may need a client with threads to tell their ids.
    if catalog is not None and all(target.kind in {"git", "files", HOST_CONTENT} for target in config.targets):
        aliases = _aliases(config, listed)
        if not _new_labels(_entries(config, listed), aliases, catalog):
            return _looked_up(config, aliases, catalog)
    work = partial(_from_lake, config, state, listed)
    return run_in_child(work) if forks else work()


def _is_unused(catalog: Catalog, listed: Sequence[Listed]) -> bool:
    return not (catalog.changes or any(one.labels for one in listed))


def _aliases(config: ScanConfig, listed: Sequence[Listed]) -> dict[str, list[str]]:
    absent = {one.name: [provisional_id(encodable(one.name))] for one in listed if one.absent}
    return absent | {target.name: aliases_of(target) for target in config.targets}


def _entries(config: ScanConfig, listed: Sequence[Listed]) -> dict[str, Listed]:
    return {one.name: one for one in reversed(listed) if one.absent} | by_target_name(config.targets, listed)


def _from_lake(config: ScanConfig, state: State, listed: Sequence[Listed]) -> Catalogued:
    from gossip.connectors.lake.target_changes import record_changes

    catalog = copy_catalog(state, config.tenant)
    if _is_unused(catalog, listed):
        return Catalogued(config, {}, frozenset(), [], catalog)
    aliases = _aliases(config, listed)
    decide = partial(_new_labels, _entries(config, listed), aliases)
    if decide(catalog):
        record_changes(state.lake, decide, tenant=config.tenant)
        catalog = copy_catalog(state, config.tenant)
    return _looked_up(config, aliases, catalog)


def _new_labels(listed: Mapping[str, Listed], aliases: Mapping[str, list[str]], catalog: Catalog) -> list[TargetChange]:
    """Return the changes of labels. An entry without labels removes only those that its own list has given."""
    wanted: dict[str, TargetChange] = {}
    for name, one in sorted(listed.items(), key=lambda item: not item[1].labels):
        target_id = catalog.target_id(aliases[name])
        last = catalog.labelled.get(target_id)
        labels, listed_in = one.labels, one.listed_in
        same_list = last and last.listed_in == encodable(listed_in)
        if last and not same_list and labels.keys() == _HOST_LABELS:  # the user has given none
            labels, listed_in = {**catalog.labels(target_id), **labels}, last.listed_in or ""
        if labels or same_list:
            texts = sorted(f"{label}={value}" for label, value in labels.items() if value)
            wanted.setdefault(target_id, TargetChange(LABELLED, target_id, name, texts, listed_in))
    stored = {target_id: one.labels for target_id, one in catalog.labelled.items()}
    return [one for one in wanted.values() if one.labels != stored.get(one.target_id, [])]


def _looked_up(config: ScanConfig, aliases: Mapping[str, list[str]], catalog: Catalog) -> Catalogued:
    ids = {name: catalog.target_id(its) for name, its in aliases.items()}
    mirrored = _with_kept_mirrors(config.targets, aliases, catalog) if catalog.mirrors else {}
    targets = (
        mirrored.get(one.name)
        or (one.continuing(aliases[one.name][0], ids[one.name]) if ids[one.name] in catalog.renamed else one)
        for one in config.targets
    )
    warnings = [
        f"{name} was renamed to {catalog.renamed[target_id].target}, and both names stand for one target"
        for name, target_id in ids.items()
        if catalog.is_former_name(aliases[name])
    ]
    return Catalogued(
        replace(config, targets=tuple(targets)),
        {name: labels for name, target_id in ids.items() if (labels := catalog.labels(target_id))},
        frozenset(name for name, target_id in ids.items() if target_id in catalog.retired),
        warnings,
        catalog,
    )


def _with_kept_mirrors(
    targets: Iterable[Target], aliases: Mapping[str, list[str]], catalog: Catalog
) -> dict[str, Target]:
    """Return, by name, the remote targets whose mirror is not that of their URL.

    A mirror is not moved after a rename, because forks may refer to it, and every machine would have to do so.
    """
    found, used, reserved = {}, set[str](), set(catalog.mirrors.values())
    for one in sorted(filter(is_waiting, targets), key=lambda one: catalog.is_former_name(aliases[one.name])):
        remote, target_id = parse_remote(one.location), catalog.target_id(aliases[one.name])
        own = remote.of(one).identity
        identity = catalog.mirrors.get(target_id, own)
        if identity in (used if target_id in catalog.mirrors else reserved):
            identity = f"{own}#{target_id[:8]}"  # a mirror has one URL at a time
        used.add(identity)
        if identity != own:
            plain = replace(one, options=tuple(pair for pair in one.options if pair[0] != KNOWN_AS))
            found[one.name] = known_as(plain, remote.identity, identity).continuing(id_of_identity(identity), target_id)
    return found
