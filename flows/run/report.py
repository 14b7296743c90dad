"""Adding up the results of a run, and handing its findings to the outputs."""

from __future__ import annotations

import time
from collections import Counter
from contextlib import contextmanager
from typing import TYPE_CHECKING, Protocol

import gossip
from gossip.flows.run.threshold import Threshold
from gossip.operators.novelty import is_change
from gossip.schemas.errors import GossipError
from gossip.schemas.finding import level_of
from gossip.schemas.observer import OUTPUT, UNOBSERVED, Observer
from gossip.schemas.results import PlanResult, UnplacedResult
from gossip.schemas.summary import Loss, Summary

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from gossip.engine.rules.model import RuleSet
    from gossip.flows.run.health import HealthRecorder
    from gossip.flows.run.members import MemberCounts
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.finding import Finding
    from gossip.schemas.protocols import KnownSecrets, Reporter
    from gossip.schemas.results import Result


class Watcher(Protocol):
    """Receives the totals as they grow; a progress bar, for example."""

    def update(self, summary: Summary, planned_units: int) -> None:
        """Called after every result."""


class RunReport:
    """Adds up the results of a run, and passes its findings to the outputs as they arrive.

    An output that fails is dropped and the run continues for the others. `write` raises only when none is left. `close`
    ends the run: it finalises the totals and closes the outputs.
    """

    def __init__(
        self,
        config: ScanConfig,
        reporters: Sequence[Reporter],
        rules: RuleSet,
        watcher: Watcher | None = None,
        known: KnownSecrets | None = None,
        new: Callable[[int, list[Finding]], tuple[list[Finding], list[Loss]]] | None = None,
    ) -> None:
        """`new` takes a target's index and the findings of its change, and returns the new ones, with any losses."""
        self._held: list[Finding] | None = None
        """Findings that wait for `release`."""
        self.summary = Summary(
            targets=[target.name for target in config.targets],
            rules=len(rules.rules),
            policy_hash=rules.policy_hash.hex(),
            version=gossip.__version__,
        )
        self.empty = True
        """Whether no result has been added yet."""
        self.earlier = 0
        """How many of the findings an earlier run has found, but could not report."""
        self.levels: Counter[str] = Counter()
        """The news by level: with a state the first occurrences of secrets, and without one all findings."""
        self.secrets: Counter[str] = Counter()
        """The distinct secrets that were reported, by level."""
        self.endless = False
        """Whether the run is a service. It then keeps nothing for each secret, and `secrets` may count one twice."""
        self._old: set[int] = set()
        """The secrets that were left out because earlier scans have found them, as 8-byte hashes."""
        self._confidences: dict[int, int] = {}
        """The highest confidence of each secret, which decides its level, as it does in the lake."""
        self._seen: set[int] = set()
        """The distinct secrets so far, whichever rule found them, as 8-byte hashes."""
        self._unplaced: set[str] = set()
        """Hashes of the secrets whose locations are not resolved yet."""
        self._received: set[int] | None = None
        """The occurrences that were passed on or suppressed, as 8-byte hashes; None if nobody will ask."""
        self.threshold = Threshold()
        self.roles: tuple[str, ...] = ()
        """If there are any, only findings in files with these roles are reported."""
        self._min_confidence = config.min_confidence
        self._reporters, self._watcher = list(reporters), watcher
        self.health: HealthRecorder | None = None
        self.members: MemberCounts | None = None
        self._known, self._new = known, new
        self._changes: dict[int, list[Finding]] = {
            target.index: [] for target in config.targets if new is not None and is_change(target)
        }
        """Findings by target that wait until the target's whole change has been scanned."""
        self.on_findings: Callable[[list[Finding]], None] = lambda _findings: None
        """Gets the findings for the outputs at once, even while they are held."""
        self.on_result: Callable[[Result], None] = lambda _result: None
        """Gets each result after it has been added."""
        self._planned_units = 0
        self._started = time.monotonic()
        self._closed = False
        self._failure: GossipError | None = None
        """The first error of an output."""
        self._broken_pipe: BrokenPipeError | None = None

    def write(self, result: Result) -> None:
        """Add one result."""
        summary, self.empty = self.summary, False
        if self.health is not None:
            self.health.take(result)
        if result.findings and result.target in self._changes:
            self._changes[result.target] += result.findings
        elif result.findings:
            self._report(result.findings)
        summary.add(result.totals)
        unplaced = result.secrets if isinstance(result, UnplacedResult) else frozenset()
        if result.findings or unplaced:
            placed = {finding.secret_hash for finding in result.findings}
            self._seen.update(map(hash, placed | unplaced))
            self._unplaced |= unplaced
            self._unplaced -= placed
            summary.secrets = len(self._seen)
        summary.add_losses(self.health.reported_losses(result) if self.health else result.losses, result.target)
        if isinstance(result, PlanResult):
            self._planned_units += result.planned_units
            if self.members is not None:
                self.members.planned(result)
        if self._watcher is not None:
            self._watcher.update(summary, self._planned_units)
        self.on_result(result)
        if self.endless:
            for kept in (self._confidences, self._seen, self._old, self._unplaced, summary.withheld):
                kept.clear()

    def _report(self, findings: list[Finding]) -> None:
        kept = [finding for finding in findings if self._count(finding)]
        self._withhold(findings, kept)
        self.on_findings(kept)
        if self._held is None:
            self._write_out(kept)
        else:
            self._held += kept
        if self._received is not None:  # last: a signal may have interrupted the outputs
            self._received.update(hash(finding.occurrence_id) for finding in findings)

    def track(self) -> None:
        """Remember the findings that arrive from now on, for `has`."""
        self._received = set()

    def has(self, finding: Finding) -> bool:
        """Whether an occurrence has arrived since `track` was called."""
        return self._received is not None and hash(finding.occurrence_id) in self._received

    def add_earlier(self, findings: list[Finding]) -> None:
        """Add findings of an earlier run that no output has got."""
        if findings:
            before = self.summary.findings
            self._report(findings)
            self.earlier += self.summary.findings - before
            self._seen.update(hash(finding.secret_hash) for finding in findings)
            self.summary.secrets = len(self._seen)

    def hold(self) -> None:
        """Give the outputs no finding until `release` or `close`."""
        self._held = []

    def release(self, change: Callable[[list[Finding]], list[Finding]]) -> None:
        """After the scan, replace the held findings by `change(findings)`. `close` writes them, even if that fails."""
        self._report_changes()
        self._held = change(self._held or [])

    def _write_out(self, kept: list[Finding]) -> None:
        for reporter in tuple(self._reporters):
            with self._output(reporter):
                for finding in kept:
                    reporter.finding(finding)
        if kept and not self._reporters:
            self._raise()

    def _report_changes(self) -> None:
        for target in list(self._changes):
            self.end_change(target)

    def end_change(self, target: int) -> None:
        """If a target is a change, report its new findings and count the others."""
        if (found := self._changes.pop(target, None)) is not None:
            assert self._new is not None, "else there are no changes"
            new, losses = self._new(target, found)
            self.summary.add_losses(losses, target)
            ids = {finding.secret_key for finding in new}
            held = {finding.secret_key for finding in found} - ids
            if held:
                self.summary.notes["held"] += len(held)
            self._withhold(found, new)
            self._report(new)

    def _withhold(self, found: list[Finding], reported: list[Finding]) -> None:
        if len(reported) < len(found):
            hashes = {finding.secret_hash for finding in reported}
            self.summary.withheld.update(
                (one.secret_hash, one.preview) for one in found if one.secret_hash not in hashes
            )

    def _count(self, finding: Finding) -> bool:
        """Count a finding, as reported or as suppressed, and return whether it is reported."""
        summary = self.summary
        if self._known is not None and self._known.covers(finding):
            summary.suppressed["baseline"] += 1
            return False
        if finding.confidence < self._min_confidence:
            summary.suppressed["confidence"] += 1
            return False
        if self.roles and finding.role not in self.roles:
            summary.suppressed["role"] += 1
            return False
        if finding.known:
            summary.notes["known"] += hash(finding.secret_key) not in self._old
            self._old.add(hash(finding.secret_key))
            return False
        self.threshold.add(finding)
        summary.findings += 1
        if finding.reopened:
            summary.notes["reopened"] += 1
        summary.unreachable += finding.unreachable
        if finding.first_occurrence or finding.known is None:
            self.levels[finding.level] += 1
        # Only 8 bytes are kept per secret. A collision (one in ten million, with a million secrets) skews a count.
        secret = hash(finding.secret_key)
        before = self._confidences.get(secret)
        if before is None or before < finding.confidence:
            self._confidences[secret] = finding.confidence
            self.secrets[finding.level] += 1
            if before is not None:
                self.secrets[level_of(before)] -= 1
        return True

    def interrupted(self, why: str) -> None:
        """Record in the summary that the run ended early. The findings so far are kept."""
        if self._unplaced:
            self.summary.notes["unplaced"] += len(self._unplaced)
        self.summary.add_losses([Loss("interrupted", "the run", why)])

    def abort(self) -> None:
        """Abort the outputs that are still open, after the run has failed. Never raises."""
        self._closed = True
        for reporter in self._reporters:
            reporter.abort()
        self._reporters.clear()

    def close(self) -> None:
        """End the run. All outputs are closed even if one fails, and then the first error is raised.

        BrokenPipeError is raised only if no output was completed; otherwise the run still has a result.
        """
        if self._closed:
            return
        if self.health is not None:
            self.health.save()
        if self.members is not None:
            self.members.close()
        self._report_changes()
        held, self._held = self._held, None
        self._write_out(held or [])
        self._closed = True
        self.summary.seconds = time.monotonic() - self._started
        for reporter in tuple(self._reporters):
            with self._output(reporter):
                reporter.close(self.summary)
        complete = bool(self._reporters)
        self._reporters.clear()
        if self._failure is not None or not complete:
            self._raise()

    @contextmanager
    def _output(self, reporter: Reporter) -> Iterator[None]:
        """Drop the output if the block fails or finds its pipe closed, and keep the error for later."""
        try:
            yield
        except GossipError as err:
            self._failure = self._failure or err
        except BrokenPipeError as err:
            self._broken_pipe = self._broken_pipe or err
        else:
            return
        self._reporters.remove(reporter)
        reporter.abort()

    def _raise(self) -> None:
        """Raise the first error of the outputs that were dropped, if there is one."""
        err = self._failure or self._broken_pipe
        if err is not None:
            raise err


class DirectWriter:
    """A `ResultWriter` that passes results to a report in this process. It closes the report only if it is its `owner`.

    Bytewax closes its writer while unwinding from an exception, and aborts the process if that raises too. The report
    is therefore not closed after a failure.
    """

    def __init__(self, report: RunReport, observer: Observer = UNOBSERVED, *, owner: bool) -> None:
        self._write = observer.timed(OUTPUT, report.write)
        self._report = report
        self._close = owner

    def write(self, result: Result) -> None:
        """Add one result. Raises the errors of outputs."""
        try:
            self._write(result)
        except BaseException:
            self._close = False
            raise

    def failed(self, err: BaseException) -> None:
        """Note the failure. The error itself reaches the caller of the flow, which is in this process."""
        self._close = False

    def close(self) -> None:
        """Close the report, if this writer owns it and nothing has failed."""
        if self._close:
            self._report.close()
