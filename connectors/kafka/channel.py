"""Reads one partition of a topic, and commits its findings, redacted messages and position atomically.

With output topics, each batch of messages is one transaction: the findings, the forwarded messages and the position
after them, stored as a consumer group's offset, become visible together or not at all (`delivery.py`).

Without output topics, the position is kept in the state's ledger, or stored by the writer that prints the findings.

A snapshot from Bytewax's recovery is the last resort, for a partition whose position is stored nowhere else.
"""

from __future__ import annotations

import time
from bisect import bisect_left
from contextlib import AbstractContextManager
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, Any, Literal

from gossip.connectors.kafka.client import kafka_errors
from gossip.connectors.kafka.delivery import Delivery, Outputs, Transactions
from gossip.connectors.kafka.positions import group_position, version_text
from gossip.connectors.kafka.reading import Gap, PartitionReader
from gossip.engine.snapshots import Snapshot, packed, unpacked
from gossip.schemas.stream import JudgedMessages, Origin, Polled, Position, Stored
from gossip.schemas.summary import Loss

if TYPE_CHECKING:
    from collections.abc import Callable

    from gossip.connectors.kafka.client import Client, Topic
    from gossip.schemas.ledger import UnitRecord
    from gossip.schemas.stream import StreamLedger

POLL_MS = 1
SETTLE_SECONDS = 1.0
"""Longest time that a position stays uncommitted when nothing was found; this much is read again after a crash."""
RENEW_SECONDS = 20.0
"""Interval for storing an idle partition's position again. The group has no members, so a position expires after
`offsets.retention.minutes` (KIP-211). That may be one minute, and few users are allowed to read the setting.
"""
LEDGER_SECONDS = 1.0
LEDGER_MESSAGES = 20_000

Start = Literal["earliest", "latest"]


@dataclass(frozen=True, slots=True)
class Route:
    """The source, outputs and settings that all channels of a stream share."""

    client: Client
    source: Topic
    group: str
    start: Start
    outputs: Outputs
    ledger: Callable[[int], StreamLedger] | None = None
    """Creates the ledger of a partition."""
    confirm: Callable[[], None] = lambda: None
    """Raises TopicChangedError if the source topic was deleted or recreated."""


