"""When a watch measures its lake for the metrics."""

from __future__ import annotations

from unittest.mock import Mock

import pytest

from gossip.connectors.state.folder import open_state
from gossip.flows.service.background import Background
from gossip.flows.service.endpoint import MetricsPage
from gossip.flows.watch import service
from gossip.flows.watch.options import WatchOptions


@pytest.fixture
def measured_at(tmp_path, monkeypatch):
    """The seconds, of the first 70, at which a watch starts a measurement.

    The lake has files from the second `filled` on, and an earlier measurement is still running in the seconds `busy`.
    """

    def run(filled, busy=()):
        config, folder, started = tmp_path / "watch.yaml", str(tmp_path / "state"), []
        config.write_text("targets: [.]\n")
        (tmp_path / "state").mkdir()
        monkeypatch.setattr(service, "time", Mock(monotonic=lambda: 0.0))
        watch = service.Watch(WatchOptions(config=str(config), state=folder), open_state(folder), [], Mock(MetricsPage))

        def start(_background, _what, _work):
            if second in busy:
                return False
            started.append(second)
            watch.metrics.gauges.put(parked=0, files=int(second >= filled), size=0)
            return True

        monkeypatch.setattr(Background, "start", start)
        for second in range(70):
            watch.tick(second)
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
