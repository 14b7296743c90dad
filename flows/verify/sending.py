"""Asking: threads take the request plans of an endpoint one after the other. Secrets live here, and go to the client.

The endpoints of a run, shared by its threads: whose turn it is, and which are given up.
"""

from __future__ import annotations

import threading
import time
from collections import defaultdict, deque
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Protocol, TypeVar

from gossip.connectors.live.client import Silence
from gossip.engine.live.answers import judge
from gossip.engine.live.model import SECRET, Answer, Check, Request, Unasked
from gossip.engine.live.pace import Pace, pause_of
from gossip.engine.live.requests import made_up
from gossip.flows.verify.candidates import Attempt, RequestPlan, request_for
from gossip.schemas.errors import GossipError
from gossip.schemas.live import UNSENT, WORKING, Said, unclear

if TYPE_CHECKING:
    from gossip.engine.live.routes import Route, Server

AT_ONCE = 2
"""Requests to one endpoint."""
UNDER_WAY_MAX = 8
"""Requests to all."""
OFFLINE_MAX = 3
"""Providers that cannot be connected to, while none has answered: then no further one is tried."""
_LOOK_SECONDS = 0.1
"""A wait may get shorter: a secret that works ends the slow pace."""


class Endpoints:
    """Gives out permits. `resting`: those that earlier runs were told to leave alone."""

    def __init__(self, resting: Collection[str]) -> None:
        self.stop = threading.Event()
        """Once it is set, no more permits are given."""
        self._resting = resting
        self._lock = threading.Lock()
        self._paces: dict[str, Pace] = {}
        self._slots: dict[str, threading.Semaphore] = {}
        self._under_way = threading.Semaphore(UNDER_WAY_MAX)
        self._tried: set[str] = set()
        self._offline: set[str] = set()
        self._answered = False

    def add(self, name: str, rate: float) -> None:
        """Make an endpoint known, before any thread runs."""
        self._paces[name], self._slots[name] = Pace(rate), threading.Semaphore(AT_ONCE)
        if name in self._resting:
            self._paces[name].closed = "not reached"

    @contextmanager
    def permit(self, name: str) -> Iterator[None]:
        """Wait for the right to one request. Raises Unasked."""
        with self._slots[name]:
            while True:
                with self._under_way:
                    wait = self._take(name)
                    if not wait:
                        yield
                        return
                self.stop.wait(min(wait, _LOOK_SECONDS))

    def _take(self, name: str) -> float:
        with self._lock:
            pace = self._paces[name]
            if pace.closed or self.stop.is_set():
                raise Unasked(pace.closed or "not reached")
            if name not in self._tried and len(self._offline) >= OFFLINE_MAX and not self._answered:
                raise Unasked("offline")
            self._tried.add(name)
            return pace.take(time.monotonic())

    def heard(self, name: str, said: Said, pause: float | None, *, fixed: bool) -> Said:
        """As `Pace.heard`. Only a `fixed` host says something of this machine: one near a secret may be long gone."""
        with self._lock:
            self._answered |= said.reason not in UNSENT
            if said.reason == "offline" and fixed:
                self._offline.add(name)
            return self._paces[name].heard(said, pause, time.monotonic())

    def rest_of(self, name: str) -> float:
        """Seconds for which later runs are to leave an endpoint alone."""
        return self._paces[name].rest


T = TypeVar("T")
THREADS_MAX = 128
"""Most of them wait for the permit of their endpoint."""
RETRY_SECONDS = 1.0
_TICK_SECONDS = 0.2


class Listener(Protocol):
    """Who is told of request plans, from any thread. What it raises ends the run."""

    def may_count(self, request_plan: RequestPlan) -> bool:
        """Whether a request may be made that counts at the provider."""

    def answered(self, request_plan: RequestPlan, endpoint: str, said: Said, rest: float) -> None:
        """A request plan has ended. `rest`: the seconds for which the endpoint is to be left alone."""


