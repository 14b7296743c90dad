"""Creates Kafka clients, and converts the library's errors to one-line GossipErrors without credentials."""

from __future__ import annotations

import logging
import threading
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from gossip.schemas.errors import FencedError, GossipError, MisuseError, PermanentError, RetryableError
from gossip.schemas.packages import install_advice, missing

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from gossip.connectors.kafka.address import Address
    from gossip.connectors.kafka.security import Security

BOOTSTRAP_MS = 6_000
"""Timeout for a cluster's first response."""
RECONNECT_MS = 1_000
"""Longest pause between attempts to connect to a broker; the same as in the Java client."""
BLOCK_MS = 30_000
DELIVERY_MS = 60_000
"""Longest time that a broker may be unreachable before a transaction is abandoned; the run then retries it."""
TRANSACTION_MS = 60_000
FETCH_BYTES = 2 << 20
"""Most bytes in one fetch from a partition, unless a single message is larger. Memory use grows with it."""
FETCH_WAIT_MS = 100
POLL_MESSAGES_MAX = 4_000
REQUEST_BYTES_MAX = 64 << 20
SEND_BATCH_BYTES = 256 << 10

_NO_TLS = "it does not speak TLS there"
_CONNECTED: set[tuple[str, ...]] = set()
"""Broker lists of the clusters that this process has connected to successfully."""


class NoTopicError(MisuseError):
    """The cluster has no topic of this name."""

    def __init__(self, address: Address) -> None:
        super().__init__(f"{address}: there is no such topic; create it first, as docs/use/stream.md shows")
        self.address = address


@dataclass(frozen=True, slots=True)
class Topic:
    """Metadata of a topic, as its cluster reports it."""

    address: Address
    cluster: str
    """Id of the cluster, which does not depend on the brokers in the address."""
    partitions: int
    message_bytes_max: int
    """Largest batch that the topic accepts; REQUEST_BYTES_MAX if the cluster does not report it."""
    id: str = ""
    """Topic id, which changes when the topic is recreated; empty before Kafka 2.8."""
    compacted: bool = False
    """Whether the topic is known to be compacted, and so rejects messages without a key."""


@dataclass(frozen=True, slots=True)
class Client:
    """Opens clients of one cluster. Each has its own thread, so close it before the process forks."""

    address: Address
    security: Security

    def consumer(self, group: str | None, **settings: Any) -> Any:
        """Open a consumer that reads only committed messages and never commits by itself. Raises GossipError."""
        with kafka_errors(self.address, self.security), _library(self) as kafka:
            from gossip.connectors.kafka.quirks import read_any_header_name

            read_any_header_name()
            return kafka.KafkaConsumer(
                **self._common() | settings,
                group_id=group,
                enable_auto_commit=False,
                isolation_level="read_committed",
                auto_offset_reset="none",
                allow_auto_create_topics=False,
                max_poll_records=POLL_MESSAGES_MAX,
                max_partition_fetch_bytes=FETCH_BYTES,
                fetch_max_wait_ms=FETCH_WAIT_MS,
            )

    def producer(self, transactional_id: str) -> Any:
        """Open a transactional producer, which ends any open transaction with the same id. Raises GossipError."""
        with kafka_errors(self.address, self.security), _library(self) as kafka:
            from gossip.connectors.kafka.quirks import AsItIs, outlast_coordinators, retry_unexplained_commits

            retry_unexplained_commits()
            producer = kafka.KafkaProducer(
                **self._common(),
                transactional_id=transactional_id,
                transaction_timeout_ms=TRANSACTION_MS,
                delivery_timeout_ms=DELIVERY_MS,
                max_block_ms=BLOCK_MS,
                max_request_size=REQUEST_BYTES_MAX,
                allow_auto_create_topics=False,
                linger_ms=2,
                batch_size=SEND_BATCH_BYTES,
                compression_type=self.security.compression,
                value_serializer=AsItIs(),
            )
            try:
                outlast_coordinators(producer)
                producer.init_transactions()
            except BaseException:
                let_go(producer)
                raise
            return producer

    def topic(self, address: Address) -> Topic:
        """Return the metadata of a topic. Raises NoTopicError or another GossipError."""
        with closing(self.admin()) as admin, kafka_errors(address, self.security):
            return described(admin, address, str(admin.describe_cluster()["cluster_id"]))

    def admin(self) -> Any:
        """Open an admin client. Raises GossipError."""
        first = self.address.brokers not in _CONNECTED
        with kafka_errors(self.address, self.security), _library(self, first=first) as kafka:
            compression = self.security.compression
            if compression and not getattr(kafka.codec, f"has_{compression}")():
                advice = install_advice(["kafka"])
                raise MisuseError(f"compression={compression}: its package is not installed. {advice}")
            admin = kafka.KafkaAdminClient(**self._common())
        _CONNECTED.add(self.address.brokers)
        return admin

    def _common(self) -> dict[str, Any]:
        return {
            "bootstrap_servers": list(self.address.brokers),
            "client_id": "gossip",
            "bootstrap_timeout_ms": BOOTSTRAP_MS,
            "reconnect_backoff_max_ms": RECONNECT_MS,
            **self.security.client,
        }


