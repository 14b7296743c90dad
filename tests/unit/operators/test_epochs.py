"""When a worker whose epochs are ahead waits for the others, and when a step of the wall clock stalls a cluster."""

from __future__ import annotations

import pytest

from gossip.operators.epochs import CLOCK_STEP_SECONDS, LEAD_SECONDS_MAX, Epochs

SECONDS = 60.0


class Cluster:
    """Three workers with clocks that the test sets. The last one has no planner, and so never ends an epoch."""

    def __init__(self, *ends: float, number: int = 2) -> None:
        self.now, self.step = 0.0, 0.0
        self.epochs = Epochs(3, SECONDS, lambda: self.now, lambda: 1e9 + self.now + self.step)
        for worker, self.now in enumerate(ends):
            self.epochs.end(worker, number)

    def waits(self, now: float) -> list[float]:
        """The waits of the two workers with planners."""
        self.now = now
        return [self.epochs.wait(0), self.epochs.wait(1)]


@pytest.mark.parametrize(
    ("late", "now", "waits"),
    [
        (0.125, 159.5, [0.0, 0.0]),
        (2.0, 150.0, [0.0, 0.0]),
        (2.0, 159.5, [2.5, 0.0]),
        (2.0, 160.5, [0.0, 0.0]),
        (2.0, 161.5, [0.0, 0.0]),
        (30.0, 159.5, [0.5 + LEAD_SECONDS_MAX, 0.0]),
    ],
    ids=["small lead", "early in the epoch", "ahead", "epoch over", "the last worker", "large lead"],
)
def test_only_a_worker_that_is_ahead_waits(late: float, now: float, waits: list[float]) -> None:
    """Shortly before its epoch ends, until that of the last worker does."""
    assert Cluster(100.0, 100.0 + late).waits(now) == waits


def test_a_worker_that_is_an_epoch_behind_does_not_wait() -> None:
    """The other worker's end is later only because it is that of the next epoch."""
    cluster = Cluster(100.0, 99.0)
    cluster.now = 159.0
    cluster.epochs.end(1, 3)
    assert cluster.waits(159.5) == [0.0, 0.0]


def test_a_large_lead_is_removed_in_several_epochs() -> None:
    """Each epoch takes off the largest step, and afterwards nobody waits."""
    ends, leads = [100.0, 108.0], []
    for _ in range(4):
        notice = ends[0] + SECONDS - 0.5
        ends = [notice + max(0.5, Cluster(*ends).waits(notice)[0]), ends[1] + SECONDS]
        leads.append(ends[1] - ends[0])
    assert leads == [5.0, 2.0, 0.0, 0.0]


@pytest.mark.parametrize(
    ("state", "step", "stalled"),
    [
        ("even", -3600.0, False),
        ("uneven", -3600.0, True),
        ("waiting", -3600.0, True),
        ("first epoch", -3600.0, True),
        ("uneven", -CLOCK_STEP_SECONDS, False),
        ("uneven", 3600.0, False),
    ],
)
def test_a_step_back_stalls_only_workers_that_wait_for_each_other(state: str, step: float, stalled: bool) -> None:
    """Each step is reported once."""
    cluster = Cluster(100.0, 102.0, number=1 if state == "first epoch" else 2)
    if state == "uneven":
        cluster.epochs.end(0, 3)
    if state == "waiting":
        cluster.waits(159.5)
    assert not cluster.epochs.stalled()
    cluster.step = step
    assert (cluster.epochs.stalled(), cluster.epochs.stalled()) == (stalled, False)
