"""A broker in memory: transactions of producers that fence each other, and what consumer groups store beside offsets."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, cast

from gossip.connectors.kafka.address import Address
from gossip.connectors.kafka.client import Topic
from gossip.connectors.kafka.events import EventTopic
from gossip.connectors.kafka.security import Security

if TYPE_CHECKING:
    from random import Random

    from gossip.connectors.kafka.client import Client


class Broker:
    """One topic. `failing`: parts of a million of transactions whose end is not heard of, whether it came or not."""

    def __init__(self, draw: Random) -> None:
        self.events: list[str] = []
        """Ids of the occurrences that readers of committed events see."""
        self.groups: dict[str, str] = {}
        self.failing = 0
        self._draw = draw
        self.owners: dict[str, Producer] = {}
        """By transactional id: the last one."""
        address = Address(("memory:9092",), "events")
        self.topic = EventTopic(cast("Client", self), Topic(address, "memory", 1, 1 << 20))

    # What follows is a `Client`.
    security = Security()

    def producer(self, name: str) -> Producer:
        """Fences whoever had the name, and ends what it had begun."""
        self.owners[name] = Producer(self, name)
        return self.owners[name]

    def consumer(self, group: str) -> Consumer:
        """Only knows what its group stored."""
        return Consumer(self, group)

    def lost(self) -> bool:
        """Whether the answer to a request does not come."""
        return self.failing > 0 and self._draw.random() * 1_000_000 < self.failing


class Producer:
    """As much of a transactional producer as an outbox uses."""

    def __init__(self, broker: Broker, name: str) -> None:
        self._broker = broker
        self._name = name
        self._sent: list[str] = []
        self._stored: dict[str, str] = {}

    def begin_transaction(self) -> None:
        """Nothing was sent."""
        self._sent, self._stored = [], {}

    def send(self, _topic: str, *, value: bytes, **_more: Any) -> None:
        """Part of the transaction."""
        self._sent.append(json.loads(value)["occurrence_id"])

    def send_offsets_to_transaction(self, position: dict[Any, Any], group: str) -> None:
        """So is this."""
        self._stored[group] = next(iter(position.values())).metadata

    def commit_transaction(self) -> None:
        """All of it, or nothing. Raises errors of the client library."""
        from kafka.errors import KafkaTimeoutError, ProducerFencedError

        if self._broker.owners[self._name] is not self:
            raise ProducerFencedError
        if self._broker.lost():
            raise KafkaTimeoutError
        self._broker.events += self._sent
        self._broker.groups.update(self._stored)
        if self._broker.lost():
            raise KafkaTimeoutError

    def close(self, **_more: Any) -> None:
        """Nothing to wait for."""


class Consumer:
    """As much of a consumer."""

    def __init__(self, broker: Broker, group: str) -> None:
        self._broker = broker
        self._group = group

    def committed(self, _part: Any, **_more: Any) -> Any:
        """The position that the group stored last."""
        from kafka.structs import OffsetAndMetadata

        found = self._broker.groups.get(self._group)
        return None if found is None else OffsetAndMetadata(0, found, -1)

    def close(self, **_more: Any) -> None:
        """Nothing to keep."""
