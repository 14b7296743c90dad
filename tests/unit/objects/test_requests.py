"""How often a store is asked, and what its errors are taken for."""

from __future__ import annotations

import socket
import threading
from itertools import count
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from gossip.connectors.objects.failures import judged
from gossip.connectors.objects.requests import Requester
from gossip.connectors.objects.retry_deadline import (
    FAILURES_IN_A_ROW_MAX,
    NO_WAIT_SECONDS,
    REQUESTS_AT_ONCE,
    RetryPolicy,
)
from gossip.schemas.errors import GossipError, Interruption, MisuseError, PermanentError, RetryableError


class _Boto(Exception):
    """As botocore's ClientError."""

    def __init__(self, status: int, code: str, headers: dict[str, str] | None = None) -> None:
        super().__init__("https://key:word@host/?Signature=abc")
        meta = {"HTTPStatusCode": status, "HTTPHeaders": headers or {}}
        self.response = {"Error": {"Code": code}, "ResponseMetadata": meta}


class _Web(Exception):
    """As aiohttp's ClientResponseError."""

    def __init__(self, status: int, headers: dict[str, str] | None = None) -> None:
        super().__init__("https://key:word@host/")
        self.status = status
        self.headers = headers or {}


class EndpointConnectionError(Exception):
    """Named as botocore's."""


class ServerDisconnectedError(ConnectionError):
    """Named as aiohttp's."""


class NoCredentialsError(Exception):
    """Named as botocore's."""


def caused(err: OSError, cause: Exception) -> OSError:
    """As s3fs hands an error on."""
    err.__cause__ = cause
    return err


CASES: list[tuple[BaseException, bool, type[GossipError], str, str]] = [
    (_Boto(503, "SlowDown"), True, RetryableError, "unreadable", "w: HTTP 503, SlowDown; try again"),
    (_Boto(500, "InternalError"), True, RetryableError, "unreadable", "w: HTTP 500, InternalError; try again"),
    (_Web(429), True, RetryableError, "unreadable", "w: HTTP 429; try again"),
    (_Web(502), True, RetryableError, "unreadable", "w: HTTP 502; try again"),
    (TimeoutError(), True, RetryableError, "unreadable", "w: TimeoutError; try again"),
    (ConnectionResetError(104, "x"), True, RetryableError, "unreadable", "w: ECONNRESET; try again"),
    (ServerDisconnectedError(), True, RetryableError, "unreadable", "w: ServerDisconnectedError; try again"),
    (
        EndpointConnectionError(),
        True,
        RetryableError,
        "unreadable",
        "w: the server cannot be reached (EndpointConnectionError); is it up?",
    ),
    (
        caused(PermissionError(13, "x"), _Boto(403, "AccessDenied")),
        False,
        PermanentError,
        "unreadable",
        "w: permission denied (HTTP 403, AccessDenied); check what the credentials may read",
    ),
    (
        _Web(401),
        False,
        PermanentError,
        "unreadable",
        "w: the credentials are not accepted (HTTP 401); check which ones are used",
    ),
    (
        _Boto(400, "ExpiredToken"),
        False,
        PermanentError,
        "unreadable",
        "w: the credentials have expired (HTTP 400, ExpiredToken); log in again",
    ),
    (
        _Boto(403, "InvalidAccessKeyId"),
        False,
        PermanentError,
        "unreadable",
        "w: the credentials are not accepted (HTTP 403, InvalidAccessKeyId); check which ones are used",
    ),
    (
        _Boto(403, "InvalidObjectState"),
        False,
        PermanentError,
        "unreadable",
        "w: archived; restore it to have it scanned",
    ),
    (
        NoCredentialsError(),
        False,
        PermanentError,
        "unreadable",
        "w: no usable credentials (NoCredentialsError); log in, or set the provider's variables",
    ),
    (
        caused(FileNotFoundError(2, "x"), _Boto(404, "NoSuchBucket")),
        False,
        PermanentError,
        "unreadable",
        "w: no such bucket; check its name and the endpoint",
    ),
    (
        caused(FileNotFoundError(2, "x"), _Boto(404, "NoSuchKey")),
        False,
        RetryableError,
        "vanished",
        "w: gone since it was listed",
    ),
    (_Web(404), False, RetryableError, "vanished", "w: gone since it was listed"),
    (
        _Boto(412, "PreconditionFailed"),
        False,
        RetryableError,
        "changed",
        "w: changed while it was read; the next scan reads it again",
    ),
    (_Web(416), False, RetryableError, "changed", "w: changed while it was read; the next scan reads it again"),
    (caused(FileNotFoundError("x"), _Web(429)), True, RetryableError, "unreadable", "w: HTTP 429; try again"),
    (caused(FileNotFoundError("x"), TimeoutError()), True, RetryableError, "unreadable", "w: TimeoutError; try again"),
    (caused(FileNotFoundError("x"), _Web(400)), False, PermanentError, "unreadable", "w: cannot be read (HTTP 400)"),
    (
        caused(FileNotFoundError("x"), ValueError()),
        False,
        PermanentError,
        "unreadable",
        "w: cannot be read (ValueError)",
    ),
    (FileNotFoundError(2, "x"), False, RetryableError, "vanished", "w: gone since it was listed"),
    (_Web(522), True, RetryableError, "unreadable", "w: HTTP 522; try again"),
    (
        socket.gaierror(-2, "x"),
        True,
        RetryableError,
        "unreadable",
        "w: the server cannot be reached (no such host); is it up?",
    ),
    (ValueError("a byte of a document"), False, PermanentError, "unreadable", "w: cannot be read (ValueError)"),
]


