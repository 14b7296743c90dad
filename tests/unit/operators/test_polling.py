"""When a polling planner polls, plans and waits."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, cast

import pytest

from gossip.operators import polling
from gossip.operators.planners import Part
from gossip.operators.polling import PollingPlanner
from gossip.operators.polls import RETRY, Followed
from gossip.operators.rounds import Polled, Rounds
from gossip.schemas.config import ScanConfig
from gossip.schemas.errors import RetryableError
from gossip.schemas.summary import Loss
from gossip.schemas.units import PlanReport, ScanUnit, Target
from tests.support.polling import AtOnce

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.operators.worker import Worker


class _Fake:
    """A worker whose targets have the fingerprints that the test gives them."""

    incremental = False

    scope, holds_matches = "", False

    def __init__(self, *intervals: str) -> None:
        targets = [Target("files", f"/t{n}", f"t{n}", (("interval", each),), n) for n, each in enumerate(intervals)]
        self.config = ScanConfig(tuple(targets), bytes(32))
        self.prints: dict[int, bytes | Exception] = dict.fromkeys(range(len(targets)), b"1")
        self.polls: list[int] = []
        self.now = 0.0
        self.rounds = Rounds(len(targets))
        self.pool, schedule = AtOnce(), Polled(self.rounds, self.poll)
        self.planner = PollingPlanner(
            Part(cast("Worker", self), range(len(targets))),
            schedule,
            self.pool.requests(schedule),
            lambda: self.now,
            jitter=lambda: 1.0,
        )

    def clock(self) -> datetime:
        """The wall clock."""
        return datetime.fromtimestamp(self.now, UTC)

    def poll(self, target: Target) -> bytes:
        """What the test says."""
        self.polls.append(target.index)
        found = self.prints[target.index]
        if isinstance(found, Exception):
            raise found
        return found

    def batches(self, count: int = 4) -> list[Any]:
        """What the planner gives when it is asked a few times."""
        return [item for _ in range(count) for item in self.planner.batch()]

    def wait(self) -> float:
        """Seconds until the planner wants to be asked again."""
        return self.planner.pause()


@pytest.fixture(autouse=True)
def plans(monkeypatch: pytest.MonkeyPatch) -> None:
    """A plan is one unit and a report."""

    def planned(_worker: object, target: int) -> Iterator[object]:
        yield ScanUnit(target, "files", ())
        yield PlanReport(target, 1, 0, 0)

    monkeypatch.setattr(polling, "planned", planned)
    monkeypatch.setattr(polling, "ledger_digest", lambda _worker, _target: "ledger")


def test_a_target_is_planned_when_it_has_changed() -> None:
    """At the start, and after each interval if its fingerprint is another one."""
    fake = _Fake("10")
    assert [type(item).__name__ for item in fake.batches()] == ["ScanUnit", "PlanReport"]
    assert (fake.rounds.current(0), fake.rounds.running(0)) == (1, True)
    fake.now = 100.0
    assert fake.batches() == []  # its round goes on, however long ago it was due
    fake.rounds.end(0)
    assert fake.batches() == []
    assert fake.polls == [0]
    assert (fake.wait(), fake.planner.woken()) == (5.0, False)
    fake.now = 109.5
    assert fake.batches() == []
    assert 0.4 < fake.wait() <= 0.5
    fake.now = 110.0
    assert fake.batches() == []
    assert fake.polls == [0, 0]
    fake.prints[0] = b"2"
    fake.now = 120.0
    assert len(fake.batches()) == 2
    assert fake.rounds.current(0) == 2


def test_polls_that_a_listing_saves() -> None:
    """A hint causes a poll at once, and another one in case the server was late."""
    fake, times = _Fake("10"), []
    fake.rounds.let_rest(0, 35)
    fake.batches()
    fake.rounds.end(0)
    for second in range(110):
        fake.now = second
        if fake.now == 55:
            fake.rounds.hint(0)
        fake.polls.clear()
        fake.batches()
        times += [fake.now] * len(fake.polls)
    assert times == [10, 50, 55, 65, 105]


def test_a_slow_look_keeps_nobody_waiting() -> None:
    """Other targets of the planner are planned while one is looked at; the planner is asked again soon."""
    fake = _Fake("10", "10")
    fake.pool.held = []
    assert fake.batches() == []
    assert not fake.planner.woken()
    future, work = fake.pool.held[1]
    future.set_result(work())
    assert fake.planner.woken()
    assert {item.target for item in fake.batches()} == {1}
    assert fake.rounds.current(0) == 0


def test_plans_take_assignments(monkeypatch: pytest.MonkeyPatch) -> None:
    """A target with a long plan does not keep another one from being planned."""

    def planned(_worker: object, target: int) -> Iterator[object]:
        for _ in range(1000 if target == 0 else 1):
            yield ScanUnit(target, "files", ())

    monkeypatch.setattr(polling, "planned", planned)
    fake = _Fake("10", "10")
    assert {item.target for item in fake.batches(4)} == {0, 1}
    assert fake.wait() == 0.0


def test_a_target_that_cannot_be_looked_at() -> None:
    """Is a loss in a round of its own, and is tried again later and later."""
    fake = _Fake("1")
    fake.prints[0] = RetryableError("host unreachable")
    waits = []
    assert fake.batches() == [PlanReport(0, 0, 0, 0, (Loss("unreadable", "t0", "host unreachable"),))]
    for _ in range(10):
        fake.rounds.end(0, lost=True)
        began = fake.now
        while not fake.batches(3):
            fake.now += 1.0
        waits.append(fake.now - began)
    assert waits[:3] == [RETRY.base, 2 * RETRY.base, 4 * RETRY.base]
    assert waits[-1] == 240
    fake.prints[0] = b"1"
    fake.rounds.end(0, lost=True)
    assert fake.batches() == []
    fake.now += RETRY.cap
    assert len(fake.batches()) == 2
    fake.rounds.end(0)
    assert fake.batches() == []
    fake.now += 1.0
    fake.prints[0] = b"2"
    assert len(fake.batches()) == 2


def test_a_push_is_retried_before_the_interval() -> None:
    """A short outage must not delay its secret by a whole interval."""
    fake = _Fake("900")
    fake.prints[0] = RetryableError("host unreachable")
    fake.rounds.call(0)
    assert len(fake.batches()) == 1
    fake.rounds.end(0, lost=True)
    assert fake.batches() == []
    fake.prints[0], fake.now = b"1", RETRY.base
    assert len(fake.batches()) == 2


def test_a_missing_pushed_commit_causes_no_back_off() -> None:
    """The rest of the repository can be read."""
    assert [Followed(0, "", each, 0, failures=5, lacks_commits=True).wait for each in (1, 900)] == [1, RETRY.base]


def test_what_was_not_read_is_planned_again() -> None:
    """Though nothing has changed that a poll can see."""
    fake = _Fake("1")
    assert len(fake.batches()) == 2
    fake.rounds.end(0, lost=True)
    fake.batches()
    fake.now += RETRY.base + 1
    assert len(fake.batches()) == 2


def test_a_stop_ends_the_shard_at_once() -> None:
    """Also in the middle of a plan."""
    fake = _Fake("1")
    fake.planner.batch()
    fake.rounds.stop()
    with pytest.raises(StopIteration):
        fake.planner.batch()
