"""Steps of `gossip stream`: fetch, judge, commit, all on the worker that has the partition.

A commit is mostly waiting for a broker, so it runs on a thread: the worker turns to its other partitions meanwhile. A
partition has one run of messages under way at a time, which keeps its order.

Messages never cross workers, and nothing is kept in Bytewax's recovery: the position that counts is durable together
with what came of the messages before it. So a worker may end at any instruction, and another one goes on exactly there.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, field

from bytewax import operators as op
from bytewax.dataflow import Stream, operator
from bytewax.inputs import FixedPartitionedSource

from gossip.operators.failures import reported
from gossip.operators.messages import PartitionJudge
from gossip.operators.pace import PacedPartition
from gossip.operators.rounds import Rounds
from gossip.schemas.stream import Channel, JudgedMessages, Polled, StreamResult, TopicChangedError

_IDLE_SECONDS = 0.01
_COMMITTING_SECONDS = 0.002


@dataclass(slots=True)
class _Open:
    """A partition that this process works on."""

    channel: Channel
    judge: PartitionJudge
    judged: JudgedMessages | None = None
    """What is being committed."""
    commit: Future[None] | None = None
    under_way: bool = False
    """A run of messages was fetched, and its result not handed on."""
    ready: list[StreamResult] = field(default_factory=list)
    began: float = 0.0
    """When the commit did."""


class Streaming:
    """The partitions of one process. Made before it forks; opens nothing until a partition is its own.

    With `once`, a partition ends where its end was when it was opened. Where the topic has gone, all of them end.
    `failed` is told at once what a channel raises: the runtime hides it behind the panic of its own threads.
    """

    def __init__(
        self,
        partitions: Sequence[int],
        rounds: Rounds,
        channel: Callable[[int], Channel],
        judge: Callable[[int], PartitionJudge],
        failed: Callable[[BaseException], None] = lambda _err: None,
        *,
        once: bool = False,
    ) -> None:
        self.took: Callable[[float], None] = lambda _seconds: None
        """Told how many seconds each commit took."""
        self._once = once
        self.partitions = partitions
        self.rounds = rounds
        self._channel = channel
        self._judge = judge
        self._failed = failed
        self._open: dict[int, _Open] = {}
        self._pool: ThreadPoolExecutor | None = None

    def open(self, partition: int) -> None:
        """Make a partition this process's. Raises what its channel raises."""
        with reported(self._failed):
            self._open[partition] = _Open(self._channel(partition), self._judge(partition))

    def fetch(self, partition: int) -> Polled | None:
        """Some messages, or none: then a result waits to be handed on. None where there is nothing to do.

        Raises what the channel raises, and StopIteration at the end.
        """
        opened = self._open[partition]
        with reported(self._failed):
            try:
                if opened.under_way:
                    return self._awaited(opened)
                polled = None if self.rounds.stopping else opened.channel.poll()
                if polled is not None:
                    opened.under_way = True
                    return polled
                ended = self.rounds.stopping or (self._once and opened.channel.at_end)
                opened.channel.settle(now=ended)
                if not ended:
                    return None
            except TopicChangedError:
                self.rounds.stop()
            opened.channel.close()
        raise StopIteration

    def _awaited(self, opened: _Open) -> Polled | None:
        if opened.commit is None or not opened.commit.done() or opened.judged is None:
            return None
        opened.commit.result()
        self.took(time.perf_counter() - opened.began)
        judged, opened.judged, opened.commit = opened.judged, None, None
        opened.ready.append(judged.committed(opened.channel.origin))
        opened.under_way = False
        at = judged.position
        return Polled(at.partition, at.offset, at.offset, ())

    def busy(self, partition: int) -> bool:
        """Whether a commit is under way."""
        return self._open[partition].under_way

    def judged(self, polled: Polled) -> JudgedMessages | None:
        """What becomes of messages; None where a result is to be handed on."""
        opened = self._open[polled.partition]
        if not opened.under_way:
            return None
        with reported(self._failed):
            begun = opened.channel.position
            known = polled.end <= begun.offset
            judged = opened.judge.judge(polled, silent=known and bool(polled.messages))
            if known:
                judged.position = begun
            return judged

    def begin_commit(self, judged: JudgedMessages) -> None:
        """Start the commit of judged messages, on a thread."""
        opened = self._open[judged.position.partition]
        opened.judged, opened.began = judged, time.perf_counter()
        opened.commit = self._commits().submit(opened.channel.commit, judged)

    def results(self, partition: int) -> list[StreamResult]:
        """Results of what is durable, each once."""
        opened = self._open[partition]
        found, opened.ready = opened.ready, []
        return found

    def step(self, polled: Polled) -> list[StreamResult]:
        """Judge messages and begin their commit; the results of what was committed."""
        judged = self.judged(polled)
        if judged is not None:
            self.begin_commit(judged)
        return self.results(polled.partition)

    def _commits(self) -> ThreadPoolExecutor:
        """Threads begin here: this process was forked before."""
        if self._pool is None:
            self._pool = ThreadPoolExecutor(max(1, len(self._open)), thread_name_prefix="commit")
        return self._pool


class StreamSource(FixedPartitionedSource[Polled, None]):
    """One partition for each that this machine has of the topic's."""

    def __init__(self, streaming: Streaming) -> None:
        self._streaming = streaming

    def list_parts(self) -> list[str]:
        """All of them, whatever process asks."""
        return [str(number) for number in self._streaming.partitions]

    def build_part(self, step_id: str, for_part: str, resume_state: None) -> StreamPartition:
        """Open a partition."""
        self._streaming.open(int(for_part))
        return StreamPartition(self._streaming, int(for_part))


class StreamPartition(PacedPartition[Polled]):
    """Fetches from one partition until the run is stopped."""

    def __init__(self, streaming: Streaming, partition: int) -> None:
        self._streaming = streaming
        self._partition = partition

    def batch(self) -> list[Polled]:
        """A run of messages, or nothing."""
        polled = self._streaming.fetch(self._partition)
        return [polled] if polled is not None else []

    def pause(self) -> float:
        """Shorter while a commit is under way."""
        return _COMMITTING_SECONDS if self._streaming.busy(self._partition) else _IDLE_SECONDS

    def snapshot(self) -> None:
        """Nothing to resume from: the position lies with the outputs."""


@operator
def stream(step_id: str, up: Stream[Polled], streaming: Streaming) -> Stream[StreamResult]:
    """Judge messages and commit what comes of them, where they were fetched. Results come once that is durable."""
    return op.flat_map("step", up, streaming.step)
