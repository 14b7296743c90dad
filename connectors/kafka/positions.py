"""Stores and parses the positions of a stream: as a group's offsets with metadata, and as versions of ledger rows."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any

from gossip.connectors.kafka.client import BLOCK_MS, DELIVERY_MS, kafka_errors
from gossip.schemas.errors import RetryableError
from gossip.schemas.stream import Origin, Position, Stored

if TYPE_CHECKING:
    from gossip.connectors.kafka.client import Client

OFFER_MS = 2_000
"""Timeout for storing positions while the stream runs. It is short, because no findings are written meanwhile."""


def offset_of(stored: Stored) -> Any:
    """Convert a position to the offset and metadata that a group stores."""
    from kafka.structs import OffsetAndMetadata

    position = stored.position
    return OffsetAndMetadata(position.offset, f"rewind={position.rewind} {_origin_text(stored.origin)}", -1)


def read_offset(partition: int, offset: int, metadata: str | None) -> Stored:
    """The inverse of `offset_of`. An offset that another program has set has no origin and no rewind."""
    said = _fields(metadata or "")
    return Stored(Position(partition, offset, min(_number(said.get("rewind", ""), offset), offset)), _origin(said))


def group_position(consumer: Any, topic: str, partition: int) -> Stored | None:
    """Return the position that the consumer's group has stored, or None. Raises errors of the client library."""
    from kafka import TopicPartition

    found = consumer.committed(TopicPartition(topic, partition), metadata=True, timeout_ms=BLOCK_MS)
    return None if found is None or found.offset < 0 else read_offset(partition, found.offset, found.metadata)


def version_text(stored: Stored, start: int) -> str:
    """Return the version of a ledger row: the partition, the range of offsets, the rewind offset and the origin.

    >>> version_text(Stored(Position(3, 20, 15), Origin("a1", 0)), 10)
    '3:10-20@15 topic=a1 skipped=0'
    """
    at = stored.position
    return f"{at.partition}:{start}-{at.offset}@{at.rewind} {_origin_text(stored.origin)}"


def read_version(text: str) -> Stored:
    """Parse a result of `version_text`, also in its older form without an origin. Raises ValueError otherwise."""
    partition, _, rest = text.partition(" ")[0].partition(":")
    span, _, rewind = rest.partition("@")
    return Stored(Position(int(partition), int(span.partition("-")[2]), int(rewind)), _origin(_fields(text)))


def _origin_text(origin: Origin | None) -> str:
    assert origin is not None, "only what was read may lack one"
    return f"topic={origin.topic} skipped={origin.skipped}"


def _origin(said: dict[str, str]) -> Origin | None:
    return Origin(said["topic"], _number(said["skipped"], 0)) if said.keys() >= {"topic", "skipped"} else None


def _fields(text: str) -> dict[str, str]:
    return {name: value for name, _, value in (word.partition("=") for word in text.split())}


def _number(text: str, default: int) -> int:
    return int(text) if text.isdecimal() and len(text) < 20 else default


class PositionStore:
    """Stores positions for a stream that prints its findings. Messages after the last `store` may be read again.

    It opens a client when it first has something to store; `close` it before the process forks.
    """

    def __init__(self, client: Client, group: str) -> None:
        self._client = client
        self._group = group
        self._consumer: Any = None
        self._waiting: dict[int, Stored] = {}
        self._retry_until: float | None = None

    def note(self, stored: Stored) -> None:
        """Note a position up to which everything has been written."""
        self._waiting[stored.position.partition] = stored

    def offer(self) -> None:
        """Try `store` with a short timeout, as the group's broker may be changing. Raises only if failures persist."""
        try:
            self.store(OFFER_MS)
        except RetryableError:
            self._retry_until = self._retry_until or time.monotonic() + DELIVERY_MS / 1000
            if time.monotonic() > self._retry_until:
                raise

    def store(self, timeout_ms: int = BLOCK_MS) -> None:
        """Commit the noted positions. Raises GossipError."""
        if not self._waiting:
            return
        from kafka import TopicPartition

        address = self._client.address
        if self._consumer is None:
            self._consumer = self._client.consumer(self._group)
        offsets = {TopicPartition(address.topic, number): offset_of(each) for number, each in self._waiting.items()}
        with kafka_errors(address, self._client.security):
            self._consumer.commit(offsets, timeout_ms=timeout_ms)
        self._waiting.clear()
        self._retry_until = None

    def close(self) -> None:
        """Close the client. Positions that were not stored are dropped, so their messages are read again."""
        self._waiting.clear()
        self._retry_until = None
        if self._consumer is not None:
            self._consumer.close(autocommit=False)
            self._consumer = None
