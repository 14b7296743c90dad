"""Passes a service's results on: findings to its outputs, counts to its metrics, losses and rounds to its log."""

from __future__ import annotations

import math
import time
from collections import Counter
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from gossip.connectors.report.display import counted
from gossip.engine.incremental.records import is_whole_target
from gossip.flows.service.log import log
from gossip.schemas.ranges import RangeTotals
from gossip.schemas.results import TargetEnd
from gossip.schemas.stream import REFUSALS
from gossip.schemas.summary import LOSSES_REMEMBERED_MAX, OWNERS_NOTE, Totals

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from gossip.flows.run.report import RunReport
    from gossip.flows.service.metrics import Metrics
    from gossip.schemas.finding import Finding
    from gossip.schemas.protocols import Reporter
    from gossip.schemas.results import Result
    from gossip.schemas.summary import Loss, Summary
    from gossip.schemas.units import Target

LOSSES_LOGGED_MAX = 5
"""Most losses of one result that are logged singly; the rest are counted."""
TARGETS_LOGGED_MAX, LOG_WINDOW_SECONDS = 20, 60.0
"""Most targets that are named as unreadable, or as readable again, within that time; the rest are counted."""


class SharedReporter:
    """Wraps a reporter that outlives the runs it reports for, so that only its owner closes it."""

    def __init__(self, reporter: Reporter) -> None:
        self._reporter = reporter

    def finding(self, finding: Finding, /) -> None:
        """Pass a finding to the reporter."""
        self._reporter.finding(finding)

    def close(self, _summary: Summary, /) -> None:
        """Do nothing: the output stays open after the run."""

    def abort(self) -> None:
        """Do nothing: the owner aborts an output that failed."""


@dataclass(slots=True)
class _Round:
    began: float
    totals: Totals = field(default_factory=Totals)
    findings: int = 0
    losses: set[tuple[str, str]] = field(default_factory=set)


def _say_losses(name: str, losses: list[Loss]) -> None:
    for loss in losses[:LOSSES_LOGGED_MAX]:
        detail = f": {loss.detail}" if loss.detail else ""
        what = "not forwarded" if loss.kind in REFUSALS else "not scanned"
        whose = "" if loss.where == name else f"{name}: "
        log(f"{whose}{what}: {loss.kind} {loss.where}{detail}", "warning", target=name, kind=loss.kind)
    for kind, more in Counter(loss.kind for loss in losses[LOSSES_LOGGED_MAX:]).items():
        log(f"{name}: and {more:,} more: {kind}", "warning", target=name, kind=kind)


class TargetLog:
    """Logs the losses of targets, in few lines even if thousands of them fail for one reason."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock, self._window_end = clock, math.inf
        self._counts: Counter[str] = Counter()

    def losses(self, name: str, losses: list[Loss]) -> None:
        """Log losses of the target `name`."""
        if not any(is_whole_target(loss, name) for loss in losses) or self._admit("failed"):
            _say_losses(name, losses)

    def recovered(self, name: str) -> None:
        """Log that a target which was failing has been read."""
        if self._admit("recovered"):
            log(f"{name}: can be read again", target=name)

    def tick(self) -> None:
        """Call `flush` if the window has ended."""
        if self._clock() >= self._window_end:
            self.flush()

    def flush(self) -> None:
        """Log the numbers of the targets that were not named, and begin a new window."""
        if (more := self._counts["failed"] - TARGETS_LOGGED_MAX) > 0:
            log(f"{counted(more, 'more target')} could not be read; see `gossip status`", "warning", targets=more)
        if (more := self._counts["recovered"] - TARGETS_LOGGED_MAX) > 0:
            log(f"{counted(more, 'more target')} can be read again", targets=more)
        self._counts, self._window_end = Counter(), math.inf

    def _admit(self, event: str) -> bool:
        self._window_end = min(self._window_end, self._clock() + LOG_WINDOW_SECONDS)
        self._counts[event] += 1
        return self._counts[event] <= TARGETS_LOGGED_MAX


class Journal:
    """Handles the results of one cluster. A loss that persists is reported once, not in every round."""

    def __init__(
        self, report: RunReport, targets: Sequence[Target], target_log: TargetLog, *, quiet: bool, metrics: Metrics
    ) -> None:
        """`targets` may be a list that grows while the cluster runs."""
        self._metrics = metrics
        self._report = report
        self._targets = targets
        self._log = target_log
        self._quiet = quiet
        self._rounds: dict[int, _Round] = {}
        self._lost: dict[int, set[tuple[str, str]]] = {}
        """Kind and location of the losses of each target's last round, if it had any."""

    def write(self, result: Result) -> None:
        """Handle one result. Raises an output's error once no working output is left."""
        if isinstance(result, RangeTotals) and result.helping:  # the round is another machine's
            self._metrics.take(result)
            self._report.write(result)
            return
        target, name = result.target, self._targets[result.target].name
        if self._metrics.health is not None and self._metrics.health.take(result) and not self._quiet:
            self._log.recovered(name)
        if self._metrics.health is not None:
            result.losses = self._metrics.health.reported_losses(result)
        current = self._rounds.setdefault(target, _Round(time.monotonic()))
        lost = {(loss.kind, loss.where) for loss in result.losses}
        unreported = lost - current.losses - self._lost.get(target, set())
        if len(current.losses) < LOSSES_REMEMBERED_MAX:
            current.losses |= lost
        result.losses = [loss for loss in result.losses if (loss.kind, loss.where) in unreported]
        self._log.losses(name, result.losses)
        self._metrics.take(result)
        current.totals.add(result.totals)
        before = self._report.levels.copy()
        self._report.write(result)
        new = self._report.levels - before
        current.findings += new.total()
        self._metrics.findings.update(new)
        if isinstance(result, TargetEnd):
            self._ended(target, name, self._rounds.pop(target))

    def _ended(self, target: int, name: str, ended: _Round) -> None:
        self._metrics.round_ended(target, name)
        self._lost.pop(target, None)
        if ended.losses:
            self._lost[target] = ended.losses
        totals = ended.totals
        for note in totals.notes:
            if note.startswith(OWNERS_NOTE):
                log(note.removeprefix(OWNERS_NOTE), "warning", target=name)
        if self._quiet or not totals.documents:
            return
        spent = time.monotonic() - ended.began
        log(
            f"{name}: {counted(totals.documents, 'document')}, {counted(totals.bytes, 'byte')}, "
            f"{counted(ended.findings, 'finding')} in {spent:.1f} s",
            target=name,
            documents=totals.documents,
            bytes=totals.bytes,
            findings=ended.findings,
            seconds=round(spent, 3),
        )
