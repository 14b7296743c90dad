"""When a worker sleeps, and when its sources are asked."""

from __future__ import annotations

import pytest

from gossip.operators import pace
from gossip.operators.pace import AT_ONCE, HURRIED_PASSES, Nap, Pace, PacedPartition


class _Time:
    """In the place of the module `time`: it passes only in sleep, and by the test."""

    def __init__(self) -> None:
        self.now = 1.0
        self.slept: list[float] = []

    def monotonic(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        self.slept.append(seconds)
        self.now += seconds


class _Source(PacedPartition[int]):
    """Pauses for three seconds, with naps of two."""

    def __init__(self, *items: int) -> None:
        self.items = list(items)
        self.asked = 0

    def batch(self) -> list[int]:
        self.asked += 1
        return [self.items.pop()] if self.items else []

    def pause(self) -> float:
        return 3.0

    def nap(self):
        return Nap(2.0)

    def snapshot(self) -> None:
        pass


@pytest.fixture
def time(monkeypatch: pytest.MonkeyPatch) -> _Time:
    """Of a worker that has done nothing yet."""
    fake, own = _Time(), Pace()
    monkeypatch.setattr(pace, "time", fake)
    monkeypatch.setattr(pace, "_pace", lambda _thread: own)
    return fake


def passes(count: int, sources: list[_Source]) -> list[int]:
    """What the sources give in so many passes of the runtime."""
    return [item for _ in range(count) for source in sources for item in source.next_batch()]


@pytest.mark.parametrize("count", [1, 64])
def test_an_idle_worker_sleeps_once_a_pass(time: _Time, count: int) -> None:
    """However many partitions it has; each is asked again when its pause is over, and not before."""
    sources = [_Source() for _ in range(count)]
    passes(4, sources)
    assert (time.slept, sources[0].asked) == ([2.0, 1.0], 1)
    passes(1, sources)
    assert [(source.asked, source.next_awake()) for source in sources] == [(2, AT_ONCE)] * count


def test_idle_partitions_do_not_hold_up_a_busy_one(time: _Time) -> None:
    """Nor its last items on their way through the flow."""
    sources = [_Source(), _Source(*range(100)), _Source()]
    assert (len(passes(100 + HURRIED_PASSES - 2, sources)), time.slept) == (100, [])
    passes(3, sources)
    assert time.slept == [2.0]


def test_slow_partitions_leave_passes_free(time: _Time) -> None:
    """To ask them all takes longer than a pause, and the next passes ask none all the same."""
    sources = [_Source() for _ in range(8)]
    for source in sources:
        source.next_batch()
        time.now += 1.0
    passes(2, sources)
    assert [source.asked for source in sources] == [1] * 8


def test_work_of_other_steps_counts_as_sleep(time: _Time) -> None:
    """A worker that scans between two passes loses no time."""
    sources = [_Source()]
    for _ in range(10):
        passes(1, sources)
        time.now += 2.0
    assert time.slept == []
