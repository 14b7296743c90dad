"""`Scan`: the one place where a scan is assembled, for commands, hooks, the library, watches and shared scans."""

from __future__ import annotations

import os
from contextlib import nullcontext
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, cast

from gossip.engine.identity import tenant_key_id
from gossip.flows.run.detector import build_precheck, detector_maker, policy_of
from gossip.flows.run.report import RunReport
from gossip.flows.targets.sources import open_source
from gossip.operators.novelty import new_secrets
from gossip.operators.units import Once, has_history, scanned
from gossip.operators.worker import Worker
from gossip.schemas.observer import UNOBSERVED
from gossip.schemas.results import PlanResult, plan_results
from gossip.schemas.units import HistoryUnit, PlanReport, ScanUnit

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from bytewax.dataflow import Dataflow

    from gossip.engine.detect.detector import Detector
    from gossip.engine.rules.cache import Compiling
    from gossip.flows.run.dataflow import ClusterFlows
    from gossip.flows.run.health import HealthRecorder
    from gossip.flows.run.report import Watcher
    from gossip.flows.run.session import Session
    from gossip.operators.epochs import Epochs
    from gossip.operators.rounds import Polled
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.observer import Observer
    from gossip.schemas.protocols import KnownSecrets, Reporter, ResultWriter, SourceFactory
    from gossip.schemas.repositories import Listing
    from gossip.schemas.results import Mark, Result
    from gossip.schemas.summary import Summary


class Scan:
    """A scan of some targets under one set of rules. With a `session` it is incremental.

    `results`, `flow` and `cluster` are three ways to run it, and give the same findings, losses and totals: in the
    calling thread, as a dataflow, or as a dataflow on forked processes. `report` adds the results up for outputs.
    """

    def __init__(
        self,
        config: ScanConfig,
        session: Session | None = None,
        *,
        sources: SourceFactory = open_source,
        detector: Detector | None = None,
        observer: Observer = UNOBSERVED,
        compiling: Compiling = nullcontext,
    ) -> None:
        """Compile the rules and begin the session under them. Raises MisuseError.

        A caller that has a `detector` for these rules may pass it, if only one thread at a time will scan.
        """
        if "GOSSIP_GIT_HOSTS" in os.environ:
            from gossip.connectors.git.remote.hosts import named_hosts

            named_hosts()  # a mistake is reported before the scan, and not at its first finding
        make = partial(detector_maker(config, compiling), observer=observer) if detector is None else lambda: detector
        first = make()
        self.config, self.session, self.rules = config, session, first.rule_set
        if session is not None:
            session.begin(config, first)
        # The first thread that scans gets the detector that exists already; after a fork, in each process.
        spare = iter((first,))
        memory, precheck = session.memory if session else None, partial(build_precheck, config, first)
        scope = f"{policy_of(config, self.rules).hex()} {tenant_key_id(config.tenant_key).hex()}"
        self.worker = Worker(
            config, sources, lambda: next(spare, None) or make(), memory, precheck, observer, scope=scope
        )
        self.once = Once()

    def report(
        self, reporters: Sequence[Reporter], known: KnownSecrets | None = None, watcher: Watcher | None = None
    ) -> RunReport:
        """A report that counts the scan's results and gives its findings, except `known` ones, to the reporters."""
        report = RunReport(self.config, reporters, self.rules, watcher, known, partial(new_secrets, self.worker))
        if self.session is not None:
            report.summary.policy_hash = self.session.context.policy_hash
        return report

    def health(self, lists: Sequence[str] = (), listings: Sequence[Listing] = ()) -> HealthRecorder | None:
        """The recorder for a report's `health`, if the scan has a state. `lists` are the files of its targets."""
        if self.session is None:
            return None
        from gossip.flows.run.health import HealthRecorder

        self.session.health = HealthRecorder.of_scan(self.session.state.folder, self.config.targets, lists, listings)
        return self.session.health

    def run(self, reporter: Reporter, known: KnownSecrets | None = None) -> Summary:
        """Scan in the calling thread into one reporter, and return the totals."""
        report = self.report([reporter], known)
        for result in self.results():
            report.write(result)
        report.close()
        return report.summary

    def results(self) -> Iterator[Result]:
        """Scan in the calling thread, without a dataflow. An incremental scan yields each result once it is durable."""
        items = (item for target in self.once.in_order(self.config.targets) for item in self._target_results(target))
        if self.session is None:
            return cast("Iterator[Result]", items)  # only the plans of an incremental scan have marks
        from gossip.operators.commit import committed

        return committed(self.worker, items)

    def flow(self, writer: Callable[[], ResultWriter]) -> Dataflow:
        """The scan as a dataflow that sends all results to one writer."""
        from gossip.flows.run.dataflow import Member, build_flow

        return build_flow(self.worker, self.once, writer, Member())

    def cluster(
        self,
        processes: int,
        schedule: Polled | None = None,
        committed: Callable[[int, float], None] = lambda _process, _seconds: None,
        epochs: Epochs | None = None,
    ) -> ClusterFlows:
        """The dataflows of processes that are about to be forked. Without a schedule, each target is scanned once."""
        from gossip.flows.run.dataflow import ClusterFlows
        from gossip.operators.rounds import Rounds

        worker = self.worker
        if schedule is not None:
            targets = self.config.targets if schedule.mirrors is None else schedule.mirrors.targets
            worker = replace(worker, config=replace(self.config, targets=targets), rounds=schedule.rounds)
        elif self.session is not None:  # tells the planners when a target's matches need not be held any longer
            worker = replace(worker, rounds=Rounds(len(self.config.targets)))
        return ClusterFlows(worker, schedule or self.once, processes, committed, epochs)

    def _target_results(self, target: int) -> Iterator[Result | Mark]:
        """The results of one target, by the functions that the steps of the dataflow call."""
        worker, collector = self.worker, None
        if has_history(self.config.targets[target]):
            from gossip.operators import history  # a hook has no use for it, and is waited for

            collector = history.Collector()
        for item in self.once.plan(worker, target):
            done = scanned(worker, item) if isinstance(item, ScanUnit) else item
            if collector is not None:
                collector.add(history.walk_ahead(worker, done) if isinstance(done, HistoryUnit) else done)
            if isinstance(done, PlanReport):
                yield from plan_results(done, ends=collector is None) if self.session else [PlanResult.of(done)]
            elif not isinstance(done, HistoryUnit):
                yield done.for_writer()
        if collector is not None:
            gathered, batches = collector.gathered()
            walks = [history.walk_batch(worker.tools, batch) for batch in batches]
            yield from history.resolved(worker, gathered, walks)
