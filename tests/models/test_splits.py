"""Shards that are cut, taken over and finished in any order: every key has one home, and is handled once."""

from __future__ import annotations

from dataclasses import replace
from itertools import product
from typing import TYPE_CHECKING, Any, NamedTuple

import pytest

from gossip.engine.identity import op_id, tenant_id
from gossip.engine.shards import cursor, splits
from gossip.engine.shards import shard as transitions
from gossip.engine.shards.book import Book, Snapshot, StartCall
from gossip.engine.shards.cursor import INITIAL, Cursor
from gossip.engine.shards.errors import InvariantBrokenError
from gossip.engine.shards.hints import ShardSpec
from gossip.engine.shards.ranges import EVERYTHING
from gossip.engine.shards.records import Shard, ShardStatus
from gossip.engine.shards.run import RunConfig, ShardInit
from gossip.engine.shards.splits import plan_replace
from gossip.schemas.errors import GossipError
from tests.models.faults import Fault
from tests.models.search import CounterexampleError, Reached, explore

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from gossip.engine.shards.records import Lease, Outcome

TENANT = tenant_id(b"default")
RUN, LEASE_TIME = 1, 10
KEYS = (b"a", b"b", b"c")


class Bounds(NamedTuple):
    """How far the search goes: leases that are given, and how often all of them run out."""

    leases: int = 2
    lapses: int = 1
    shards: int = 2


class State(NamedTuple):
    """Records, all leases that were ever given, how often each key was handled, and the time."""

    records: Snapshot
    leases: tuple[Lease, ...]
    handled: tuple[int, ...] = (0,) * len(KEYS)
    now: int = 1


def start() -> State:
    """One shard of all keys."""
    book = Book()
    book.start_run(RunConfig(LEASE_TIME), [ShardInit(0, ShardSpec(EVERYTHING))], StartCall(TENANT, RUN, now=1, op=1))
    return State(book.snapshot(), ())


def ahead(shard: Shard) -> Iterator[int]:
    """Keys of a shard, by their number, that are not behind its cursor."""
    for number, key in enumerate(KEYS):
        if key in shard.spec.range and (shard.cursor.key is None or key > shard.cursor.key):
            yield number


def operations(shard: Shard, lease: Lease) -> Iterator[tuple[str, Callable[[Book, int], Outcome]]]:
    """Everything that a worker may ask under a lease, sensible or not; an operation has one id whenever it is asked.

    A split may have been planned before the shard was cut: then its parts are those of all keys.
    """

    def op(name: str, key: bytes = b"") -> int:
        return op_id(RUN, lease.shard, name, 0, key)

    def move(key: bytes) -> Callable[[Book, int], Outcome]:
        return lambda book, now: book.checkpoint(lease, now, op("checkpoint", key), Cursor(key))

    def split(name: str, parts: tuple[ShardSpec, ...], key: bytes) -> Callable[[Book, int], Outcome]:
        return lambda book, now: getattr(book, f"split_{name}")(lease, now, op(name, key), parts)

    yield "complete", lambda book, now: book.complete(lease, now, op("complete"))
    for key in KEYS:
        yield f"checkpoint {key.decode()}", move(key)
        for spec in {shard.spec, ShardSpec(EVERYTHING)}:
            if key in spec.range and key != spec.range.start:
                for name in ("replace", "residual"):
                    yield f"{name} at {key.decode()}", split(name, plan_replace(spec, [key]), key)


