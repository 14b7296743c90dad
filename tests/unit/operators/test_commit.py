"""The commit step: what leaves it is durable, in the order that records ask for."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

import pytest

from gossip.operators.commit import COMMIT_INTERVAL, NEWS_INTERVAL, CommitLogic
from gossip.operators.rounds import Rounds
from gossip.schemas.memory import News
from gossip.schemas.observer import UNOBSERVED
from gossip.schemas.results import Mark, PlanResult, TargetEnd, UnitResult
from gossip.schemas.summary import Loss
from tests.support.lake import finding, unit

if TYPE_CHECKING:
    from gossip.schemas.ledger import UnitRecord

START = datetime(2026, 1, 1, tzinfo=UTC)


class _Shard:
    """Writes down what is asked of it."""

    def __init__(self, said: list[str]) -> None:
        self._said = said

    def add(self, record: UnitRecord) -> News | None:
        if record.kind == "broken":
            raise RuntimeError("no")
        self._said.append(f"add {record.kind}")
        return News(record.findings)

    def close(self) -> None:
        self._said.append("close")

    def next_round(self, target_id: str) -> None:
        self._said.append("next round")

    def forget(self, target_id: str) -> None:
        self._said.append("forget")


class _Memory:
    """One shard for all."""

    shards = 16

    def __init__(self) -> None:
        self.said: list[str] = []

    def commit(self, shards: Iterable[_Shard]) -> None:
        self.said.append("commit")

    def shard(self, number: int) -> _Shard:
        self.said.append("open")
        return _Shard(self.said)


class _Clock:
    """Stands still until it is told to go on."""

    now = START

    def __call__(self) -> datetime:
        return self.now


def _worker(memory: _Memory, clock: _Clock | None = None, rounds: Rounds | None = None) -> Any:
    """The parts of a worker that the commit step uses. Its targets have no head."""
    return SimpleNamespace(
        memory=memory, rounds=rounds, head=lambda _: None, steady=clock or _Clock(), observer=UNOBSERVED
    )


@pytest.fixture
def memory() -> _Memory:
    """What the shard was asked is in `said`."""
    return _Memory()


def result(kind: str, *, target: int = 0, losses: tuple[Loss, ...] = ()) -> UnitResult:
    """A result with a record."""
    return UnitResult(target, record=unit(1, kind=kind), losses=list(losses))


def planned(*losses: Loss) -> PlanResult:
    """What the first target's plan says."""
    return PlanResult(0, losses=list(losses), planned_units=0)


def test_nothing_leaves_before_it_is_durable(memory: _Memory) -> None:
    """Results wait for the commit, which comes a second after the first of them, not after the last."""
    clock = _Clock()
    logic = CommitLogic(_worker(memory, clock))
    first, second = result("a"), result("b")
    assert (logic.notify_at(), list(logic.on_batch([first])[0])) == (None, [])
    assert logic.notify_at() == START + COMMIT_INTERVAL
    clock.now = START + COMMIT_INTERVAL / 2
    assert list(logic.on_batch([second])[0]) == []
    assert logic.notify_at() == START + COMMIT_INTERVAL
    assert memory.said == ["open", "add a", "add b"]
    assert list(logic.on_notify()[0]) == [first, second]
    assert memory.said == ["open", "add a", "add b", "commit"]
    assert (logic.notify_at(), first.record, second.record) == (None, None, None)


@pytest.mark.parametrize(("backfill", "interval"), [(False, NEWS_INTERVAL), (True, COMMIT_INTERVAL)])
def test_a_watch_commits_a_pushed_secret_at_once(memory, backfill, interval):
    """The secrets of a backfill wait for the usual commit."""
    logic = CommitLogic(_worker(memory), polled=True)
    logic.on_batch([UnitResult(0, record=unit(1, [finding(1, first_occurrence=True, backfill=backfill)]))])
    assert logic.notify_at() == START + interval


def test_a_commit_that_is_due_does_not_wait_for_the_timer(memory: _Memory) -> None:
    """A shard that is never idle commits all the same."""
    clock = _Clock()
    logic = CommitLogic(_worker(memory, clock))
    logic.on_batch([result("a")])
    clock.now += COMMIT_INTERVAL + timedelta(milliseconds=1)
    last = result("b")
    assert list(logic.on_batch([last])[0])[1] is last
    assert memory.said[-1] == "commit"


