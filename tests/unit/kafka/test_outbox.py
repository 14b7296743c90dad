"""The outbox of a state folder, with a broker in memory."""

from __future__ import annotations

import json
from random import Random
from typing import TYPE_CHECKING

from gossip.connectors.kafka.events import Outbox, staged, staged_shards
from tests.simulation.broker import Broker
from tests.support.lake import finding

if TYPE_CHECKING:
    from pathlib import Path


def test_events_survive_a_lake_that_went_back(tmp_path: Path) -> None:
    """After a restore from a backup, commit numbers repeat: the last number sent does not show what was sent."""
    broker, (before, after) = Broker(Random(0)), (finding(1), finding(2))
    outbox = Outbox(broker.topic, str(tmp_path), 0, lambda _shard, _seq: set())
    outbox.stage(5, [before])
    outbox.publish()
    outbox.stage(3, [after])  # committed to the restored lake, and killed before it was sent
    for _ in range(2):
        Outbox(broker.topic, str(tmp_path), 0, lambda _shard, _seq: {after.occurrence_id})
    assert broker.events == [before.occurrence_id, after.occurrence_id]


def test_the_file_of_an_earlier_release_is_sent(tmp_path: Path) -> None:
    """Its name and its keys are a stored format."""
    broker, left = Broker(Random(0)), finding(1)
    (tmp_path / "outbox").mkdir()
    (tmp_path / "outbox" / "lane-0007.json").write_text(json.dumps({"token": "5a", "seq": 2, "events": staged([left])}))
    assert staged_shards(str(tmp_path)) == [7]
    Outbox(broker.topic, str(tmp_path), 7, lambda _shard, _seq: {left.occurrence_id})
    assert (broker.events, staged_shards(str(tmp_path))) == ([left.occurrence_id], [])
