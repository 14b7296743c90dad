"""Follows a topic from its end, without a stored position."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import closing
from typing import TYPE_CHECKING, Any

from gossip.connectors.kafka.client import kafka_errors
from gossip.connectors.kafka.monitor import CHECK_SECONDS, TopicMonitor

if TYPE_CHECKING:
    from gossip.connectors.kafka.client import Client, Topic

_POLL_MS = 500


def bodies(client: Client) -> Iterator[bytes]:
    """Yield the values of a topic's new messages, also from added partitions and after the topic is recreated.

    No position is stored: events only decide what is polled first, and a watch polls everything when it starts. Raises
    GossipError.
    """
    topic, offsets = client.topic(client.address), None
    while True:
        with closing(client.consumer(None)) as consumer, kafka_errors(client.address, client.security):
            parts = _assigned(consumer, topic, offsets)
            yield from _until_changed(consumer, TopicMonitor(client, [topic]))
            offsets = {part: consumer.position(part, timeout_ms=0) for part in parts}
        before, topic = topic, client.topic(client.address)
        if topic.id != before.id:
            offsets = {}


def _assigned(consumer: Any, topic: Topic, offsets: dict[Any, int] | None) -> list[Any]:
    """Assign and return all partitions. Each starts at its end if `offsets` is None, else at its offset or start."""
    from kafka import TopicPartition

    parts = [TopicPartition(topic.address.topic, number) for number in range(topic.partitions)]
    consumer.assign(parts)
    at = consumer.end_offsets(parts) if offsets is None else consumer.beginning_offsets(parts) | offsets
    for part in parts:
        consumer.seek(part, at[part])
    return parts


def _until_changed(consumer: Any, monitor: TopicMonitor) -> Iterator[bytes]:
    from kafka.errors import OffsetOutOfRangeError

    with closing(monitor):
        while not monitor.changed():
            due = time.monotonic() + CHECK_SECONDS
            while time.monotonic() < due:
                try:
                    polled = consumer.poll(timeout_ms=_POLL_MS)
                except OffsetOutOfRangeError:
                    if monitor.changed():
                        return
                    raise
                for messages in polled.values():
                    yield from (message.value for message in messages if message.value)
