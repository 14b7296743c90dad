"""Searches all orders in which two machines can claim, split and deliver the ranges of a small division.

A step is one request to the store. A real call is interrupted at its next request, and is later run again with the
answers that it has had so far. This makes every state a value, and needs no threads.
"""

from __future__ import annotations

from collections import defaultdict
from contextlib import suppress
from dataclasses import replace
from functools import cache
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, NamedTuple

import pytest

from gossip.connectors.share import cached, deliveries, range_leases, records
from gossip.connectors.share.deliveries import DeliveryReader, write_delivery
from gossip.connectors.share.divisions import Division
from gossip.connectors.share.leases import LostShardError
from gossip.connectors.share.range_leases import Claimant, Progress, RangeLease, claim_range, request_split
from gossip.connectors.share.ranges import ROOT, RangeRecord, RangeTable
from gossip.connectors.share.store import Listed, OvertakenError, Record
from gossip.engine.shards import shard as transitions
from gossip.engine.shards.sampling import Cut
from gossip.schemas.errors import GossipError, RetryableError
from gossip.schemas.ranges import Delivered, Delivery, Unlisted
from tests.models.faults import Fault
from tests.models.search import CounterexampleError, Reached, explore

if TYPE_CHECKING:
    from collections.abc import Iterator

DIVISION = Division("bucket", "bucket", 1, "owner", "settings", "policy")
LEASE_SECONDS = 10
KILL, EXPIRY, LOST_ANSWER, RELEASE = MISHAPS = "kill", "expiry", "lost answer", "release"
NOT_TILED = "the ranges do not tile the keys"
NOT_ONCE = "the deliveries do not hold each key up to the cursors once"
DAMAGED = "a counted delivery cannot be read"
STUCK = "the end cannot be reached"

Files = frozenset[tuple[str, Record]]


class Bounds(NamedTuple):
    """The keys, which are one letter each, and the number and kinds of the mishaps in one history."""

    keys: str = "ab"
    mishaps: int = 1
    kinds: tuple[str, ...] = MISHAPS


class UnansweredError(Exception):
    """Interrupts a call at a request that has no answer yet. The arguments are that request."""


def served(files: Files, verb: str, name: str, data: bytes = b"", tag: str | None = None) -> tuple[Any, Files]:
    """Return the answer to a request and the files after it. A tag counts the writes of its record."""
    stored = dict(files)
    if verb == "list":
        below = sorted(path for path in stored if path.startswith(f"{name}/"))
        return tuple((path[len(name) + 1 :], Listed(stored[path].tag, 0)) for path in below), files
    if verb == "get":
        return stored.get(name), files
    if tag != (stored[name].tag if name in stored else None):
        return OvertakenError, files
    stored[name] = Record(data, str(int(tag or 0) + 1))
    return stored[name].tag, frozenset(stored.items())


class Replay:
    """A `Store` that gives the recorded answers, each with its time. Then it serves `files`, if there are any."""

    shown = "memory"

    def __init__(self, answers: tuple = (), files: Files | None = None, now: int = 0) -> None:
        self._answers, self.files, self.now = list(answers), files, now

    def _ask(self, *request: Any) -> Any:
        if self._answers:
            answer, self.now = self._answers.pop(0)
        elif self.files is None:
            raise UnansweredError(*request)
        else:
            answer, self.files = served(self.files, *request)
        if isinstance(answer, type):
            raise answer("the put has failed")
        return answer

    def get(self, name: str) -> Record | None:
        """See `Store`."""
        return self._ask("get", name)

    def put(self, name: str, data: bytes, tag: str | None) -> str:
        """See `Store`."""
        return self._ask("put", name, data, tag)

    def listed(self, folder: str) -> dict[str, Listed]:
        """See `Store`."""
        return dict(self._ask("list", folder))


class Machine(NamedTuple):
    """A machine's lease, and the call that it is making. The machine with an odd id owns the target."""

    id: int
    held: Record | None = None
    token: str = ""
    call: tuple = ()
    began: int = 0
    answers: tuple = ()
    request: tuple = ()


