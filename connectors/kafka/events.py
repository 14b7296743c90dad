"""Sends the findings of a scan or a watch as events to a topic.

With a state, the lake is the source of truth. A shard first writes a commit's events to a file, its outbox; then it
commits; then it sends the events in one transaction with the file's token, which is stored beside a consumer group's
offset. The next execution checks the group for the token and the lake for the commit, so no event is repeated or lost.

Without a state there is no such record. Events then come once, unless the scan is started again.
"""

from __future__ import annotations

import contextlib
import json
import os
import secrets
import time
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from gossip.connectors.kafka.client import BLOCK_MS, kafka_errors, let_go, within
from gossip.connectors.kafka.sending import event_of, foreseen, permanent, send
from gossip.schemas.errors import FencedError, PermanentError
from gossip.schemas.stream import ANSWER_HEADERS, EVENT_HEADERS, Outgoing

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

    from gossip.connectors.kafka.client import Client, Topic
    from gossip.schemas.finding import Finding
    from gossip.schemas.live import CheckRow
    from gossip.schemas.protocols import KnownSecrets
    from gossip.schemas.summary import Summary

FOLDER = "outbox"
BATCH_SECONDS = 1.0
BATCH_EVENTS = 1_000
_ID = "id"
_ID_BYTES = 8
_HASH_CHARS = 8


@dataclass(frozen=True, slots=True)
class EventTopic:
    """The topic that events go to, as checked before the scan started, and the filter of findings."""

    client: Client
    topic: Topic
    min_confidence: int = 0
    known: KnownSecrets | None = None
    """Secrets whose findings are not sent."""

    def wanted(self, findings: Iterable[Finding]) -> list[Finding]:
        """Return the findings that pass the filter."""
        known = self.known
        return [f for f in findings if f.confidence >= self.min_confidence and (known is None or not known.covers(f))]

    def producer(self, name: str) -> Any:
        """Return a transactional producer. It ends any transaction that another one of this name had begun."""
        return self.client.producer(name)

    def send(self, producer: Any, events: Sequence[Outgoing]) -> None:
        """Add events to an open transaction. Those of one finding go to one partition, so that compaction works."""
        for event in events:
            refusal = foreseen(self.topic, event, self.client.security.compression)
            if refusal is not None:
                raise permanent(self.topic, "an event", refusal)
            assert event.key is not None, "an event has an id in hex as its key"
            send(producer, self.topic, event, int(event.key[:_HASH_CHARS], 16))

    @contextlib.contextmanager
    def kafka_errors(self) -> Iterator[None]:
        """Convert the client library's errors to a `GossipError`."""
        try:
            with kafka_errors(self.topic.address, self.client.security):
                yield
        except FencedError as err:
            raise FencedError(
                f"{self.topic.address}: another execution on this state sends these events; end all of them, then "
                "start one; nothing is lost"
            ) from err


class EventReporter:
    """A `Reporter` that sends findings in transactions: about one a second, and one in the end.

    Connects with the first finding: it may be made before processes are forked, and used after that.
    """

    def __init__(
        self,
        to: EventTopic,
        clock: Callable[[], float] = time.monotonic,
        event: Callable[[Finding], Outgoing] = event_of,
    ) -> None:
        self._to = to
        self._event = event
        self._clock = clock
        self._producer: Any = None
        self._waiting: list[Outgoing] = []
        self._due = 0.0

    def finding(self, finding: Finding, /) -> None:
        """Queue a finding, and send the queue if it is due. Raises `GossipError`."""
        if not self._waiting:
            self._due = self._clock() + BATCH_SECONDS
        self._waiting += map(self._event, self._to.wanted([finding]))
        if len(self._waiting) >= BATCH_EVENTS or self._clock() >= self._due:
            self.flush()

    def answers(self, rows: Iterable[CheckRow]) -> None:
        """Send verification results at once. They are keyed by secret hash, so compaction keeps the findings too."""
        for row in rows:
            value = json.dumps(row.to_record(), separators=(",", ":")).encode()
            self._waiting.append(Outgoing(row.secret_hash.encode(), value, ANSWER_HEADERS, -1))
        self.flush()

    def close(self, _summary: Summary, /) -> None:
        """Send the rest."""
        self.flush()
        self.abort()

    def abort(self) -> None:
        """Drop unsent events and close the connection."""
        self._waiting = []
        if self._producer is not None:
            let_go(self._producer)
            self._producer = None

    def flush(self) -> None:
        """Send the queue in one transaction. Raises `GossipError`."""
        if not self._waiting:
            return
        with self._to.kafka_errors():
            if self._producer is None:
                self._producer = self._to.producer(f"gossip-scan-{secrets.token_hex(_ID_BYTES)}")
            self._producer.begin_transaction()
            self._to.send(self._producer, self._waiting)
            within(self._producer.commit_transaction, self._to.topic.address)
        self._waiting = []


Staged = tuple[str, str, str]
"""An event that waits for its commit: the id of its occurrence, its key and its value."""


def staged(findings: Iterable[Finding]) -> list[Staged]:
    """Return the events of findings in a form that JSON can hold."""
    events = ((finding.occurrence_id, event_of(finding)) for finding in findings)
    return [(name, (event.key or b"").decode(), (event.value or b"").decode()) for name, event in events]


