"""Requests to one API: its login, redirects, rate limits, retries and downloads.

The login is sent only to the scheme, host and port of the API. Errors never contain a URL that a server has named,
because it may be signed.
"""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Collection, Generator, Mapping
from contextlib import closing
from functools import partial
from itertools import count
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol
from urllib.parse import urljoin

from gossip.connectors.objects.failures import (
    CHANGED,
    ChangedError,
    ForeignError,
    RateLimitError,
    StatusError,
    judged,
    lowered,
    seconds_asked,
)
from gossip.connectors.objects.requests import Requester
from gossip.connectors.objects.retry_deadline import VARIABLE, announce, usual_policy
from gossip.connectors.rest.connections import check_referral, connections_to, explained, server_of
from gossip.schemas.errors import PermanentError, RetryableError

if TYPE_CHECKING:
    from urllib3 import BaseHTTPResponse

BODY_BYTES_MAX = 64 << 20
LIMIT_SECONDS_MAX = 65 * 60.0
"""The longest wait for a rate limit, unless the retry deadline is longer. Hosts count requests by the hour."""
LIMIT_SECONDS = 60.0
"""The wait after a rate limit that names no time. It doubles each time that the same request is refused."""
_LIMITS_MAX, _LOGINS_MAX, _REDIRECTS_MAX = 20, 8, 5
_REDIRECTS = frozenset({301, 302, 303, 307, 308})
_PIECE_BYTES, _ERROR_BYTES = 1 << 20, 1 << 16


class Response(NamedTuple):
    """A response with its body. Header names are in lower case, and `url` is the one after redirects."""

    status: int
    headers: Mapping[str, str]
    body: bytes
    url: str

    def json(self, where: str) -> Any:
        """Return the parsed body. Raises PermanentError."""
        try:
            return json.loads(self.body.decode("utf-8-sig", "replace"))
        except (ValueError, RecursionError) as err:
            what = "a web page, perhaps a login page" if self.body.lstrip().startswith(b"<") else "not JSON"
            raise judged(ForeignError(f"the response is {what} (HTTP {self.status})")).error(where) from err


class Request(NamedTuple):
    """A request. `url` is either absolute or a path below the API, and `where` names it in errors."""

    url: str
    where: str
    headers: Mapping[str, str] = {}
    method: str = "GET"
    body: bytes | None = None
    expected: Collection[int] = ()
    """Statuses beside 2xx that are returned instead of raised."""
    elsewhere: bool = False
    """Whether a redirect may lead to another server, which gets no login."""
    bytes_max: int = BODY_BYTES_MAX


class Access(Protocol):
    """The logins for one API. Its methods are called from several threads, and may raise GossipError."""

    def authorization(self) -> str:
        """Return the value of the header `Authorization`, or an empty string."""

    def renewed(self, sent: str, response: Response) -> bool:
        """Return whether to repeat a request with another login. This is asked for errors and for status 203."""


Limit = Callable[[Response], RateLimitError | None]
"""Recognises a rate limit in an error response. Its `seconds` are 0 if the response names no time."""


def usual_limit(response: Response) -> RateLimitError | None:
    """Recognise status 429, and status 403 with a time to wait."""
    seconds = seconds_asked(response.headers)
    if response.status != 429 and (response.status != 403 or seconds is None):
        return None
    return RateLimitError("the rate limit", 0 if seconds is None else max(seconds, 1.0), "")


class _LimitedError(RetryableError):
    """Carries a rate limit out of the retries, whose deadline does not apply to it."""

    def __init__(self, limit: RateLimitError) -> None:
        super().__init__()
        self.limit = limit