class Model:
    """The steps, and what must hold."""

    def __init__(self, bounds: Bounds) -> None:
        self.bounds = bounds
        self.reached = Reached(start())

    def steps(self, state: State) -> Iterator[tuple[str, State]]:
        """The possible next steps. A step that is refused changes nothing."""
        if len(state.leases) < self.bounds.leases:
            for shard, worker in product(state.records.shards, (0, 1)):
                book = Book.restored(state.records)
                try:
                    grant = book.acquire(TENANT, RUN, shard.id, worker, state.now)
                except InvariantBrokenError as err:
                    raise self.reached.counterexample(state, f"worker {worker} takes an ended shard: {err}") from err
                except GossipError:
                    continue
                yield (
                    f"worker {worker} takes a shard",
                    state._replace(records=book.snapshot(), leases=(*state.leases, grant.lease)),
                )
        if state.now < self.bounds.lapses * LEASE_TIME:
            yield "leases run out", state._replace(now=state.now + LEASE_TIME)
        for number, lease in enumerate(state.leases):
            shard = Book.restored(state.records).shard(TENANT, RUN, lease.shard)
            for name, call in operations(shard, lease):
                if "at" in name and len(state.records.shards) >= self.bounds.shards:
                    continue
                yield from self._asked(state, shard, lease, (f"lease {number}: {name}", call))

    def _asked(
        self, state: State, shard: Shard, lease: Lease, what: tuple[str, Callable[[Book, int], Outcome]]
    ) -> Iterator[tuple[str, State]]:
        book = Book.restored(state.records)
        name, call = what
        try:
            outcome = call(book, state.now)
        except InvariantBrokenError as err:
            raise self.reached.counterexample(state, f"{name}: {err}") from err
        except GossipError:
            return
        if outcome.replayed:
            return
        if (lease.fence, shard.leased(state.now)) != (shard.fence, True):
            raise self.reached.counterexample(state, f"{name} works without a lease")
        after = (
            set()
            if "at" in name
            else set(ahead(shard)) - (set() if outcome.shard.status is ShardStatus.DONE else set(ahead(outcome.shard)))
        )
        handled = tuple(count + (number in after) for number, count in enumerate(state.handled))
        yield name, state._replace(records=book.snapshot(), handled=handled)

    def look(self, state: State) -> None:
        """Raise unless all that is left, done by one more worker, makes every key handled once."""
        counts = list(state.handled)
        for shard in state.records.shards:
            if shard.status is ShardStatus.ACTIVE:
                for number in ahead(shard):
                    counts[number] += 1
        if counts != [1] * len(KEYS):
            raise self.reached.counterexample(state, f"keys are handled {counts} times")


def search(bounds: Bounds) -> int:
    """How many states there are."""
    model = Model(bounds)
    explore(model.reached, model.steps, model.look)
    return len(model.reached)


def taken_for_active(acquire: Any, shard: Shard, *rest: Any) -> Any:
    """`acquire`, blind to the end of a shard."""
    outcome, lease = acquire(replace(shard, status=ShardStatus.ACTIVE), *rest)
    return replace(outcome, shard=replace(outcome.shard, status=shard.status)), lease


FAULTS = (
    Fault(
        "a lease has the last fence",
        transitions,
        "_check_lease",
        lambda check, shard, lease, now: check(shard, replace(lease, fence=shard.fence), now),
    ),
    Fault("a lease ends", transitions, "_check_lease", lambda check, shard, lease, _now: check(shard, lease, 0)),
    Fault("nobody takes an ended shard", transitions, "acquire", taken_for_active),
    Fault(
        "a cut is beyond the cursor",
        transitions,
        "check_replace",
        lambda check, spec, _cursor, parts: check(spec, INITIAL, parts),
    ),
    Fault("the first child goes on", transitions, "first_cursor", lambda *_: INITIAL),
    Fault("children cover their parent", splits, "tiles", lambda *_: True),
    Fault("a cursor stays in its range", cursor, "check_place", lambda *_: None),
)


@pytest.mark.parametrize(
    ("bounds", "states"),
    [
        (Bounds(), 4678),
        (Bounds(lapses=0, shards=3), 2281),
        pytest.param(Bounds(shards=3), 9578, marks=pytest.mark.slow),
    ],
)
def test_every_key_is_handled_once(bounds: Bounds, states: int) -> None:
    """Whatever workers do, late ones included."""
    assert search(bounds) == states


@pytest.mark.parametrize("fault", FAULTS, ids=[fault.guard for fault in FAULTS])
def test_every_guard_is_needed(fault: Fault) -> None:
    """Without any one of them, the search finds a trace."""
    with fault.injected(), pytest.raises(CounterexampleError):
        search(Bounds(shards=3))
