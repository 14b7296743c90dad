"""Sources release their packs when their work ends, and a shortage of resources is not taken for damage."""

from __future__ import annotations

import errno
import os
from dataclasses import replace
from pathlib import Path

import pytest

from gossip.connectors.git.packs import index
from gossip.flows.run.config import scan_config
from gossip.flows.run.scan import Scan
from gossip.flows.targets.sources import opened
from gossip.operators.rounds import Rounds
from gossip.operators.units import planned
from gossip.operators.worker import SOURCES_OPEN_MAX
from tests.support.repo_base import RepoWriter

MAPS = Path("/proc/self/maps")
pytestmark = pytest.mark.skipif(not MAPS.exists(), reason="needs /proc")


@pytest.fixture
def scan(tmp_path: Path) -> Scan:
    """A scan whose targets are all the same repository, which has one pack."""
    writer = RepoWriter.create(tmp_path / "r", bare=True)
    writer.commit({b"a": b"text"}, ref="refs/heads/main")
    writer.repo.pack()
    config = scan_config([str(tmp_path / "r")])
    targets = tuple(replace(config.targets[0], index=number) for number in range(2 * SOURCES_OPEN_MAX))
    return Scan(replace(config, targets=targets))


def mapped_packs(folder: Path) -> int:
    """The number of maps that this process has of packs in a folder."""
    return sum(str(folder) in line and line.endswith(".pack") for line in MAPS.read_text().splitlines())


def test_a_round_that_has_ended_maps_nothing(scan: Scan, tmp_path: Path) -> None:
    """Nor does a source that was opened for one question."""
    worker = replace(scan.worker, rounds=(rounds := Rounds(1)))
    rounds.begin(0)
    with opened(scan.config.targets[0]) as source:
        assert len(list(source.plan())) == len(list(planned(worker, 0)))
        worker.tools.close_ended()
        assert mapped_packs(tmp_path) == 2
    rounds.end(0)
    worker.tools.close_ended()
    assert mapped_packs(tmp_path) == 0


def test_only_a_plan_keeps_an_old_source_open(scan: Scan, tmp_path: Path) -> None:
    """A worker that is never told of the ends of targets closes the sources that it has not used for longest."""
    plan = planned(scan.worker, 0)
    first = next(plan)
    for target in scan.config.targets[1:]:
        list(planned(scan.worker, target.index))
    assert mapped_packs(tmp_path) == SOURCES_OPEN_MAX + 1
    assert [first, *plan] == list(planned(scan.worker, 0))


@pytest.mark.parametrize("code", [errno.EMFILE, errno.ENFILE, errno.ENOMEM])
def test_a_shortage_is_transient(scan: Scan, monkeypatch: pytest.MonkeyPatch, code: int) -> None:
    """The loss names its cause, and the next attempt reads everything."""

    def fail(_descriptor: int) -> None:
        raise OSError(code, os.strerror(code))

    with monkeypatch.context() as patched:
        patched.setattr(index, "mapped", fail)
        (report,) = planned(scan.worker, 0)
    assert [(loss.kind, loss.detail.split(";")[0]) for loss in report.losses] == [("unreadable", os.strerror(code))]
    assert list(planned(scan.worker, 0))[-1].losses == ()
