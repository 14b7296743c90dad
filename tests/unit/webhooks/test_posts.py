"""The server for POST requests, over loopback."""

from __future__ import annotations

import socket
import threading
from contextlib import ExitStack, contextmanager
from types import SimpleNamespace

import pytest

from gossip.flows.process import posts
from gossip.flows.process.http import listen

POST = b"POST /any?path HTTP/1.1\r\n"
CHUNKED, GOOD = POST + b"Transfer-Encoding: Chunked\r\n\r\n", POST + b"Content-Length: 2\r\n\r\nab"


@pytest.fixture
def listener(monkeypatch: pytest.MonkeyPatch):
    """A listening socket."""
    monkeypatch.setattr(posts, "_STEP_SECONDS", 0.01)
    with listen(":0", "listen") as found:
        yield found


@contextmanager
def serving(listener: socket.socket):
    """Run a server that accepts up to 10 bytes, and yield the bodies that it gets."""
    bodies, stop = [], threading.Event()
    application = SimpleNamespace(
        screen=lambda _: None,
        refused=lambda _: None,
        answer=lambda _, body: bodies.append(body) or posts.Answer(202, ""),
    )
    thread = threading.Thread(target=posts.PostServer(application, 10).serve, args=(listener, stop.is_set))
    thread.start()
    try:
        yield bodies
    finally:
        stop.set()
        thread.join()


def send(listener: socket.socket, data: bytes) -> socket.socket:
    """A client that has sent some data."""
    client = socket.create_connection(listener.getsockname(), 60)
    client.sendall(data)
    return client


def status(client: socket.socket) -> int:
    """The status of the response; the client is closed."""
    with client, client.makefile("rb") as response:
        return int(response.read().split()[1])


CASES = {
    "plain": (GOOD, 202),
    "chunked": (CHUNKED + b"1;x=y\r\na\r\n1\r\nb\r\n0\r\nTrailer: x\r\n\r\n", 202),
    "get": (b"GET / HTTP/1.1\r\n\r\n", 405),
    "not http": (b"\x16\x03\r\n\r\n", 400),
    "no length": (POST + b"\r\n", 411),
    "negative length": (POST + b"Content-Length: -1\r\n\r\n", 400),
    "two lengths": (POST + b"Content-Length: 1\r\nContent-Length: 2\r\n\r\nab", 400),
    "length and chunks": (POST + b"Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n", 400),
    "long chunk": (CHUNKED + b"1\r\nabc\r\n", 400),
    "announced too large": (POST + b"Expect: 100-continue\r\nContent-Length: 11\r\n\r\n", 413),
    "sent too large": (POST + b"Content-Length: 200000\r\n\r\n" + bytes(200_000), 413),
    "chunks too large": (CHUNKED + b"1\r\na\r\nA\r\n", 413),
    "large headers": (POST + b"a: b\r\n" * 6000, 431),
}


@pytest.mark.parametrize("name", CASES)
def test_requests(listener: socket.socket, name: str) -> None:
    """Only a whole body within the limit reaches the application."""
    data, expected = CASES[name]
    with serving(listener) as bodies:
        assert (status(send(listener, data)), bodies) == (expected, [b"ab"] * (expected == 202))


def test_a_client_is_told_to_continue(listener: socket.socket) -> None:
    """It waits for that before it sends the body."""
    with serving(listener), send(listener, POST + b"Expect: 100-continue\r\nContent-Length: 1\r\n\r\n") as client:
        assert client.recv(100) == b"HTTP/1.1 100 Continue\r\n\r\n"
        client.sendall(b"a")
        assert status(client) == 202


def test_a_slow_client_is_dropped(listener: socket.socket, monkeypatch: pytest.MonkeyPatch) -> None:
    """It is told why."""
    monkeypatch.setattr(posts, "REQUEST_SECONDS", 0.05)
    with serving(listener):
        assert status(send(listener, GOOD[:-1])) == 408


def test_idle_clients_make_room(listener: socket.socket, monkeypatch: pytest.MonkeyPatch) -> None:
    """They do not get their full time while others wait."""
    for name, value in {"REQUEST_SECONDS": 600, "CONNECTIONS_MAX": 2, "CROWDED_SECONDS": 0.5}.items():
        monkeypatch.setattr(posts, name, value)
    with serving(listener), ExitStack() as stack:
        clients = [stack.enter_context(send(listener, data)) for data in (b"", POST, GOOD)]
        assert (status(clients[0]), status(clients[2])) == (408, 202)


def test_memory_is_limited_and_given_back(listener: socket.socket, monkeypatch: pytest.MonkeyPatch) -> None:
    """A refused body does not count against later ones."""
    monkeypatch.setattr(posts, "HELD_BYTES_MAX", 2)
    monkeypatch.setattr(posts, "SMALL_BYTES", 1)
    with serving(listener):
        assert [status(send(listener, data)) for data in (CHUNKED + b"3\r\nabc", GOOD, GOOD)] == [503, 202, 202]


def test_requests_wait_for_the_next_server(listener: socket.socket) -> None:
    """One whose client has given up is processed too."""
    with serving(listener):
        pass
    send(listener, GOOD).close()
    clients = [send(listener, GOOD) for _ in range(40)]
    with serving(listener) as bodies:
        assert list(map(status, clients)) == [202] * 40
    assert bodies == [b"ab"] * 41
