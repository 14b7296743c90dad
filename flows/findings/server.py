"""The page of a lake over HTTP: made anew when the lake has changed, for those who may see it, and for nothing but
reading.

On an address that only this machine reaches nobody has to log in. A page of some other site could still lead a browser
here under its own name, so requests must name this machine. Elsewhere a token is needed, which such a page lacks.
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
from gossip.schemas.errors import GossipError, MisuseError

if TYPE_CHECKING:
    import socket

LOOK_SECONDS = 1.0
"""How old an answer about the lake may be."""
REST = 4
"""A page is used for so many times the CPU seconds that it took to make: a busy lake costs a fifth of a processor."""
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
    """The page as the lake is, or was a moment ago. Any thread may ask.

    `look` says which state the lake is in, `make` builds the page of a state; both may raise errors of ours.
    """

    def __init__(
        self,
        look: Callable[[], str],
        make: Callable[[str], bytes],
        clock: Callable[[], float] = time.monotonic,
        spent: Callable[[], float] = time.process_time,
    ) -> None:
        self._look = look
        self._make = make
        self._clock = clock
        self._spent = spent
        self._lock = threading.Lock()
        self._state = ""
        self._due = clock()
        self._page: tuple[str, bytes] = ("", b"")

    def state(self) -> str:
        """The state of which `page` would be."""
        with self._lock:
            return self._seen()

    def page(self) -> bytes:
        """The page; one thread makes it, the others wait."""
        with self._lock:
            state = self._seen()
            if self._page[0] != state:
                began = self._spent()
                self._page = (state, self._make(state))
                self._due = self._clock() + max(LOOK_SECONDS, REST * (self._spent() - began))
            return self._page[1]

    def _seen(self) -> str:
        if self._clock() >= self._due:
            self._state = self._look()
            self._due = self._clock() + LOOK_SECONDS
        return self._state


class PageServer(Server):
    """Serves a page until it is closed. Without a token only to this machine: raises MisuseError elsewhere."""

    def __init__(self, listener: socket.socket, page: LivePage, token: str | None) -> None:
        host = listener.getsockname()[0]
        if token is None and not ipaddress.ip_address(host.partition("%")[0]).is_loopback:
            raise MisuseError(f"{host} can be reached from elsewhere: give --token-file FILE, or listen at 127.0.0.1")
        if token is not None and len(token) < TOKEN_CHARS_MIN:
            raise MisuseError(f"the token has {len(token)} characters; give at least {TOKEN_CHARS_MIN}")
        super().__init__(listener, _Handler)
        self.page = page
        self.token = token


class _Handler(Handler):
    server: PageServer

    def respond(self) -> tuple[int, bytes, Mapping[str, str]]:
        """The page at `/`, and at `/state` what the page compares itself with."""
        if self.server.token is None and not _is_here(self.headers.get("Host", "")):
            return 421, b"ask for this machine by the name localhost, or by its address\n", HEADERS
        if self.server.token is not None and not self._may_see(self.server.token):
            return 401, b"the token is the password\n", {**HEADERS, "WWW-Authenticate": 'Basic realm="gossip"'}
        try:
            if self.path == "/":
                return 200, self.server.page.page(), {**HEADERS, "Content-Type": "text/html; charset=utf-8"}
            if self.path == "/state":
                return 200, self.server.page.state().encode(), HEADERS
        except GossipError as err:
            return 503, f"{visible(str(err))}\n".encode(), HEADERS
        return 404, b"there are / and /state\n", HEADERS

    def _may_see(self, token: str) -> bool:
        """Whether the password of the login, whatever its name, is the token."""
        kind, _, given = self.headers.get("Authorization", "").partition(" ")
        try:
            password = b64decode(given, validate=True).partition(b":")[2]
        except (Base64Error, ValueError):
            return False
        return kind.lower() == "basic" and hmac.compare_digest(password, token.encode())


def _is_here(host: str) -> bool:
    """Whether a Host header names this machine in a way that no name server decides.

    >>> _is_here("localhost:80"), _is_here("127.0.0.1"), _is_here("[::1]:80"), _is_here("example.com"), _is_here("")
    (True, True, True, False, False)
    """
    name = host.rpartition(":")[0] if host.rpartition(":")[2].isdecimal() else host
    if name.lower() == "localhost":
        return True
    try:
        return ipaddress.ip_address(name.strip("[]")).is_loopback
    except ValueError:
        return False
