"""What an incremental scan adds before the writer: results of a target go through its commit shard.

A finding is reported after it is durable. All shards of a machine lie on one worker and commit together: about once a
second while there is something to commit, less often where commits are slow, and in the end.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable
from datetime import datetime, timedelta
from functools import partial

from bytewax import operators as op
from bytewax.dataflow import Stream, operator
from bytewax.operators import StatefulBatchLogic

from gossip.engine.incremental.head import presence, unanswered
from gossip.engine.incremental.order import TargetProgress
from gossip.engine.incremental.records import shard_of
from gossip.operators.failures import reported
from gossip.operators.pace import PacedLogic
from gossip.operators.rounds import Rounds
from gossip.operators.worker import Worker, steady_now
from gossip.schemas.ledger import KIND_HEAD, UnitRecord
from gossip.schemas.memory import Memory, News, Shard
from gossip.schemas.observer import COMMIT, UNOBSERVED, Observer
from gossip.schemas.protocols import Head
from gossip.schemas.results import Mark, Result, TargetEnd, UnitResult

COMMIT_INTERVAL = timedelta(seconds=1)
COMMIT_PAUSE_TIMES, COMMIT_PAUSE_MAX = 10, timedelta(seconds=60)
"""After a commit, so many times as long as it took go by before the next: where a store is far, or other machines keep
its tables busy, commits become fewer and larger."""


@operator
def commit(
    step_id: str, up: Stream[Result | Mark], worker: Worker, memory: Memory, failed: Callable[[BaseException], None]
) -> Stream[Result]:
    """The same results, each once what it says is durable, less findings that are not new.

    `failed` is told at once what a shard raises: the runtime hides it behind the panic of its own threads.

    Exactly once without recovery: what is delivered again, in this run or a later one, is told by the ids in the lake.
    """
    keyed = op.key_on("to_lane", up, lambda _result: "lanes")

    def shard(_state: None) -> PacedLogic[Result | Mark, Result]:
        logic = CommitLogic(memory, worker.head, failed, worker.rounds, worker.steady, worker.observer)
        logic.took = partial(worker.committed, worker.number)
        if worker.assignments is not None:
            logic.lease_generation = worker.assignments.lease_generation
        return PacedLogic(logic, worker.steady)

    committed = op.stateful_batch("lane", keyed, shard)
    return op.map("results", committed, lambda pair: pair[1])


class CommitLogic(StatefulBatchLogic[Result | Mark, Result, None]):
    """All shards: commits records and marks in batches, hands results on once they are durable. `clock` is steady."""

    def __init__(
        self,
        memory: Memory,
        heads: Callable[[int], Head | None],
        failed: Callable[[BaseException], None] = lambda _err: None,
        rounds: Rounds | None = None,
        clock: Callable[[], datetime] = steady_now,
        observer: Observer = UNOBSERVED,
    ) -> None:
        self.took: Callable[[float], None] = lambda _seconds: None
        """Told how many seconds each commit took."""
        self.lease_generation: Callable[[int], int] = lambda _shard: 0
        """Differs for a shard once another machine may have had it."""
        self._observer = observer
        self._memory = memory
        self._heads = heads
        """A target, by its index, as it is now."""
        self._failed = failed
        self._rounds = rounds
        self._clock = clock
        self._shards: dict[int, tuple[int, Shard]] = {}
        """By number: the lease generation for which a shard was opened, and the shard."""
        self._progress: defaultdict[int, TargetProgress] = defaultdict(TargetProgress)
        self._waiting: list[Result] = []
        self._added: list[str] = []
        """Ids of the records since the last commit. What is pending of them is dropped once they are durable."""
        self._due: datetime | None = None
        self._rested = clock()

    def on_batch(self, values: list[Result | Mark]) -> tuple[Iterable[Result], bool]:
        """Take results. Raises what the shard does, on every path: the run ends then."""
        with reported(self._failed), self._observer.phase(COMMIT):
            for value in values:
                self._take(value)
        if self._due is None and (self._waiting or self._added):
            self._due = max(self._clock() + COMMIT_INTERVAL, self._rested)
        if self._due is not None and self._clock() >= self._due:
            return self._commit(), StatefulBatchLogic.RETAIN
        return (), StatefulBatchLogic.RETAIN

    def on_notify(self) -> tuple[Iterable[Result], bool]:
        """Commit: the interval is over."""
        return self._commit(), StatefulBatchLogic.RETAIN

    def on_eof(self) -> tuple[Iterable[Result], bool]:
        """Commit the rest. What waits for results that will not come says nothing: the target is not complete."""
        return self._commit(), StatefulBatchLogic.RETAIN

    def notify_at(self) -> datetime | None:
        """When the next commit is due."""
        return self._due

    def snapshot(self) -> None:
        """The ledger is the truth: nothing to resume from."""

    def _take(self, arrived: Result | Mark) -> None:
        progress = self._progress[arrived.target]
        for item in progress.arrive(arrived):
            if isinstance(item, Mark):
                if item.record.kind == KIND_HEAD:
                    self.compare_head(item)
                self._add(item.record, progress)
                continue
            if isinstance(item, UnitResult) and item.record is not None:
                news = self._add(item.record, progress)
                item.findings, item.record = news.findings, None
                item.totals.notes += Counter(settled=news.settled)
            if isinstance(item, TargetEnd) and self._rounds is not None:
                self._rounds.scanned(item.target)
            self._waiting.append(item)

    def _add(self, record: UnitRecord, progress: TargetProgress) -> News:
        progress.target_id = record.target_id
        news = self._shard_of(record.target_id).add(record)
        self._added.append(record.unit_id)
        if news is None:
            return News([])
        progress.found += len(record.findings)
        return news

    def compare_head(self, mark: Mark) -> None:
        """Give the mark that ends a scan its events: what has come to the target's head, or gone."""
        head, record = self._heads(mark.target), mark.record
        if head is not None:
            record.events, whole = presence(head, self._shard_of(record.target_id).seen(record.target_id))
            if not whole:
                record.version = ""  # the state of no target, so the next scan looks again
            if losses := unanswered(head):
                self._progress[mark.target].lost = True
                self._waiting.append(Result(mark.target, losses=losses))

    def _shard_of(self, target_id: str) -> Shard:
        number = shard_of(target_id, self._memory.shards)
        self._close_if_given(number)
        if number not in self._shards:  # most shards have nothing to commit
            self._shards[number] = self.lease_generation(number), self._memory.shard(number)
        return self._shards[number][1]

    def _close_if_given(self, number: int) -> None:
        """Forget a shard that this machine has given back. It does that only when all of its rounds have ended."""
        if number in self._shards and self._shards[number][0] != self.lease_generation(number):
            self._shards.pop(number)[1].close()

    def _commit(self) -> list[Result]:
        self._due = None
        for number in list(self._shards):
            self._close_if_given(number)
        if self._shards:
            started = self._clock()
            with reported(self._failed), self._observer.phase(COMMIT):
                self._memory.commit(shard for _, shard in self._shards.values())
            took = self._clock() - started
            self._rested = started + took + min(took * COMMIT_PAUSE_TIMES, COMMIT_PAUSE_MAX)
            if self._waiting or self._added:
                self.took(took.total_seconds())
        for name in self._added:
            self._memory.pending.drop(name)
        self._added.clear()
        waiting, self._waiting = self._waiting, []
        for result in waiting:
            if isinstance(result, TargetEnd):
                self._end(result.target)
        return waiting

    def _end(self, target: int) -> None:
        progress = self._progress.pop(target)
        if self._rounds is None:
            return
        if progress.target_id and target not in self._rounds.clones:
            self._shard_of(progress.target_id).forget(progress.target_id)
        self._rounds.end(target, lost=progress.lost)
