"""One cluster after the other on one topic: each goes on where the positions say, whatever ended the one before.

A cluster has fixed partitions. When the machine's group hands them out anew, it is drained and the next one is forked.

How a worker of a stream uses its memory: it runs for weeks, with the client library's threads beside its own.

Scans look rarely for garbage in circles and let one thread run for long, see `flows/process/tuning.py`. Here both would
be wrong. The client library leaves each request and its answer in a circle, so what a fetch brought stays until
somebody looks; and its threads, which do the waiting for brokers, have to get their turn, and in time.

What a stream learns by asking its cluster: that a topic has changed, or that no broker answers.
"""

from __future__ import annotations

import contextlib
import ctypes
import gc
import sys
import threading
import time
from contextlib import contextmanager
from dataclasses import replace
from datetime import timedelta
from functools import cached_property, partial
from typing import TYPE_CHECKING

from bytewax import operators as op
from bytewax.dataflow import Dataflow

from gossip.connectors.kafka.channel import KafkaChannel
from gossip.connectors.kafka.client import NoTopicError
from gossip.connectors.kafka.group import Member
from gossip.connectors.kafka.lookout import Lookout
from gossip.connectors.kafka.positions import PositionStore, read_version
from gossip.connectors.report.display import counted
from gossip.engine.findings import FindingMaker
from gossip.flows.process.errors import ClusterError, error_of
from gossip.flows.process.tuning import set_slack
from gossip.flows.run.report import RunReport
from gossip.flows.service.journal import Journal
from gossip.flows.service.log import log
from gossip.flows.service.loop import Service
from gossip.flows.service.metrics import CommitClock
from gossip.flows.stream.membership import Membership, members_group
from gossip.flows.stream.settings import StreamPlan
from gossip.operators.emit import PARTITION, ResultSink
from gossip.operators.messages import PartitionJudge
from gossip.operators.rounds import Rounds
from gossip.operators.shared import shared_counters
from gossip.operators.stream import Streaming, StreamSource, stream
from gossip.schemas.errors import FencedError, GossipError
from gossip.schemas.stream import Stored, StreamResult

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from gossip.connectors.kafka.address import Address
    from gossip.engine.detect.detector import Detector
    from gossip.flows.run.session import Session
    from gossip.flows.service.endpoint import MetricsPage
    from gossip.schemas.protocols import Reporter, ResultWriter
    from gossip.schemas.results import Result
    from gossip.schemas.stream import StreamLedger
    from gossip.schemas.summary import Summary

_GARBAGE_OBJECTS = 2_000
"""Circles of the client library are found after so many new objects: a few fetches."""
_SWITCH_SECONDS = 0.001
_M_TRIM_THRESHOLD, _M_MMAP_THRESHOLD, _M_ARENA_MAX = -1, -3, -8
_ARENAS = 2
"""Pools that the C library takes small pieces from. By default it has eight a processor, each of which keeps the most
that its threads ever needed at once."""
_LARGE_BYTES = 128 << 10
"""Pieces from this size on, as fetches and batches are, go back to the system as soon as they are free."""


def settle_stream() -> None:
    """Call it in a worker, before it has threads. Where the C library is not glibc, memory is left as it is."""
    gc.set_threshold(_GARBAGE_OBJECTS, 10, 10)
    sys.setswitchinterval(_SWITCH_SECONDS)
    set_slack(0)
    with contextlib.suppress(OSError, AttributeError):
        library = ctypes.CDLL(None)
        library.mallopt(_M_ARENA_MAX, _ARENAS)
        # Said once, it stays: else it grows to the largest piece that was ever freed.
        library.mallopt(_M_MMAP_THRESHOLD, _LARGE_BYTES)
        library.mallopt(_M_TRIM_THRESHOLD, 2 * _LARGE_BYTES)


def give_back() -> None:
    """Return to the system what compiling the rules left free, before workers are forked that would share it."""
    gc.collect()
    with contextlib.suppress(OSError, AttributeError):
        ctypes.CDLL(None).malloc_trim(0)


SILENCE_SECONDS = 10.0
"""For so long a cluster may be away without a word: leaders change, brokers are restarted."""


