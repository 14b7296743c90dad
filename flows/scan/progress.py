"""The progress bar on a terminal: secrets found, bytes scanned and expected, and time left."""

from __future__ import annotations

from math import ceil
from threading import Lock, Timer
from typing import TYPE_CHECKING

from rich.progress import BarColumn, Progress, SpinnerColumn, TextColumn

from gossip.connectors.report.display import size_of
from gossip.schemas.errors import GossipError

if TYPE_CHECKING:
    from rich.console import Console

    from gossip.schemas.finding import Finding
    from gossip.schemas.protocols import Reporter
    from gossip.schemas.summary import Summary

PRINT_SECONDS = 0.1


class ProgressBar:
    """Shows the totals of a run on stderr, and disappears when the run ends."""

    def __init__(self, console: Console) -> None:
        self._progress = Progress(
            SpinnerColumn("line"),
            BarColumn(bar_width=12),
            TextColumn("{task.description}"),
            console=console,
            transient=True,
        )
        self._task = self._progress.add_task("Looking for what to scan", total=None)
        self._targets = self._found = ""

    def start(self) -> None:
        """Show the bar."""
        self._progress.start()

    def stop(self) -> None:
        """Remove the bar, at the end or to make room for output."""
        self._progress.stop()

    def count_targets(self, ended: int, total: int) -> None:
        """Measure the progress in targets from now on, because the size of those that are not fetched is unknown."""
        self._targets = f"{ended:,} of {total:,} targets"
        self._progress.update(self._task, completed=ended, total=total, description=f"{self._found}{self._targets}")

    def update(self, summary: Summary, planned_units: int) -> None:
        """Show new totals. The size of the remaining units is extrapolated, as a pack's unpacked size is unknown."""
        if self._targets:
            self._found = f"{progress_text(summary, None, 0)}, "
            self._progress.update(self._task, description=f"{self._found}{self._targets}")
            return
        total = summary.bytes * max(planned_units / summary.units, 1) if planned_units and summary.units else None
        (task,) = self._progress.tasks
        text = progress_text(summary, total, task.elapsed or 0)
        self._progress.update(self._task, completed=summary.bytes, total=total, description=text)


def progress_text(summary: Summary, total: float | None, seconds: float) -> str:
    """Return the text beside the bar after `seconds`. `total` is the expected bytes, or None if not yet known."""
    text = f"{summary.secrets:,} found in {size_of(summary.bytes)}"
    if not total:
        return text
    if total <= summary.bytes:
        return f"{text}, finishing"
    left = seconds * (total / summary.bytes - 1)
    time = f"{ceil(left)} s" if left < 100 else f"{ceil(left / 60):,} min"
    return f"{text} of about {size_of(int(total))}, {time} left"


class Interleaved:
    """Wraps a reporter that shares the terminal with the bar, and hides the bar while findings are printed.

    Hiding takes milliseconds, and a history can yield thousands of findings a second. So a timer thread prints them in
    batches, at most ten times a second.
    """

    def __init__(self, reporter: Reporter, bar: ProgressBar) -> None:
        self._reporter = reporter
        self._bar = bar
        self._waiting: list[Finding] = []
        self._printer: Timer | None = None
        self._error: GossipError | BrokenPipeError | None = None
        """An error from the timer thread, raised by the next call."""
        self._lock = Lock()

    def finding(self, finding: Finding, /) -> None:
        """Queue a finding for the next batch."""
        with self._lock:
            self._raise()
            self._waiting.append(finding)
            if self._printer is None:
                self._printer = Timer(PRINT_SECONDS, self._print)
                self._printer.daemon = True
                self._printer.start()

    def close(self, summary: Summary) -> None:
        """Print the remaining findings and close the reporter."""
        self._end()
        self._bar.stop()
        for finding in self._waiting:
            self._reporter.finding(finding)
        self._waiting.clear()
        self._raise()
        self._reporter.close(summary)

    def abort(self) -> None:
        """Abort the reporter; the bar stays."""
        self._end()
        self._reporter.abort()

    def _print(self) -> None:
        with self._lock:
            self._printer = None
            self._bar.stop()
            try:
                for finding in self._waiting:
                    self._reporter.finding(finding)
            except (GossipError, BrokenPipeError) as err:
                self._error = err
            self._waiting.clear()
            self._bar.start()

    def _end(self) -> None:
        """Cancel the timer thread and wait for it."""
        with self._lock:
            printer, self._printer = self._printer, None
        if printer is not None:
            printer.cancel()
            printer.join()

    def _raise(self) -> None:
        if self._error is not None:
            raise self._error
