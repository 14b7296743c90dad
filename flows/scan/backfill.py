"""A scan of a list with remote repositories: each is scanned when it has arrived, and its mirror is then released."""

from __future__ import annotations

from contextlib import ExitStack, suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from gossip.flows.scan.fetch_progress import FetchProgress
from gossip.flows.targets.copies import copies_of
from gossip.flows.targets.fetches import Fetches
from gossip.flows.targets.mirrors import as_lost, as_mirrored, mirror_folder, remotes_of, temporary_folder
from gossip.schemas.errors import GossipError

if TYPE_CHECKING:
    from gossip.flows.run.report import RunReport
    from gossip.flows.run.scan import Scan
    from gossip.flows.scan.extracts import Extracts
    from gossip.flows.scan.options import ScanOptions
    from gossip.flows.scan.progress import ProgressBar
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.units import Target

_WITHOUT_REREADING = frozenset({"csv", "json", "jsonl", "junit", "parquet"})
"""The formats that never look at the targets again."""


class Backfill:
    """Connects the fetches of a list with its scan. Its temporary folders are removed when `held` is closed."""

    def __init__(self, named: ScanConfig, options: ScanOptions, bytes_max: int | None, held: ExitStack) -> None:
        self._named, self._options, self._held = named.targets, options, held
        self._deletes = options.state is None or bytes_max is not None
        folder, remotes = held.enter_context(mirror_folder(options.state)), remotes_of(named, options.names)
        self.fetches = Fetches(remotes, folder, bytes_max, temporary=options.state is None)
        self.fetches.add_copies(copies := copies_of(named.targets, folder))
        paths = self.fetches.paths
        here = (as_mirrored(one, paths[one.index]) if one.index in paths else one for one in named.targets)
        self.config = replace(named, targets=tuple(copies.get(one.index, one) for one in here))
        """The settings with mirrors in the place of remote targets, although they have not been fetched yet."""
        self.bar: ProgressBar | None = None
        self._extracts: Extracts | None = None
        self._unreported: set[str] = set()
        self._ended = 0

    def arrived(self, target: Target) -> Target:
        """Return the target to open: one whose scan is a loss, if the fetch has failed."""
        failure = self.fetches.arrivals.failure(target.index)
        return as_lost(self._named[target.index], failure) if failure else target

    def extracts(self, config: ScanConfig) -> Extracts | None:
        """Begin to keep extracts, if mirrors are deleted and something will read them at the end of the scan."""
        from gossip.connectors.report import format_of

        options = self._options
        formats = {format_of(options.fmt, None), *(format_of(None, path) for path in options.outputs)}
        if self._deletes and (options.everything or options.verify or formats - _WITHOUT_REREADING):
            from gossip.flows.scan.extracts import Extracts

            self._extracts = Extracts(config, self.fetches.paths, self._held.enter_context(temporary_folder()))
        return self._extracts

    def attach(self, scan: Scan, report: RunReport) -> None:
        """Make the scan wait for each fetch. Call this before it forks."""
        scan.once.arrivals = self.fetches.arrivals
        if self._extracts is not None:
            report.on_findings = self._extracts.add
        if self._deletes and scan.session is not None:
            from gossip.connectors.state.unreported import Unreported

            self._unreported = {item for item, _ in Unreported(scan.session.state.folder).earlier()}

    def start(self) -> None:
        """Begin to fetch. This starts threads."""
        self._show()
        self.fetches.start(self._named, FetchProgress(lines=not (self._options.quiet or self.bar), moving=False))

    def ended(self, scan: Scan, report: RunReport, target: int) -> None:
        """Release the mirror of a target whose results have all been reported."""
        self._ended += 1
        self._show()
        if target in self.fetches.paths:
            report.end_change(target)
            keep = self._has_unreported(scan, target) or not (self._extracts is None or self._extracts.keep(target))
            self.fetches.release(target, keep=keep)

    def _has_unreported(self, scan: Scan, target: int) -> bool:
        """Whether an earlier run has left findings of the target, which this one reports at its end."""
        with suppress(GossipError, OSError):
            return bool(self._unreported) and scan.worker.tools.item(target).hex() in self._unreported
        return False

    def _show(self) -> None:
        if self.bar is not None:
            self.bar.count_targets(self._ended, len(self._named))
