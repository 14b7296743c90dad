"""`LakeSink`: the commit step of Gossip's own flow as a sink."""

from __future__ import annotations

import os
import time
from collections import defaultdict
from contextlib import ExitStack, suppress
from dataclasses import replace
from typing import Any

from bytewax.outputs import StatefulSinkPartition

from gossip.connectors.state.folder import held
from gossip.flows.parts.settings import Scan, checked_scan
from gossip.flows.parts.sinks import OneWriterSink, findings_in
from gossip.flows.process.launcher import ending_on_error
from gossip.flows.run.session import Session
from gossip.flows.run.tables import UPDATE_SECONDS
from gossip.operators.commit import CommitLogic
from gossip.operators.units import Once
from gossip.schemas.errors import GossipError, MisuseError
from gossip.schemas.finding import Finding
from gossip.schemas.results import Mark, PlanResult, Result, TargetEnd, UnitResult

_WRITING: set[str] = set()
"""The state folders that sinks of this process have locked."""


class LakeSink(OneWriterSink):
    """Commits to the lake of a `Scan`'s state, where `gossip findings` and SQL can read it.

    Given `out.results`, it writes what `gossip scan --state` writes. The ledger then says what is done, for this flow
    and for the commands. Given findings, as from `out.findings` or a step after it, it stores only those.

    One worker writes, one commit for each epoch, and holds the state folder's lock meanwhile. Delivery is exactly once,
    with or without recovery: the lake leaves out the occurrences that it already has.
    """

    def __init__(self, run: Scan) -> None:
        """Raises MisuseError if the scan has no state."""
        session = checked_scan("LakeSink", run).assembled.session
        if session is None:
            raise MisuseError('LakeSink takes a Scan that has a state folder: Scan([...], state="state")')
        self.run, self._session = run, session

    @ending_on_error()
    def build_part(self, step_id: str, for_part: str, resume_state: None) -> _LakePartition:
        """The writer. Raises MisuseError if another run uses the state folder."""
        return _LakePartition(self.run, self._session)


class _LakePartition(StatefulSinkPartition[Any, None]):
    """Collects the items of an epoch, and commits them at its end."""

    def __init__(self, run: Scan, session: Session) -> None:
        self._session, self._scan = session, run.assembled
        self._organisations = run.organisations
        schedule, rounds = run.schedule()
        self._worker = replace(run.assembled.worker, rounds=rounds)
        self._indexes = {target.name: target.index for target in self._worker.config.targets}
        self._unfinished = set(self._indexes.values()) if isinstance(schedule, Once) else set()
        """The targets whose results have not all been committed."""
        self._report = run.assembled.report([])
        self._logic = CommitLogic(self._worker)
        self._waiting: list[Any] = []
        self._update_due = time.monotonic() + UPDATE_SECONDS
        with ExitStack() as stack:
            if (folder := os.path.realpath(session.state.folder)) in _WRITING:
                raise MisuseError(f"{folder}: two LakeSinks write to this state; name all targets in one Scan")
            stack.enter_context(held(session.state.folder))
            _WRITING.add(folder)
            stack.callback(_WRITING.discard, folder)
            session.memory.recover()
            self._lock = stack.pop_all()

    def write_batch(self, values: list[Any]) -> None:
        """Add results or findings to the next commit."""
        self._waiting += values

    @ending_on_error()
    def snapshot(self) -> None:
        """Commit. Bytewax stores the epoch only afterwards, so the lake is never behind."""
        waiting, self._waiting = self._waiting, []
        for target in self._worker.config.targets[len(self._report.summary.targets) :]:  # new members
            self._indexes[target.name] = target.index
            self._report.summary.targets.append(target.name)
        results = [item for item in waiting if isinstance(item, Result | Mark)]
        for result in results:
            if isinstance(result, PlanResult):
                self._worker.tools.follow(result.target, result.round)
        others = [item for item in waiting if not isinstance(item, Result | Mark)]
        self._unfinished.update(result.target for result in results)
        self._logic.take([*results, *self._as_results(findings_in(others, "LakeSink"))])
        committed = self._logic.commit()
        if results and self._report.health is None and (health := self._scan.health()):
            self._report.health, health.targets = health, self._worker.config.targets
        for result in committed if results else ():  # findings alone do not say how much was scanned
            self._report.write(result)
            if isinstance(result, TargetEnd):
                self._unfinished.discard(result.target)
        if self._report.health is not None:
            self._report.health.save()
        if time.monotonic() >= self._update_due:
            self._session.update_tables()
            self._update_due = time.monotonic() + UPDATE_SECONDS

    def _as_results(self, findings: list[Finding]) -> list[UnitResult]:
        by_target: defaultdict[int, list[Finding]] = defaultdict(list)
        for finding in findings:
            if finding.target not in self._indexes:
                raise MisuseError(f"LakeSink takes the findings of its Scan's targets, not those of {finding.target}")
            by_target[self._indexes[finding.target]].append(finding)
        records = self._worker.tools.records
        return [UnitResult(target, record=records(target).findings(found)) for target, found in by_target.items()]

    def close(self) -> None:
        """Write the run's row, if there were results, and release the lock. An error here would abort the process."""
        with self._lock, suppress(GossipError, OSError):
            if not self._report.empty:
                if self._unfinished:
                    self._report.interrupted("the flow ended before its work")
                self._report.summary.add_losses(self._organisations.losses if self._organisations else [])
                self._report.close()
                self._session.write_run(self._report.summary)
            else:
                self._session.update_tables()
