"""Handing messages to a transaction, and what a topic refuses of them, now and later: a loss at that topic."""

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
"""Of a message that is alone in its batch."""
_CODECS = {None: 0, "gzip": 1, "snappy": 2, "lz4": 3, "zstd": 4}
"""As in the attributes of a batch: kafka.apache.org/documentation/#recordbatch."""


def event_of(finding: Finding) -> Outgoing:
    """A finding as it is sent: its id as the key, so that compaction keeps the last event of each."""
    value = json.dumps(finding.to_record(), separators=(",", ":"))
    return Outgoing(finding.finding_id.encode(), value.encode(), EVENT_HEADERS, -1)


def send(producer: Any, topic: Topic, message: Outgoing, number: int) -> Any:
    """Hand a message to an open transaction, for the partition that a number of any size means; gives its future."""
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
    """What the settings of a topic say against a message. Timestamps are left to the broker: its clock decides."""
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
    """What a broker's error says against a message; None where it is about something else."""
    from kafka import errors

    name = topic.address.topic
    if isinstance(err, errors.MessageSizeTooLargeError | errors.RecordListTooLargeError):
        return _oversized(topic, message)
    # Of several invalid messages in a batch the library tells only the broker's words.
    invalid = isinstance(err, errors.InvalidRecordError)
    if isinstance(err, errors.InvalidTimestampError) or (invalid and "timestamp" in str(err).lower()):
        settings = "message.timestamp.after.max.ms and before.max.ms"
        return Loss("refused", name, f"its timestamp is further from the broker's time than {name} allows ({settings})")
    # Before KIP-467, and so Kafka 2.4, a message without a key was called corrupt.
    if invalid or (isinstance(err, errors.CorruptRecordError) and message.key is None):
        hint = "; it has no key: is the topic compacted?" if message.key is None else ""
        return Loss("refused", name, f"{name} refuses it ({getattr(err, 'message', '')}){hint}")
    return None


def permanent(topic: Topic, what: str, refusal: Loss) -> PermanentError:
    """The error where what is refused cannot be set aside."""
    return PermanentError(f"{topic.address}: {what} cannot be sent: {refusal.detail}")


def size_of(message: Outgoing) -> int:
    """About how many bytes a message takes in a batch of its own, never less."""
    size = RECORD_OVERHEAD_BYTES + len(message.key or b"") + len(message.value or b"")
    for name, value in message.headers:
        size += len(name.encode()) + len(value or b"") + 10
    return size


def _batch_bytes(message: Outgoing, compression: str | None) -> int:
    """What `max.message.bytes` is about: the batch, after compression."""
    from kafka.record import MemoryRecordsBuilder

    batch = MemoryRecordsBuilder(2, _CODECS[compression], 0)
    batch.append(max(0, message.timestamp), message.key, message.value, message.headers)
    batch.close()
    return int(batch.size_in_bytes())


def _oversized(topic: Topic, message: Outgoing) -> Loss:
    size, name = size_of(message) - RECORD_OVERHEAD_BYTES, topic.address.topic
    return Loss("oversized", name, f"{size} bytes: more than {name} takes (max.message.bytes)")
