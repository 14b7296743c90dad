"""Looks up the targets of a scan with organisations in its state."""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING

from gossip.flows.run.catalog import Catalogued, catalogued
from gossip.flows.run.identities import with_identities
from gossip.flows.run.repositories import gone_from, record_listings, retired_members
from gossip.flows.targets.labels import Listed
from gossip.flows.targets.naming import by_target_name, is_organisation

if TYPE_CHECKING:
    from gossip.connectors.state.folder import State
    from gossip.flows.scan.options import ScanOptions
    from gossip.schemas.config import ScanConfig


def catalog_with_members(config: ScanConfig, options: ScanOptions, state: State) -> Catalogued:
    """Record the listings, and then look up the targets. Raises GossipError."""
    assert options.expansion is not None
    # Each child and each worker would otherwise import these again. Importing them starts no threads.
    for library in ("deltalake", "pyarrow.dataset"):
        import_module(library)
    listings, config = options.expansion.listings, with_identities(config, state, shared=options.share is not None)
    said = record_listings(config, state, listings, names=options.targets)
    found = catalogued(config, state, options.listed)
    typed = (Listed(name, {}, "") for name in options.targets if not (options.lists or is_organisation(name)))
    retired = found.retired | retired_members(state.folder, listings, found.catalog)
    return found._replace(
        warnings=said + found.warnings,
        retired=retired.difference(by_target_name(config.targets, typed)),
        gone=frozenset(gone_from(listings, found.catalog)),
    )
