"""Sends messages in a transaction, and describes as a loss any that a topic has rejected or would reject."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from gossip.connectors.kafka.client import REQUEST_BYTES_MAX
from gossip.schemas.errors import PermanentError
from gossip.schemas.stream import EVENT_HEADERS, Outgoing
from gossip.schemas.summary import Loss

if TYPE_CHECKING:
    from gossip.connectors.kafka.client import Topic
    from gossip.schemas.finding import Finding

RECORD_OVERHEAD_BYTES = 128
"""Upper bound on the framing of a message that is alone in its batch."""
_CODECS = {None: 0, "gzip": 1, "snappy": 2, "lz4": 3, "zstd": 4}
"""Codec numbers in the attributes of a batch: kafka.apache.org/documentation/#recordbatch."""


def event_of(finding: Finding) -> Outgoing:
    """Return a finding's event. Its key is the finding id, so that compaction keeps the last event of each."""
    value = json.dumps(finding.to_record(), separators=(",", ":"))
    return Outgoing(finding.finding_id.encode(), value.encode(), EVENT_HEADERS, -1)


def occurrence_event(finding: Finding) -> Outgoing:
    """Return a finding's event without its secret, under the occurrence id, so that compaction removes only repeats."""
    return event_of(finding._replace(secret=None))._replace(key=finding.occurrence_id.encode())


def send(producer: Any, topic: Topic, message: Outgoing, number: int) -> Any:
    """Send a message in an open transaction, to partition `number` modulo the partition count. Returns its future."""
    value: Outgoing | bytes | None = message.value
    headers = list(message.headers)
    if value is None or (headers and any(data is None for _, data in headers)):
        from gossip.connectors.kafka.quirks import Unmeasured

        value, headers = message, Unmeasured()
    return producer.send(
        topic.address.topic,
        value=value,
        key=message.key,
        headers=headers,
        partition=number % topic.partitions,
        timestamp_ms=message.timestamp if message.timestamp >= 0 else None,
    )


def foreseen(topic: Topic, message: Outgoing, compression: str | None) -> Loss | None:
    """Return a loss if the topic's settings rule the message out. Timestamps are left to the broker and its clock."""
    if topic.compacted and message.key is None:
        name = topic.address.topic
        return Loss("refused", name, f"it has no key, and {name} is compacted")
    size = size_of(message)
    if size <= topic.message_bytes_max:
        return None
    if size <= REQUEST_BYTES_MAX and _batch_bytes(message, compression) <= topic.message_bytes_max:
        return None
    return _oversized(topic, message)


def answered(topic: Topic, message: Outgoing, err: BaseException) -> Loss | None:
    """Return a loss if a broker's error is a rejection of this message, else None."""
    from kafka import errors

    name = topic.address.topic
    if isinstance(err, errors.MessageSizeTooLargeError | errors.RecordListTooLargeError):
        return _oversized(topic, message)
    # If several messages of a batch are invalid, the library passes on only the broker's text.
    invalid = isinstance(err, errors.InvalidRecordError)
    if isinstance(err, errors.InvalidTimestampError) or (invalid and "timestamp" in str(err).lower()):
        settings = "message.timestamp.after.max.ms and before.max.ms"
        return Loss("refused", name, f"its timestamp is further from the broker's time than {name} allows ({settings})")
    # Before KIP-467 (Kafka 2.4), a message without a key was reported as corrupt.
    if invalid or (isinstance(err, errors.CorruptRecordError) and message.key is None):
        hint = "; it has no key: is the topic compacted?" if message.key is None else ""
        return Loss("refused", name, f"{name} refuses it ({getattr(err, 'message', '')}){hint}")
    return None


def permanent(topic: Topic, what: str, refusal: Loss) -> PermanentError:
    """Return the error for a rejected message that cannot be set aside."""
    return PermanentError(f"{topic.address}: {what} cannot be sent: {refusal.detail}")


def size_of(message: Outgoing) -> int:
    """Return an upper estimate of a message's bytes in a batch of its own."""
    size = RECORD_OVERHEAD_BYTES + len(message.key or b"") + len(message.value or b"")
    for name, value in message.headers:
        size += len(name.encode()) + len(value or b"") + 10
    return size


def _batch_bytes(message: Outgoing, compression: str | None) -> int:
    """Return the size that `max.message.bytes` limits: that of the batch after compression."""
    from kafka.record import MemoryRecordsBuilder

    batch = MemoryRecordsBuilder(2, _CODECS[compression], 0)
    batch.append(max(0, message.timestamp), message.key, message.value, message.headers)
    batch.close()
    return int(batch.size_in_bytes())


def _oversized(topic: Topic, message: Outgoing) -> Loss:
    size, name = size_of(message) - RECORD_OVERHEAD_BYTES, topic.address.topic
    return Loss("oversized", name, f"{size} bytes: more than {name} takes (max.message.bytes)")
