"""One run over some candidates: which are due, their secrets read again and asked about, and what comes of each.

What asking works with, made and checked before anything is scanned or sent.

What a state remembers of askings: in its lake, and until they are there in a file beside it.
"""

from __future__ import annotations

import threading
import time
from collections import Counter
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from functools import cache
from typing import TYPE_CHECKING, NamedTuple

import gossip
from gossip.connectors.lake.liveness import LivenessTable
from gossip.connectors.live.client import Client
from gossip.connectors.state.asked import Asked, held_asked
from gossip.engine.identity import TenantKey
from gossip.engine.live.due import due_after, holds, liveness_after
from gossip.engine.live.routes import Routes
from gossip.flows.run.detector import build_detector, load_rules
from gossip.flows.verify.candidates import (
    NO_CHECK,
    Candidate,
    RequestPlan,
    candidates_of,
    checks_by_rule,
    request_plan_of,
    unasked,
)
from gossip.flows.verify.reading import PLACES_MAX, Reader
from gossip.flows.verify.sending import Asker
from gossip.schemas.detection import DETECTION_OPTIONS, DecodeMode
from gossip.schemas.ledger import new_run_id
from gossip.schemas.live import UNSENT, WORKING, CheckRow, Known, Liveness, Said, unclear

if TYPE_CHECKING:
    from gossip.connectors.lake.found import Wanted
    from gossip.connectors.lake.location import Location
    from gossip.connectors.state.folder import State
    from gossip.engine.detect.detector import Detector
    from gossip.engine.rules.cache import Compiling
    from gossip.flows.verify.reading import Targets
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.live import SecretPlace
    from gossip.schemas.permits import Permits

COMMIT_SECONDS = 2.0
Announce = Callable[[list[CheckRow]], None]
"""Is given rows that the lake has; after a run that was killed, some of them once more."""


class Memory:
    """Takes rows from any thread. Raises errors of ours."""

    def __init__(self, table: LivenessTable, asked: Asked, announce: Announce) -> None:
        self.table = table
        self._asked = asked
        self._announce = announce
        self._waiting: list[CheckRow] = []
        self._announced: set[CheckRow] = set()
        self._lock, self._writing = threading.Lock(), threading.Lock()
        self._due = time.monotonic() + COMMIT_SECONDS

    def add(self, row: CheckRow) -> None:
        """Keep a row, whatever becomes of this process."""
        with self._lock:
            self._waiting.append(row)
            self._asked.add(row)

    def claim(self, row: CheckRow, last: CheckRow | None) -> bool:
        """Commit an `verification` row. False where another run has written one since `last`: that one goes on."""
        with self._writing:
            self.table.append([row])
            runs = [one["run_id"] for one in self.table.rows_of("secret_hash", row.secret_hash)]
        before = runs[: runs.index(row.run_id)]
        return before[-1:] == ([] if last is None else [last.run_id])

    def commit_if_due(self) -> None:
        """To be called often."""
        if time.monotonic() >= self._due:
            with self._lock:
                rows, self._waiting = self._waiting, []
            with self._writing:
                self.table.append(rows)
            self._announce(rows)
            self._announced.update(rows)
            self._due = time.monotonic() + COMMIT_SECONDS

    def settle(self) -> None:
        """Commit what the file has and the lake has not, and forget it there. No thread may add any more."""
        rows = self._asked.left()
        runs = (one for run in {row.run_id for row in rows} for one in self.table.rows_of("run_id", run))
        written = {(one["run_id"], one["secret_hash"]) for one in runs if one["status"] != "asking"}
        self.table.append([row for row in rows if (row.run_id, row.secret_hash) not in written])
        self._announce([row for row in rows if row not in self._announced])
        self._asked.clear()


@contextmanager
def remembering(state: State, tenant: str, announce: Announce, waiting: Callable[[], None]) -> Iterator[Memory]:
    """The memory of a state, for one run at a time: `waiting` is called if another one asks. Raises errors of ours."""
    with held_asked(state.folder, waiting) as asked:
        memory = Memory(LivenessTable(state.lake, tenant), asked, announce)
        memory.settle()
        yield memory
        memory.settle()


