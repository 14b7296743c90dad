"""When a served page is made anew, and who may see it."""

from __future__ import annotations

import os
import socket
import sys
from base64 import b64encode
from contextlib import contextmanager
from typing import TYPE_CHECKING

import pytest

from gossip.flows.findings.server import POLL_SECONDS, REUSE_FACTOR, LivePage, PageServer
from gossip.flows.process import sockets
from gossip.flows.process.http import listen
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

NOBODY = 65534
TOKEN = "a token of the tests"


def test_a_page_rests_after_it_was_made() -> None:
    """The lake is looked at once in a while, and a page that took long is used for longer."""
    now = 0.0
    spent = 0.0
    lake = "a"
    looks: list[str] = []

    def look() -> str:
        looks.append(lake)
        return lake

    def make(state: str) -> bytes:
        nonlocal spent
        spent += 3
        return state.encode()

    page = LivePage(look, make, lambda: now, lambda: spent)
    assert [page.state(), page.page(), page.page()] == ["a", b"a", b"a"]
    lake = "b"
    now = 3 * REUSE_FACTOR - 0.1
    assert [page.state(), page.page(), looks] == ["a", b"a", ["a"]]
    now += 0.2
    assert [page.state(), page.page(), spent] == ["b", b"b", 6]
    now += 3 * REUSE_FACTOR + POLL_SECONDS
    assert [page.page(), looks, spent] == [b"b", ["a", "b", "b"], 6]


@contextmanager
def served(place: str, token: str | None = None) -> Iterator[PageServer]:
    """A server that answers one request when `status` asks."""
    try:
        listener = listen(place, "--listen")
    except MisuseError:
        pytest.skip("the machine has no such address")
    with listener:
        yield PageServer(listener, LivePage(lambda: "a", str.encode), token)


def status(server: PageServer, host: str, user: int | None = None, token: str = "") -> int:
    """Return the status of a request through a socket of `user`, by default our own."""
    own = os.geteuid()
    os.seteuid(own if user is None else user)
    try:
        client = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET)
    finally:
        os.seteuid(own)
    with client:
        client.connect((host, server.socket.getsockname()[1]))
        login = b64encode(f":{token}".encode()).decode()
        client.sendall(f"GET / HTTP/1.0\r\nHost: localhost\r\nAuthorization: Basic {login}\r\n\r\n".encode())
        client.shutdown(socket.SHUT_WR)
        server.handle_request()
        with client.makefile("rb") as answer:
            return int(answer.read().split()[1])


@pytest.mark.skipif(sys.platform != "linux" or os.geteuid() != 0, reason="only root can make a socket of another user")
@pytest.mark.parametrize(("place", "host"), [(":0", "127.0.0.1"), (":0", "::ffff:127.0.0.1"), ("[::1]:0", "::1")])
def test_other_users_need_the_token(place: str, host: str) -> None:
    """The owner needs none, over IPv4, IPv6, and IPv4 through a socket of IPv6."""
    with served(place) as server:
        assert [status(server, host), status(server, host, NOBODY)] == [200, 403]
        server.owner = NOBODY
        assert [status(server, host, user) for user in (NOBODY, 0, NOBODY - 1)] == [200, 200, 403]
    with served(place, TOKEN) as server:
        assert [status(server, host, NOBODY, TOKEN), status(server, host)] == [200, 401]


def test_a_system_that_does_not_say_who_connects(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """The page is served, and the command can warn."""
    for table in ("TABLE", "TABLE_IPV6"):
        monkeypatch.setattr(sockets, table, str(tmp_path / "missing"))
    with served(":0") as server:
        assert (server.owner, status(server, "127.0.0.1")) == (None, 200)
