"""Three machines divide one bucket or folder, and are killed and paused while they split it. The ranges always cover
all keys exactly once, and the lake ends with the rows of an undisturbed scan on one machine.

GOSSIP_CHAOS_RANGES sets the number of series. Forty in a row have every combination.
"""

from __future__ import annotations

import os
import signal
import time
from random import Random

import pytest

from tests.chaos.lab import LEASE
from tests.chaos.range_lab import RangeLab, large_target
from tests.chaos.test_share import LONG_LEASE, arrived, assert_whole, strike

SERIES = int(os.environ.get("GOSSIP_CHAOS_RANGES", "8"))
FAULTS = ("killed", "stopped")
LATER_MOMENTS = ("before-checkpoint", "after-checkpoint", "after-occurrences", "before-ending", "after-ending")


@pytest.fixture(scope="module")
def targets(tmp_path_factory):
    """A bucket and a folder, each with the tables of a lone scan."""
    new = tmp_path_factory.mktemp
    with large_target(new("bucket"), "bucket") as (bucket, _), large_target(new("folder"), "folder") as (folder, _):
        found = []
        for fleet in (bucket, folder):
            with RangeLab(new("alone"), fleet) as lab:
                assert lab.alone().end() == 1, lab.said()
                found.append((fleet, lab.tables()))
        yield found


@pytest.mark.parametrize("number", range(SERIES))
def test_faults_during_splits(number, targets, tmp_path):
    """The owner meets a fault in the middle of a split. A second machine meets one at another step, or at random."""
    draw, (fleet, expected) = Random(number), targets[number // 4 % 2]
    gates = tmp_path / "first", tmp_path / "second"
    holds = ("before-split", "after-split")[number // 2 % 2], LATER_MOMENTS[number % 5]
    # A lake in S3 would need the endpoint of the scanned bucket, whose mock takes no writes.
    with RangeLab(tmp_path, fleet, s3="://" not in fleet.urls[0] and draw.random() < 0.5) as lab:
        # The first machine is slow, so that it cannot finish before the others have started.
        first = lab.scan("a", GOSSIP_TEST_HOLD=f"{holds[0]}:{gates[0]}", GOSSIP_TEST_RANGES="0.25")
        lab.until(lambda: any(one.shard.hold for one in lab.ranges()))
        second = lab.scan("b", "-j", draw.choice("12"), GOSSIP_TEST_HOLD=f"{holds[1]}:{gates[1]}")
        last = lab.scan("c", "--lease", str(LONG_LEASE))
        lab.until(lambda: arrived(gates[0]))
        resume_first = strike(first, FAULTS[number % 2])
        gates[0].touch()

        def wait(seconds, early=lambda: False):
            end = time.monotonic() + seconds
            lab.until(lambda: early() or time.monotonic() > end or last.process.poll() is not None)

        wait(draw.uniform(0.5, 4 * LEASE), lambda: arrived(gates[1]))
        resume_second = strike(second, draw.choice(FAULTS))
        gates[1].touch()
        for resume in (resume_first, resume_second):
            wait(draw.uniform(0.5, LEASE + 1))
            resume()
        lab.until(lambda: all(host.process.poll() is not None for host in lab.hosts))
        assert {host.end() for host in lab.hosts} <= {0, 1, -signal.SIGKILL}, lab.said()
        assert lab.tables() == expected, lab.said()
        assert_whole(lab, expected[0])
        assert lab.rows("SELECT status, findings FROM runs") == [("complete", 30)]
