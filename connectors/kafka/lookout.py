"""Detects that topics were deleted, recreated or changed, and follows a topic from its end across such changes.

A consumer is not notified. It fetches by name, so it reads a recreated topic from the old one's offset, and a deleted
topic just looks idle. From Kafka 2.8 on, topic ids distinguish them (KIP-516).
"""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from contextlib import closing
from typing import TYPE_CHECKING, Any, TypeVar

from gossip.connectors.kafka.client import DELIVERY_MS, NoTopicError, described, has_gone, kafka_errors
from gossip.schemas.errors import GossipError, RetryableError
from gossip.schemas.stream import TopicChangedError

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from gossip.connectors.kafka.client import Client, Topic

CHECK_SECONDS = 2.0
_POLL_MS = 500
_AGAIN_SECONDS = 0.25
_Answer = TypeVar("_Answer")


class Lookout:
    """Checks topics for changes; the first topic is the source. It may be shared by the threads of one process."""

    def __init__(self, client: Client, topics: Sequence[Topic]) -> None:
        self._client = client
        self._topics = topics
        self._admin: Any = None
        self._lock = threading.Lock()

    def confirm(self) -> None:
        """Raise TopicChangedError unless everything fetched so far came from the topic that was opened.

        Raises RetryableError if no broker answers within the producer's delivery timeout.
        """
        source = self._topics[0]
        if self._request_with_retries(lambda admin: has_gone(admin, source.address, source.id)):
            raise TopicChangedError(f"{source.address}: the topic was deleted")

    def changed(self) -> bool:
        """Whether a topic was deleted, or its id, partitions or limits have changed. Raises GossipError."""
        try:
            return self._request(lambda admin: any(described(admin, t.address, t.cluster) != t for t in self._topics))
        except NoTopicError:
            return True

    def await_change(self, answered: Callable[[], None]) -> None:
        """Block until `changed` is true or the cluster refuses the request. A missing response is not a change."""
        while True:
            time.sleep(CHECK_SECONDS)
            try:
                if self.changed():
                    return
            except RetryableError:
                continue
            except GossipError:
                return
            answered()

    def close(self) -> None:
        """Close the connection; the next request opens a new one."""
        admin, self._admin = self._admin, None
        if admin is not None:
            admin.close()

    def _request_with_retries(self, query: Callable[[Any], _Answer]) -> _Answer:
        deadline = time.monotonic() + DELIVERY_MS / 1000
        while True:
            try:
                return self._request(query)
            except RetryableError:
                if time.monotonic() > deadline:
                    raise
                time.sleep(_AGAIN_SECONDS)

    def _request(self, query: Callable[[Any], _Answer]) -> _Answer:
        with self._lock:
            self._admin = self._admin or self._client.admin()
            try:
                with kafka_errors(self._topics[0].address, self._client.security):
                    return query(self._admin)
            except RetryableError:
                self.close()  # all brokers that the client knows may have moved
                raise


def bodies(client: Client) -> Iterator[bytes]:
    """Yield the values of a topic's new messages, also from added partitions and after the topic is recreated.

    No position is stored: events only decide what is polled first, and a watch polls everything when it starts. Raises
    GossipError.
    """
    topic, offsets = client.topic(client.address), None
    while True:
        with closing(client.consumer(None)) as consumer, kafka_errors(client.address, client.security):
            parts = _assigned(consumer, topic, offsets)
            yield from _until_changed(consumer, Lookout(client, [topic]))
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


def _until_changed(consumer: Any, lookout: Lookout) -> Iterator[bytes]:
    from kafka.errors import OffsetOutOfRangeError

    with closing(lookout):
        while not lookout.changed():
            due = time.monotonic() + CHECK_SECONDS
            while time.monotonic() < due:
                try:
                    polled = consumer.poll(timeout_ms=_POLL_MS)
                except OffsetOutOfRangeError:
                    if lookout.changed():
                        return
                    raise
                for messages in polled.values():
                    yield from (message.value for message in messages if message.value)
