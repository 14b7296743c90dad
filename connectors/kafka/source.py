"""The source for a topic's current messages, used by `gossip scan` and `gossip watch`. Each message is a document.

Units are ranges of offsets that begin at multiples of UNIT_MESSAGES, so topic id, partition and offsets are enough to
recognise what was scanned. New messages change only the last unit of a partition.
"""

from __future__ import annotations

import io
import time
from contextlib import closing, contextmanager
from typing import TYPE_CHECKING, Any, NamedTuple

from gossip.connectors.kafka.address import parse_address
from gossip.connectors.kafka.client import Client, has_gone, kafka_errors
from gossip.connectors.kafka.reading import Gap, PartitionReader
from gossip.connectors.kafka.security import used_security
from gossip.schemas.errors import PermanentError, RetryableError
from gossip.schemas.protocols import Document
from gossip.schemas.stream import date_text
from gossip.schemas.summary import Loss
from gossip.schemas.units import HistoryUnit, Place, PlanReport, ScanUnit, Target

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gossip.connectors.kafka.client import Topic
    from gossip.schemas.protocols import Head, Opened

UNIT_MESSAGES = 2_000
WAIT_SECONDS = 30.0
"""Longest wait for a message that must exist."""
_POLL_MS = 200
KIND = "messages"


class _Range(NamedTuple):
    """A half-open range of offsets. `mark` is the multiple of UNIT_MESSAGES that identifies it in every run."""

    partition: int
    mark: int
    start: int
    end: int
    topic: str
    """Id of the topic that was planned."""


class TopicSource:
    """The committed messages of a topic: values, and keys and headers as documents of their own."""

    connector = "kafka"
    reach = ""
    """Empty, because every message has a location."""

    def __init__(self, target: Target) -> None:
        self._target = target
        self._address = parse_address(target.location)
        self._found: Topic | None = None

    @property
    def instance(self) -> bytes:
        """Cluster id and topic, as in `gossip stream`, whichever brokers are named. Sends a request to the cluster."""
        return f"{self._topic().cluster}/{self._address.topic}".encode()

    def plan(self) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        """Yield the units of each partition in offset order."""
        units = 0
        for partition, (first, end) in enumerate(self._bounds()):
            for mark in range(first - first % UNIT_MESSAGES, end, UNIT_MESSAGES):
                what = _Range(partition, mark, max(first, mark), min(end, mark + UNIT_MESSAGES), self._topic().id)
                yield ScanUnit(self._target.index, KIND, tuple(what))
                units += 1
        yield PlanReport(self._target.index, units, 0, 0)

    def plan_beyond(self, covered: frozenset[str]) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        """Same as `plan`; the content keys of the units show what is new."""
        return self.plan()

    def fresh(self) -> TopicSource:
        """Return this source, since it keeps no state from planning."""
        return self

    def outdated(self, covered: frozenset[str], missing: Iterable[str]) -> bool:
        """Always False: a topic has no history to cover."""
        return False

    def fingerprint(self) -> bytes:
        """Return the topic id and the first and end offsets of all partitions. No message is read."""
        return repr((self._topic().id, self._bounds())).encode()

    def content_key(self, unit: ScanUnit) -> bytes:
        """Return partition, offsets and topic id. The key stays the same if retention deletes the first messages."""
        what = _range(unit)
        return f"{what.partition}:{what.mark}-{what.end} {what.topic}".rstrip().encode()

    def head(self) -> Head:
        """Always raises: messages expire by age and never replace each other, so their presence is not tracked."""
        raise PermanentError(f"{self._address}: a topic has no head")

    def open(self, unit: ScanUnit) -> Iterator[Opened]:
        """Yield the messages of a unit, and a loss for any that were deleted since it was planned."""
        what = _range(unit)
        if self._gone(what):
            yield self._vanished(what, Gap(what.start, what.end))
            return
        with self._consumer() as consumer:
            reader = PartitionReader(consumer, self._address.topic, what.partition)
            reader.seek(what.start)
            for found in self._messages(reader, what):
                if isinstance(found, Gap):
                    yield self._vanished(what, found)
                else:
                    yield from (self._document(what.partition, found, name, data) for name, data in _parts(found))

    def _messages(self, reader: PartitionReader, what: _Range) -> Iterator[Any]:
        """Yield the messages and gaps of a range. Raises RetryableError if they do not arrive."""
        deadline = time.monotonic() + WAIT_SECONDS
        while (start := reader.next) < what.end:
            found = reader.read(_POLL_MS)
            late = reader.next == start and time.monotonic() > deadline
            if reader.next < start or (late and self._gone(what)):
                yield Gap(start, what.end)
                return
            if late:
                raise RetryableError(f"{self._address.topic}/{what.partition}: no message for {WAIT_SECONDS:.0f} s")
            yield from [found] if isinstance(found, Gap) else (each for each in found if each.offset < what.end)
            if reader.next > start:
                deadline = time.monotonic() + WAIT_SECONDS

    def _gone(self, what: _Range) -> bool:
        """Whether the topic was deleted since planning. A consumer would wait for it, or read its successor."""
        client = self._client()
        with closing(client.admin()) as admin, kafka_errors(self._address, client.security):
            return has_gone(admin, self._address, what.topic)

    def _vanished(self, what: _Range, gap: Gap) -> Loss:
        where = f"{self._address.topic}/{what.partition}/{gap.start}"
        return Loss("vanished", where, f"up to {min(gap.end, what.end) - 1}: deleted before they were read")

    def _document(self, partition: int, message: Any, part: str, data: bytes) -> Document:
        path = f"{partition}/{message.offset}{part}".encode()
        topic = self._address.topic.encode()
        return Document(
            name=f"{self._address.topic}/{path.decode()}",
            chunks=(data,),
            version=lambda: topic + b"/" + path,
            place=lambda: Place(path, date=date_text(message.timestamp)),
            path=path,
            seekable=lambda: io.BytesIO(data),
            size=len(data),
        )

    def _bounds(self) -> list[tuple[int, int]]:
        """Return the first offset and the offset after the last committed message, for each partition."""
        from kafka import TopicPartition

        parts = [TopicPartition(self._address.topic, number) for number in range(self._topic().partitions)]
        with self._consumer() as consumer:
            first, end = consumer.beginning_offsets(parts), consumer.end_offsets(parts)
        return [(int(first[part]), int(end[part])) for part in parts]

    def _topic(self) -> Topic:
        if self._found is None:
            self._found = self._client().topic(self._address)
        return self._found

    def _client(self) -> Client:
        return Client(self._address, used_security())

    @contextmanager
    def _consumer(self) -> Iterator[Any]:
        """Open a consumer for one use and close it afterwards: it has a thread, and sources are never closed."""
        client = self._client()
        consumer = client.consumer(None)
        try:
            with kafka_errors(self._address, client.security):
                yield consumer
        finally:
            consumer.close(autocommit=False)


def _range(unit: ScanUnit) -> _Range:
    assert isinstance(unit.payload, tuple)
    return _Range(*unit.payload)


def _parts(message: Any) -> Iterator[tuple[str, bytes]]:
    """Yield the value, key and headers of a message, each with the path suffix that a stream's findings use."""
    if message.value is not None:
        yield "", message.value
    if message.key:
        yield "#key", message.key
    for name, data in message.headers or ():
        if data:
            yield f"#header.{name}", data
