"""The HTTP client of hosts and registries: logins, redirects, rate limits and downloads."""

import gzip
import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from random import Random
from types import SimpleNamespace

import pytest

from gossip.connectors.objects.failures import ChangedError, ForeignError
from gossip.connectors.rest import client, connections
from gossip.connectors.rest.client import Client, Request
from gossip.connectors.rest.connections import check_referral, server_of
from gossip.schemas.errors import GossipError, PermanentError, RetryableError
from tests.support.scripted import Scripted, as_json, in_turn
from tests.support.stores.service import LOGIN, SILENCE, Reply, ranged

ACCESS = SimpleNamespace(authorization=lambda: "Bearer word", renewed=lambda *_: False)
DATA = Random(1).randbytes(3 << 20)
NOON = "Wed, 21 Oct 2026 12:00:00 GMT"


@pytest.fixture(autouse=True)
def waits(monkeypatch):
    """The seconds that the client has slept for rate limits, on a clock that only these sleeps advance."""
    slept = []
    clock = SimpleNamespace(sleep=slept.append, monotonic=lambda: sum(slept))
    monkeypatch.setattr(client, "time", clock)
    monkeypatch.setattr(connections, "time", clock)
    monkeypatch.setenv("GOSSIP_STORE_PATIENCE", "0")
    yield slept
    connections._connections.cache_clear()


def _get(server):
    return Client(server.address, ACCESS).send(Request("/a", "it")).json("it")


def _download(server):
    return b"".join(Client(server.address, ACCESS).download("/a", "it"))


def _logins(server):
    return [one.headers["Authorization"] for one in server.requests]


@pytest.mark.parametrize(
    ("refusals", "seconds"),
    [
        ([Reply(429, {"Retry-After": "3600"})] * 2, [3600, 3600]),
        ([Reply(429, {"Retry-After": "Wed, 21 Oct 2026 12:10:00 GMT", "Date": NOON})], [600]),
        ([Reply(403, {"X-RateLimit-Remaining": "0", "X-RateLimit-Reset": "1792584900", "Date": NOON})], [900]),
        ([Reply(429, {"Retry-After": "0"})], [1]),
        ([Reply(429)] * 3, [60, 120, 240]),
        ([Reply(502), SILENCE, replace(as_json([1, 2, 3]), cut=2)], []),
    ],
)
def test_waits_as_long_as_the_server_says(refusals, seconds, waits, monkeypatch):
    """Each wait is announced, and the deadline of other retries does not shorten it."""
    lines = []
    monkeypatch.setattr(client, "announce", lambda _server, line: lines.append(line.rpartition("; ")[2]))
    with Scripted(in_turn(*refusals, as_json([1]))) as server:
        assert (_get(server), waits, lines) == ([1], seconds, [f"waiting {one:,} s" for one in seconds])


def test_a_successful_response_may_ask_for_a_pause(waits):
    """It delays the next request, also that of another client."""
    with Scripted(in_turn(as_json([1], Retry_After=5), as_json([2]))) as server:
        assert (_get(server), list(waits), _get(server), waits) == ([1], [], [2], [5])


def test_a_limit_of_a_day_is_waited_for_only_on_request(waits, monkeypatch):
    """Until then, no request is sent."""
    with Scripted(in_turn(Reply(429, {"Retry-After": "86400"}), as_json([1]))) as server:
        for _ in range(2):
            with pytest.raises(RetryableError, match=r"reached until .* set GOSSIP_STORE_PATIENCE=86460"):
                _get(server)
        monkeypatch.setenv("GOSSIP_STORE_PATIENCE", "86460")
        assert (_get(server), waits, len(server.requests)) == ([1], [86400], 2)


