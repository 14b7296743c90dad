"""Fetches the remote targets of `gossip scan`: a single one before the scan, and those of a list during it."""

from __future__ import annotations

import os
import sys
from contextlib import ExitStack, contextmanager, suppress
from typing import TYPE_CHECKING

from gossip.flows.process.stdio import is_terminal, tell
from gossip.flows.scan.fetch_progress import FetchProgress
from gossip.flows.targets.copies import has_copy
from gossip.flows.targets.mirrors import MIRRORS_FOLDER, fetched, is_waiting

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.flows.scan.backfill import Backfill
    from gossip.flows.scan.options import ScanOptions
    from gossip.flows.targets.sources import OpenedSources
    from gossip.schemas.config import ScanConfig


@contextmanager
def fetching(
    config: ScanConfig, options: ScanOptions, sources: OpenedSources
) -> Iterator[tuple[ScanConfig, Backfill | None]]:
    """Yield the configuration with mirrors in the place of remote targets. Raises MisuseError.

    A single target is fetched now. Those of a list are fetched during the scan, by the backfill that is yielded too.
    """
    remote = any(is_waiting(target) or has_copy(target) for target in config.targets)
    backfill, bytes_max = None, mirrors_max(options)
    with ExitStack() as held:
        if bytes_max is not None and options.state is not None:
            held.callback(_shrink, options.state, bytes_max)
        if remote and len(config.targets) > 1:
            from gossip.flows.scan.backfill import Backfill

            backfill = Backfill(config, options, bytes_max, held)
            config, sources.resolve = backfill.config, backfill.arrived
        elif remote:
            shown = FetchProgress(lines=not options.quiet, moving=not options.no_progress and is_terminal(sys.stderr))
            config = held.enter_context(fetched(config, options.names, options.state, shown))
            sources.add(config.targets)
        if remote and options.state is None and not options.quiet:
            tell("gossip: fetched into a temporary folder; with --state DIR the next scan takes only what is new\n")
        yield config, backfill


def mirrors_max(options: ScanOptions) -> int | None:
    """The bytes of `--mirrors-max`. Raises MisuseError."""
    if options.mirrors_max is None:
        return None
    from gossip.engine.paths.options import bytes_of

    return bytes_of(options.mirrors_max, "--mirrors-max")


def _shrink(state: str, bytes_max: int) -> None:
    from gossip.connectors.git.remote.mirror_folder import shrink

    with suppress(OSError):
        shrink(os.path.join(state, MIRRORS_FOLDER), bytes_max, lambda _mirror: False)