def within(call: Callable[[], None], address: Address) -> None:
    """Run a call that ends a transaction, with a timeout. Raises the call's error, or RetryableError on timeout.

    The client library would wait forever. The broker aborts the transaction itself after the same timeout.
    """
    failed: list[BaseException] = []

    def run() -> None:
        try:
            call()
        except BaseException as err:  # raised below
            failed.append(err)

    thread = threading.Thread(target=run, name="transaction", daemon=True)
    thread.start()
    thread.join(TRANSACTION_MS / 1000)
    if thread.is_alive():
        raise RetryableError(f"{address}: no end of a transaction within {TRANSACTION_MS // 1000} s")
    if failed:
        raise failed[0]


def let_go(producer: Any) -> None:
    """Close a producer without waiting. The next producer with its id aborts any uncommitted transaction."""
    from kafka.errors import KafkaError

    with suppress(KafkaError):  # raised if messages were still pending
        producer.close(timeout=0)


def described(admin: Any, address: Address, cluster: str) -> Topic:
    """Return the current metadata of a topic. Raises errors of the client library."""
    found = _metadata(admin, address)
    settings = _settings(admin, address.topic)
    largest = min(int(settings.get("max.message.bytes") or REQUEST_BYTES_MAX), REQUEST_BYTES_MAX)
    compacted = "compact" in (settings.get("cleanup.policy") or "")
    return Topic(address, cluster, len(found["partitions"]), largest, _id_of(found), compacted)


def has_gone(admin: Any, address: Address, topic_id: str) -> bool:
    """Whether the topic with this id was deleted, even if recreated. One request; raises the library's errors."""
    try:
        return _id_of(_metadata(admin, address)) != topic_id
    except NoTopicError:
        return True


def _id_of(found: dict[str, Any]) -> str:
    text = str(found.get("topic_id") or "").replace("-", "")
    return text if text.strip("0") else ""


def _metadata(admin: Any, address: Address) -> dict[str, Any]:
    from kafka.errors import UnknownTopicOrPartitionError, for_code

    found: dict[str, Any] = admin.describe_topics([address.topic])[0]
    if found["error_code"] == UnknownTopicOrPartitionError.errno:
        raise NoTopicError(address)
    if found["error_code"]:
        raise for_code(found["error_code"])
    return found


def _settings(admin: Any, topic: str) -> dict[str, str | None]:
    """Return a topic's settings; empty if the user lacks `DescribeConfigs` or the broker does not support it."""
    from kafka.admin import ConfigResource, ConfigResourceType
    from kafka.errors import KafkaError, RetriableError

    try:
        said = admin.describe_configs([ConfigResource(ConfigResourceType.TOPIC, topic)], config_filter="all")
        return {name: setting["value"] for name, setting in said["topic"][topic].items()}
    except RetriableError:
        raise
    except (KafkaError, KeyError, ValueError, TypeError):
        return {}


class _FailureLog(logging.Handler):
    """Collects login and TLS failures from the library's log. The library only logs them, and keeps retrying."""

    def __init__(self) -> None:
        super().__init__(logging.WARNING)
        self.refused = ""
        self.dropped = False
        self.handshake = ""

    def emit(self, record: logging.LogRecord) -> None:
        """Note the kinds of failure that a user can fix."""
        text = record.getMessage()
        if "SaslAuthenticationFailed" in text or "UnsupportedSaslMechanism" in text:
            self.refused = "wrong username, password or mechanism"
        self.dropped = self.dropped or "socket disconnected" in text
        if "CERTIFICATE_VERIFY" in text:
            self.handshake = "certificate verify failed"
        elif "_ALERT_" in text and ("CERTIFICATE" in text or "UNKNOWN_CA" in text):
            self.handshake = "it wants a certificate that it trusts (--kafka-option cert-file)"
        elif "Handshake failed" in text and "KafkaTimeoutError" not in text:
            self.handshake = self.handshake or _NO_TLS


