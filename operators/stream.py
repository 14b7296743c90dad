"""The steps of `gossip stream`: fetch, scan and commit, all on the worker that owns the partition.

A commit mostly waits for a broker, so it runs in a thread while the worker serves its other partitions. Each partition
has one batch in flight at a time, which preserves its order.

Messages never move between workers. An offset is committed atomically with the output of the messages before it, so a
worker may die at any point, and another resumes exactly there.

Under Bytewax's recovery, a partition also snapshots its last committed position. The channel uses that only if no
transaction, ledger or group has one.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, field

from blake3 import blake3
from bytewax import operators as op
from bytewax.dataflow import Stream, operator
from bytewax.inputs import FixedPartitionedSource

from gossip.engine.snapshots import Snapshot
from gossip.operators.failures import reported
from gossip.operators.messages import PartitionJudge
from gossip.operators.pace import PacedPartition
from gossip.operators.rounds import Rounds
from gossip.schemas.stream import Channel, JudgedMessages, Polled, StreamResult, TopicChangedError

_IDLE_SECONDS = 0.01
_COMMITTING_SECONDS = 0.002


@dataclass(slots=True)
class _OpenPartition:
    """The state of a partition that this process has opened."""

    channel: Channel
    judge: PartitionJudge
    snapshot: Snapshot | None
    """That of the last batch whose result was emitted; until there is one, the snapshot that was resumed."""
    judged: JudgedMessages | None = None
    """The batch that is being committed."""
    commit: Future[None] | None = None
    in_flight: bool = False
    """True from the fetch of a batch until its commit has finished."""
    ready: list[StreamResult] = field(default_factory=list)
    began: float = 0.0
    """Start time of the commit."""


class Streaming:
    """The partitions of one process. Created before the fork; it opens nothing until it is assigned a partition.

    With `once`, a partition stops at the end offset it had when opened. If the topic is gone, all partitions stop.
    `failed` receives a channel's exceptions at once, because the runtime hides them behind its own threads' panic.
    `channel` opens a partition, given its number and the snapshot that it resumes from, if any.
    """

    def __init__(
        self,
        partitions: Sequence[int],
        rounds: Rounds,
        channel: Callable[[int, Snapshot | None], Channel],
        judge: Callable[[int], PartitionJudge],
        failed: Callable[[BaseException], None] = lambda _err: None,
        *,
        once: bool = False,
    ) -> None:
        self.took: Callable[[float], None] = lambda _seconds: None
        """Called with the duration of each commit, in seconds."""
        self._once = once
        self.partitions = partitions
        self.rounds = rounds
        self._channel = channel
        self._judge = judge
        self._failed = failed
        self._open: dict[int, _OpenPartition] = {}
        self._pool: ThreadPoolExecutor | None = None

    def open(self, partition: int, snapshot: Snapshot | None = None) -> None:
        """Open a partition in this process. Errors of its channel propagate."""
        with reported(self._failed):
            self._open[partition] = _OpenPartition(self._channel(partition, snapshot), self._judge(partition), snapshot)

    def fetch(self, partition: int) -> Polled | None:
        """Return the next batch, an empty batch if a result is ready to emit, or None if there is nothing to do.

        Errors of the channel propagate. Raises StopIteration at the end.
        """
        opened = self._open[partition]
        with reported(self._failed):
            try:
                if opened.in_flight:
                    return self._awaited(opened)
                polled = None if self.rounds.stopping else opened.channel.poll()
                if polled is not None:
                    opened.in_flight = True
                    return polled
                ended = self.rounds.stopping or (self._once and opened.channel.at_end)
                opened.channel.settle(now=ended)
                if not ended:
                    return None
            except TopicChangedError:
                self.rounds.stop()
            opened.channel.close()
        raise StopIteration

    def _awaited(self, opened: _OpenPartition) -> Polled | None:
        if opened.commit is None or not opened.commit.done() or opened.judged is None:
            return None
        opened.commit.result()
        self.took(time.perf_counter() - opened.began)
        judged, opened.judged, opened.commit = opened.judged, None, None
        opened.ready.append(judged.committed(opened.channel.origin))
        opened.in_flight = False
        at = judged.position
        # A commit may end epochs after its fetch. The batch returned here takes its result to the writer in the epoch
        # of the next snapshot, and Bytewax resumes only from epochs that the writer has finished.
        opened.snapshot = opened.channel.snapshot(at)
        return Polled(at.partition, at.offset, at.offset, ())

    def busy(self, partition: int) -> bool:
        """Return whether a commit is in progress."""
        return self._open[partition].in_flight

    def snapshot(self, partition: int) -> Snapshot | None:
        """Return the snapshot of the position up to which results were committed and emitted."""
        return self._open[partition].snapshot

    def judged(self, polled: Polled) -> JudgedMessages | None:
        """Scan a batch. Returns None for the empty batch that signals a ready result."""
        opened = self._open[polled.partition]
        if not opened.in_flight:
            return None
        with reported(self._failed):
            begun = opened.channel.position
            known = polled.end <= begun.offset
            judged = opened.judge.judge(polled, silent=known and bool(polled.messages))
            if known:
                judged.position = begun
            return judged

    def begin_commit(self, judged: JudgedMessages) -> None:
        """Start committing a scanned batch in a thread."""
        opened = self._open[judged.position.partition]
        opened.judged, opened.began = judged, time.perf_counter()
        opened.commit = self._commits().submit(opened.channel.commit, judged)

    def results(self, partition: int) -> list[StreamResult]:
        """Return the results that were committed since the last call."""
        opened = self._open[partition]
        found, opened.ready = opened.ready, []
        return found

    def step(self, polled: Polled) -> list[StreamResult]:
        """Scan a batch and start its commit. Returns the results of finished commits."""
        judged = self.judged(polled)
        if judged is not None:
            self.begin_commit(judged)
        return self.results(polled.partition)

    def _commits(self) -> ThreadPoolExecutor:
        """Return the thread pool. It is created on first use, which is after the fork."""
        if self._pool is None:
            self._pool = ThreadPoolExecutor(max(1, len(self._open)), thread_name_prefix="commit")
        return self._pool


class StreamSource(FixedPartitionedSource[Polled, Snapshot | None]):
    """A source with one partition for each Kafka partition assigned to this machine."""

    def __init__(self, streaming: Streaming) -> None:
        self._streaming = streaming

    @property
    def step_id(self) -> str:
        """The id to give the input step. It differs for each set of partitions.

        Bytewax panics on resume if a step has a snapshot of a partition that it no longer lists, as after a rebalance.
        It ignores the snapshots of other steps. Listing every partition instead would spread the work unevenly.
        """
        partitions = ",".join(map(str, sorted(self._streaming.partitions)))
        return f"messages_{blake3(partitions.encode()).hexdigest(8)}"

    def list_parts(self) -> list[str]:
        """Return all partitions; every process gives the same answer."""
        return [str(number) for number in self._streaming.partitions]

    def build_part(self, step_id: str, for_part: str, resume_state: Snapshot | None) -> StreamPartition:
        """Open a partition."""
        self._streaming.open(int(for_part), resume_state)
        return StreamPartition(self._streaming, int(for_part))


class StreamPartition(PacedPartition[Polled]):
    """Fetches from one partition until the run is stopped."""

    def __init__(self, streaming: Streaming, partition: int) -> None:
        self._streaming = streaming
        self._partition = partition

    def batch(self) -> list[Polled]:
        """Return a batch of messages, or nothing."""
        polled = self._streaming.fetch(self._partition)
        return [polled] if polled is not None else []

    def pause(self) -> float:
        """Return the time until the next fetch, which is shorter during a commit."""
        return _COMMITTING_SECONDS if self._streaming.busy(self._partition) else _IDLE_SECONDS

    def snapshot(self) -> Snapshot | None:
        """Return the last committed position, for the case that no transaction, ledger or group holds it later."""
        return self._streaming.snapshot(self._partition)


@operator
def stream(step_id: str, up: Stream[Polled], streaming: Streaming) -> Stream[StreamResult]:
    """Scan messages and commit the output on the worker that fetched them. Emits results once they are durable."""
    return op.flat_map("step", up, streaming.step)
