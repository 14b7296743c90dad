"""When a watch measures its lake for the metrics."""

from __future__ import annotations

import os

import pytest

from gossip.connectors.state.folder import open_state
from gossip.flows.service.background import Background
from gossip.flows.service.metrics import LakeGauges
from gossip.flows.watch.upkeep import LakeUpkeep


@pytest.fixture
def measured_at(tmp_path, monkeypatch):
    """The seconds, of the first 70, at which a watch starts a measurement.

    The lake has files from the second `filled` on, and an earlier measurement is still running in the seconds `busy`.
    """

    def run(filled, busy=(), commits=range(70)):
        state, gauges, started = open_state(str(tmp_path)), LakeGauges(), []
        upkeep, log = LakeUpkeep(gauges), tmp_path / "lake" / "ledger" / "_delta_log"
        log.mkdir(parents=True)

        def start(_background, _what, _work):
            started.append(second)
            gauges.put(parked=0, files=int(second >= filled), size=0)

        monkeypatch.setattr(Background, "start", start)
        monkeypatch.setattr(Background, "running", property(lambda _background: second in busy))
        for second in range(70):
            if second in commits:
                os.utime(log, (second, second))
            upkeep.tick(second, state, 0)
        return started

    return run


def test_a_lake_with_files_is_measured_once_a_minute(measured_at):
    """The long interval begins once the watch has seen a result with files."""
    assert measured_at(filled=0) == [0, 2, 62]


def test_an_empty_lake_is_measured_again_soon(measured_at):
    """The tables are created before the first commit, so an early measurement finds them empty."""
    assert measured_at(filled=5) == [0, 2, 4, 6, 8, 68]


def test_a_measurement_that_is_due_follows_a_running_one(measured_at):
    """It is not put off for another minute."""
    assert measured_at(filled=0, busy=range(62, 65)) == [0, 2, 65]


def test_an_unchanged_lake_is_not_measured_again(measured_at):
    """A measurement costs as much as hundreds of polls."""
    assert measured_at(filled=0, commits=[0]) == [0]