@contextmanager
def _library(client: Client, *, first: bool = False) -> Iterator[Any]:
    """Import the optional client library. Its log repeats every error, so it is captured and not shown.

    `first` marks the first contact with a cluster, when a dropped connection points to a wrong login or TLS setting.
    """
    try:
        import kafka
    except ImportError as err:
        raise missing("Kafka", ["kafka"]) from err
    from gossip.connectors.kafka.quirks import accept_unknown_operations, limit_handshakes

    accept_unknown_operations()
    limit_handshakes(BOOTSTRAP_MS / 1000)
    logger, logged = logging.getLogger("kafka"), _FailureLog()
    logger.propagate = False
    logger.handlers[:] = [logged]
    try:
        yield kafka
    except kafka.errors.KafkaTimeoutError as err:
        brokers, user = ", ".join(client.address.brokers), client.security.username
        if logged.refused:
            raise _refused(brokers, user, logged.refused) from err
        if first and logged.dropped and user:
            raise _refused(brokers, user, "wrong username, password or mechanism, or it speaks no SASL there") from err
        if logged.handshake and (first or logged.handshake != _NO_TLS):
            raise MisuseError(f"{brokers}: no TLS connection: {logged.handshake}") from err
        raise


def _refused(brokers: str, user: str | None, why: str) -> MisuseError:
    return MisuseError(f"{brokers}: the broker refuses user {user or '(none)'}: {why}")


@contextmanager
def kafka_errors(address: Address, security: Security | None = None) -> Iterator[None]:
    """Convert errors of the client library to GossipErrors that name the topic."""
    try:
        yield
    except GossipError:
        raise
    except Exception as err:
        found = _converted(err, address, security.username if security else None)
        if found is None:
            raise
        raise found from err


def fenced(address: Address) -> FencedError:
    """Return the error for an execution whose partition another one has taken over."""
    return FencedError(
        f"{address}: another execution took this partition over, and does not share the topic with this one (see "
        "docs/use/stream.md): stop one, or give it another --group; nothing is lost"
    )


def _names_fence(err: Exception) -> bool:
    """Whether the error is from a producer that was fenced earlier. Only its text shows the original error
    (kafka-python, producer/transaction_manager.py).
    """
    return "in an error state" in str(err) and ("ProducerFenced" in str(err) or "InvalidProducerEpoch" in str(err))


def _converted(err: Exception, address: Address, user: str | None) -> GossipError | None:
    try:
        from kafka import errors
    except ImportError:
        return None
    brokers = ", ".join(address.brokers)
    if isinstance(err, errors.SaslAuthenticationFailedError | errors.UnsupportedSaslMechanismError):
        return _refused(brokers, user, "wrong username, password or mechanism")
    if isinstance(err, errors.ProducerFencedError | errors.InvalidProducerEpochError) or _names_fence(err):
        return fenced(address)
    if isinstance(err, errors.AuthorizationError):
        return PermanentError(f"{address}: user {user or '(none)'} may not do this: {type(err).__name__}")
    if isinstance(err, errors.UnknownTopicOrPartitionError):
        return NoTopicError(address)
    if isinstance(err, errors.UnsupportedCodecError):
        return PermanentError(f"{address}: {' '.join(map(str, err.args))}. {install_advice(['kafka'])}")
    if isinstance(err, errors.KafkaTimeoutError | errors.KafkaConnectionError | errors.NodeNotReadyError):
        return RetryableError(f"{brokers}: no answer from the broker; is it running, and is this its address?")
    if isinstance(err, errors.KafkaError):
        # A broker's restart can leave a client unusable, but a new client works. So only errors about the message or
        # the broker's version are permanent.
        kind = PermanentError if isinstance(err, _permanent(errors)) else RetryableError
        return kind(f"{address}: {' '.join(str(err).split()) or type(err).__name__}")
    if isinstance(err, OSError):
        return RetryableError(f"{brokers}: {err.strerror or err}")
    return None


def _permanent(errors: Any) -> tuple[type[Exception], ...]:
    return (
        errors.MessageSizeTooLargeError,
        errors.RecordListTooLargeError,
        errors.UnsupportedVersionError,
        errors.InvalidRecordError,
        errors.InvalidTimestampError,
        errors.InvalidTopicError,
    )