class Verifier:
    """The checks of some rules, where they may ask, and how secrets are read again. Opens no socket."""

    def __init__(
        self, config: ScanConfig, permits: Permits, targets: Targets, compiling: Compiling = nullcontext
    ) -> None:
        """Raises MisuseError."""
        built_in = load_rules(replace(config, rules=None, enabled_rules=(), disabled_rules=()))
        self.checks = checks_by_rule(load_rules(config, checks=True), built_in)
        self.level = permits.level
        self.routes = Routes(permits, [one.check for one in self.checks.values()])
        self.client = Client(f"gossip/{gossip.__version__}", permits.ca)
        self.tenant, self.key = config.tenant, TenantKey(config.tenant_key)
        # Nobody has kept how a finding's scan decoded: first as most do, then all.
        modes: dict[DecodeMode, None] = {"anchors" if config.decode == "off" else config.decode: None, "thorough": None}
        self.reader = Reader(targets, self.key, [_detector(config, mode, compiling) for mode in modes])

    def candidates(self, places: Iterable[SecretPlace]) -> tuple[list[Candidate], Counter[str]]:
        """As `candidates_of`."""
        return candidates_of(places, self.checks, self.level, datetime.now(UTC))

    def candidates_in(
        self, lake: Location, wanted: Wanted, targets: Container[str] | None = None
    ) -> tuple[list[Candidate], Counter[str]]:
        """The same for findings of a lake; of all its targets, or of some by name. Raises its errors."""
        from gossip.connectors.lake.liveness import secret_places

        places, secrets = secret_places(lake, wanted, self.checks, self.tenant, PLACES_MAX)
        candidates, left_out = self.candidates(one for one in places if targets is None or one.target in targets)
        return candidates, left_out + Counter({NO_CHECK: secrets - len(candidates) - left_out.total()})


def _detector(config: ScanConfig, decode: DecodeMode, compiling: Compiling) -> Callable[[], Detector]:
    _, deepest = DETECTION_OPTIONS["decode_depth"].bounds or (None, None)
    widest = replace(config, decode=decode, decode_depth=deepest, allow_comments=False)
    return cache(lambda: build_detector(widest, compiling))


_NO_ROW = frozenset({"not reached", "offline", "certificate", "proxy"})
"""These say nothing of a secret: the lake stays as it is."""


class Outcome(NamedTuple):
    """What a run knows of one secret in the end."""

    candidate: Candidate
    said: Said
    """Of this run's asking, or of the last one where that still holds."""
    liveness: Liveness
    endpoint: str
    asked: bool
    """In this run."""


