"""Where a partition goes on: after release 0.1.0 has stored its position, and beside another execution."""

from __future__ import annotations

import json
from contextlib import closing
from typing import TYPE_CHECKING

import pytest

from gossip.connectors.kafka.channel import KafkaChannel, Route
from gossip.connectors.kafka.delivery import Delivery, Outputs
from gossip.connectors.kafka.monitor import TopicMonitor
from gossip.connectors.kafka.positions import read_version
from gossip.connectors.lake.location import location
from gossip.connectors.lake.stream import StreamShard
from gossip.engine.findings import item_of
from gossip.schemas.errors import FencedError
from gossip.schemas.results import UnitResult
from gossip.schemas.stream import JudgedMessages, Outgoing, Position, TopicChangedError
from tests.conformance.test_kafka import topic_of
from tests.support.cli import TOKEN_RULES, Ran, gossip
from tests.support.lake import context, digest, shard, unit
from tests.support.repos import plain_token

if TYPE_CHECKING:
    from pathlib import Path

    from tests.support.topics import Kafka


def streamed(kafka: Kafka, topic: str, folder: Path, *more: str) -> Ran:
    """Read a topic to its end."""
    (folder / "rules.toml").write_text(TOKEN_RULES)
    return gossip("stream", "--from", kafka.url(topic), "--once", "-q", "--rules", str(folder / "rules.toml"), *more)


def test_a_ledger_without_origins(apache: Kafka, tmp_path: Path) -> None:
    """It is taken for this topic's, and from then on known to be: also where no message comes in between."""
    topic, state = apache.topic("source"), tmp_path / "state"
    three = [{"value": plain_token(number)} for number in range(3)]
    apache.send(topic, three)
    assert streamed(apache, apache.topic("empty"), tmp_path, "--state", str(state)).code == 0
    target = item_of("kafka", f"{topic_of(apache, topic).topic.cluster}/{topic}".encode()).hex()
    earlier = shard(state / "lake", f"stream-{target[:12]}-0")
    earlier.add(unit(0, target_id=target, kind="messages", version="0:0-3@3"))
    earlier.commit()
    ran = streamed(apache, topic, tmp_path, "--state", str(state))
    assert (ran.code, ran.err, ran.summary["documents"]) == (0, b"", 0)
    apache.delete(topic)
    apache.send(apache.create(topic), three)
    assert len(streamed(apache, topic, tmp_path, "--state", str(state)).findings) == 3


def test_a_group_without_origins(apache: Kafka, tmp_path: Path) -> None:
    """It goes on at its offsets; a partition that has none begins where `--start` says, as it did."""
    from kafka import TopicPartition
    from kafka.structs import OffsetAndMetadata

    topic, found = apache.topic("source", 2), apache.topic("found")
    apache.send(topic, [{"value": plain_token(number), "partition": number // 3} for number in range(4)])
    with apache.admin() as admin:
        admin.alter_group_offsets("earlier", {TopicPartition(topic, 0): OffsetAndMetadata(2, "rewind=1", -1)})
    ran = streamed(apache, topic, tmp_path, "--group", "earlier", "--to", apache.url(found), "--start", "latest")
    assert (ran.code, ran.err) == (1, b"")
    assert [json.loads(record.value)["path"] for record in apache.read(found)] == ["0/2"]
    assert apache.positions(topic, "earlier") == {0: 3, 1: 1}


def test_who_read_an_older_position_writes_nothing(tmp_path: Path) -> None:
    """Another execution has gone on from there meanwhile: the same messages would be in the lake twice."""
    first, second = (StreamShard(location(str(tmp_path)), context(), digest("repo"), 0, read_version) for _ in range(2))
    assert (first.resume(), second.resume()) == (None, None)
    first.write(unit(1, version="0:0-5@5"))
    with pytest.raises(FencedError, match="another execution writes to it"):
        second.write(unit(1, version="0:0-7@7"))
    assert second.last() == (Position(0, 5, 5), None)


def test_who_was_overtaken_during_a_refusal_stays_so(apache: Kafka) -> None:
    """The producer that replaces its own fences the other execution in turn; but that has moved the position."""
    source, clean = topic_of(apache, apache.topic("source")), topic_of(apache, apache.topic("clean"))
    route = Route(source.client, source.topic, "group", "earliest", Outputs(forward=clean.topic))
    apache.send(source.topic.address.topic, [{"value": b"a"}, {"value": b"b"}])
    good, ahead = Outgoing(None, b"a", (), -1, 0), Outgoing(None, b"b", (), 1 << 50, 1)
    prepare_retry = Delivery.prepare_retry

    def overtaken(delivery: Delivery) -> bool:
        with closing(KafkaChannel(route, 0)) as other:
            other.commit(JudgedMessages(Position(0, 1, 1), 0, UnitResult(0), [good]))
        return prepare_retry(delivery)

    with closing(KafkaChannel(route, 0)) as first, pytest.MonkeyPatch.context() as patch:
        patch.setattr(Delivery, "prepare_retry", overtaken)
        with pytest.raises(FencedError, match="another execution took this partition over"):
            first.commit(JudgedMessages(Position(0, 2, 2), 0, UnitResult(0), [good, ahead]))
    assert [record.value for record in apache.read(clean.topic.address.topic)] == [b"a"]


def test_a_new_topic_is_an_answer(apache: Kafka, monkeypatch: pytest.MonkeyPatch) -> None:
    """As a deleted one is: the cluster is not asked again, while a drain waits for it."""
    name = apache.topic("source")
    source = topic_of(apache, name)
    monkeypatch.setattr("gossip.connectors.kafka.monitor._AGAIN_SECONDS", None)  # a pause would raise
    with closing(TopicMonitor(source.client, [source.topic])) as monitor:
        monitor.confirm()
        for change in (apache.delete, apache.create):
            change(name)
            with pytest.raises(TopicChangedError):
                monitor.confirm()
