"""`gossip targets rename`, `retire` and `resume`."""

from __future__ import annotations

import os
from collections.abc import Mapping
from contextlib import closing
from functools import partial
from typing import TYPE_CHECKING, Any

from gossip.connectors.lake.merged_targets import move_secrets
from gossip.connectors.lake.status import open_findings
from gossip.connectors.lake.target_changes import record_changes
from gossip.connectors.lake.views import query
from gossip.connectors.objects.access import use_options
from gossip.connectors.report.display import counted, visible
from gossip.flows.findings.interrupts import interruptible_queries
from gossip.flows.findings.target_names import TargetNames, folder_id
from gossip.flows.process.stdio import tell
from gossip.flows.run.lake_names import lake_named, storage_options
from gossip.flows.run.tables import update_tables
from gossip.flows.targets.ids import aliases_of
from gossip.flows.targets.naming import targets_of
from gossip.schemas.errors import MisuseError
from gossip.schemas.rows import encodable
from gossip.schemas.target_changes import MERGED, RENAMED, RESUMED, RETIRED, RETURNED, Catalog, TargetChange

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location
    from gossip.schemas.units import Target


def _opened(values: Mapping[str, Any]) -> tuple[Location, dict[str, str]]:
    """Return the lake that the options name, and the names of its targets by id."""
    place = lake_named(values["state"], values["uri"], values["options"])
    use_options(storage_options(values["options"]))  # the id of a bucket depends on its endpoint
    with closing(query(place, "SELECT target_id, target FROM targets")) as answer:
        return place, dict(answer.rows())


@interruptible_queries()
def set_retired(values: Mapping[str, Any], *, retired: bool) -> None:
    """Retire or resume the targets in `names`: all of them, or none if one is unknown. Raises GossipError."""
    place, scanned = _opened(values)
    kind, named = RETIRED if retired else RESUMED, dict[str, str]()

    def decide(catalog: Catalog) -> list[TargetChange]:
        nonlocal named
        known = TargetNames(scanned, catalog)
        named = {target_id: known.names[target_id] for target_id in map(known.find, values["names"])}
        return [TargetChange(kind, one, name) for one, name in named.items() if (one in catalog.retired) != retired]

    before = open_findings(place)
    changed = {one.target_id for one in record_changes(place, decide)}
    update_tables(place)
    after = open_findings(place)
    for target_id, name in named.items():
        secrets = counted(abs(before.get(target_id, 0) - after.get(target_id, 0)), "secret")
        if target_id in changed:
            tell(f"{kind.capitalize()} {visible(name)}: {secrets} {'no longer open' if retired else 'open again'}\n")
        else:
            tell(f"{visible(name)} is {'already' if retired else 'not'} retired\n")


@interruptible_queries()
def rename_target(values: Mapping[str, Any]) -> None:
    """Let the name `new` continue the target `old`. Raises GossipError."""
    place, scanned = _opened(values)
    changes = record_changes(place, partial(renaming, scanned, values["old"], values["new"], merge=values["merge"]))
    move_secrets(place)
    update_tables(place)
    if not changes:
        tell("The target already has this name\n")
        return
    tell(visible(f"Renamed {scanned[changes[0].target_id]} to {changes[0].target}") + "\n")
    if any(one.kind == MERGED for one in changes):
        tell("The two targets are merged. Secrets that only the new name had get new ids at its next scan\n")


def renaming(scanned: Mapping[str, str], old: str, new: str, catalog: Catalog, *, merge: bool) -> list[TargetChange]:
    """Return the changes of a rename, its own first. `scanned` has the lake's names by id. Raises MisuseError."""
    known = TargetNames(scanned, catalog)
    target_id = known.find(old)
    last = catalog.renamed.get(target_id)
    was_folder = target_id in known.having([folder_id(old), folder_id(known.names[target_id])])
    target = _new_target(new, as_folder=was_folder)
    name, aliases = encodable(target.name), aliases_of(target)
    others = sorted(known.having(aliases) - {target_id})
    if others and not merge:
        raise MisuseError(
            f"{name} was already scanned as another target; if it is the same as {known.names[target_id]}, add "
            "--merge, which cannot be undone"
        )
    renamed = TargetChange(RENAMED, target_id, name, aliases=aliases)
    returned = [TargetChange(RETURNED, target_id, name)] if target_id in catalog.gone else []
    if not others:
        return [] if renamed == last or (last and last.mirror and last.target == name) else [renamed, *returned]
    return [*catalog.merging(renamed, others), *returned]


def _new_target(text: str, *, as_folder: bool) -> Target:
    """Return the target that a scan would make of a name. Raises MisuseError."""
    local = os.path.lexists(text)
    options = {"no_git": "yes"} if local and as_folder else {}
    (target,) = targets_of([os.path.abspath(text) if local else text], "history", options)
    if target.kind in {"stdin", "kafka"}:
        raise MisuseError(f"{target.name}: standard input and topics cannot continue another target")
    return target
