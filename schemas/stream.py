"""Data and protocols of `gossip stream`. Messages hold content and never leave the worker that fetched them."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any, NamedTuple, Protocol

from gossip.schemas.errors import RetryableError
from gossip.schemas.finding import Finding
from gossip.schemas.ledger import UnitRecord
from gossip.schemas.results import Result, UnitResult
from gossip.schemas.summary import Loss

Headers = Sequence[tuple[str, bytes | None]]
REFUSALS = ("oversized", "refused")
"""Loss kinds for a message that was scanned but that a topic rejected."""


class Message(Protocol):
    """One message of a partition."""

    @property
    def offset(self) -> int:
        """Its offset in the partition."""

    @property
    def timestamp(self) -> int:
        """Milliseconds since 1970, set by the producer or the broker."""

    @property
    def key(self) -> bytes | None:
        """The message key; messages with the same key are in the same partition."""

    @property
    def value(self) -> bytes | None:
        """The content; None is a tombstone, which deletes the key."""

    @property
    def headers(self) -> Headers:
        """The headers as (name, value) pairs."""


class Position(NamedTuple):
    """Progress of a stream in one partition."""

    partition: int
    offset: int
    """Offset of the first message that has not been handled."""
    rewind: int
    """Offset from which messages are read again to rebuild the context needed at `offset`; at most `offset`."""


class Origin(NamedTuple):
    """The topic and starting point that a stream's positions refer to; stored with every position."""

    topic: str
    """Id of the topic; empty if the cluster has no topic ids."""
    skipped: int
    """Number of partitions at the time when the stream started from their ends; 0 if it started from their beginnings.
    Partitions that are added later are read in full.
    """


class Stored(NamedTuple):
    """A stored position with its origin."""

    position: Position
    origin: Origin | None
    """None if an earlier version of Gossip or another program stored the position."""


class TopicChangedError(RetryableError):
    """The opened topic no longer exists. Fetched messages may belong to another topic, so they are dropped."""


class Polled(NamedTuple):
    """Messages of one partition, in order. A batch without messages only carries the position."""

    partition: int
    start: int
    """Offset before the messages."""
    end: int
    """Offset after the messages."""
    messages: Sequence[Message]
    lost: tuple[Loss, ...] = ()
    """Losses for earlier messages that could not be read."""


class Outgoing(NamedTuple):
    """A message to be sent to a topic. It holds none of the secrets that were found in its source message."""

    key: bytes | None
    value: bytes | None
    headers: Headers
    timestamp: int
    offset: int = -1
    """Offset of the source message."""


def dead_letter(message: Outgoing, where: str, reason: str) -> Outgoing:
    """Return the message as a dead letter, with two more headers that give its source and the reason."""
    return message._replace(
        headers=[*message.headers, ("gossip-source", where.encode()), ("gossip-reason", reason.encode())]
    )


@dataclass(slots=True)
class JudgedMessages:
    """Results of a batch of messages, to be committed atomically together with the position after them."""

    position: Position
    start: int
    result: UnitResult
    forwards: list[Outgoing] = field(default_factory=list)
    dead: list[Outgoing] = field(default_factory=list)
    latest: int = 0
    """See `StreamResult.latest`."""

    def committed(self, origin: Origin) -> StreamResult:
        """Return the result that goes to the writer once the batch is committed."""
        result = self.result
        return StreamResult(
            0, result.findings, result.losses, result.totals, position=self.position, origin=origin, latest=self.latest
        )

    @property
    def findings(self) -> list[Finding]:
        """The findings, in the order of the messages."""
        return self.result.findings


@dataclass(kw_only=True)
class StreamResult(Result):
    """Result of a batch of messages that was scanned and committed."""

    position: Position
    origin: Origin
    latest: int
    """Timestamp of the last message, in milliseconds since 1970; 0 if there was none."""


