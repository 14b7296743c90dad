"""Commits to which a real broker first gives no usable answer."""

from __future__ import annotations

from contextlib import closing
from copy import copy

import pytest
from kafka.errors import UnknownError
from kafka.producer.transaction_manager import TxnRequestHandler
from kafka.protocol.producer import EndTxnResponse

from gossip.connectors.kafka.address import parse_address
from gossip.connectors.kafka.client import Client, kafka_errors, let_go, within
from gossip.connectors.kafka.security import Security
from gossip.schemas.errors import FencedError, RetryableError


@pytest.fixture
def client(apache):
    """A client for a new topic."""
    return Client(parse_address(apache.url(apache.topic("found"))), Security())


@pytest.fixture
def producer(client):
    """A producer with one message in an open transaction."""
    producer = client.producer(client.address.topic)
    producer.begin_transaction()
    producer.send(client.address.topic, b"one").get(30)
    yield producer
    let_go(producer)


def commit(client, producer, monkeypatch, unknown):
    """Commit, with UNKNOWN_SERVER_ERROR in place of the first `unknown` answers."""
    on_complete, left = TxnRequestHandler.on_complete, iter(range(unknown))

    def replaced(handler, correlation_id, response):
        if isinstance(response, EndTxnResponse) and next(left, None) is not None:
            response = copy(response)
            response.error_code = UnknownError.errno
        on_complete(handler, correlation_id, response)

    monkeypatch.setattr(TxnRequestHandler, "on_complete", replaced)
    with kafka_errors(client.address):
        within(producer.commit_transaction, client.address)


def test_a_producer_that_is_being_fenced_learns_it(apache, client, producer, monkeypatch):
    """If it took the error for a passing one, it would start again and fence the producer that took over."""
    with closing(client.producer(client.address.topic)), pytest.raises(FencedError):
        commit(client, producer, monkeypatch, unknown=1)
    assert apache.read(client.address.topic) == []


def test_a_repeated_commit_sends_nothing_twice(apache, client, producer, monkeypatch):
    """The broker had carried out the first commit, and accepts the retries."""
    commit(client, producer, monkeypatch, unknown=2)
    assert [record.value for record in apache.read(client.address.topic)] == [b"one"]


def test_an_error_that_stays_is_reported(client, producer, monkeypatch):
    """The number of retries is limited."""
    with pytest.raises(RetryableError, match="UnknownError"):
        commit(client, producer, monkeypatch, unknown=1000)