class State(NamedTuple):
    """The store, the machines, the mishaps that may still happen, and the time."""

    files: Files
    machines: tuple[Machine, ...]
    mishaps: int
    now: int = 1
    orphaned: bool = False
    """Whether a killed machine may have left a lease. Its expiry is not a further mishap."""


@cache
def parsed(data: bytes) -> RangeRecord:
    """Return the record of a range from its stored bytes."""
    return RangeTable(Replay(((Record(data, ""), 0),)), DIVISION).read(0)[0]


class Model:
    """The steps and the invariants of one search."""

    def __init__(self, bounds: Bounds) -> None:
        self._bounds, self._keys = bounds, [letter.encode() for letter in bounds.keys]
        self._resumed, self._calls = cache(self._resume), cache(self._possible_calls)
        self._ranges = cache(lambda files: RangeTable(Replay(files=files), DIVISION).ranges())
        self._before: defaultdict[State, list[State]] = defaultdict(list)
        self._writes: defaultdict[Files, dict[Files, str]] = defaultdict(dict)
        store = Replay(files=frozenset())
        RangeTable(store, DIVISION).write(RangeRecord.new(ROOT), None)
        self._start = State(store.files, (Machine(1), Machine(2)), bounds.mishaps)

    def _inside(self, record: RangeRecord) -> list[bytes]:
        after, last = record.bounds
        return [key for key in self._keys if after < key <= (last or key)]

    def _ahead(self, record: RangeRecord) -> list[bytes]:
        return [key for key in self._inside(record) if key > (record.shard.cursor.key or b"")]

    def _possible_calls(self, held: Record | None, files: Files) -> list[tuple]:
        if held is None:
            seen = [one for one in self._ranges(files) if not one.shard.terminal]
            long = [one for one in seen if one.shard.hold and len(self._ahead(one)) > 1]
            claims = [("claim", one.shard.id, one.data()) for one in seen]
            return claims + [("request_split", one.shard.id) for one in long]
        record = parsed(held.data)
        if not record.split_wanted:
            return [("deliver",), ("refresh",)]
        return [("deliver",), ("refuse_split",), *(("split", key) for key in self._ahead(record)[:-1])]

    def _resume(self, machine: Machine) -> Machine:
        """Run a machine's call up to its next request or its end."""
        try:
            with suppress(LostShardError, RetryableError):
                lease = self._call(machine, Replay(machine.answers, now=machine.began))
                if lease is not None and lease.record.shard.hold is not None:
                    return Machine(machine.id, Record(lease.record.data(), lease._tag), lease.token)
        except UnansweredError as request:
            return machine._replace(request=request.args)
        return Machine(machine.id)

    def _call(self, machine: Machine, store: Replay) -> RangeLease | None:
        table, claimant = RangeTable(store, DIVISION), Claimant(machine.id, LEASE_SECONDS, lambda: store.now)
        verb, *given = machine.call
        if verb == "request_split":
            request_split(table, given[0])
            return None
        if verb == "claim":
            read = machine.answers[0][0] if machine.answers else None
            range_leases.secrets.token_hex = lambda _size: f"{machine.id}-{given[0]:x}-{read.tag if read else 0}"
            return claim_range(table, parsed(given[1]), claimant, owner=machine.id % 2 == 1)
        lease = RangeLease(table, claimant, parsed(machine.held.data), machine.held.tag)
        lease.token = machine.token
        try:
            if verb == "deliver":
                self._deliver(lease)
            else:
                getattr(lease, verb)(*(Cut(key, b"", b"") for key in given))
        except RetryableError:
            lease.release()  # `RangeManager` does the same.
        return lease

    def _deliver(self, lease: RangeLease) -> None:
        key, *rest = self._ahead(lease.record) or [b""]
        delivery = Delivery([Delivered(key.decode(), "objects")], Unlisted())
        before = lease.record.results.get(lease.token, 0)
        stored = write_delivery(lease.table.store, DIVISION, lease.token, before, delivery)
        (lease.checkpoint if rest else lease.finish)(Progress(key or None, stored, 0, 0))

    def _moves(self, state: State, machine: Machine, kinds: tuple[str, ...]) -> Iterator[tuple[str, Machine, State]]:
        """Yield each step of one machine, with that machine and the rest of the state after it."""
        if KILL in kinds and (machine.held or machine.call):
            yield "is killed", Machine(machine.id + 2), state._replace(mishaps=state.mishaps - 1, orphaned=True)
        if RELEASE in kinds and machine.held and not machine.call:
            stopping = self._resumed(machine._replace(call=("release",), began=state.now))
            yield "is stopped", stopping, state._replace(mishaps=state.mishaps - 1)
        calls = () if machine.call else self._calls(machine.held, state.files)
        begun = [self._resumed(machine._replace(call=call, began=state.now)) for call in calls]
        for one in (one for one in (machine, *begun) if one.request):
            answer, files = served(state.files, *one.request)
            # A put that was applied also seems overtaken if somebody writes before the client has read it back.
            errors = (RetryableError, OvertakenError) if LOST_ANSWER in kinds and files is not state.files else ()
            for heard in (answer, *errors):
                lost = heard is not answer
                step = f"{one.call[:2]}: {one.request[:2]}" + (f" is applied, but raises {heard}" if lost else "")
                after = self._resumed(one._replace(answers=(*one.answers, (heard, state.now))))
                yield step, after, state._replace(files=files, mishaps=state.mishaps - lost)

    def _steps(self, state: State) -> Iterator[tuple[str, State]]:
        kinds = self._bounds.kinds if state.mishaps else ()
        if state.orphaned or EXPIRY in kinds:
            left = state.mishaps - (not state.orphaned)
            yield "all leases expire", State(state.files, state.machines, left, state.now + 2 * LEASE_SECONDS)
        for machine in state.machines:
            for step, moved, after in self._moves(state, machine, kinds):
                machines = tuple(moved if one is machine else one for one in state.machines)
                yield f"machine {machine.id} {step}", after._replace(machines=machines)

    def _noted_steps(self, state: State) -> Iterator[tuple[str, State]]:
        for step, after in self._steps(state):
            if after.mishaps == state.mishaps:  # The way to the end must not depend on a mishap.
                self._before[after].append(state)
            if after.files is not state.files:
                self._writes[state.files].setdefault(after.files, step)
            yield step, after

    def _broken(self, files: Files, answers: tuple = ()) -> str:
        """Poll twice as the owner does, starting with the given answers, and return the invariant that fails."""
        store, delivered = Replay(answers, files), []
        table, reader = RangeTable(store, DIVISION), DeliveryReader(store, DIVISION)
        for _ in range(2):
            ranges = table.ranges()
            starts, ends = zip(*(one.bounds for one in ranges), strict=True)
            if (*starts, b"") != (b"", *ends) or [key for one in ranges for key in self._inside(one)] != self._keys:
                return NOT_TILED
            try:
                delivered += [(start, unit.id.encode()) for start, one in reader.new(ranges) for unit in one.units]
            except GossipError:
                return DAMAGED
            passed = [
                (one.shard.spec.range.start, key)
                for one in ranges
                for key in self._inside(one)
                if one.shard.terminal or key not in self._ahead(one)
            ]
            if sorted(delivered, key=lambda pair: pair[0]) != passed:
                return NOT_ONCE
        return ""

    def search(self) -> int:
        """Check all states of the machines, and return their number."""
        reached, states, broken = Reached(self._start), [], cache(self._broken)

        def look(state: State) -> None:
            states.append(state)
            if problem := broken(state.files):
                raise reached.counterexample(state, problem)

        explore(reached, self._noted_steps, look)
        todo = [state for state in states if all(one.shard.terminal for one in self._ranges(state.files))]
        ending = set(todo)
        while todo:
            new = set(self._before[todo.pop()]) - ending
            ending |= new
            todo += new
        for state in states:
            if state not in ending:
                raise reached.counterexample(state, STUCK)
        return len(reached)

    def search_reads(self) -> int:
        """Check every read of the table that overlaps the writes which `search` has found. Return the state count.

        A reader changes nothing, so this search needs only the states of the store, and not those of the machines.
        """
        reached = Reached((self._start.files, ()))

        @cache
        def next_request(answers: tuple) -> tuple:
            try:
                RangeTable(Replay(answers), DIVISION).ranges()
            except UnansweredError as request:
                return request.args
            return ()

        def steps(state: tuple[Files, tuple]) -> Iterator[tuple[str, tuple[Files, tuple]]]:
            files, answers = state
            if request := next_request(answers):
                yield f"the reader asks {request}", (files, (*answers, (served(files, *request)[0], 0)))
                yield from ((step, (after, answers)) for after, step in self._writes[files].items())

        def look(state: tuple[Files, tuple]) -> None:
            if not next_request(state[1]) and (problem := self._broken(*state)):
                raise reached.counterexample(state, problem)

        explore(reached, steps, look)
        return len(reached)


