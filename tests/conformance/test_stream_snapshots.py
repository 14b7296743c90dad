"""With a real broker, a partition resumes from its snapshot only if nothing else has its position."""

from __future__ import annotations

from contextlib import closing
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from bytewax.inputs import AbortExecution

from gossip.connectors.kafka.channel import KafkaChannel, Route
from gossip.connectors.kafka.delivery import Outputs
from gossip.connectors.kafka.positions import PositionStore, read_version
from gossip.connectors.lake.location import location
from gossip.connectors.lake.stream import StreamShard
from gossip.schemas.stream import Origin, Polled, Position, Stored
from tests.conformance.test_kafka import topic_of
from tests.support.lake import context, digest, unit
from tests.unit.stream.messages import TOKEN
from tests.unit.stream.resuming import resumed

if TYPE_CHECKING:
    from pathlib import Path

    from gossip.engine.snapshots import Snapshot
    from tests.support.topics import Kafka

SAVED, FIRST = Position(0, 3, 2), Position(0, 0, 0)


def route_of(kafka: Kafka, messages: int, partitions: int = 1) -> Route:
    """A stream without outputs, in a group of its own, over a new topic with secrets in its first partition."""
    name = kafka.topic("source", partitions)
    kafka.send(name, [{"value": TOKEN, "partition": 0}] * messages)
    source = topic_of(kafka, name)
    return Route(source.client, source.topic, name, "earliest", Outputs())


def saved(route: Route) -> Snapshot:
    """The snapshot of the position SAVED."""
    with closing(KafkaChannel(route, 0)) as channel:
        return channel.snapshot(SAVED)


def start(route: Route, snapshot: object, partition: int = 0) -> tuple[Any, ...]:
    """The position at which a channel starts, followed by the reasons for its losses."""
    with closing(KafkaChannel(route, partition, snapshot)) as channel:
        polled = channel.poll()
        assert polled is not None
        return (channel.position, *(loss.detail for loss in polled.lost))


def test_an_aborted_flow_resumes_after_its_offsets_have_expired(apache: Kafka, tmp_path: Path) -> None:
    """Neither the writer nor the output topic gets a finding twice."""
    from kafka import TopicPartition

    found = apache.topic("found")
    route = replace(route_of(apache, 2), outputs=Outputs(findings=topic_of(apache, found).topic))
    topic = route.source.address.topic

    class Aborting(KafkaChannel):
        def poll(self) -> Polled | None:
            if self.at_end:
                self.close()
                raise AbortExecution
            return super().poll()

    assert resumed(tmp_path, partial(Aborting, route)).paths == ["0/0", "0/1"]
    with apache.admin() as admin:
        admin.delete_group_offsets(route.group, [TopicPartition(topic, 0)])
    assert apache.positions(topic, route.group) == {}
    apache.send(topic, [{"value": TOKEN}])
    assert resumed(tmp_path, partial(KafkaChannel, route)).paths == ["0/2"]
    assert (len(apache.read(found)), apache.positions(topic, route.group)) == (3, {0: 3})


def test_a_snapshot_is_used_only_for_its_own_partition_and_after_the_group(apache: Kafka) -> None:
    """The group's position wins even if it is earlier, as after an operator has reset it."""
    route = route_of(apache, 5, partitions=2)
    snapshot = saved(route)
    assert start(route, snapshot) == (SAVED,)
    assert start(route, snapshot, partition=1) == (Position(1, 0, 0),)
    assert start(route, snapshot | {"checksum": "0"}) == (FIRST,)
    assert start(replace(route, group="other"), snapshot) == (FIRST,)
    assert start(replace(route, source=replace(route.source, cluster="other")), snapshot) == (FIRST,)
    assert start(replace(route_of(apache, 5), group=route.group), snapshot) == (FIRST,)
    with closing(PositionStore(route.client, route.group)) as store:
        store.note(Stored(Position(0, 1, 1), Origin(route.source.id, 0)))
        store.store()
    assert start(route, snapshot) == (Position(0, 1, 1),)


def test_new_outputs_lack_nothing(apache: Kafka, tmp_path: Path) -> None:
    """A new or recreated topic and a new ledger get everything; with `latest`, everything after the snapshot."""
    found = topic_of(apache, apache.topic("found")).topic
    route = replace(route_of(apache, 5), outputs=Outputs(findings=found))
    snapshot = saved(route)

    def ledger(partition: int) -> StreamShard:
        return StreamShard(location(str(tmp_path)), context(), digest("repo"), partition, read_version)

    for changed in (
        replace(route, outputs=Outputs(forward=found)),
        replace(route, outputs=Outputs(findings=replace(found, id="recreated"))),
        replace(route, ledger=ledger),
    ):
        assert (start(changed, snapshot), start(replace(changed, start="latest"), snapshot)) == ((FIRST,), (SAVED,))
    shard = ledger(0)
    shard.resume()
    shard.write(unit(1, version="0:0-1@1"))
    assert start(replace(route, ledger=ledger, start="latest"), snapshot) == (Position(0, 1, 1),)


def test_deleted_messages_and_a_recreated_topic_are_losses(apache: Kafka) -> None:
    """A snapshot is checked like any other position."""
    from kafka import TopicPartition

    route = route_of(apache, 5)
    snapshot, topic = saved(route), route.source.address.topic
    with apache.admin() as admin:
        admin.delete_records({TopicPartition(topic, 0): 4})
    assert start(route, snapshot) == (Position(0, 4, 4), "offsets 3 to 3 were deleted before they were read")
    apache.delete(topic)
    apache.send(apache.create(topic), [{"value": TOKEN}] * 5)
    route = replace(route, source=topic_of(apache, topic).topic, start="latest")
    assert start(route, snapshot) == (FIRST, "the topic was recreated; the old one was read up to here")
