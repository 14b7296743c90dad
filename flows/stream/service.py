"""One cluster after the other on one topic: each goes on where the positions say, whatever ended the one before."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING

from bytewax import operators as op
from bytewax.dataflow import Dataflow

from gossip.connectors.kafka.channel import KafkaChannel
from gossip.connectors.kafka.positions import PositionKeeper
from gossip.connectors.report.display import counted
from gossip.engine.findings import FindingMaker
from gossip.flows.process.errors import ClusterError
from gossip.flows.run.report import RunReport
from gossip.flows.service.journal import Journal
from gossip.flows.service.loop import Service
from gossip.flows.service.metrics import CommitClock
from gossip.flows.stream.heap import give_back, settle_stream
from gossip.flows.stream.settings import StreamPlan
from gossip.operators.emit import PARTITION, ResultSink
from gossip.operators.messages import PartitionJudge, read_version
from gossip.operators.rounds import Rounds
from gossip.operators.stream import Streaming, StreamSource, stream
from gossip.schemas.errors import GossipError, RetryableError
from gossip.schemas.stream import StreamResult

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from gossip.engine.detect.detector import Detector
    from gossip.flows.run.session import Session
    from gossip.flows.service.endpoint import MetricsPage
    from gossip.schemas.protocols import Reporter, ResultWriter
    from gossip.schemas.results import Result
    from gossip.schemas.stream import Channel, StreamLedger
    from gossip.schemas.summary import Summary

STORE_SECONDS = 1.0
VERDICTS_PAUSE = timedelta(seconds=30)
"""How long a verdict may take to have an effect."""


def build_flow(streaming: Streaming, writer: Callable[[], ResultWriter]) -> Dataflow:
    """Fetch, judge and commit on the worker that has the partition; results to one writer."""
    flow = Dataflow("gossip_stream")
    results = stream("stream", op.input("messages", flow, StreamSource(streaming)), streaming)
    op.output("write", op.key_on("to_writer", results, lambda _result: PARTITION), ResultSink(writer))
    return flow


class StreamService(Service):
    """Judges the messages of a topic until a signal, or with `once` to its end."""

    def __init__(
        self,
        plan: StreamPlan,
        detector: Detector,
        reporters: Sequence[Reporter],
        session: Session | None,
        page: MetricsPage | None,
    ) -> None:
        super().__init__(reporters, page, quiet=plan.quiet)
        if session is not None:
            plan = replace(plan, route=replace(plan.route, ledger=self._ledger))
        self._plan = plan
        self._detector = detector
        self._session = session
        self._keeper = PositionKeeper(plan.route.client, plan.route.group) if plan.keeps_positions else None
        self._store_due = 0.0
        self.report = RunReport(plan.config, self.reporters, detector.rule_set)

    def run(self) -> Summary:
        """The totals of all clusters. Raises ClusterError once restarts do not help, and what an output raises."""
        self.take_signals()
        if self._session is not None:
            self._session.begin(self._plan.config, self._detector)
            self.report.summary.policy_hash = self._session.context.policy_hash
        self.say(self._beginning())
        try:
            self.loop()
        finally:
            self.report.close()
            if self._session is not None:
                self._session.end(self.report.summary)
        if self.stopped is not None:
            self.say(f"stopped by {self.stopped.name}; nothing is lost")
        return self.report.summary

    def _beginning(self) -> str:
        plan = self._plan
        return (
            f"reading {counted(plan.route.source.partitions, 'partition')} of {plan.route.source.address} as group "
            f"{plan.route.group} with {counted(len(self._detector.rule_set.rules), 'rule')}"
        )

    def _ledger(self, partition: int) -> StreamLedger:
        from gossip.connectors.lake.stream import StreamLane

        assert self._session is not None
        location, context = self._session.state.lake, self._session.context
        return StreamLane(location, context, self._plan.judging.item.hex(), partition, read_version)

    def _decided(self) -> Callable[[], frozenset[str]]:
        """What people have decided about the stream's secrets."""
        if self._session is None:
            return frozenset
        from gossip.connectors.lake.verdicts import Verdicts

        verdicts = Verdicts(self._session.state.lake, self._plan.config.tenant, VERDICTS_PAUSE)
        return lambda: verdicts.on(self._plan.judging.item.hex())

    def cluster(self) -> bool:
        """Run a cluster from the stored positions on; one that ends well is the last."""
        plan, config, rounds = self._plan, self._plan.config, Rounds(0)

        def channel(partition: int) -> Channel:
            return KafkaChannel(plan.route, partition)

        def judge(partition: int) -> PartitionJudge:
            maker = FindingMaker(self._detector, config.tenant, config.tenant_key)
            return PartitionJudge(plan.judging, partition, self._detector, maker, self._decided())

        def make_flow(writer: Callable[[], ResultWriter], number: int) -> Dataflow:
            settle_stream()
            failed = writer().failed
            streaming = Streaming(plan.route.source.partitions, rounds, channel, judge, failed, once=plan.once)
            streaming.took = partial(commits.add, number)
            return build_flow(streaming, writer)

        commits = CommitClock(plan.processes)
        self.metrics.begin((), rounds, commits, rules=len(self._detector.rule_set.rules), absent=0)
        self.show()
        journal = Journal(self.report, (config.targets[0].name,), quiet=plan.quiet, metrics=self.metrics)

        def on_result(result: Result) -> None:
            journal.write(result)
            if self._keeper is not None and isinstance(result, StreamResult):
                self._keeper.note(result.position)

        give_back()
        try:
            self.supervise(plan.processes, rounds, make_flow, on_result)
            self._store()
        finally:
            if self._keeper is not None:
                self._keeper.close()
        return False

    def tick(self, now: float) -> None:
        """Store the positions about once a second, where nothing else does."""
        if now >= self._store_due:
            self._store_due = now + STORE_SECONDS
            self._store()

    def _store(self) -> None:
        if self._keeper is None:
            return
        try:
            self._keeper.store()
        except RetryableError as err:
            raise ClusterError(str(err)) from err
        except GossipError as err:
            raise ClusterError(str(err), lasting=True) from err