@pytest.fixture(autouse=True)
def _repeatable(monkeypatch: pytest.MonkeyPatch) -> None:
    """Remove randomness and threads. The tags of this store differ without a nonce."""
    for module in (records, range_leases):
        monkeypatch.setattr(module, "secrets", SimpleNamespace(token_hex=lambda _size: ""))
    for module in (cached, deliveries):
        monkeypatch.setattr(module, "get_all", lambda store, names: list(map(store.get, names)))


@pytest.mark.parametrize(
    ("bounds", "states"),
    [(Bounds("abc", 0), (938, 12009)), (Bounds("ab", 1), (15653, 66233)), (Bounds("a", 2), (12689, 9043))],
)
def test_every_key_is_delivered_once(bounds: Bounds, states: tuple[int, int]) -> None:
    """The invariants hold in every state and for every overlapping read, and the end can always be reached."""
    model = Model(bounds)
    assert (model.search(), model.search_reads()) == states


def written_with(guard: str, change: Any) -> Fault:
    """Return a fault that changes each record of a range before it is stored."""
    return Fault(guard, RangeTable, "write", lambda write, table, record, tag: write(table, change(record), tag))


def adopt_the_lease(_refresh: Any, lease: RangeLease) -> None:
    """Refresh a lease wrongly, so that its holder goes on although another machine has claimed the range."""
    record, lease._tag = lease.table.read(lease.record.shard.id)
    others = {token: count for token, count in record.results.items() if token != lease.token}
    lease.record = replace(lease.record, results=others | lease.record.results, split_wanted=record.split_wanted)


