"""Sends the output of a batch of messages, and the position after it, in one transaction per partition.

A message that a topic rejects is set aside, and the others keep their order. A rejection that can be predicted is
avoided by not sending the message. One from a broker aborts the transaction, which is retried without the message.

The transactional id consists of group, topic and partition. So a new execution ends the open transaction of an earlier
one, whose next commit fails (FencedError). The position is read afterwards, when no other execution can move it.
"""

from __future__ import annotations

import time
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from gossip.connectors.kafka.client import DELIVERY_MS, fenced, kafka_errors, let_go, within
from gossip.connectors.kafka.positions import offset_of
from gossip.connectors.kafka.sending import answered, event_of, foreseen, permanent, send
from gossip.schemas.stream import Outgoing, dead_letter
from gossip.schemas.summary import Loss

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from gossip.connectors.kafka.client import Client, Topic
    from gossip.schemas.stream import JudgedMessages, Stored

ANSWERS_SECONDS = 5.0
"""Longest wait for a closed producer to fail its pending messages."""
_EVENT, _FORWARD, _LETTER = "an event", "a message", "a dead letter"


@dataclass(frozen=True, slots=True)
class Outputs:
    """The output topics of a stream. All are in the cluster of the source."""

    findings: Topic | None = None
    forward: Topic | None = None
    dead: Topic | None = None

    def __iter__(self) -> Iterator[Topic]:
        return (topic for topic in (self.findings, self.forward, self.dead) if topic is not None)

    def __bool__(self) -> bool:
        return any(self)


@dataclass(slots=True)
class _Parcel:
    what: str
    topic: Topic
    message: Outgoing
    alone: bool = False
    """True if its batch was rejected without naming the culprit; it is then sent in a batch of its own."""
    answer: Any = None
    """The future of the last attempt."""


class Delivery:
    """The events, forwarded messages and dead letters of one batch. Raises PermanentError if an event is rejected."""

    def __init__(self, judged: JudgedMessages, source: str, outputs: Outputs, compression: str | None) -> None:
        self._partition = judged.position.partition
        self._source = source
        self._outputs = outputs
        self._compression = compression
        self.losses: list[Loss] = []
        """One loss for each message that was set aside."""
        given = (
            (_EVENT, outputs.findings, map(event_of, judged.findings)),
            (_FORWARD, outputs.forward, judged.forwards),
            (_LETTER, outputs.dead, judged.dead),
        )
        made = (self._parcel(what, topic, each) for what, topic, messages in given if topic for each in messages)
        self._parcels = [parcel for parcel in made if parcel is not None]

    def __bool__(self) -> bool:
        return bool(self._parcels)

    def send(self, producer: Any) -> None:
        """Send everything in an open transaction and wait for the brokers. Raises errors of the client library."""
        waiting: list[Any] = []
        for parcel in self._parcels:
            if parcel.alone:
                _await(waiting)
            parcel.answer = send(producer, parcel.topic, parcel.message, self._partition)
            waiting.append(parcel.answer)
            if parcel.alone:
                _await(waiting)
        _await(waiting)

    def prepare_retry(self) -> bool:
        """After `send` failed and its producer was closed, set aside or isolate what was rejected.

        Returns whether a retry can get further.
        """
        refused = self._refused()
        # A batch's error is one object, shared by all its messages and by those abandoned because of it.
        shared = Counter(id(parcel.answer.exception) for parcel, _ in refused)
        guilty = {id(p): refusal for p, refusal in refused if p.alone or shared[id(p.answer.exception)] == 1}
        suspects = set() if guilty else {id(parcel) for parcel, _ in refused}
        kept = [self._aside(p, guilty[id(p)]) if id(p) in guilty else p for p in self._parcels]
        self._parcels = [parcel for parcel in kept if parcel is not None]
        for parcel in self._parcels:
            parcel.alone, parcel.answer = id(parcel) in suspects, None
        return bool(refused)

    def _refused(self) -> list[tuple[_Parcel, Loss]]:
        """Return the messages that were rejected for their content; none unless every send has finished."""
        sent = [parcel for parcel in self._parcels if parcel.answer is not None]
        deadline = time.monotonic() + ANSWERS_SECONDS
        for parcel in sent:
            with suppress(Exception):  # the error is examined below
                parcel.answer.get(max(0.0, deadline - time.monotonic()))
        if not all(parcel.answer.is_done for parcel in sent):
            return []
        found = ((parcel, answered(parcel.topic, parcel.message, parcel.answer.exception)) for parcel in sent)
        return [(parcel, refusal) for parcel, refusal in found if refusal is not None]

    def _parcel(self, what: str, topic: Topic, message: Outgoing) -> _Parcel | None:
        parcel, refusal = _Parcel(what, topic, message), foreseen(topic, message, self._compression)
        return parcel if refusal is None else self._aside(parcel, refusal)

    def _aside(self, parcel: _Parcel, refusal: Loss) -> _Parcel | None:
        """Return the replacement for a rejected message, or None if nothing is sent instead."""
        message, dead = parcel.message, self._outputs.dead
        where = f"{self._source}/{self._partition}/{message.offset}"
        if parcel.what == _FORWARD:
            self.losses.append(replace(refusal, where=where))
            if dead is None:
                return None
            kept = message._replace(value=None) if refusal.kind == "oversized" else message
            return self._parcel(_LETTER, dead, dead_letter(kept, where, refusal.detail))
        plainer = _plainer(message, where, refusal) if parcel.what == _LETTER else message
        if plainer == message:
            raise permanent(parcel.topic, parcel.what, refusal)
        return self._parcel(_LETTER, parcel.topic, plainer)


