"""Serves the report page over HTTP, read-only, and rebuilds it when the lake changes.

On a loopback address no login is needed: the system says which user a request comes from, and others are refused.
Another site could still send a browser here under its own name (DNS rebinding), so the Host header must name this
machine. Other addresses require a token, which such a site lacks.
"""

from __future__ import annotations

import hmac
import ipaddress
import threading
import time
from base64 import b64decode
from binascii import Error as Base64Error
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING

from gossip.connectors.report.display import visible
from gossip.flows.process.http import Handler, Server
from gossip.flows.process.sockets import listening_owner, owner
from gossip.schemas.errors import GossipError, MisuseError

if TYPE_CHECKING:
    import socket

POLL_SECONDS = 1.0
"""Shortest time between two polls of the lake's version."""
REUSE_FACTOR = 4
"""A page is reused for this many times the CPU seconds of its build, so a busy lake costs a fifth of a CPU."""
TOKEN_CHARS_MIN = 16
HEADERS: Mapping[str, str] = {
    "Cache-Control": "no-store",
    "Content-Security-Policy": "frame-ancestors 'none'",
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "no-referrer",
    "X-Frame-Options": "DENY",
}


class LivePage:
    """A thread-safe cache of the page. `poll` returns the lake's version and `make` builds the page for a version.

    Both may raise GossipError.
    """

    def __init__(
        self,
        poll: Callable[[], str],
        make: Callable[[str], bytes],
        clock: Callable[[], float] = time.monotonic,
        spent: Callable[[], float] = time.process_time,
    ) -> None:
        self._poll = poll
        self._make = make
        self._clock = clock
        self._spent = spent
        self._lock = threading.Lock()
        self._state = ""
        self._due = clock()
        self._page: tuple[str, bytes] = ("", b"")

    def state(self) -> str:
        """Return the lake version that `page` would show."""
        with self._lock:
            return self._polled_state()

    def page(self) -> bytes:
        """Return the page. If it is out of date, one thread rebuilds it while the others wait."""
        with self._lock:
            state = self._polled_state()
            if self._page[0] != state:
                began = self._spent()
                self._page = (state, self._make(state))
                self._due = self._clock() + max(POLL_SECONDS, REUSE_FACTOR * (self._spent() - began))
            return self._page[1]

    def _polled_state(self) -> str:
        if self._clock() >= self._due:
            self._state = self._poll()
            self._due = self._clock() + POLL_SECONDS
        return self._state


class PageServer(Server):
    """Serves a page until closed. Raises MisuseError for a non-loopback address without a token."""

    def __init__(self, listener: socket.socket, page: LivePage, token: str | None) -> None:
        host = listener.getsockname()[0]
        if token is None and not ipaddress.ip_address(host.partition("%")[0]).is_loopback:
            raise MisuseError(f"{host} can be reached from elsewhere: give --token-file FILE, or listen at 127.0.0.1")
        if token is not None and len(token) < TOKEN_CHARS_MIN:
            raise MisuseError(f"the token has {len(token)} characters; give at least {TOKEN_CHARS_MIN}")
        super().__init__(listener, _Handler)
        self.page = page
        self.token = token
        self.owner = listening_owner(listener)
        """The user who runs the server; None on a system that does not say who owns a socket."""

    def admits(self, connection: socket.socket) -> bool:
        """Whether a loopback connection comes from the owner, or from root, who can read the lake in any case."""
        peer, own = connection.getpeername()[:2], connection.getsockname()[:2]
        return self.owner is None or owner(peer, own) in (self.owner, 0)


class _Handler(Handler):
    server: PageServer

    def respond(self) -> tuple[int, bytes, Mapping[str, str]]:
        """Serve the page at `/`, and at `/state` the lake version, which the page polls to detect changes."""
        if self.server.token is None and not self.server.admits(self.connection):
            return 403, b"this page is for the user who serves it; --token-file lets others in\n", HEADERS
        if self.server.token is None and not _is_local(self.headers.get("Host", "")):
            return 421, b"address this machine as localhost, or by its IP address\n", HEADERS
        if self.server.token is not None and not self._is_authorized(self.server.token):
            return 401, b"the token is the password\n", {**HEADERS, "WWW-Authenticate": 'Basic realm="gossip"'}
        try:
            if self.path == "/":
                return 200, self.server.page.page(), {**HEADERS, "Content-Type": "text/html; charset=utf-8"}
            if self.path == "/state":
                return 200, self.server.page.state().encode(), HEADERS
        except GossipError as err:
            return 503, f"{visible(str(err))}\n".encode(), HEADERS
        return 404, b"there are / and /state\n", HEADERS

    def _is_authorized(self, token: str) -> bool:
        """Return whether the Basic auth password equals the token. The user name is ignored."""
        kind, _, given = self.headers.get("Authorization", "").partition(" ")
        try:
            password = b64decode(given, validate=True).partition(b":")[2]
        except (Base64Error, ValueError):
            return False
        return kind.lower() == "basic" and hmac.compare_digest(password, token.encode())


def _is_local(host: str) -> bool:
    """Return whether a Host header names this machine without relying on DNS.

    >>> tuple(map(_is_local, ("localhost:80", "127.0.0.1", "[::1]:80", "example.com", "")))
    (True, True, True, False, False)
    """
    name = host.rpartition(":")[0] if host.rpartition(":")[2].isdecimal() else host
    if name.lower() == "localhost":
        return True
    try:
        return ipaddress.ip_address(name.strip("[]")).is_loopback
    except ValueError:
        return False
