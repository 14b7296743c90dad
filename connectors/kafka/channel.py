"""One partition of a topic: messages in; findings, redacted messages and the position out, all or nothing.

With something to send, each run of messages is one transaction: what was found, what is forwarded and the position
after it, stored as the offset of a consumer group, become visible together or never (`delivery.py`).

With nothing to send, the ledger of the state decides where to go on, or whoever prints the findings stores positions.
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
from gossip.schemas.stream import JudgedMessages, Origin, Polled, Position, Stored
from gossip.schemas.summary import Loss

if TYPE_CHECKING:
    from collections.abc import Callable

    from gossip.connectors.kafka.client import Client, Topic
    from gossip.schemas.ledger import UnitRecord
    from gossip.schemas.stream import StreamLedger

POLL_MS = 1
SETTLE_SECONDS = 1.0
"""How long a position may stay unwritten when nothing was found: so much is read again after a crash."""
RENEW_SECONDS = 20.0
"""A quiet partition's position is stored again so often. It expires `offsets.retention.minutes` after its own last
commit, for the group has no members (KIP-211); that may be one minute, and few users may ask the broker for it."""
LEDGER_SECONDS = 1.0
LEDGER_MESSAGES = 20_000

Start = Literal["earliest", "latest"]


@dataclass(frozen=True, slots=True)
class Route:
    """What the channels of a stream share."""

    client: Client
    source: Topic
    group: str
    start: Start
    outputs: Outputs
    ledger: Callable[[int], StreamLedger] | None = None
    """Makes the ledger of a partition."""
    confirm: Callable[[], None] = lambda: None
    """Raises TopicChangedError unless the source still is that topic."""


class KafkaChannel:
    """A `Channel`. Lives in one thread of one process; has a consumer and, with outputs, transactions of its own."""

    def __init__(self, route: Route, partition: int, clock: Callable[[], float] = time.monotonic) -> None:
        self._route = route
        self._address = route.source.address
        self._partition = partition
        self._clock = clock
        self._ledger = route.ledger(partition) if route.ledger is not None else None
        self._consumer: Any = route.client.consumer(route.group)
        read = partial(self._group_position, partition)
        self._transactions = Transactions(route.client, route.group, partition, read) if route.outputs else None
        self._known = self._ledger.resume() if self._ledger is not None else None
        """How far the ledger came."""
        self._lost: tuple[Loss, ...] = ()
        with self._errors():
            self._reader = PartitionReader(self._consumer, self._address.topic, partition)
            self._last = self._reader.end()
            self.position, self.origin = self._beginning()
            self._reader.seek(self.position.rewind)
        self._next = self.position.rewind
        """Where the next run begins."""
        self._held: list[Any] = []
        """Messages that were read, and are in no run yet."""
        self._gap: Gap | None = None
        """What follows them."""
        self._told: float | None = None
        """When the last run was given that moves or renews the position."""
        self._written = self._settled = clock()
        self._pending: Position | None = None

    def _beginning(self) -> tuple[Position, Origin]:
        """A position that the partition has, from the one that counts. What has gone is said with the first run."""
        known, first = self._known, self._reader.first()
        stored = self._counting(self._partition, lambda: known)
        origin = Origin(self._route.source.id, self._skipped(stored))
        if known is not None and (self._of_another(known) or known.position.offset > self._last):
            self._known = None
        at = first
        if stored is None:
            at = self._last if self._partition < origin.skipped else first
        elif self._of_another(stored):
            self._lose(stored.position.offset, "the topic was made anew; the old one was read up to here")
        elif first <= stored.position.offset <= self._last:
            return stored.position._replace(rewind=max(first, stored.position.rewind)), origin
        else:
            self._lose(*_meaning(Gap(stored.position.offset, first)))
        return Position(self._partition, at, at), origin

    def _counting(self, partition: int, known: Callable[[], Stored | None]) -> Stored | None:
        """The position of a partition: the group's, if the stream has outputs or no ledger. `known`: the ledger's.

        Outputs that have none yet get all from the start, or with `latest` what is new to the ledger.
        """
        if self._ledger is not None and self._transactions is None:
            return known()
        found = self._group_position(partition)
        return known() if found is None and self._route.start == "latest" else found

    def _skipped(self, own: Stored | None) -> int:
        """`Origin.skipped`. A partition that was added learns from the first one that the stream began before it."""
        if self._route.start == "earliest":
            return 0
        ledger = self._route.ledger
        found = own if own and own.origin else self._counting(0, lambda: ledger(0).last() if ledger else None)
        if found is None or found.origin is None:
            return self._route.source.partitions
        return 0 if self._of_another(found) else found.origin.skipped

    def _of_another(self, stored: Stored) -> bool:
        """Whether a position is that of an earlier topic of this name."""
        then, now = stored.origin.topic if stored.origin else "", self._route.source.id
        return bool(then and now) and then != now

    def _lose(self, offset: int, why: str) -> None:
        self._lost = (Loss("expired", f"{self._address.topic}/{self._partition}/{offset}", why),)

    @property
    def at_end(self) -> bool:
        """Whether all was read that was there when the channel was opened."""
        return not self._held and self._gap is None and self._reader.next >= self._last

    def poll(self) -> Polled | None:
        """Some messages; at first, after a gap and now and then a run without any. Raises errors of ours."""
        if self._told is not None:
            if self._gap is None and len(self._held) < LEDGER_MESSAGES:
                self._read()
            if self._held:
                return self._run() if self._worth() else None
            if self._gap is not None:
                self._cross(self._gap)
            elif self._clock() - self._told < RENEW_SECONDS:
                return None
        self._told, lost, self._lost = self._clock(), self._lost, ()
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

    def _worth(self) -> bool:
        """Whether to go on with what is held: a ledger takes its commits about once a second, or when there is much."""
        if self._ledger is None or len(self._held) >= LEDGER_MESSAGES:
            return True
        return self._clock() - self._written >= LEDGER_SECONDS

    def _run(self) -> Polled:
        """What is held, cut where the position is, and where the ledger's last run ended."""
        start, end = self._next, self._gap.start if self._gap else self._reader.next
        for edge in (self.position.offset, self._known.position.offset if self._known else 0):
            if start < edge < end:
                end = edge
        cut = bisect_left(self._held, end, key=lambda message: message.offset)
        found, self._held = self._held[:cut], self._held[cut:]
        self._next, self._told = end, self._clock()
        return Polled(self._partition, start, end, found)

    def _cross(self, gap: Gap) -> None:
        self._gap = None
        if gap.end < gap.start:
            self._lose(*_meaning(gap))
            self.position, self._known = Position(self._partition, gap.end, gap.end), None
            with self._errors():
                self._last = min(self._last, self._reader.end())
        elif gap.end > (unread := max(gap.start, self.position.offset)):
            self._lose(*_meaning(Gap(unread, gap.end)))

    def commit(self, judged: JudgedMessages) -> None:
        """Make it durable; what cannot be sent becomes a loss of its result. Raises errors of ours, and is then of no
        more use.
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
        """What the ledger lacks of a run: its messages; of one without any, a loss, the position or the origin."""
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
        """Store a position that nothing was sent with, if it is due."""
        if self._pending is None or self._transactions is None:
            return
        if now or self._clock() - self._settled >= SETTLE_SECONDS:
            self._route.confirm()  # a group waits for ever for a topic that has gone
            self._transact(None)

    def close(self) -> None:
        """Let go of connections."""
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


def _meaning(gap: Gap) -> tuple[int, str]:
    """Where a gap begins, and what has happened there."""
    if gap.start < gap.end:
        return gap.start, f"offsets {gap.start} to {gap.end - 1} were deleted before they were read"
    return gap.start, f"the partition was cut back or made anew; it is read again from {gap.end}"
