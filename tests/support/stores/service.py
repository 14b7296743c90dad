"""What the mocks of stores share: objects in memory, a server on loopback, and odd answers as data."""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from dataclasses import dataclass, field, replace
from http.server import BaseHTTPRequestHandler
from itertools import count
from typing import TYPE_CHECKING, ClassVar, NamedTuple
from urllib.parse import parse_qsl, unquote, urlsplit

from tests.support.proxy import Serving

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping
    from email.message import Message

MODIFIED = "Wed, 21 Oct 2026 07:28:00 GMT"
HTML = {"Content-Type": "text/html; charset=utf-8"}
_VERSIONS = count(1000)


@dataclass(frozen=True)
class Stored:
    """An object."""

    data: bytes
    encoding: str = ""
    """Its `Content-Encoding`; the data are packed so."""
    no_transform: bool = False
    archived: bool = False
    version: int = field(default_factory=lambda: next(_VERSIONS))


class Request(NamedTuple):
    """One request. `key`: of the object that it is about; None for a listing."""

    method: str
    path: str
    query: dict[str, str]
    headers: Message
    key: str | None = None


@dataclass(frozen=True)
class Reply:
    """One answer. The ways to mark its end: https://www.rfc-editor.org/rfc/rfc9112#section-6.3."""

    status: int
    headers: Mapping[str, str] = field(default_factory=dict)
    body: bytes = b""
    framing: str = "length"
    """`length`, `chunked`, `close`; `none`: the connection ends without an answer."""
    cut: int | None = None
    """The connection ends after so many bytes of the body."""


LOGIN = Reply(200, HTML, b'<html><title>Sign in</title><form><input type="password"/></form></html>')
MAINTENANCE = Reply(200, HTML, b"<!DOCTYPE html><html><body><p>We will be back soon.<br></body></html>")
NO_ROUTE = Reply(404, HTML, b"<html><body><h1>404 Not Found</h1><hr></body></html>")
"""These three are of a proxy before a store, not of the store."""
SILENCE = Reply(0, framing="none")


class Service(Serving, ABC):
    """Serves while its block lasts. `odd` may give another answer for the usual one to a request."""

    busy: ClassVar[Reply]
    """What the service says under load."""
    denied: ClassVar[Reply]

    def __init__(self) -> None:
        self.objects: dict[str, Stored] = {}
        self.odd: Callable[[Request, Reply], Reply | None] = lambda _request, _usual: None
        self.requests: list[Request] = []
        self.read: list[str] = []
        """Keys of the objects whose content was asked for."""
        self.page_keys = 1000
        self.order = str
        """Gives the value by which a listing sorts a key."""
        self.options: tuple[str, ...] = ()
        """What a command needs to reach it."""
        self.environment: dict[str, str] = {}
        super().__init__(type("Handler", (self.handler(),), {"service": self}))
        self.address = f"http://127.0.0.1:{self.port}"

    def put(self, content: Mapping[str, bytes | Stored]) -> None:
        """Write objects."""
        self.objects |= {key: one if isinstance(one, Stored) else Stored(one) for key, one in content.items()}

    def handler(self) -> type[Handler]:
        """What speaks HTTP."""
        return Handler

    @abstractmethod
    def url(self, path: str = "") -> str:
        """The target that names a path."""

    @abstractmethod
    def key_of(self, request: Request) -> str | None:
        """The object that a request is about."""

    @abstractmethod
    def usual(self, request: Request) -> Reply:
        """What the service's documentation says."""

    def downloads(self, request: Request) -> bool:
        """Whether a request about an object asks for its content."""
        return request.method == "GET"

    def page(self, prefix: str, after: str) -> tuple[list[str], str]:
        """Keys of one page of a listing, and the last one if more follow."""
        order = self.order
        keys = sorted((key for key in self.objects if key.startswith(prefix) and order(key) > order(after)), key=order)
        return keys[: self.page_keys], keys[self.page_keys - 1] if len(keys) > self.page_keys else ""


def ranged(reply: Reply, span: str | None) -> Reply:
    """The part of an answer that `Range` asks for: https://www.rfc-editor.org/rfc/rfc9110#section-14."""
    found, size = re.fullmatch(r"bytes=(\d+)-(\d*)", span or ""), len(reply.body)
    if found is None:
        return reply
    start, end = int(found[1]), min(size, int(found[2] or size) + 1)
    if start >= size:
        return Reply(416, {"Content-Range": f"bytes */{size}"})
    headers = {**reply.headers, "Content-Range": f"bytes {start}-{end - 1}/{size}"}
    return replace(reply, status=206, headers=headers, body=reply.body[start:end])


class Handler(BaseHTTPRequestHandler):
    """Sends what a service says."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    service: Service

    def log_message(self, *_: object) -> None:
        """Nothing is logged."""

    def _serve(self) -> None:
        url = urlsplit(self.path)
        request = Request(self.command, unquote(url.path), dict(parse_qsl(url.query)), self.headers)
        request = request._replace(key=self.service.key_of(request))
        self.service.requests.append(request)
        usual = self.service.usual(request)
        reply = self.service.odd(request, usual) or usual
        if request.key is not None and self.service.downloads(request):
            self.service.read.append(request.key)
        self._send(reply)

    do_GET = do_HEAD = _serve  # noqa: N815 - names of the base class

    def _send(self, reply: Reply) -> None:
        self.close_connection |= reply.framing in ("close", "none") or reply.cut is not None
        if reply.framing == "none":
            return
        marks = {"length": {"Content-Length": str(len(reply.body))}, "chunked": {"Transfer-Encoding": "chunked"}}
        self.send_response_only(reply.status)
        headers = {"Date": self.date_time_string(), **marks.get(reply.framing, {"Connection": "close"})}
        for name, value in {**headers, **reply.headers}.items():
            self.send_header(name, value)
        self.end_headers()
        body = b"%x\r\n%s\r\n0\r\n\r\n" % (len(reply.body), reply.body) if reply.framing == "chunked" else reply.body
        if self.command != "HEAD":
            self.wfile.write(body[: reply.cut])