class Changes:
    """A worker asks, for a client has threads and the parent forks; the parent tells. Made before the fork."""

    def __init__(self, address: Address) -> None:
        self._address = address
        self._answered = shared_counters(1)
        self._waiting = False
        self.answered()

    def follow(self, lookout: Lookout, rounds: Rounds) -> None:
        """In one worker: stop the rounds once a topic has changed."""

        def run() -> None:
            try:
                lookout.await_change(self.answered)
            finally:
                rounds.stop()

        threading.Thread(target=run, name="lookout", daemon=True).start()

    def answered(self) -> None:
        """The cluster has just done so."""
        self._answered[0] = int(time.monotonic())

    def tell(self, now: float) -> None:
        """In the parent: a line when a wait begins, and one when it ends."""
        waiting = now - self._answered[0] > SILENCE_SECONDS
        if waiting != self._waiting:
            self._waiting = waiting
            text = "no answer from the cluster; waiting for it" if waiting else "the cluster answers again"
            log(f"{self._address}: {text}", "warning")


STORE_SECONDS = 1.0
WAIT_SECONDS = 0.1
FENCED_SECONDS = 4.0
"""How long after a fence the group may take to say that partitions have moved: who was away learns both at once."""
VERDICTS_PAUSE = timedelta(seconds=30)
"""How long a verdict may take to have an effect."""
_ALL = "all partitions"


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
        self._keeper = PositionStore(plan.route.client, plan.route.group) if plan.keeps_positions else None
        self._store_due = 0.0
        self._changes = Changes(plan.route.source.address)
        self._fresh = True
        """No cluster has run since the topics were looked at."""
        self._deleted = False
        """The source was not there when it was last looked at."""
        self._membership = Membership(None if plan.once or plan.alone else self._member, self._say_of_topic)
        self._share = _ALL
        """What was last said of this machine's partitions."""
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
            self._membership.leave()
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
        ) + (f"; without other machines, for {plan.alone}" if plan.alone else "")

    def _say_of_topic(self, text: str) -> None:
        self.say(f"{self._plan.route.source.address}: {text}")

    @cached_property
    def _members_group(self) -> str:
        return members_group(self._plan, self._session)

    def _member(self) -> Member:
        return Member(self._plan.route.client, self._members_group)

    def _ledger(self, partition: int) -> StreamLedger:
        from gossip.connectors.lake.stream import StreamShard

        assert self._session is not None
        location, context = self._session.state.lake, self._session.context
        return StreamShard(location, context, self._plan.judging.item.hex(), partition, read_version)

    def _decided(self) -> Callable[[], frozenset[str]]:
        """What people have decided about the stream's secrets."""
        if self._session is None:
            return frozenset
        from gossip.connectors.lake.triage import Verdicts

        verdicts = Verdicts(self._session.state.lake, self._plan.config.tenant, VERDICTS_PAUSE)
        return lambda: verdicts.on(self._plan.judging.item.hex())

    def cluster(self) -> bool:
        """Run a cluster on this machine's partitions. One that ends because they or a topic changed is not the last."""
        membership, stays = self._membership, False
        try:
            mine = self._await_partitions()
            if not mine:
                return True
            with membership.working(mine):
                again = self._run(mine)
            stays = membership.moved()
        except ClusterError as err:
            if not (err.kind == FencedError.__name__ and membership.joins):
                raise
            again = stays = self.stopped is not None or membership.guessed or membership.moved(FENCED_SECONDS)
            if not stays:  # by one that is not in the group
                raise ClusterError(str(err)) from err
        finally:
            self.metrics.end()
            # Others need not wait while this one pauses after a failure; a new member knows a topic's new shape; and
            # whom a wrong guess has fenced learns from the group that it was no stranger.
            if not stays or membership.guessed:
                membership.leave()
        return again

    def _await_partitions(self) -> tuple[int, ...]:
        """Wait until this machine has some; none after a signal, or if the topic has changed. Raises ClusterError."""
        if not self._fresh:
            self._renew()
        self._fresh, given, idle = False, None, False
        while self.stopped is None and not given:
            given = self._membership.partitions(self._plan.route.source.partitions, WAIT_SECONDS)
            if given is not None:
                self._tell_share(given)
            # One that stands by is ready: a rollout waits for that.
            self.metrics.running = idle = idle or given == ()
            self.show()
        if idle and given:
            self._renew()  # nobody has looked at the topics meanwhile
        self._changes.answered()
        return tuple(number for number in given or () if number < self._plan.route.source.partitions)

    def _tell_share(self, mine: tuple[int, ...]) -> None:
        """In the metrics, and in a line where it has changed."""
        self.metrics.partitions = {number: at for number, at in self.metrics.partitions.items() if number in mine}
        if set(mine) >= set(range(self._plan.route.source.partitions)):
            share = _ALL
        elif mine:
            share = f"{'partition' if len(mine) == 1 else 'partitions'} {', '.join(map(str, mine))}"
        else:
            share = "no partition; it stands by"
        if share != self._share:
            self._share = share
            self._say_of_topic(f"this machine has {share}")

    def _run(self, mine: tuple[int, ...]) -> bool:
        """From the stored positions on; whether it was stopped before their end. Raises ClusterError."""
        plan, config, rounds = self._plan, self._plan.config, Rounds(0)
        processes = plan.processes(len(mine))

        def judge(partition: int) -> PartitionJudge:
            maker = FindingMaker(self._detector, config.tenant, config.tenant_key)
            return PartitionJudge(plan.judging, partition, self._detector, maker, self._decided())

        def make_flow(writer: Callable[[], ResultWriter], number: int) -> Dataflow:
            settle_stream()
            lookout = Lookout(plan.route.client, [plan.route.source, *plan.route.outputs])
            if number == 0:
                self._changes.follow(lookout, rounds)
            channel = partial(KafkaChannel, replace(plan.route, confirm=lookout.confirm))
            streaming = Streaming(mine, rounds, channel, judge, writer().failed, once=plan.once)
            streaming.took = partial(commits.add, number)
            return build_flow(streaming, writer)

        commits = CommitClock(processes)
        self.metrics.begin((), rounds, commits, rules=len(self._detector.rule_set.rules), absent=0)
        self.show()
        journal = Journal(self.report, (config.targets[0].name,), quiet=plan.quiet, metrics=self.metrics)

        def on_result(result: Result) -> None:
            journal.write(result)
            if self._keeper is not None and isinstance(result, StreamResult):
                self._keeper.note(Stored(result.position, result.origin))

        give_back()
        try:
            self.supervise(processes, rounds, make_flow, on_result)
            # Where a topic has changed it may be this one, and a group waits in vain for one that has gone.
            self._store(insist=self.stopped is not None or not rounds.stopping)
        finally:
            if self._keeper is not None:
                self._keeper.close()
        return rounds.stopping

    def _renew(self) -> None:
        """Look at the topics again, and say what has changed. Raises ClusterError."""
        before = self._plan.route.source
        with _as_failure():
            try:
                plan = self._plan.renewed()
            except NoTopicError as err:
                self._deleted |= err.address == before.address
                raise
        self._changes.answered()
        now, deleted, self._deleted = plan.route.source, self._deleted, False
        # Without ids it is known only by having been missed, or by having fewer partitions.
        anew = now.id != before.id if before.id else (deleted or now.partitions < before.partitions)
        if anew:
            plan = replace(plan, route=replace(plan.route, start="earliest"))  # all of it came after the stream began
            how = "reading it from its beginning" if now.id else "without topic ids, its first messages may be missed"
            log(f"{now.address}: the topic was deleted and made anew; {how}", "warning")
        elif now.partitions != before.partitions:
            self._say_of_topic(f"has {counted(now.partitions, 'partition')} now; reading the new ones too")
        self._plan = plan

    def tick(self, now: float) -> None:
        """Drain once the partitions have moved. Store the positions about once a second, where nothing else does."""
        if self._membership.moved():
            self.drain()
        self._changes.tell(now)
        if now >= self._store_due:
            self._store_due = now + STORE_SECONDS
            self._store(insist=False)

    def _store(self, *, insist: bool) -> None:
        if self._keeper is not None:
            with _as_failure():
                (self._keeper.store if insist else self._keeper.offer)()


@contextmanager
def _as_failure() -> Iterator[None]:
    """Errors of the cluster as those of a worker, which the loop answers with a pause and a new start."""
    try:
        yield
    except NoTopicError as err:
        raise ClusterError(f"{err.address}: the topic was deleted; waiting for a new one of this name") from err
    except GossipError as err:
        raise error_of(err) from err