@dataclass
class Run:
    """`again`: whatever was said before. `patient`: see `due.holds`. `dry`: no server is asked for a document."""

    verifier: Verifier
    known: Mapping[str, Known]
    again: bool = False
    patient: bool = False
    dry: bool = False
    outcomes: dict[str, Outcome] = field(default_factory=dict)
    """By the hash of the secret."""
    request_plans: list[RequestPlan] = field(default_factory=list)
    """Of the candidates that are due."""
    rests: dict[str, datetime] = field(default_factory=dict)
    """Until when endpoints want no requests, of those that are not to be asked now."""
    _memory: Memory | None = None
    _alike: dict[tuple[str, ...], list[RequestPlan]] = field(default_factory=dict)
    """Request plans that would make the same request, such as the id of a key and the key: the first one makes it."""
    _claimed: set[str] = field(default_factory=set)
    """Secrets whose row `verification` needs a successor, even where nothing was sent after all."""
    _id: str = field(default_factory=new_run_id)

    @classmethod
    def on(
        cls, table: LivenessTable, verifier: Verifier, *, again: bool = False, patient: bool = False, dry: bool = False
    ) -> Run:
        """A run that knows what a lake does."""
        return cls(verifier, table.known(), again, patient, dry, rests={} if again else table.rests())

    def prepare(self, candidates: Sequence[Candidate]) -> None:
        """Find out what is due, and read that again. Nothing is sent or written."""
        routes, reader, needed = self.verifier.routes, self.verifier.reader, {}
        for candidate in candidates:
            check = candidate.check
            if self._holds(candidate) and not self._may_have_new_values(candidate):
                self._keep(candidate)
            elif candidate.rivalled or not routes.allows(check):
                self._add(unasked(candidate, "ambiguous" if candidate.rivalled else "effect not allowed", routes))
            else:
                needed[candidate] = tuple(one for one in check.companions if one.use != "host" or not routes.own(check))
        for candidate, readings in reader.read(needed, local=self.dry).items():
            homes = reader.targets.homes(candidate.places) if candidate.check.self_hosted else ()
            self._add(request_plan_of(candidate, readings, routes, self.verifier.key, homes))

    def ask(self, memory: Memory | None, progress: Callable[[int, int], None]) -> None:
        """Ask what is due. However that ends, every candidate has an outcome. Raises what the memory raises."""
        self._memory = memory
        sent = sorted((request_plan for request_plan in self.request_plans if request_plan.attempts), key=self._turn)
        for request_plan in sent:
            self._alike.setdefault(_request_of(request_plan), []).append(request_plan)
        others = len(self.outcomes) + len(self.request_plans) - len(sent)

        def tick() -> None:
            progress(len(self.outcomes) - others, len(sent))
            if memory is not None:
                memory.commit_if_due()

        try:
            if memory is not None and sent:
                memory.table.make()
            for request_plan in self.request_plans:
                if not request_plan.attempts:
                    self._end(request_plan, request_plan.endpoint, unclear(request_plan.held_back))
            asker = Asker(self.verifier.client.send, self, self.verifier.routes.rate, set(self.rests))
            asker.ask([first for first, *_ in self._alike.values()], tick)
        finally:
            for request_plan in self.request_plans:
                if request_plan.candidate.secret_hash not in self.outcomes:
                    self._end(request_plan, request_plan.endpoint, unclear("not reached"))

    def may_count(self, request_plan: RequestPlan) -> bool:
        """Write down that a request is made which counts; whether no other run has done so first."""
        row = self._row(request_plan, request_plan.endpoint, Said("asking"))
        if self._memory is not None and not self._memory.claim(row, self._last(request_plan.candidate)):
            return False
        self._claimed.add(row.secret_hash)
        return True

    def answered(self, request_plan: RequestPlan, endpoint: str, said: Said, rest: float) -> None:
        """Take the end of a request plan."""
        if rest:
            self.rests[endpoint] = datetime.now(UTC) + timedelta(seconds=rest)
        for one in self._alike[_request_of(request_plan)]:
            self._end(one, endpoint, said)

    def _end(self, request_plan: RequestPlan, endpoint: str, said: Said) -> None:
        candidate, row = request_plan.candidate, self._row(request_plan, endpoint, said)
        liveness = liveness_after(self.known.get(candidate.secret_hash), candidate.check, said, row.asked_at)
        self.outcomes[candidate.secret_hash] = Outcome(candidate, said, liveness, endpoint, said.reason not in UNSENT)
        last = self._last(candidate)
        same = last is not None and last.said == said and holds(last, row.check_key, row.asked_at, patient=True)
        news = said.reason not in _NO_ROW and not (same and said.reason in UNSENT)
        if self._memory is not None and (news or row.secret_hash in self._claimed):
            self._memory.add(row)

    def _turn(self, request_plan: RequestPlan) -> tuple[bool, float]:
        """What nobody has asked about comes first, and of that the newest: a run may be long, or be stopped."""
        seen = max((place.seen_at.timestamp() for place in request_plan.candidate.places if place.seen_at), default=0)
        return request_plan.candidate.secret_hash in self.known, -seen

    def _last(self, candidate: Candidate) -> CheckRow | None:
        known = self.known.get(candidate.secret_hash)
        return None if known is None else known.last

    def _check_key(self, candidate: Candidate) -> str:
        parts = (candidate.check.digest, self.verifier.routes.spelled(candidate.check), candidate.secret_hash)
        return self.verifier.key.check_key(part.encode() for part in parts).hex()

    def _holds(self, candidate: Candidate) -> bool:
        key = self._check_key(candidate)
        return not self.again and holds(self._last(candidate), key, datetime.now(UTC), patient=self.patient)

    def _may_have_new_values(self, candidate: Candidate) -> bool:
        """Whether a place was found since the last asking that may have what those before it lacked."""
        last = self.known[candidate.secret_hash].last
        matters = bool(candidate.check.companions) or last.said.reason in UNSENT
        new = any(place.seen_at is None or place.seen_at > last.asked_at for place in candidate.places)
        return matters and new and last.said.status not in WORKING

    def _add(self, request_plan: RequestPlan) -> None:
        """An answer that holds gives way to new values alone."""
        last = self._last(request_plan.candidate)
        unchanged = last is not None and last.said.reason not in UNSENT and request_plan.with_key in {"", last.with_key}
        if unchanged and self._holds(request_plan.candidate):
            self._keep(request_plan.candidate)
        else:
            self.request_plans.append(request_plan)

    def _keep(self, candidate: Candidate) -> None:
        known = self.known[candidate.secret_hash]
        said, liveness = known.last.said, known.liveness
        if said.status == "asking" or liveness is None:
            said = unclear("cut off")
            liveness = liveness_after(known, candidate.check, said, known.last.asked_at)
        self.outcomes[candidate.secret_hash] = Outcome(candidate, said, liveness, known.last.endpoint, asked=False)

    def _row(self, request_plan: RequestPlan, endpoint: str, said: Said) -> CheckRow:
        candidate, now = request_plan.candidate, datetime.now(UTC)
        return CheckRow(
            tenant=self.verifier.tenant,
            secret_hash=candidate.secret_hash,
            run_id=self._id,
            check_key=self._check_key(candidate),
            with_key=request_plan.with_key,
            rule_id=candidate.by.rule_id,
            check_digest=candidate.check.digest,
            endpoint=endpoint,
            said=said,
            asked_at=now,
            due_at=now + due_after(candidate.check, said, self._last(candidate)),
            rests_until=self.rests.get(endpoint),
        )


def _request_of(request_plan: RequestPlan) -> tuple[str, ...]:
    check = request_plan.candidate.check
    return check.kind or check.digest, request_plan.endpoint, request_plan.with_key, request_plan.held_back