def _await(futures: list[Any]) -> None:
    for future in futures:
        if not future.succeeded():  # most finish with their batch, and checking is cheaper than waiting
            future.get(DELIVERY_MS / 1000)
    futures.clear()


def _plainer(letter: Outgoing, where: str, refusal: Loss) -> Outgoing:
    """Simplify a rejected dead letter: first add a key and use the current time, then keep only source and reason."""
    if refusal.kind != "oversized" and (letter.key is None or letter.timestamp >= 0):
        *own, source, reason = letter.headers
        stamp = [("gossip-timestamp", b"%d" % letter.timestamp)] if letter.timestamp >= 0 else []
        key = where.encode() if letter.key is None else letter.key
        return letter._replace(key=key, headers=[*own, *stamp, source, reason], timestamp=-1)
    return Outgoing(where.encode(), None, letter.headers[-2:], -1, letter.offset)


class Transactions:
    """The transactions of one partition, on its own producer. `read` gives the group's position. Raises GossipError."""

    def __init__(self, client: Client, group: str, partition: int, read: Callable[[], Stored | None]) -> None:
        self._client = client
        self._group = group
        self._partition = partition
        self._read = read
        self._producer = self._new_producer()
        self._stored = read()

    def commit(self, stored: Stored, delivery: Delivery | None = None) -> None:
        """Send a delivery, except for rejected messages, and store the position in the same transaction."""
        from kafka import TopicPartition

        address = self._client.address
        offsets = {TopicPartition(address.topic, self._partition): offset_of(stored)}

        def end() -> None:
            self._producer.send_offsets_to_transaction(offsets, self._group)
            self._producer.commit_transaction()

        with kafka_errors(address, self._client.security):
            while not self._begun(delivery):
                self._replace_producer()
            within(end, address)
        self._stored = stored

    def close(self) -> None:
        """Close the producer. The broker or the next producer ends any open transaction."""
        let_go(self._producer)

    def _begun(self, delivery: Delivery | None) -> bool:
        """Begin a transaction and send the delivery. Returns False if the brokers rejected part of it."""
        self._producer.begin_transaction()
        if delivery is not None:
            try:
                delivery.send(self._producer)
            except Exception:
                self.close()
                if delivery.prepare_retry():
                    return False
                raise
        return True

    def _replace_producer(self) -> None:
        """Open a new producer after a rejection, which leaves the library's sequence numbers out of step."""
        self._producer = self._new_producer()
        if self._read() not in (None, self._stored):  # another execution moved it, and was just fenced by us
            raise fenced(self._client.address)

    def _new_producer(self) -> Any:
        return self._client.producer(f"gossip-{self._group}-{self._client.address.topic}-{self._partition}")
