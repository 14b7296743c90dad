"""Lists the organisations of a bounded scan before it starts."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from functools import partial

from gossip.flows.scan.options import ScanOptions
from gossip.flows.targets.organisations import checked_expansion, listings_of
from gossip.flows.targets.waits import say_waits
from gossip.schemas.errors import MisuseError
from gossip.schemas.repositories import Listing


def listings_for(options: ScanOptions) -> tuple[Listing, ...]:
    """List the organisations among the targets. Raises MisuseError."""
    if options.staged or not options.history or options.no_git:
        raise MisuseError("an organisation has no checkout, which --staged, --no-history and --no-git need")
    if not options.quiet:
        say_waits()
    if options.state is None:
        return listings_of(options.targets)
    from gossip.flows.run.repositories import known_parents

    return listings_of(options.targets, partial(known_parents, options.state))


def with_listings(options: ScanOptions, listings: Iterable[Listing]) -> ScanOptions:
    """Return the options with the members of their organisations. Raises MisuseError if the names select nothing."""
    expansion = checked_expansion(options.targets, options.listed, listings)
    return replace(options, expansion=expansion, listed=expansion.listed)
