"""Lists the organisations of a bounded scan before it starts."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from gossip.flows.scan.options import ScanOptions
from gossip.flows.targets.organisations import expanded, listings_of
from gossip.flows.targets.waits import say_waits
from gossip.schemas.repositories import Listing


def listings_for(options: ScanOptions) -> tuple[Listing, ...]:
    """List the organisations among the targets. Raises MisuseError."""
    if not options.quiet:
        say_waits()
    return listings_of(options.targets)


def with_listings(options: ScanOptions, listings: Iterable[Listing]) -> ScanOptions:
    """Return the options with the members of their organisations. Raises GossipError if there is nothing to scan."""
    expansion = expanded(options.targets, options.listed, listings)
    return replace(options, expansion=expansion, listed=expansion.listed)