class KafkaChannel:
    """A `Channel` for use in one thread. It has its own consumer and, with outputs, its own transactions.

    `snapshot` is what an earlier channel's method of that name returned. It is ignored if it is damaged, or belongs to
    another cluster, topic, group or partition.
    """

    def __init__(
        self, route: Route, partition: int, snapshot: object = None, clock: Callable[[], float] = time.monotonic
    ) -> None:
        self._route = route
        self._address = route.source.address
        self._partition = partition
        self._clock = clock
        self._ledger = route.ledger(partition) if route.ledger is not None else None
        self._consumer: Any = route.client.consumer(route.group)
        read = partial(self._group_position, partition)
        self._transactions = Transactions(route.client, route.group, partition, read) if route.outputs else None
        self._known = self._ledger.resume() if self._ledger is not None else None
        """The ledger's latest position."""
        self._lost: tuple[Loss, ...] = ()
        with self._errors():
            self._reader = PartitionReader(self._consumer, self._address.topic, partition)
            self._last = self._reader.end()
            self.position, self.origin = self._beginning(snapshot)
            self._reader.seek(self.position.rewind)
        self._next = self.position.rewind
        """Offset at which the next batch begins."""
        self._held: list[Any] = []
        """Messages that were read and are not yet part of a batch."""
        self._gap: Gap | None = None
        """The gap that follows the held messages, if any."""
        self._emitted_at: float | None = None
        """Time of the last batch that advanced or renewed the position."""
        self._written = self._settled = clock()
        self._pending: Position | None = None

    def _beginning(self, snapshot: object) -> tuple[Position, Origin]:
        """Return a valid start position and its origin. Messages that are gone become a loss of the first batch."""
        known, first = self._known, self._reader.first()
        stored = self._resume_position(self._partition, lambda: known) or self._restored(snapshot)
        origin = Origin(self._route.source.id, self._skipped(stored))
        if known is not None and (self._is_stale(known) or known.position.offset > self._last):
            self._known = None
        at = first
        if stored is None:
            at = self._last if self._partition < origin.skipped else first
        elif self._is_stale(stored):
            self._lose(stored.position.offset, "the topic was recreated; the old one was read up to here")
        elif first <= stored.position.offset <= self._last:
            return stored.position._replace(rewind=max(first, stored.position.rewind)), origin
        else:
            self._lose(*_describe_gap(Gap(stored.position.offset, first)))
        return Position(self._partition, at, at), origin

    def _resume_position(self, partition: int, known: Callable[[], Stored | None]) -> Stored | None:
        """Return the position to resume from: the group's if the stream has outputs or no ledger, else `known()`.

        New outputs get everything from the start or, with `latest`, everything after the ledger's position.
        """
        if self._ledger is not None and self._transactions is None:
            return known()
        found = self._group_position(partition)
        return known() if found is None and self._route.start == "latest" else found

    def _restored(self, snapshot: object) -> Stored | None:
        """Return the position in a snapshot, unless starting there would skip messages that an output lacks."""
        state = unpacked(snapshot, self._scope())
        if state is None:
            return None
        # With `earliest`, a new ledger or output topic gets everything. A ledger that is not new has its own position.
        # With `latest`, the alternative is the partition's end, which skips more than any snapshot does.
        if self._route.start == "earliest" and (self._ledger is not None or state["outputs"] != self._output_ids()):
            return None
        position = Position(self._partition, state["offset"], state["rewind"])
        return Stored(position, Origin(state["topic"], state["skipped"]))

    def snapshot(self, position: Position) -> Snapshot:
        """Return the snapshot of a committed position, with its origin and the topics that received the output."""
        state = {
            "offset": position.offset,
            "rewind": position.rewind,
            "topic": self.origin.topic,
            "skipped": self.origin.skipped,
            "outputs": self._output_ids(),
        }
        return packed(state, self._scope())

    def _scope(self) -> str:
        return f"stream {self._route.source.cluster} {self._address.topic} {self._partition} {self._route.group}"

    def _output_ids(self) -> list[str | None]:
        outputs = self._route.outputs
        topics = (outputs.findings, outputs.forward, outputs.dead)
        return [None if topic is None else f"{topic.address.topic} {topic.id}" for topic in topics]

    def _skipped(self, own: Stored | None) -> int:
        """Return `Origin.skipped`. A new partition takes it from partition 0, where the stream began earlier."""
        if self._route.start == "earliest":
            return 0
        ledger = self._route.ledger
        found = own if own and own.origin else self._resume_position(0, lambda: ledger(0).last() if ledger else None)
        if found is None or found.origin is None:
            return self._route.source.partitions
        return 0 if self._is_stale(found) else found.origin.skipped

    def _is_stale(self, stored: Stored) -> bool:
        """Whether a position belongs to an earlier topic of the same name."""
        then, now = stored.origin.topic if stored.origin else "", self._route.source.id
        return bool(then and now) and then != now

    def _lose(self, offset: int, why: str) -> None:
        self._lost = (Loss("expired", f"{self._address.topic}/{self._partition}/{offset}", why),)

    @property
    def at_end(self) -> bool:
        """Whether every message that existed when the channel was opened has been read."""
        return not self._held and self._gap is None and self._reader.next >= self._last

    def poll(self) -> Polled | None:
        """Return the next batch. An empty one comes first, after a gap and periodically. Raises GossipError."""
        if self._emitted_at is not None:
            if self._gap is None and len(self._held) < LEDGER_MESSAGES:
                self._read()
            if self._held:
                return self._take_batch() if self._batch_is_due() else None
            if self._gap is not None:
                self._cross(self._gap)
            elif self._clock() - self._emitted_at < RENEW_SECONDS:
                return None
        self._emitted_at, lost, self._lost = self._clock(), self._lost, ()
        self._next = self._reader.next
        at = max(self._next, self.position.offset)
        return Polled(self._partition, at, at, (), lost)

    def _read(self) -> None:
        with self._errors():
            found = self._reader.read(POLL_MS)
        if isinstance(found, Gap):
            self._gap = found
        else:
            self._held += found

    def _batch_is_due(self) -> bool:
        """Whether to emit the held messages now. With a ledger, that is about once a second or when many are held."""
        if self._ledger is None or len(self._held) >= LEDGER_MESSAGES:
            return True
        return self._clock() - self._written >= LEDGER_SECONDS

    def _take_batch(self) -> Polled:
        """Take a batch from the held messages. It does not cross the resumed position or the ledger's position."""
        start, end = self._next, self._gap.start if self._gap else self._reader.next
        for edge in (self.position.offset, self._known.position.offset if self._known else 0):
            if start < edge < end:
                end = edge
        cut = bisect_left(self._held, end, key=lambda message: message.offset)
        found, self._held = self._held[:cut], self._held[cut:]
        self._next, self._emitted_at = end, self._clock()
        return Polled(self._partition, start, end, found)

    def _cross(self, gap: Gap) -> None:
        self._gap = None
        if gap.end < gap.start:
            self._lose(*_describe_gap(gap))
            self.position, self._known = Position(self._partition, gap.end, gap.end), None
            with self._errors():
                self._last = min(self._last, self._reader.end())
        elif gap.end > (unread := max(gap.start, self.position.offset)):
            self._lose(*_describe_gap(Gap(unread, gap.end)))

    def commit(self, judged: JudgedMessages) -> None:
        """Commit a batch; what cannot be sent is added to its losses. Raises GossipError, after which the channel
        cannot be used.
        """
        result, route = judged.result, self._route
        delivery = Delivery(judged, self._address.topic, route.outputs, route.client.security.compression)
        record = self._record(judged, delivery)
        if delivery or record or result.findings or result.losses or delivery.losses:
            route.confirm()
        if record is not None:
            assert self._ledger is not None
            self._ledger.write(record)
            self._known = Stored(judged.position, self.origin)
            self._written = self._clock() if judged.start < judged.position.offset else self._written
        self._pending = judged.position
        if delivery:
            self._transact(delivery)
        else:
            self.settle(now=judged.start == judged.position.offset)
        result.losses += delivery.losses

    def _record(self, judged: JudgedMessages, delivery: Delivery) -> UnitRecord | None:
        """Return the batch's record unless the ledger has it. An empty batch needs a loss, new position or origin."""
        record, known, now = judged.result.record, self._known, Stored(judged.position, self.origin)
        if record is None or (known is not None and judged.start < known.position.offset):
            return None
        losses = [*record.losses, *delivery.losses]
        if losses:
            record = replace(record, outcome="failed_permanent", code=losses[0].kind, detail=losses[0].detail)
        elif known is not None and (known.position.offset, known.origin) == (now.position.offset, now.origin):
            return None
        return replace(record, version=version_text(now, judged.start), losses=losses)

    def settle(self, *, now: bool = False) -> None:
        """Commit a position that had no output, if it is due."""
        if self._pending is None or self._transactions is None:
            return
        if now or self._clock() - self._settled >= SETTLE_SECONDS:
            self._route.confirm()  # an offset commit for a deleted topic would wait forever
            self._transact(None)

    def close(self) -> None:
        """Close the connections."""
        if self._transactions is not None:
            self._transactions.close()
        self._consumer.close(autocommit=False)

    def _transact(self, delivery: Delivery | None) -> None:
        assert self._transactions is not None
        assert self._pending is not None
        self._transactions.commit(Stored(self._pending, self.origin), delivery)
        self._pending, self._settled = None, self._clock()

    def _group_position(self, partition: int) -> Stored | None:
        with self._errors():
            return group_position(self._consumer, self._address.topic, partition)

    def _errors(self) -> AbstractContextManager[None]:
        return kafka_errors(self._address, self._route.client.security)


def _describe_gap(gap: Gap) -> tuple[int, str]:
    """Return the offset at which a gap begins, and a description of its cause."""
    if gap.start < gap.end:
        return gap.start, f"offsets {gap.start} to {gap.end - 1} were deleted before they were read"
    return gap.start, f"the partition was truncated or recreated; it is read again from {gap.end}"