CONTROLS = (
    (written_with("a split names its child", lambda one: replace(one, children=())), (), NOT_TILED),
    (
        written_with("a claim keeps results", lambda one: replace(one, results=dict([*one.results.items()][-1:]))),
        (KILL,),
        NOT_ONCE,
    ),
    (
        written_with("only stored results count", lambda one: replace(one, results=dict.fromkeys(one.results, 1))),
        (),
        DAMAGED,
    ),
    (
        Fault("the cursor moves with the count", range_leases, "at_cursor", lambda _real, state, *_: state),
        (),
        NOT_ONCE,
    ),
    (
        Fault("a replaced holder stops", RangeLease, "refresh", adopt_the_lease),
        (EXPIRY,),
        NOT_ONCE,
    ),
    (
        Fault(
            "a repeated split is recognised",
            transitions,
            "split_residual",
            lambda split, *given: replace(split(*given), replayed=False),
        ),
        (LOST_ANSWER,),
        NOT_TILED,
    ),
    (
        Fault("a lease expires", Claimant, "now", lambda *_: 1),
        (KILL,),
        STUCK,
    ),
)


@pytest.mark.parametrize(("fault", "kinds", "broken"), CONTROLS, ids=[one[0].guard for one in CONTROLS])
def test_a_broken_protocol_is_caught(fault: Fault, kinds: tuple[str, ...], broken: str) -> None:
    """Without each guard, the search finds a trace that breaks the expected invariant."""
    with fault.injected(), pytest.raises(CounterexampleError) as caught:
        Model(Bounds(kinds=kinds)).search()
    assert caught.value.broken == broken


def test_a_reader_that_needs_an_atomic_read_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    """A reader that joins two reads of the table is right in every single state, but not while a split happens."""
    ranges = RangeTable.ranges
    monkeypatch.setattr(RangeTable, "ranges", lambda table: ranges(table)[:1] + ranges(table)[1:])
    model = Model(Bounds(mishaps=0))
    model.search()
    with pytest.raises(CounterexampleError) as caught:
        model.search_reads()
    assert caught.value.broken == NOT_TILED
