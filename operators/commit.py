"""The commit step of an incremental scan: each result is written to its target's shard before it is reported.

All shards of a machine are on one worker and commit together: about once a second while there is something to commit,
less often if commits are slow, and at the end.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from datetime import datetime, timedelta
from typing import NamedTuple

from bytewax import operators as op
from bytewax.dataflow import Stream, operator
from bytewax.operators import StatefulBatchLogic

from gossip.engine.incremental.head import ValuePaths, presence, searched_commit, unanswered
from gossip.engine.incremental.order import TargetProgress
from gossip.engine.incremental.records import shard_of
from gossip.operators.failures import reported
from gossip.operators.pace import PacedLogic
from gossip.operators.removals import add_removals
from gossip.operators.rounds import Assignments
from gossip.operators.worker import Worker
from gossip.schemas.ledger import KIND_HEAD, UnitRecord
from gossip.schemas.live import SecretPlace
from gossip.schemas.memory import News, Shard
from gossip.schemas.observer import COMMIT
from gossip.schemas.protocols import CurrentFiles
from gossip.schemas.results import Mark, Result, TargetEnd, UnitResult

COMMIT_INTERVAL = timedelta(seconds=1)
COMMIT_PAUSE_TIMES, COMMIT_PAUSE_MAX = 10, timedelta(seconds=60)
"""The pause after a commit, as a multiple of its duration: a slow or busy store gets fewer and larger commits."""
NEWS_INTERVAL, NEWS_PAUSE_TIMES = timedelta(milliseconds=50), 2
"""The interval and the pause while a new secret of a followed target waits."""


class CommitHooks(NamedTuple):
    """Connects the commit step with the process around it."""

    failed: Callable[[BaseException], None] = lambda _err: None
    """Gets any error at once, because Bytewax hides it behind a panic of its own threads."""
    took: Callable[[float], None] = lambda _seconds: None
    """Gets the seconds that each commit took."""
    assignments: Assignments | None = None
    """The assignments of a machine that shares its shards with others."""
    polled: bool = False
    """Whether the targets are polled, so that somebody waits for each new secret."""


@operator
def commit(step_id: str, up: Stream[Result | Mark], worker: Worker, hooks: CommitHooks) -> Stream[Result]:
    """Emit each result once it is durable, without the findings that are not new.

    Delivery is exactly once without a snapshot: the ids in the lake identify results that come again, in any run.
    """
    keyed = op.key_on("to_lane", up, lambda _result: "lanes")
    durable = op.stateful_batch("lane", keyed, lambda _state: PacedLogic(CommitLogic(worker, *hooks), worker.steady))
    return op.key_rm("results", durable)


def committed(worker: Worker, results: Iterable[Result | Mark]) -> Iterator[Result]:
    """The commit step for a scan without a dataflow."""
    logic = CommitLogic(worker)
    for result in results:
        yield from logic.on_batch([result])[0]
    yield from logic.on_eof()[0]


class CommitLogic(StatefulBatchLogic[Result | Mark, Result, None]):
    """Commits the records and marks of all shards in batches, and emits results once they are durable.

    The arguments after the worker are the fields of `CommitHooks`.
    """

    def __init__(
        self,
        worker: Worker,
        failed: Callable[[BaseException], None] = lambda _err: None,
        took: Callable[[float], None] = lambda _seconds: None,
        assignments: Assignments | None = None,
        polled: bool = False,  # noqa: FBT001, FBT002 - a field of the hooks
    ) -> None:
        assert worker.memory is not None, "only an incremental scan commits"
        self._memory, self._rounds, self._heads = worker.memory, worker.rounds, worker.head
        self._worker, self._polled = worker, polled
        self._clock, self._observer = worker.steady, worker.observer
        self._failed, self._took, self._assignments = failed, took, assignments
        self._shards: dict[int, tuple[int, Shard]] = {}
        """By number: the lease generation for which a shard was opened, and the shard."""
        self._progress: defaultdict[int, TargetProgress] = defaultdict(TargetProgress)
        self._waiting: list[Result] = []
        self._kept: dict[int, str] = {}
        """The ids of the clones whose round has ended. Their shard has not forgotten them."""
        self._added = False
        """Whether a record was added since the last commit."""
        self._due: datetime | None = None
        self._rested = self._rested_for_news = self._clock()
        self._news = False
        """Whether a secret waits that was pushed just now. Its commit is not put off, since somebody is to be told."""

    def on_batch(self, values: list[Result | Mark]) -> tuple[Iterable[Result], bool]:
        """Take results, and commit if a commit is due. An error of a shard is raised, and ends the run."""
        self.take(values)
        if self._due is None and (self._waiting or self._added):
            self._due = max(self._clock() + COMMIT_INTERVAL, self._rested)
        if self._news and self._due is not None and self._polled:
            self._due = min(self._due, max(self._clock() + NEWS_INTERVAL, self._rested_for_news))
        if self._due is not None and self._clock() >= self._due:
            return self.commit(), StatefulBatchLogic.RETAIN
        return (), StatefulBatchLogic.RETAIN

    def take(self, values: Iterable[Result | Mark]) -> None:
        """Add results and marks to the next commit."""
        with reported(self._failed), self._observer.phase(COMMIT):
            for value in values:
                self._take(value)

    def on_notify(self) -> tuple[Iterable[Result], bool]:
        """Commit, because the interval is over."""
        return self.commit(), StatefulBatchLogic.RETAIN

    def on_eof(self) -> tuple[Iterable[Result], bool]:
        """Commit the rest. Marks that still wait for results are dropped, because their target is not complete."""
        return self.commit(), StatefulBatchLogic.RETAIN

    def notify_at(self) -> datetime | None:
        """The time at which the next commit is due."""
        return self._due

    def snapshot(self) -> None:
        """There is no state to resume from: the ledger says what is done."""

    def _take(self, arrived: Result | Mark) -> None:
        if target_id := self._kept.pop(arrived.target, ""):
            self._shard_of(target_id).next_round(target_id)
        progress = self._progress[arrived.target]
        for item in progress.arrive(arrived):
            if isinstance(item, Mark):
                if item.record.kind == KIND_HEAD:
                    self.compare_head(item)
                    item.record.code = "incomplete" if progress.lost else ""
                self._add(item.record, progress)
                continue
            if isinstance(item, UnitResult) and item.record is not None:
                news = self._add(item.record, progress)
                item.findings, item.record = news.findings, None
                item.totals.notes += Counter(settled=news.settled)
                self._news |= any(one.first_occurrence and not one.backfill for one in news.findings)
            if isinstance(item, TargetEnd):
                self._add_end(item, progress)
            self._waiting.append(item)

    def _add_end(self, end: TargetEnd, progress: TargetProgress) -> None:
        end.in_ledger = progress.in_ledger
        if totals := progress.counter.mark():
            self._add(totals, progress)
        if self._rounds is not None:
            self._rounds.scanned(end.target)

    def _add(self, record: UnitRecord, progress: TargetProgress) -> News:
        progress.target_id = record.target_id
        news = self._shard_of(record.target_id).add(record)
        self._added = True
        progress.counter.add(record, new=news is not None)
        if news is None:
            return News([])
        progress.in_ledger |= record.kind == KIND_HEAD and not record.code
        progress.found += len(record.findings)
        return news

    def compare_head(self, mark: Mark) -> None:
        """Add events to the mark that ends a scan, for occurrences that have entered or left the target's head."""
        head, record = self._heads(mark.target), mark.record
        if head is not None:
            shard = self._shard_of(record.target_id)
            if hasattr(head, "record_images") and not head.record_images(shard.images(record), record.version):
                record.version = ""  # the next scan compares again
                return
            files = getattr(head, "current_files", None)
            find = self._value_paths(files, searched_commit(shard.last_head(record))) if files else None
            seen = list(shard.seen(record.target_id))
            if hasattr(head, "prefetch"):
                head.prefetch(seen)
            record.events, whole = presence(head, seen, find)
            shard.retract_rescanned(record, head, seen)
            if reopened := shard.reopen(record, head):
                self._waiting.append(Result(mark.target, reopened))
            whole &= add_removals(self._worker, shard, record, head, seen)
            # HEAD may have moved since the plan was made, and the next scan trusts the commit in the version.
            if not whole or searched_commit(record.version) not in ("", head.commit):
                record.version = ""  # no target has this version, so the next scan compares again
            if losses := unanswered(head):
                self._progress[mark.target].lost = True
                self._waiting.append(Result(mark.target, losses=losses))
            if files:
                self._waiting += self._worker.tools.owners(mark.target, head).record(mark, shard, head, seen)

    def _value_paths(self, files: CurrentFiles, since: str) -> ValuePaths:
        def find(
            secrets: Mapping[str, Sequence[SecretPlace]], last_paths: Mapping[str, str], unsearched: Collection[str]
        ) -> Mapping[str, str | None]:
            from gossip.operators.presence import ValueFinder

            finder = ValueFinder(self._worker.config, lambda: self._worker.tools.detector, files, secrets)
            return finder.paths(since, last_paths, unsearched)

        return find

    def _shard_of(self, target_id: str) -> Shard:
        number = shard_of(target_id, self._memory.shards)
        self._close_if_released(number)
        if number not in self._shards:  # most shards have nothing to commit
            self._shards[number] = self._lease_generation(number), self._memory.shard(number)
        return self._shards[number][1]

    def _lease_generation(self, number: int) -> int:
        return 0 if self._assignments is None else self._assignments.lease_generation(number)

    def _close_if_released(self, number: int) -> None:
        """Close a shard that this machine has released, which it does only after all rounds in the shard have ended."""
        if number in self._shards and self._shards[number][0] != self._lease_generation(number):
            self._shards.pop(number)[1].close()

    def commit(self) -> list[Result]:
        """Commit now, and return the results that have become durable."""
        self._due, self._news = None, False
        for number in list(self._shards):
            self._close_if_released(number)
        if self._shards:
            started = self._clock()
            with reported(self._failed), self._observer.phase(COMMIT):
                self._memory.commit(shard for _, shard in self._shards.values())
            took = self._clock() - started
            self._rested = started + took + min(took * COMMIT_PAUSE_TIMES, COMMIT_PAUSE_MAX)
            self._rested_for_news = started + took + min(took * NEWS_PAUSE_TIMES, COMMIT_PAUSE_MAX)
            if self._waiting or self._added:
                self._took(took.total_seconds())
        self._added = False
        waiting, self._waiting = self._waiting, []
        for result in waiting:
            if isinstance(result, TargetEnd):
                self._end(result.target)
        return waiting

    def _end(self, target: int) -> None:
        progress = self._progress.pop(target)
        if self._rounds is None:
            return
        # A clone of the same repository may still be under way.
        if progress.target_id and all(other.target_id != progress.target_id for other in self._progress.values()):
            self._shard_of(progress.target_id).forget(progress.target_id)
        else:
            self._kept[target] = progress.target_id
        self._rounds.end(target, lost=progress.lost)