def test_what_speaks_of_the_whole_comes_last(memory: _Memory) -> None:
    """However results arrive: the row that says `covered` after all units, the end after that, each target by itself."""
    rounds = Rounds(2)
    rounds.begin(0)
    rounds.begin(1)
    logic = CommitLogic(_worker(memory, rounds=rounds))
    end = TargetEnd(0, content_records=2, marks=1)
    logic.on_batch([end, Mark(0, unit(1, kind="covered"), 2), result("other", target=1), result("a")])
    assert memory.said == ["open", "add other", "add a"]
    assert len(list(logic.on_notify()[0])) == 2
    assert (rounds.running(0), rounds.running(1)) == (True, True)
    logic.on_batch([planned(), result("b")])
    assert memory.said[-2:] == ["add b", "add covered"]
    out = list(logic.on_notify()[0])
    assert out[-1] is end
    assert memory.said[-1] == "commit"
    assert (rounds.running(0), rounds.running(1)) == (False, True)


def test_the_next_round_counts_anew(memory: _Memory) -> None:
    """What the last round committed does not count for this one, and neither do its losses."""
    rounds = Rounds(1)
    logic = CommitLogic(_worker(memory, rounds=rounds))
    for losses, lost in (((Loss("unreadable", "x"),), True), ((Loss("budget-time", "x"),), False)):
        rounds.begin(0)
        logic.on_batch([planned(), TargetEnd(0, content_records=1, marks=0)])
        logic.on_notify()
        assert rounds.running(0)
        logic.on_batch([result("a", losses=losses)])
        logic.on_notify()
        assert (rounds.running(0), rounds.lost(0), memory.said[-2:]) == (False, lost, ["commit", "forget"])


def test_clones_are_not_forgotten(memory: _Memory) -> None:
    """Units of a clone may still come for the shard."""
    rounds = Rounds(2)
    rounds.begin(0)
    logic = CommitLogic(_worker(memory, rounds=rounds))
    logic.on_batch([planned(), result("a"), result("b", target=1), TargetEnd(0, content_records=1, marks=0)])
    logic.on_eof()
    assert memory.said == ["open", "add a", "add b", "commit"]


def test_an_end_without_records(memory: _Memory) -> None:
    """A target without news opens no shard and writes nothing, but its round ends."""
    rounds = Rounds(1)
    rounds.begin(0)
    logic = CommitLogic(_worker(memory, rounds=rounds))
    logic.on_batch([planned(), TargetEnd(0, content_records=0, marks=0)])
    assert [type(x) for x in logic.on_notify()[0]] == [PlanResult, TargetEnd]
    assert (memory.said, rounds.running(0)) == ([], False)


def test_who_is_to_know_is_told_what_failed(memory: _Memory) -> None:
    """Before the runtime wraps it."""
    told: list[BaseException] = []
    logic = CommitLogic(_worker(memory), told.append)
    with pytest.raises(RuntimeError, match="no"):
        logic.on_batch([result("broken")])
    assert [str(err) for err in told] == ["no"]


def test_an_end_does_not_overtake_its_plan(memory: _Memory) -> None:
    """They come by different workers. Only the plan says that the target could not be read."""
    rounds = Rounds(1)
    rounds.begin(0)
    logic = CommitLogic(_worker(memory, rounds=rounds))
    plan, end = planned(Loss("unreadable", "target")), TargetEnd(0, content_records=0, marks=0)
    logic.on_batch([end])
    assert (logic.on_notify()[0], rounds.running(0)) == ([], True)
    logic.on_batch([plan])
    assert (logic.on_notify()[0], rounds.running(0), rounds.lost(0)) == ([plan, end], False, True)


def test_a_unit_that_is_to_be_tried_again_is_a_loss_of_its_round(memory: _Memory) -> None:
    """Also where its losses come apart from its record, as those of a unit with matches in a history do."""
    rounds = Rounds(1)
    rounds.begin(0)
    logic = CommitLogic(_worker(memory, rounds=rounds))
    placed = UnitResult(0, record=unit(1, outcome="failed_retryable", code="unreadable"))
    logic.on_batch([planned(), placed, TargetEnd(0, content_records=1, marks=0)])
    logic.on_notify()
    assert (rounds.running(0), rounds.lost(0)) == (False, True)
