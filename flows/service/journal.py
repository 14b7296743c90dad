"""What a service makes of results: findings to its outputs, counts to its metrics, a line for losses and rounds."""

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

LOSSES_SAID_MAX = 5
"""Of one result; the others are counted."""


class SharedReporter:
    """A reporter that outlives the runs it reports for: it is closed by its owner alone."""

    def __init__(self, reporter: Reporter) -> None:
        self._reporter = reporter

    def finding(self, finding: Finding, /) -> None:
        """Hand a finding on."""
        self._reporter.finding(finding)

    def close(self, _summary: Summary, /) -> None:
        """The run ended, the output did not."""

    def abort(self) -> None:
        """An output that failed is given up by its owner."""


@dataclass(slots=True)
class _Round:
    began: float
    totals: Totals = field(default_factory=Totals)
    findings: int = 0
    losses: set[tuple[str, str]] = field(default_factory=set)


def say_losses(name: str, losses: list[Loss]) -> None:
    """Log what was lost of a target."""
    for loss in losses[:LOSSES_SAID_MAX]:
        detail = f": {loss.detail}" if loss.detail else ""
        what = "not forwarded" if loss.kind in REFUSALS else "not scanned"
        whose = "" if loss.where == name else f"{name}: "
        log(f"{whose}{what}: {loss.kind} {loss.where}{detail}", "warning", target=name, kind=loss.kind)
    for kind, more in Counter(loss.kind for loss in losses[LOSSES_SAID_MAX:]).items():
        log(f"{name}: and {more:,} more: {kind}", "warning", target=name, kind=kind)


class Journal:
    """Takes the results of one cluster. A loss that lasts is reported once, not in every round."""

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
        """By target: what the last round lost."""

    def write(self, result: Result) -> None:
        """Take one result. Raises what the outputs raise, once none is left."""
        target = result.target
        current = self._rounds.setdefault(target, _Round(self._clock()))
        lasting = self._lost[target] | current.losses
        if len(current.losses) < LOSSES_REMEMBERED_MAX:
            current.losses.update((loss.kind, loss.where) for loss in result.losses)
        result.losses = [loss for loss in result.losses if (loss.kind, loss.where) not in lasting]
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
