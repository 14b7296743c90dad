"""Applies the lake's renames, labels and retirements to the targets of a run, and records the labels of its lists."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.lake.sql.coverage import provisional_id
from gossip.connectors.state.catalog import catalog_version, copied_catalog, copy_catalog
from gossip.flows.process.child import run_in_child
from gossip.flows.targets.ids import aliases_of
from gossip.flows.targets.naming import by_target_name
from gossip.schemas.rows import encodable
from gossip.schemas.target_changes import LABELLED, Catalog, TargetChange

if TYPE_CHECKING:
    from gossip.connectors.state.folder import State
    from gossip.flows.targets.labels import Listed
    from gossip.schemas.config import ScanConfig


class Catalogued(NamedTuple):
    """The targets of a run, with what the lake says about them by their names."""

    config: ScanConfig
    """The settings, in which a renamed target has its earlier id. `ids.item_named` returns that id."""
    labels: dict[str, dict[str, str]]
    retired: frozenset[str]
    warnings: list[str]
    catalog: Catalog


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
    if catalog is not None and all(target.kind in {"git", "files"} for target in config.targets):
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
        if one.labels or (last and last.listed_in == encodable(one.listed_in)):
            texts = sorted(f"{label}={value}" for label, value in one.labels.items() if value)
            wanted.setdefault(target_id, TargetChange(LABELLED, target_id, name, texts, one.listed_in))
    stored = {target_id: one.labels for target_id, one in catalog.labelled.items()}
    return [one for one in wanted.values() if one.labels != stored.get(one.target_id, [])]


def _looked_up(config: ScanConfig, aliases: Mapping[str, list[str]], catalog: Catalog) -> Catalogued:
    ids = {name: catalog.target_id(its) for name, its in aliases.items()}
    targets = (
        one.continuing(aliases[one.name][0], ids[one.name]) if ids[one.name] in catalog.renamed else one
        for one in config.targets
    )
    warnings = [
        f"{name} was renamed to {last.target}, and both names stand for one target"
        for name, target_id in ids.items()
        if (last := catalog.renamed.get(target_id)) and set(aliases[name]).isdisjoint(last.aliases or ())
    ]
    return Catalogued(
        replace(config, targets=tuple(targets)),
        {name: labels for name, target_id in ids.items() if (labels := catalog.labels(target_id))},
        frozenset(name for name, target_id in ids.items() if target_id in catalog.retired),
        warnings,
        catalog,
    )
