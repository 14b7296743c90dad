"""Fetches the remote targets of `gossip scan`, and shows the progress on stderr."""

from __future__ import annotations

import os
import sys
import threading
import time
from contextlib import ExitStack, contextmanager, suppress
from typing import TYPE_CHECKING

from gossip.flows.process.stdio import is_terminal, say, tell
from gossip.flows.targets.mirrors import MIRRORS_FOLDER, fetched, is_waiting

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.connectors.git.remote.client import Progress
    from gossip.flows.scan.backfill import Backfill
    from gossip.flows.scan.options import ScanOptions
    from gossip.flows.targets.sources import OpenedSources
    from gossip.schemas.config import ScanConfig

SHOW_SECONDS = 0.2
_TO_LINE_START = "\r\x1b[K"


@contextmanager
def fetching(
    config: ScanConfig, options: ScanOptions, sources: OpenedSources
) -> Iterator[tuple[ScanConfig, Backfill | None]]:
    """Yield the configuration with mirrors in the place of remote targets. Raises MisuseError.

    A single target is fetched now. Those of a list are fetched during the scan, by the backfill that is yielded too.
    """
    remote, backfill, bytes_max = any(map(is_waiting, config.targets)), None, mirrors_max(options)
    with ExitStack() as held:
        if bytes_max is not None and options.state is not None:
            held.callback(_shrink, options.state, bytes_max)
        if remote and len(config.targets) > 1:
            from gossip.flows.scan.backfill import Backfill

            backfill = Backfill(config, options, bytes_max, held)
            config, sources.resolve = backfill.config, backfill.arrived
        elif remote:
            shown = FetchProgress(lines=not options.quiet, moving=not options.no_progress and is_terminal(sys.stderr))
            config = held.enter_context(fetched(config, options.targets, options.state, shown))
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


class FetchProgress:
    """Prints one line per fetch; on a terminal it is updated in place."""

    def __init__(self, *, lines: bool, moving: bool) -> None:
        self._lines = lines
        self._moving = moving
        self._lock = threading.Lock()
        self._begun: set[str] = set()
        self._last = 0.0

    def __call__(self, name: str, progress: Progress | None) -> None:
        """Report a step of the fetch `name`, or its end if `progress` is None."""
        if not self._lines:
            return
        with self._lock:
            if progress is None:
                if name in self._begun and self._moving:
                    say(_TO_LINE_START)
            elif self._moving:
                self._begun.add(name)
                now = time.monotonic()
                if now - self._last >= SHOW_SECONDS:
                    self._last = now
                    done, total = progress.objects, progress.objects_total
                    say(f"{_TO_LINE_START}fetching {name}: {done} of {total} objects, {progress.bytes / 1e6:.1f} MB")
            elif name not in self._begun:
                self._begun.add(name)
                say(f"gossip: fetching {name}\n")
