"""Detects that topics were deleted, recreated or changed.

A consumer is not notified. It fetches by name, so it reads a recreated topic from the old one's offset, and a deleted
topic just looks idle. From Kafka 2.8 on, topic ids distinguish them (KIP-516).
"""

from __future__ import annotations

import threading
import time
from typing import TYPE_CHECKING, Any, TypeVar

from gossip.connectors.kafka.client import DELIVERY_MS, NoTopicError, described, has_gone, kafka_errors
from gossip.schemas.errors import GossipError, RetryableError
from gossip.schemas.stream import TopicChangedError

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from gossip.connectors.kafka.client import Client, Topic

CHECK_SECONDS = 2.0
_AGAIN_SECONDS = 0.25
_Answer = TypeVar("_Answer")


class TopicMonitor:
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
