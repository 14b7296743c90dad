"""The base of Gossip's HTTP servers: a listening socket, and a handler that answers only GET and HEAD."""

from __future__ import annotations

import socket
from contextlib import ExitStack
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import TYPE_CHECKING, Any

from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from collections.abc import Mapping

REQUEST_SECONDS = 10.0
"""Time that a client has to send its request."""


def parse_place(place: str, option: str) -> tuple[str, int]:
    """Split `HOST:PORT`, `[IPV6]:PORT` or `:PORT` (loopback) into host and port. Raises MisuseError.

    >>> parse_place(":9464", "--metrics"), parse_place("[::1]:0", "--metrics")
    (('127.0.0.1', 9464), ('::1', 0))
    """
    host, colon, port = place.rpartition(":")
    if not colon or not port.isdecimal() or int(port) > 0xFFFF:
        raise MisuseError(f"{option} {place}: give HOST:PORT, as 127.0.0.1:9464; 0 takes any free port")
    if host.startswith("[") and host.endswith("]"):
        host = host[1:-1]
    elif ":" in host:
        raise MisuseError(f"{option} {place}: put an IPv6 address in brackets, as [::1]:9464")
    return host or "127.0.0.1", int(port)


def listen(place: str, option: str) -> socket.socket:
    """A socket that listens at `place`, the value of `option`. Raises MisuseError if that is not possible."""
    host, port = parse_place(place, option)
    try:
        found = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE)[0]
        with ExitStack() as on_failure:
            listener = on_failure.enter_context(socket.socket(found[0], socket.SOCK_STREAM))
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            listener.bind(found[4])
            listener.listen(socket.SOMAXCONN)
            on_failure.pop_all()
    except UnicodeError as err:
        raise MisuseError(f"{option} {place}: cannot listen there: not a host name") from err
    except OSError as err:
        raise MisuseError(f"{option} {place}: cannot listen there: {(err.strerror or str(err)).lower()}") from err
    return listener


def url_of(listener: socket.socket) -> str:
    """The URL of a listening socket."""
    host, port = listener.getsockname()[:2]
    return f"http://[{host}]:{port}" if ":" in host else f"http://{host}:{port}"


class Server(ThreadingHTTPServer):
    """Serves on a socket that is already listening, with one thread for each client."""

    daemon_threads = True

    def __init__(self, listener: socket.socket, handler: type[Handler]) -> None:
        super().__init__(listener.getsockname()[:2], handler, bind_and_activate=False)
        self.socket.close()
        self.socket = listener

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Ignore the error: it comes from a client that disconnected."""


class Handler(BaseHTTPRequestHandler):
    """Answers GET with the result of `respond`, and HEAD with the same but no body."""

    timeout = REQUEST_SECONDS
    server_version, sys_version = "gossip", ""

    def respond(self) -> tuple[int, bytes, Mapping[str, str]]:
        """Status, body and additional headers of the response to `self.path`."""
        raise AssertionError("every server has its own")

    def do_GET(self) -> None:
        """Send the response."""
        self._answer(*self.respond())

    do_HEAD = do_GET  # noqa: N815 - the library's name

    def do_POST(self) -> None:
        """Refuse the request: these servers are read-only."""
        self.close_connection = True
        self._answer(405, b"only GET and HEAD\n", {"Allow": "GET, HEAD"})

    do_PUT = do_DELETE = do_PATCH = do_OPTIONS = do_POST  # noqa: N815 - the library's names

    def _answer(self, status: int, body: bytes, headers: Mapping[str, str]) -> None:
        given = {"Content-Type": "text/plain; charset=utf-8", "X-Content-Type-Options": "nosniff", **headers}
        self.send_response(status)
        for name, value in given.items():
            self.send_header(name, value)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:  # noqa: A002 - the library's name
        """Log nothing; that is left to clients."""
