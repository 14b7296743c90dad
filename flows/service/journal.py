"""Passes a service's results on: findings to its outputs, counts to its metrics, losses and rounds to its log."""

from __future__ import annotations

import time
from collections import Counter, defaultdict
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from gossip.connectors.report.display import counted
from gossip.flows.service.log import log
from gossip.schemas.results import TargetEnd
from gossip.schemas.stream import REFUSALS
from gossip.schemas.summary import LOSSES_REMEMBERED_MAX, Totals

if TYPE_CHECKING:
    from collections.abc import Callable

    from gossip.flows.run.report import RunReport
    from gossip.flows.service.metrics import Metrics
    from gossip.schemas.finding import Finding
    from gossip.schemas.protocols import Reporter
    from gossip.schemas.results import Result
    from gossip.schemas.summary import Loss, Summary

LOSSES_LOGGED_MAX = 5
"""Most losses of one result that are logged singly; the rest are counted."""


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


def say_losses(name: str, losses: list[Loss]) -> None:
    """Log the losses of the target `name`."""
    for loss in losses[:LOSSES_LOGGED_MAX]:
        detail = f": {loss.detail}" if loss.detail else ""
        what = "not forwarded" if loss.kind in REFUSALS else "not scanned"
        whose = "" if loss.where == name else f"{name}: "
        log(f"{whose}{what}: {loss.kind} {loss.where}{detail}", "warning", target=name, kind=loss.kind)
    for kind, more in Counter(loss.kind for loss in losses[LOSSES_LOGGED_MAX:]).items():
        log(f"{name}: and {more:,} more: {kind}", "warning", target=name, kind=kind)


class Journal:
    """Handles the results of one cluster. A loss that persists is reported once, not in every round."""

    def __init__(
        self,
        report: RunReport,
        names: tuple[str, ...],
        *,
        quiet: bool,
        clock: Callable[[], float] = time.monotonic,
        metrics: Metrics,
    ) -> None:
        self._metrics = metrics
        self._report = report
        self._names = names
        self._quiet = quiet
        self._clock = clock
        self._rounds: dict[int, _Round] = {}
        self._lost: defaultdict[int, set[tuple[str, str]]] = defaultdict(set)
        """Kind and location of the losses of each target's last round."""

    def write(self, result: Result) -> None:
        """Handle one result. Raises an output's error once no working output is left."""
        target = result.target
        current = self._rounds.setdefault(target, _Round(self._clock()))
        reported = self._lost[target] | current.losses
        if len(current.losses) < LOSSES_REMEMBERED_MAX:
            current.losses.update((loss.kind, loss.where) for loss in result.losses)
        result.losses = [loss for loss in result.losses if (loss.kind, loss.where) not in reported]
        say_losses(self._names[target], result.losses)
        self._metrics.take(result)
        current.totals.add(result.totals)
        before = self._report.levels.copy()
        self._report.write(result)
        new = self._report.levels - before
        current.findings += new.total()
        self._metrics.findings.update(new)
        if isinstance(result, TargetEnd):
            self._ended(target, self._rounds.pop(target))

    def _ended(self, target: int, ended: _Round) -> None:
        self._lost[target] = ended.losses
        totals = ended.totals
        if self._quiet or not totals.documents:
            return
        spent = self._clock() - ended.began
        log(
            f"{self._names[target]}: {counted(totals.documents, 'document')}, {counted(totals.bytes, 'byte')}, "
            f"{counted(ended.findings, 'finding')} in {spent:.1f} s",
            target=self._names[target],
            documents=totals.documents,
            bytes=totals.bytes,
            findings=ended.findings,
            seconds=round(spent, 3),
        )