@pytest.mark.parametrize(
    ("reply", "message"),
    [
        (LOGIN, "a web page, perhaps a login page"),
        (replace(LOGIN, status=203), "a login page"),
        (Reply(200, body=b"[" * 100_000), "not JSON"),
        (Reply(200, {"Content-Encoding": "gzip"}, gzip.compress(bytes(1 << 20)) * 65), "larger than 64 MiB"),
        (Reply(302, {"Location": "/a"}), "more than 5 redirects"),
        (Reply(302, {"Location": "file:///nowhere"}), "not an HTTP URL"),
        (Reply(429, {"Retry-After": "1"}), "the rate limit is reached"),
    ],
)
def test_a_response_that_cannot_be_used(reply, message):
    """The error names the cause."""
    with Scripted(in_turn(reply)) as server, pytest.raises(GossipError, match=f"^it: .*{message}"):
        _get(server)


def test_only_a_download_is_redirected_to_another_server():
    """That server gets no login. If it refuses the signed URL, the API is asked for a new one."""
    with (
        Scripted(in_turn(Reply(403), Reply(200, body=b"file"))) as store,
        Scripted(in_turn(Reply(302, {"Location": f"{store.address}/b?sig=1"}))) as server,
    ):
        with pytest.raises(PermanentError, match=f"refers to another one, {store.address};"):
            _get(server)
        assert (_download(server), _logins(server), _logins(store)) == (b"file", ["Bearer word"] * 3, [None, None])


@pytest.mark.parametrize("has_ranges", [True, False])
def test_a_download_goes_on_after_a_break(has_ranges):
    """A server without ranges sends all again, and what was read is skipped."""

    def answer(request):
        reply = ranged(Reply(200, body=DATA), request.headers["Range"] if has_ranges else None)
        return reply if request.headers["Range"] else replace(reply, cut=1 << 20)

    with Scripted(answer) as server:
        assert _download(server) == DATA
        assert [one.headers["Range"] for one in server.requests] == [None, "bytes=1048576-"]


def test_a_download_never_joins_two_versions():
    """The file has changed during the break."""
    replies = Reply(200, {"ETag": "1"}, DATA, cut=1 << 20), Reply(200, {"ETag": "2"}, DATA)
    with Scripted(in_turn(*replies)) as server, pytest.raises(ChangedError):
        _download(server)


def test_referrals(monkeypatch):
    """A server may refer only to addresses that are as public as its own. Nothing is resolved or connected here."""
    addresses = {"public.test": ["93.184.216.34"], "private.test": ["10.0.0.1"], "link.test": ["fe80::1"]}
    monkeypatch.setattr(connections, "addresses_of", lambda host, *_: addresses[host])
    hosts, allowed = [*addresses, "localhost"], {}
    for origin in ("public.test", "private.test", "localhost"):
        for url in (f"{scheme}://{host}" for scheme in ("http", "https") for host in hosts):
            with suppress(ForeignError):
                check_referral(server_of(f"https://{origin}"), server_of(url))
                allowed.setdefault(origin, []).append(url)
    assert allowed == {
        "public.test": ["https://public.test"],
        "private.test": ["https://public.test", "https://private.test"],
        "localhost": ["https://public.test", "https://private.test", "https://localhost"],
    }


def test_a_proxy_that_is_not_needed_may_be_of_any_kind(monkeypatch):
    """A server on this machine is reached directly."""
    monkeypatch.setenv("https_proxy", "socks5://127.0.0.1:1")
    with Scripted(in_turn(as_json([1]))) as server:
        assert _get(server) == [1]


def test_a_connection_that_ends_in_the_tls_handshake_is_worth_a_retry():
    """A load balancer does that while it restarts."""

    def hang_up():
        with listener, listener.accept()[0] as connection:
            connection.recv(1 << 16)

    listener = socket.create_server(("127.0.0.1", 0))
    url = f"https://127.0.0.1:{listener.getsockname()[1]}"
    with ThreadPoolExecutor(1) as pool:
        pool.submit(hang_up)
        with pytest.raises(RetryableError):
            Client(url).send(Request("/a", "it"))
