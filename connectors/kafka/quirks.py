"""Workarounds for defects of kafka-python 3.0. Imported only if that library is installed."""

from __future__ import annotations

import ssl
import time
from typing import Any

from kafka.admin import ACLOperation
from kafka.errors import KafkaConnectionError, UnknownError
from kafka.net.transport import KafkaSSLTransport
from kafka.producer.transaction_manager import EndTxnHandler
from kafka.record.default_records import DefaultRecordBatch
from kafka.serializer import Serializer

from gossip.schemas.stream import Outgoing

COMMIT_RETRIES_MAX = 5
"""How often a commit is repeated after an unknown error. The library waits 100 ms before each retry."""


class AsItIs(Serializer):
    """Lets a producer send null headers, and messages with neither key nor value. Pass the message as the value.

    The format allows both (kafka.apache.org/documentation/#recordheader). `KafkaProducer.send` rejects them, but it
    checks before it calls its serializers.
    """

    def serialize(self, topic: str, headers: list[Any], data: Outgoing | bytes | None) -> bytes | None:
        """Return the message's value, and append its headers to `headers`."""
        if not isinstance(data, Outgoing):
            return data
        headers += data.headers
        return data.value


class Unmeasured(list[Any]):
    """A header list that tests as false, so that the producer skips its size statistics, which fail on a null."""

    __slots__ = ()

    def __bool__(self) -> bool:
        return False


def outlast_coordinators(producer: Any) -> None:
    """Let a transaction continue after its coordinator has restarted or moved to another broker.

    `Sender._maybe_send_pending_request` retries if `await_ready` returns False. But that method always raises instead,
    so the request is dropped and its caller waits forever.
    """
    client = producer._sender._client  # noqa: SLF001 - the library has no setting for it
    raising = client.await_ready

    def await_ready(node_id: Any, timeout_ms: float) -> bool:
        try:
            return bool(raising(node_id, timeout_ms=timeout_ms))
        except KafkaConnectionError:
            return False

    client.await_ready = await_ready


_handle_end_once = EndTxnHandler.handle_response


def _handle_end(handler: Any, response: Any) -> None:
    retries = getattr(handler, "unknown_errors", 0)
    if response.error_code == UnknownError.errno and retries < COMMIT_RETRIES_MAX:
        handler.unknown_errors = retries + 1
        handler.reenqueue()
    else:
        _handle_end_once(handler, response)


def retry_unexplained_commits() -> None:
    """Repeat a commit that the broker answers with UNKNOWN_SERVER_ERROR. The request is idempotent.

    A broker gives that answer while it is fencing the producer, and PRODUCER_FENCED to the retry. Without the retry,
    the fenced execution would start again and fence its successor.
    """
    EndTxnHandler.handle_response = _handle_end


def limit_handshakes(seconds: float) -> None:
    """Add a timeout for a broker that accepts a connection and never answers the TLS handshake.

    No timeout of the library covers `KafkaSSLTransport.handshake` (net/manager.py, `_build_transport`).
    """

    async def handshake(transport: Any) -> None:
        net, sock = transport._net, transport._sock  # noqa: SLF001 - as above
        deadline = time.monotonic() + seconds
        while True:
            try:
                sock.do_handshake()
                return
            except ssl.SSLWantReadError:
                await net.wait_read(sock, deadline)
            except ssl.SSLWantWriteError:
                await net.wait_write(sock, deadline)

    KafkaSSLTransport.handshake = handshake


def accept_unknown_operations() -> None:
    """Let a description list permitted operations that the library does not know. It would raise ValueError."""
    ACLOperation._missing_ = classmethod(lambda kind, _number: kind.UNKNOWN)


class _Lenient(bytearray):
    """Bytes whose slices decode leniently, as in the Java client."""

    __slots__ = ()

    def __getitem__(self, where: Any) -> Any:
        found = super().__getitem__(where)
        return _Lenient(found) if isinstance(where, slice) else found

    def decode(self, encoding: str = "utf-8", errors: str = "replace") -> str:
        """Decode, replacing invalid UTF-8 with U+FFFD."""
        return super().decode(encoding, errors)


_read_strictly = DefaultRecordBatch._read_msg  # noqa: SLF001 - as above


def _read_leniently(batch: Any) -> Any:
    try:
        return _read_strictly(batch)
    except UnicodeDecodeError:
        batch._buffer = _Lenient(batch._buffer)  # noqa: SLF001 - as above
        return _read_strictly(batch)


def read_any_header_name() -> None:
    """Accept header names that are not UTF-8, as brokers do. The library would call the batch corrupt and stall."""
    DefaultRecordBatch._read_msg = _read_leniently  # noqa: SLF001 - as above
