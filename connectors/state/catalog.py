"""A state's copy of the lake's changes of targets, for processes that fork later and so cannot use Delta.

The copy is only a cache. One that is missing, damaged or of another format is made again.
"""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from gossip.connectors.state.folder import note_catalog, stored_catalog
from gossip.schemas.errors import GossipError
from gossip.schemas.tables import TARGET_CHANGES
from gossip.schemas.target_changes import Catalog, TargetChange

if TYPE_CHECKING:
    from gossip.connectors.state.folder import State

FORMAT = 1


def catalog_version(state: State) -> str | None:
    """Return the `table_version` of the changes of targets."""
    return table_version(state, TARGET_CHANGES)


def table_version(state: State, table: str) -> str | None:
    """Return a text that changes with each change in a local lake; empty before the first, and None if unknown."""
    if state.lake.local is None:
        return None
    log = Path(state.lake.local, table, "_delta_log")
    try:
        last = max((name for name in os.listdir(log) if name.removesuffix(".json").isdigit()), default="")
        return last and f"{last} {(log / last).stat().st_mtime_ns}"
    except (FileNotFoundError, NotADirectoryError):
        return ""
    except OSError:
        return None


def copied_catalog(state: State, tenant: str, version: str | None) -> Catalog | None:
    """Return the copy, if it was made at this `catalog_version`."""
    if version == "":
        return Catalog()
    with suppress(GossipError, KeyError, TypeError):
        stored = stored_catalog(state.folder)
        if (stored["format"], stored["tenant"], stored["version"]) == (FORMAT, tenant, version):
            return Catalog(TargetChange(*row) for row in stored["changes"])
    return None


def kept_mirrors(folder: str) -> dict[str, str]:
    """Return `Catalog.mirrors` as the last run on a state knew it, which is the run that last used the mirrors."""
    with suppress(GossipError, KeyError, TypeError):
        return Catalog(TargetChange(*row) for row in stored_catalog(folder)["changes"]).mirrors
    return {}


def copy_catalog(state: State, tenant: str) -> Catalog:
    """Read the catalog from the lake, store the copy, and return it. Raises GossipError."""
    from gossip.connectors.lake.target_changes import read_catalog

    version, catalog = catalog_version(state), read_catalog(state.lake, tenant)
    if catalog.changes or copied_catalog(state, tenant, None):
        note_catalog(state.folder, {"format": FORMAT, "tenant": tenant, "version": version, "changes": catalog.changes})
    return catalog
