"""Whether topics still are what they were.

A consumer is told nothing: it fetches by name, so that a topic which was made anew is read from the offset that the old
one had come to, and a deleted one is merely quiet. Topic ids tell them apart (KIP-516), from Kafka 2.8 on.

Following a topic from its end, without a position.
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

LOOK_SECONDS = 2.0
_AGAIN_SECONDS = 0.25
_Answer = TypeVar("_Answer")


class Lookout:
    """Asks the cluster about topics; the first is the one that is read. For the threads of one process."""

    def __init__(self, client: Client, topics: Sequence[Topic]) -> None:
        self._client = client
        self._topics = topics
        self._admin: Any = None
        self._lock = threading.Lock()

    def confirm(self) -> None:
        """Raise TopicChangedError unless what was fetched until now came from the topic that was opened.

        Raises RetryableError where no broker answers for as long as a producer would wait.
        """
        source = self._topics[0]
        if self._ask_patiently(lambda admin: has_gone(admin, source.address, source.id)):
            raise TopicChangedError(f"{source.address}: the topic was deleted")

    def changed(self) -> bool:
        """Whether a topic has gone, or has another id, other partitions or other limits. Raises errors of ours."""
        try:
            return self._ask(lambda admin: any(described(admin, t.address, t.cluster) != t for t in self._topics))
        except NoTopicError:
            return True

    def await_change(self, answered: Callable[[], None]) -> None:
        """Return once `changed`, or once the cluster refuses to tell. No answer is no change."""
        while True:
            time.sleep(LOOK_SECONDS)
            try:
                if self.changed():
                    return
            except RetryableError:
                continue
            except GossipError:
                return
            answered()

    def close(self) -> None:
        """Let go of the connection; the next question makes another."""
        admin, self._admin = self._admin, None
        if admin is not None:
            admin.close()

    def _ask_patiently(self, question: Callable[[Any], _Answer]) -> _Answer:
        deadline = time.monotonic() + DELIVERY_MS / 1000
        while True:
            try:
                return self._ask(question)
            except RetryableError:
                if time.monotonic() > deadline:
                    raise
                time.sleep(_AGAIN_SECONDS)

    def _ask(self, question: Callable[[Any], _Answer]) -> _Answer:
        with self._lock:
            self._admin = self._admin or self._client.admin()
            try:
                with kafka_errors(self._topics[0].address, self._client.security):
                    return question(self._admin)
            except RetryableError:
                self.close()  # the brokers that it knows may all have moved
                raise


_POLL_MS = 500


def bodies(client: Client) -> Iterator[bytes]:
    """Values of a topic's messages from now on, also of partitions that are added and of a topic that is made anew.
    Raises errors of ours.

    No position is kept: events only say where to look first, and whoever starts looks everywhere.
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
    """All partitions: at their ends, or at these offsets, and without one at their starts."""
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
            due = time.monotonic() + LOOK_SECONDS
            while time.monotonic() < due:
                try:
                    polled = consumer.poll(timeout_ms=_POLL_MS)
                except OffsetOutOfRangeError:
                    if lookout.changed():
                        return
                    raise
                for messages in polled.values():
                    yield from (message.value for message in messages if message.value)