class ShardSender:
    """Sends a shard's events, one transaction with a token per commit. Fences the last sender of the same name."""

    def __init__(self, to: EventTopic, name: str, hook: Callable[[str], None] = lambda _point: None) -> None:
        self._to = to
        self._name = name
        self._hook = hook
        with to.kafka_errors():
            self._producer: Any = to.producer(name)

    def send(self, token: str, events: Iterable[Staged]) -> None:
        """Send all of the events and store the token, or do neither."""
        from kafka.structs import OffsetAndMetadata

        address = self._to.topic.address
        outgoing = [Outgoing(key.encode(), value.encode(), EVENT_HEADERS, -1) for _, key, value in events]
        # The offset is meaningless; only the token beside it counts. Each shard has its own group.
        position = {self._partition(): OffsetAndMetadata(0, token, -1)}
        with self._to.kafka_errors():
            self._hook("before-send")
            self._producer.begin_transaction()
            self._to.send(self._producer, outgoing)
            within(lambda: self._producer.send_offsets_to_transaction(position, self._name), address)
            self._hook("before-end")
            within(self._producer.commit_transaction, address)
            self._hook("after-end")

    def last_token(self) -> str:
        """Return the token of the last transaction; empty if there was none."""
        with self._to.kafka_errors():
            consumer = self._to.client.consumer(self._name)
            try:
                found = consumer.committed(self._partition(), metadata=True, timeout_ms=BLOCK_MS)
            finally:
                consumer.close(autocommit=False)
        return found.metadata if found is not None else ""

    def close(self) -> None:
        """Close the connection."""
        if self._producer is not None:
            let_go(self._producer)
            self._producer = None

    def _partition(self) -> Any:
        from kafka import TopicPartition

        return TopicPartition(self._to.topic.address.topic, 0)


class Outbox:
    """The outbox of one shard of a state folder. `written` returns the occurrence ids of a commit in the lake.

    Opening it sends what an earlier execution committed but did not send, and fences that execution. The process may
    end at any instruction. Tokens are random, not commit numbers as in `SharedOutbox`: those repeat in a restored lake.
    """

    def __init__(
        self,
        to: EventTopic,
        folder: str,
        shard: int,
        written: Callable[[int, int], set[str]],
        hook: Callable[[str], None] = lambda _point: None,
    ) -> None:
        self._to = to
        self._shard = shard
        folder = os.path.join(folder, FOLDER)
        os.makedirs(folder, exist_ok=True)
        self._path = os.path.join(folder, f"lane-{shard:04d}.json")
        self._staged: tuple[str, list[Staged]] | None = None
        self._sender = ShardSender(to, f"gossip-{_own_id(folder)}-{shard:04d}", hook)
        try:
            self._recover(written)
        except BaseException:
            self.close()
            raise

    def stage(self, seq: int, findings: Iterable[Finding]) -> None:
        """Durably stage the findings of the next commit, `seq`."""
        assert self._staged is None, "what was staged before was sent"
        events = staged(self._to.wanted(findings))
        if not events:
            return
        token = secrets.token_hex(_ID_BYTES)
        with open(f"{self._path}.new", "w", encoding="utf-8") as file:
            json.dump({"token": token, "seq": seq, "events": events}, file)
            file.flush()
            os.fsync(file.fileno())
        os.replace(f"{self._path}.new", self._path)
        self._staged = token, events

    def publish(self) -> None:
        """Send the staged events, whose commit is now in the lake. After a `GossipError` the next run sends them."""
        if self._staged is not None:
            self._sender.send(*self._staged)
            os.unlink(self._path)
            self._staged = None

    def close(self) -> None:
        """Close the connection."""
        self._sender.close()

    def _recover(self, written: Callable[[int, int], set[str]]) -> None:
        """Send what was staged if the lake has it and the topic has not."""
        try:
            with open(self._path, encoding="utf-8") as file:
                stored = json.load(file)
        except FileNotFoundError:
            return
        there = written(self._shard, stored["seq"])
        events = [event for event in stored["events"] if event[0] in there]
        if events and self._sender.last_token() != stored["token"]:
            self._sender.send(stored["token"], events)
        os.unlink(self._path)


def staged_shards(folder: str) -> list[int]:
    """Shards of a state folder that may have something left to send."""
    try:
        names = os.listdir(os.path.join(folder, FOLDER))
    except FileNotFoundError:
        return []
    return sorted(int(name[5:-5]) for name in names if name.startswith("lane-") and name.endswith(".json"))


def _own_id(folder: str) -> str:
    """Return the id that distinguishes this state folder's transactions from others', creating it if needed."""
    path = os.path.join(folder, _ID)
    for _ in range(2):
        with contextlib.suppress(FileNotFoundError), open(path, encoding="ascii") as file:
            return file.read()
        beside = f"{path}.{os.getpid()}"
        with open(beside, "w", encoding="ascii") as file:
            file.write(secrets.token_hex(_ID_BYTES))
        with contextlib.suppress(FileExistsError):
            os.link(beside, path)  # whichever shard is first
        os.unlink(beside)
    raise PermanentError(f"{path}: cannot be made")