class Client:
    """Makes the requests to the API at `base`. Safe to use from several threads, and after a fork.

    Its methods raise GossipError: NotThereError for the statuses 404 and 410, and DeniedError for 403.
    """

    quota = ""
    """Clients with another value wait neither for this one's rate limits nor for its requests."""

    def __init__(
        self, base: str, access: Access | None = None, limit: Limit = usual_limit, headers: Mapping[str, str] = {}
    ) -> None:
        self.base, self.server = base, server_of(base)
        self._access, self._limit, self._policy = access, limit, usual_policy()
        self._headers = {"User-Agent": "gossip", "Accept": "application/json", **headers}

    def send(self, request: Request) -> Response:
        """Send a request, and return the whole response."""

        def attempt() -> Response:
            response, raw = self._opened(request._replace(headers={"Accept-Encoding": "gzip", **request.headers}))
            body = response.body if raw is None else _read(raw, request.bytes_max + 1)
            if len(body) > request.bytes_max:
                raise PermanentError(f"{request.where}: the response is larger than {request.bytes_max >> 20} MiB")
            return response._replace(body=body)

        response: Response = self._retried(request.where, attempt)
        return response

    def download(self, url: str, where: str, accept: str = "*/*") -> Generator[bytes, None, None]:
        """Yield a file in pieces. After a break the API is asked again, since a signed URL may have expired."""
        request = Request(url, where, {"Accept": accept}, elsewhere=True)
        with closing(_Download(request, self._opened)) as download:
            while piece := self._retried(where, download.read):
                yield piece

    def _retried(self, where: str, attempt: Callable[[], Any]) -> Any:
        retrying = partial(Requester(self.server.name + self.quota, self._policy), where, attempt, listed=False)
        for refusals in count():
            try:
                return retrying()
            except _LimitedError as err:
                err.limit.seconds = err.limit.seconds or LIMIT_SECONDS * 2**refusals
                if refusals == _LIMITS_MAX:
                    raise judged(err.limit).error(where) from None
                connections_to(self.server, self.quota).hold(err.limit.seconds, judged(err.limit))
                self._await_limit(where)
        raise AssertionError("a loop that returns or raises")

    def _await_limit(self, where: str) -> None:
        connections = connections_to(self.server, self.quota)
        while (limit := connections.limit) is not None and (seconds := limit[0] - time.monotonic()) > 0:
            if seconds > max(LIMIT_SECONDS_MAX, self._policy.deadline):
                raise RetryableError(f"{limit[1].error(where)}; to wait that long, set {VARIABLE}={seconds + 60:.0f}")
            announce(self.server.name, f"{limit[1].error(self.server.name)}; waiting {max(seconds, 1):,.0f} s")
            time.sleep(seconds)

    def _opened(self, request: Request, *, again: bool = False) -> tuple[Response, BaseHTTPResponse | None]:
        """Return the response after all redirects, and its unread body if the request has succeeded."""
        url = self.base + request.url if request.url.startswith("/") else request.url
        for redirects in range(_REDIRECTS_MAX + 1):
            if (server := server_of(url)) == self.server:
                response, raw = self._with_login(request, url)
            elif request.elsewhere and redirects:
                check_referral(self.server, server)
                response, raw = self._exchange(request, url, "")
                if response.status in (400, 401, 403) and not again:  # the signed URL may have expired
                    return self._opened(request, again=True)
            else:
                raise ForeignError(f"the server refers to another one, {server.scheme}://{server.name}")
            if raw is not None or response.status in request.expected:
                return response, raw
            if response.status == 203:
                raise ForeignError("the response is a login page (HTTP 203)")
            if response.status not in _REDIRECTS or "location" not in response.headers:
                raise StatusError(response.status, response.headers)
            url = urljoin(url, response.headers["location"])
        raise ForeignError(f"there are more than {_REDIRECTS_MAX} redirects")

    def _with_login(self, request: Request, url: str) -> tuple[Response, BaseHTTPResponse | None]:
        for _ in range(_LOGINS_MAX):
            self._await_limit(request.where)
            sent = self._access.authorization() if self._access else ""
            response, raw = self._exchange(request, url, sent)
            if raw is not None:
                # Azure DevOps asks for a pause before it refuses requests, and GitHub says when a quota is used up.
                if seconds := seconds_asked(response.headers):
                    connections_to(self.server).hold(seconds, judged(RateLimitError("the rate limit", seconds, "")))
                break
            if (limit := self._limit(response)) is not None:
                raise _LimitedError(limit)
            if self._access is None or not self._access.renewed(sent, response):
                break
        return response, raw

    def _exchange(self, request: Request, url: str, login: str) -> tuple[Response, BaseHTTPResponse | None]:
        connections = connections_to(server_of(url))
        headers = {**self._headers, **request.headers} | ({"Authorization": login} if login else {})
        with connections.permits, explained(request.where):
            raw = connections.send(request.method, url, headers, request.body)
        response = Response(raw.status, lowered(raw.headers), b"", url)
        if raw.status < 300 and raw.status != 203:
            return response, raw
        return response._replace(body=_read(raw, _ERROR_BYTES)), None


def _read(raw: BaseHTTPResponse, most: int) -> bytes:
    """Read up to `most` bytes of a body and close it. The connection is kept if the body has ended."""
    body = bytearray()
    with closing(raw):
        while len(body) < most and (piece := raw.read(min(most - len(body), _PIECE_BYTES))):
            body += piece
    return bytes(body)


class _Download:
    """A file that is requested again, from the position reached, when `read` is called after it has failed."""

    def __init__(self, request: Request, opened: Callable[[Request], tuple[Response, BaseHTTPResponse | None]]) -> None:
        self._request, self._opened = request, opened
        self._raw: BaseHTTPResponse | None = None
        self._first: Mapping[str, str] = {}
        self._position = 0

    def read(self) -> bytes:
        try:
            piece = (self._resumed() if self._raw is None else self._raw).read(_PIECE_BYTES)
        except BaseException:
            self.close()
            raise
        self._position += len(piece)
        return piece

    def _resumed(self) -> BaseHTTPResponse:
        request = self._request
        if self._position and "content-encoding" not in self._first:  # a range counts the encoded bytes
            request = request._replace(headers={**request.headers, "Range": f"bytes={self._position}-"})
        response, self._raw = self._opened(request)
        assert self._raw is not None, "no other status is expected"
        self._first = self._first if self._position else response.headers
        partial_content = response.status == 206
        misplaced = not response.headers.get("content-range", "").startswith(f"bytes {self._position}-")
        if response.headers.get("etag") != self._first.get("etag") or (partial_content and misplaced):
            raise ChangedError(f"{request.where}: {CHANGED}")
        skipped = self._position if partial_content else 0
        while skipped < self._position:
            if not (piece := self._raw.read(min(self._position - skipped, _PIECE_BYTES))):
                raise ChangedError(f"{request.where}: {CHANGED}")
            skipped += len(piece)
        return self._raw

    def close(self) -> None:
        if self._raw is not None:
            self._raw.close()
            self._raw = None