class Channel(Protocol):
    """Reads the messages of one partition and commits their results. Its methods raise GossipError."""

    position: Position
    """The position when the channel was opened. Messages before `position.offset` only rebuild context."""
    origin: Origin

    @property
    def at_end(self) -> bool:
        """Whether every message that existed when the channel was opened has been read."""

    def poll(self) -> Polled | None:
        """Return the next messages, or None if there are none now. Waits a few milliseconds at most."""

    def commit(self, judged: JudgedMessages) -> None:
        """Commit a batch exactly once. A batch that is repeated after a failure is recognised by its position."""

    def settle(self, *, now: bool = False) -> None:
        """Commit a position that had no output to commit with it: when it is due, or at once with `now`."""

    def snapshot(self, position: Position) -> dict[str, int | str]:
        """Return a committed position in the form for Bytewax's recovery, with which a later channel can be opened."""

    def close(self) -> None:
        """Close the connections. Uncommitted work is discarded."""


class StreamLedger(Protocol):
    """Stores the findings of one partition outside Kafka, together with the position after them."""

    def resume(self) -> Stored | None:
        """Return the stored position to resume from, or None if there is none yet."""

    def last(self) -> Stored | None:
        """Like `resume`, but writes nothing; for callers that do not own the partition."""

    def write(self, record: UnitRecord) -> None:
        """Store the next batch of messages, and return when it is durable."""


def date_text(milliseconds: int) -> str:
    """Format a message's timestamp as ISO 8601 in UTC; empty if it is missing or out of range."""
    if milliseconds < 0:
        return ""
    try:
        return datetime.fromtimestamp(milliseconds / 1000, UTC).isoformat(timespec="milliseconds")
    except (OverflowError, ValueError, OSError):
        return ""


EVENT_VERSION = "1"
"""Incremented when a field of a finding's event changes its meaning or is removed. New fields may be added any time."""

EVENT_HEADERS = (("gossip-schema", EVENT_VERSION.encode()), ("content-type", b"application/json"))

ANSWER_HEADERS = (("gossip-schema", b"liveness/1"), ("content-type", b"application/json"))
"""Headers of an event that carries a row of the table `liveness`."""

_TEXT = {"type": "string"}
_FLAG = {"type": "boolean"}
_HASH = {"type": "string", "pattern": "^[0-9a-f]{64}$"}
_TEXTS = {"type": "array", "items": _TEXT}
_COUNT = {"type": "integer", "minimum": 0}
_PLACE = {"type": "integer", "minimum": 1}

_PART_FIELDS: dict[str, Any] = {
    "rule_id": _TEXT,
    "secret_hash": _HASH,
    "preview": _TEXT,
    "line": _PLACE,
    "column": _PLACE,
    "start": _COUNT,
    "end": _COUNT,
}

_FIELDS: dict[str, Any] = {
    "type": {"const": "finding"},
    "finding_id": _HASH,
    "occurrence_id": _HASH,
    "rule_id": _TEXT,
    "description": _TEXT,
    "confidence": {"type": "integer", "minimum": 0, "maximum": 10},
    "level": {"enum": ["low", "medium", "high"]},
    "secret_hash": _HASH,
    "preview": _TEXT,
    "target": _TEXT,
    "path": _TEXT,
    "start": _COUNT,
    "end": _COUNT,
    "line": _PLACE,
    "column": _PLACE,
    "end_line": _PLACE,
    "end_column": _PLACE,
    "object_id": _TEXT,
    "commit": _TEXT,
    "author": _TEXT,
    "email": _TEXT,
    "date": _TEXT,
    "unreachable": _FLAG,
    "decode_path": _TEXTS,
    "container_path": _TEXTS,
    "validation": {"enum": ["valid", "invalid", "indeterminate", "none"]},
    "facts": {"type": "object", "additionalProperties": _TEXT},
    "parts": {
        "type": "array",
        "items": {"type": "object", "properties": _PART_FIELDS, "required": list(_PART_FIELDS)},
    },
    "rule_fingerprint": _TEXT,
    "tags": _TEXTS,
}

EVENT_SCHEMA: dict[str, Any] = {
    "$schema": "https://json-schema.org/draft/2020-12/schema",
    "title": "A secret that Gossip found",
    "description": f"Value of an event with the header gossip-schema={EVENT_VERSION}; its key is finding_id.",
    "type": "object",
    "properties": _FIELDS
    | {"role": _TEXT, "link": _TEXT, "first_occurrence": _FLAG, "backfill": _FLAG, "reopened": _TEXT},
    "required": list(_FIELDS),
}
"""JSON Schema of an event's value. No field holds the secret."""