class Asker:
    """One round of asking. `rate`: the user's, for all endpoints."""

    def __init__(
        self,
        send: Callable[[Route, Request], Answer],
        listener: Listener,
        rate: float | None = None,
        resting: Collection[str] = (),
    ) -> None:
        self._send = send
        self._listener = listener
        self._rate = rate
        self._endpoints = Endpoints(resting)
        self._controls: dict[tuple[Server, str], Said | None] = {}
        self._controlling: dict[tuple[Server, str], threading.Lock] = {}
        self._failures: list[BaseException] = []

    def ask(self, request_plans: Sequence[RequestPlan], tick: Callable[[], None]) -> None:
        """Ask all; `tick` is called meanwhile. Whatever is raised, the requests under way are waited for first."""
        lines: defaultdict[str, deque[RequestPlan]] = defaultdict(deque)
        rates: dict[str, float] = {}
        for request_plan in request_plans:
            lines[request_plan.endpoint].append(request_plan)
            for name in (route.server.name for attempt in request_plan.attempts for route in attempt.routes):
                rate = self._rate or request_plan.candidate.check.rate
                rates[name] = min(rate, rates.get(name, rate))
        for name, rate in rates.items():
            self._endpoints.add(name, rate)
        turns = deque([*lines.values()] * AT_ONCE)
        # Events, for a signal within `join` makes Python take a running thread for ended (bpo-45274).
        ends: list[threading.Event] = []
        try:
            for _ in range(min(len(turns), THREADS_MAX)):
                end = threading.Event()
                threading.Thread(target=self._work, args=(turns, end), daemon=True).start()
                ends.append(end)
            for end in ends:
                while not end.wait(_TICK_SECONDS):
                    tick()
        finally:
            self._endpoints.stop.set()
            for end in ends:
                end.wait()
        if self._failures:
            raise self._failures[0]

    def _work(self, turns: deque[deque[RequestPlan]], end: threading.Event) -> None:
        try:
            while (line := _next(turns)) is not None:
                while not self._endpoints.stop.is_set() and (request_plan := _next(line)) is not None:
                    endpoint, said = self._plan_requests(request_plan)
                    self._listener.answered(request_plan, endpoint, said, self._endpoints.rest_of(endpoint))
        except BaseException as err:
            self._failures.append(err)
            self._endpoints.stop.set()
        finally:
            end.set()

    def _plan_requests(self, request_plan: RequestPlan) -> tuple[str, Said]:
        """Who has the last word, and which. A secret is dead only if every server refuses it with all its values."""
        heard: list[tuple[str, Said]] = []
        claims = [request_plan] if request_plan.candidate.check.effect == "counts" else []
        try:
            for attempt in request_plan.attempts:
                heard.append(self._attempt(request_plan.candidate.check, attempt, claims))
                if heard[-1][1].status in WORKING:
                    return heard[-1]
        except _ClaimedError:
            return request_plan.endpoint, unclear("not reached")
        except GossipError:
            raise
        except Exception:  # a bug in one check must not end the others; its message may hold the secret
            return request_plan.endpoint, unclear("error")
        name, said = _doubt_first(heard)
        return name, unclear("other values", said.code) if request_plan.held_back and said.status == "revoked" else said

    def _attempt(self, check: Check, attempt: Attempt, claims: list[RequestPlan]) -> tuple[str, Said]:
        heard: list[tuple[str, Said]] = []
        for route in attempt.routes:
            doubt = self._control(check, attempt.values, route) if check.needs_control else None
            said = doubt or self._request(check, attempt.values, route, claims)
            if said.status != "revoked" and said.reason not in UNSENT:
                return route.server.name, said
            heard.append((route.server.name, said))
        name, said = _doubt_first(heard)
        return name, unclear(attempt.doubt, said.code) if said.status == "revoked" and attempt.doubt else said

    def _control(self, check: Check, values: Mapping[str, str], route: Route) -> Said | None:
        """Why the answers of a server would prove nothing; None where it refuses a made-up secret."""
        key = route.server, check.digest
        with self._controlling.setdefault(key, threading.Lock()):
            if key in self._controls:
                return self._controls[key]
            said = self._request(check, {**values, SECRET: made_up(values[SECRET])}, route, [])
            if said.status in WORKING:
                self._controls[key] = unclear("accepts anything", said.code)
            elif said.status == "revoked" or (said.reason in {"forbidden", "odd answer"} and (said.code or 0) >= 400):
                self._controls[key] = None
            return self._controls.get(key, said)

    def _request(self, check: Check, values: Mapping[str, str], route: Route, claims: list[RequestPlan]) -> Said:
        """What one server says. Once more if it was silent or asked for a short pause, unless requests count."""
        name, said = route.server.name, None
        for again in (check.effect != "counts", False):
            try:
                with self._endpoints.permit(name):
                    if claims and not self._listener.may_count(claims.pop()):
                        raise _ClaimedError
                    said, pause, silent = self._exchange(check, values, route)
                    if not (silent and again):
                        said = self._endpoints.heard(name, said, pause, fixed=bool(check.fixed_host))
            except Unasked as err:
                return said or unclear(err.reason)
            if not again or not (silent or said.reason == "throttled"):
                break
            self._endpoints.stop.wait(RETRY_SECONDS if silent else 0)
        assert said is not None
        return said

    def _exchange(self, check: Check, values: Mapping[str, str], route: Route) -> tuple[Said, float | None, bool]:
        """The verdict of one request, the pause that was asked for, and whether not a byte has come."""
        try:
            answer = self._send(route, request_for(check, values, route))
        except Unasked as err:
            return unclear(err.reason), None, isinstance(err, Silence)
        return judge(check, answer, values.values()), pause_of(answer.headers, datetime.now(UTC)), False


class _ClaimedError(Exception):
    """Another run asks about this secret."""


def _next(line: deque[T]) -> T | None:
    with suppress(IndexError):
        return line.popleft()
    return None


def _doubt_first(heard: list[tuple[str, Said]]) -> tuple[str, Said]:
    """Of refusals and unclear answers the first unclear one; which does not say that nothing was sent, if some was."""
    name, said = next((one for one in heard if one[1].status == "unclear"), heard[0])
    partly = said.reason in UNSENT and any(other.reason not in UNSENT for _, other in heard)
    return name, unclear("not all asked") if partly else said
