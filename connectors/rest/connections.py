"""This process's connections to each server, and the rate limits that it is waiting for."""

from __future__ import annotations

import os
import re
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import cache
from urllib.parse import urlsplit

import urllib3

from gossip.connectors.live.addresses import addresses_of, is_loopback, is_within, spelled_address
from gossip.connectors.live.client import Proxies, tls_context
from gossip.connectors.objects.access import CONNECT_SECONDS, READ_SECONDS
from gossip.connectors.objects.failures import CutShortError, ForeignError, Problem, traces_of
from gossip.engine.live.model import NoResponse
from gossip.engine.live.routes import Reach, Server
from gossip.schemas.errors import PermanentError

REQUESTS_AT_ONCE = 4
"""Most requests of one process that wait for a server's response. Hosts penalise clients that send many at once."""
_PORTS = {"http": 80, "https": 443}


def server_of(url: str) -> Server:
    """Return the scheme, host and port of a URL that a server has named. Raises ForeignError."""
    with suppress(ValueError):
        parts = urlsplit(url)
        # Parsers disagree on the host if there is a backslash.
        if parts.scheme in _PORTS and parts.hostname and "\\" not in parts.netloc:
            return Server(parts.scheme, parts.hostname, parts.port or _PORTS[parts.scheme])
    raise ForeignError("the server names an address that is not an HTTP URL")


class Connections:
    """The connections to one server. Safe to use from several threads."""

    def __init__(self, server: Server) -> None:
        direct = server.scheme != "https" or is_loopback(server.host)  # then an unusable proxy is no mistake
        self.proxy = None if direct else Proxies(os.environ).of(server)
        self.permits = threading.BoundedSemaphore(REQUESTS_AT_ONCE)
        self.limit: tuple[float, Problem] | None = None
        """The monotonic time at which the last rate limit ends, and its description."""
        tls = tls_context(None) if server.scheme == "https" else None
        manager = urllib3.PoolManager(ssl_context=tls, maxsize=REQUESTS_AT_ONCE)
        if self.proxy is not None:
            url = f"http://{Server('http', self.proxy.host, self.proxy.port).name}"
            manager = urllib3.ProxyManager(
                url, proxy_headers=self.proxy.headers, ssl_context=tls, maxsize=REQUESTS_AT_ONCE
            )
        self._pool = manager.connection_from_host(server.host, server.port, server.scheme)

    def send(self, method: str, url: str, headers: dict[str, str], body: bytes | None) -> urllib3.BaseHTTPResponse:
        """Send one request for the path and query of `url`, and return the response with its body unread."""
        parts = urlsplit(url)
        return self._pool.urlopen(
            method,
            (parts.path or "/") + (parts.query and f"?{parts.query}"),
            body,
            headers,
            retries=False,
            redirect=False,
            timeout=urllib3.Timeout(connect=CONNECT_SECONDS, read=READ_SECONDS),
            preload_content=False,
        )

    def hold(self, seconds: float, problem: Problem) -> None:
        """Note that the server wants no request for `seconds`."""
        until = time.monotonic() + seconds
        if self.limit is None or until > self.limit[0]:
            self.limit = until, problem


@contextmanager
def explained(where: str) -> Iterator[None]:
    """Replace the errors of TLS and of proxies by ones that name the setting to check, or that are retried."""
    try:
        yield
    except (urllib3.exceptions.ProxyError, urllib3.exceptions.SSLError) as err:
        names, tunnel = traces_of(err).names, re.search(r"Tunnel connection failed: (\d+)", str(err))
        if "SSLCertVerificationError" in names:
            message = "the server's certificate is not trusted; name your CA in SSL_CERT_FILE"
            raise PermanentError(f"{where}: {message}") from err
        if names & {"SSLEOFError", "SSLZeroReturnError"}:
            raise CutShortError("the server has closed the connection") from err
        if tunnel is None:
            raise
        if int(tunnel[1]) >= 500:
            raise CutShortError(f"the proxy cannot reach the server (HTTP {tunnel[1]})") from err
        message = f"the proxy refuses the connection (HTTP {tunnel[1]}); check https_proxy and no_proxy"
        raise PermanentError(f"{where}: {message}") from err


def connections_to(server: Server, quota: str = "") -> Connections:
    """Return the connections to a server. A forked child gets new ones, because it must not share sockets."""
    return _connections(os.getpid(), server, quota)


@cache
def _connections(_process: int, server: Server, _quota: str) -> Connections:
    return Connections(server)


def check_referral(origin: Server, other: Server) -> None:
    """Raise ForeignError unless a request may go to a server that `origin` has named.

    A server must not make Gossip leave HTTPS, or reach an address that is more private than its own.
    """
    if origin.scheme == "https" and other.scheme != "https":
        raise ForeignError(f"the server refers to {other.name} without HTTPS")
    if is_loopback(origin.host) and is_loopback(other.host):
        return
    if not _lies_within(other, "public" if _lies_within(origin, "public") else "private"):
        raise ForeignError(f"the server refers to {other.name}, which is a private address")


def _lies_within(server: Server, reach: Reach) -> bool:
    if is_loopback(server.host):
        return False
    if address := spelled_address(server.host):
        return is_within(address, reach)
    try:
        return all(is_within(one, reach) for one in addresses_of(server.host, server.port, "any", CONNECT_SECONDS))
    except NoResponse:
        return True  # either a proxy resolves the name, or the request fails