@pytest.mark.parametrize(("err", "transient", "kind", "loss", "line"), CASES)
def test_what_errors_mean(err: BaseException, transient: bool, kind: type[GossipError], loss: str, line: str) -> None:
    """Class, loss and line; and nothing of the library's own text."""
    problem = judged(err)
    error = problem.error("w")
    assert (problem.transient, isinstance(error, kind), error.loss_kind, str(error)) == (transient, True, loss, line)
    assert "word" not in line


class Script:
    """A server of its own, whose answers are given, and a clock that only waits move."""

    _names = count()

    def __init__(self, policy: RetryPolicy | None = None) -> None:
        self.now = 0.0
        self._waits: list[float] = []
        name = f"script {next(self._names)}"
        self._asking = Requester(name, policy, clock=lambda: self.now, sleep=self._sleep, draw=lambda: 0.5)

    def _sleep(self, seconds: float) -> None:
        self.now += seconds
        self._waits.append(round(seconds, 2))

    def __call__(self, *answers: Any, listed: bool = True) -> tuple[object, list[float]]:
        """What a request ends with, and the waits before that. The last answer is given again and again."""
        left, self._waits = list(answers), []

        def request() -> object:
            answer = left.pop(0) if len(left) > 1 else left[0]
            if isinstance(answer, BaseException):
                raise answer
            return answer

        try:
            return self._asking("w", request, listed=listed), self._waits
        except GossipError as err:
            return type(err), self._waits


QUICK = [0.05, 0.1, 0.2]


def test_attempts_and_waits() -> None:
    """Twice as long each time, up to the cap and for three minutes; nothing is asked again where that cannot help."""
    assert Script()(*[_Web(503)] * 5, "x") == ("x", [*QUICK, 0.4, 0.8])
    assert Script()(_Web(503)) == (RetryableError, [*QUICK, 0.4, 0.8, 1.6, 3.2, 6.4, 12.8, *[15.0] * 10, 4.45])
    assert Script()(_Web(401), "x") == (PermanentError, [])
    assert Script()(RetryableError("of a request within"), "x") == (RetryableError, [])
    with pytest.raises(Interruption):
        Script()(Interruption(), "x")


def test_retry_deadline_is_lost_once() -> None:
    """Waits that help do not use it up. After one that did not, there is none for long, whatever else is answered."""
    server, outage = Script(), [*[_Web(503)] * 12, "x"]
    assert [server(*outage)[0] for _ in range(10)] == ["x"] * 10
    server(_Web(503))
    assert (server("x"), server(*outage)) == (("x", []), (RetryableError, QUICK))
    server.now += NO_WAIT_SECONDS
    assert server(*outage)[0] == "x"


def test_a_server_that_answers_nothing_is_left_alone() -> None:
    """For a while, and only if nothing at all was answered."""
    server = Script()
    for answer in ([_Web(503)] * (FAILURES_IN_A_ROW_MAX - 1) + ["x"]) * 2:
        assert server(answer)[0] == (answer if answer == "x" else RetryableError)
    for _ in range(FAILURES_IN_A_ROW_MAX):
        server(_Web(503))
    assert server("x") == (RetryableError, [])
    server.now += 30
    assert server("x") == ("x", [])


def test_what_has_never_answered_is_not_waited_for() -> None:
    """A wrong name or port; but a server that has answered, or has listed the object, may be starting anew."""
    server, restart = Script(), [*[ConnectionRefusedError()] * 6, "x"]
    assert server(*restart, listed=False) == (RetryableError, QUICK)
    assert [server(*restart)[0], server(*restart, listed=False)[0]] == ["x", "x"]


def test_a_server_says_when() -> None:
    """It is waited for, but not past the retry deadline."""
    date = {"Retry-After": "Wed, 21 Oct 2026 07:28:30 GMT", "Date": "Wed, 21 Oct 2026 07:28:00 GMT"}
    assert Script()(_Web(503, {"Retry-After": "70"}), "x") == ("x", [70.0])
    assert Script()(_Boto(503, "SlowDown", {"retry-after": "2"}), "x") == ("x", [2.0])
    assert Script()(_Web(429, date), "x") == ("x", [30.0])
    assert Script()(_Web(429, {"Retry-After": "1.5"}), "x") == ("x", [1.5])
    assert Script()(_Web(429, {"Retry-After": "nan"}), "x") == ("x", [0.05])
    assert Script(RetryPolicy(deadline=31))(_Web(503, {"Retry-After": "15"})) == (RetryableError, [15.0, 15.0])


def test_a_limit_holds_for_all_requests() -> None:
    """They fail while its end is far, and wait once it is near. That one object is unavailable stops no other."""
    server = Script()
    assert (server(_Web(503, {"Retry-After": "600"})), server("x")) == ((RetryableError, []), ("x", []))
    assert (server(_Web(429, {"Retry-After": "600"})), server("x")) == ((RetryableError, []), (RetryableError, []))
    server.now += 500
    assert server("x") == ("x", [100.0])


@given(st.integers(1, 60), st.floats(0, 1), st.floats(0, 1))
def test_waits_are_bounded(failures: int, jitter: float, draw: float) -> None:
    """By the cap and the jitter."""
    policy = RetryPolicy(jitter=jitter)
    wait = policy.wait(failures, None, draw)
    usual = min(policy.base * 2 ** (failures - 1), policy.cap)
    assert usual * (1 - jitter) - 1e-9 <= wait <= usual * (1 + jitter) + 1e-9


@pytest.mark.parametrize("wrong", [{"attempts": 0}, {"jitter": 1.5}, {"base": -1.0}, {"deadline": -1.0}])
def test_policies_that_make_no_sense(wrong: dict[str, Any]) -> None:
    """Refused when made."""
    with pytest.raises(MisuseError):
        RetryPolicy(**wrong)


def test_permits() -> None:
    """No more requests at once than permits, whoever asks; all are given back, after errors too."""
    lock, now, most = threading.Lock(), 0, 0
    full, never = threading.Event(), threading.Event()

    def request() -> None:
        nonlocal now, most
        with lock:
            now += 1
            most = max(most, now)
            if now == REQUESTS_AT_ONCE:
                full.set()
        # On a busy machine threads start slowly: none leaves before all permits were taken.
        full.wait(10)
        never.wait(0.05)
        with lock:
            now -= 1
        raise ValueError

    def work() -> None:
        with pytest.raises(PermanentError):
            Requester("one endpoint")("w", request)

    threads = [threading.Thread(target=work) for _ in range(2 * REQUESTS_AT_ONCE)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert (most, now) == (REQUESTS_AT_ONCE, 0)
