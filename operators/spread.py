"""Spreads work evenly over the workers of one machine.

A unit's cost is known only after it was scanned, so dealing units out in advance leaves workers waiting for each other
at the end. Instead, every worker is sent every unit and the first free one takes it; shared memory records which units
are taken. Bytewax has no operator for this, but it routes keyed items by a hash that is the same in every process, so
each worker has a key that reaches it. If a later version routes differently, the only effect is a less even spread.
"""

from __future__ import annotations

import multiprocessing
from collections import deque
from collections.abc import Callable, Iterable
from datetime import datetime
from typing import Generic, NamedTuple, TypeVar

from bytewax import operators as op
from bytewax.dataflow import Stream, operator
from bytewax.operators import StatefulBatchLogic

from gossip.operators.epochs import Closing
from gossip.operators.pace import AT_ONCE, hurry
from gossip.operators.shared import shared_counters

X = TypeVar("X")
Y = TypeVar("Y")

_MASK = (1 << 64) - 1
_TERMINATOR = b"\xff"
"""The byte that Rust appends to a string before hashing it."""
_BACKLOG_ITEMS = 32
"""A worker with more to offer takes items itself only once this many wait for each worker. The margin is large because
one of 30 consecutive units may cost as much as all the others.
"""


def route_hash(key: str) -> int:
    """SipHash-1-3 with a zero key, as Rust's default hasher computes it for a string."""
    data = key.encode() + _TERMINATOR
    state = (0x736F6D6570736575, 0x646F72616E646F6D, 0x6C7967656E657261, 0x7465646279746573)
    whole = len(data) - len(data) % 8
    words = [int.from_bytes(data[at : at + 8], "little") for at in range(0, whole, 8)]
    words.append((len(data) & 0xFF) << 56 | int.from_bytes(data[whole:], "little"))
    for word in words:
        v0, v1, v2, v3 = _round((*state[:3], state[3] ^ word))
        state = (v0 ^ word, v1, v2, v3)
    state = (state[0], state[1], state[2] ^ 0xFF, state[3])
    for _ in range(3):
        state = _round(state)
    return state[0] ^ state[1] ^ state[2] ^ state[3]


def _rotated(value: int, bits: int) -> int:
    return (value << bits | value >> (64 - bits)) & _MASK


def _round(state: tuple[int, int, int, int]) -> tuple[int, int, int, int]:
    v0, v1, v2, v3 = state
    v0 = (v0 + v1) & _MASK
    v1 = _rotated(v1, 13) ^ v0
    v0 = _rotated(v0, 32)
    v2 = (v2 + v3) & _MASK
    v3 = _rotated(v3, 16) ^ v2
    v0 = (v0 + v3) & _MASK
    v3 = _rotated(v3, 21) ^ v0
    v2 = (v2 + v1) & _MASK
    v1 = _rotated(v1, 17) ^ v2
    return v0, v1, _rotated(v2, 32), v3


def worker_keys(workers: int) -> tuple[str, ...]:
    """For each worker, a key that Bytewax routes to it."""
    found: dict[int, str] = {}
    number = 0
    while len(found) < workers:
        found.setdefault(route_hash(str(number)) % workers, str(number))
        number += 1
    return tuple(found[worker] for worker in range(workers))


class WorkQueue:
    """Shared counters of each worker's offered items, and of those that were taken. Create it before forking."""

    def __init__(self, workers: int) -> None:
        self.workers = workers
        self._offered, self._taken = shared_counters(workers), shared_counters(workers)
        self._lock = multiprocessing.get_context("fork").Lock()

    def offer(self, giver: int) -> int:
        """Count a new item of the worker `giver` and return its number. Only that worker may call this."""
        number = self._offered[giver]
        self._offered[giver] = number + 1
        return number

    def is_taken(self, giver: int, number: int) -> bool:
        """Whether some worker has taken an item."""
        return number < self._taken[giver]

    def take(self, giver: int, number: int) -> bool:
        """Try to take an item, and return whether the caller got it. Each worker must try a giver's items in order."""
        if self.is_taken(giver, number):
            return False
        with self._lock:
            free = number == self._taken[giver]
            if free:
                self._taken[giver] = number + 1
            return free

    @property
    def left(self) -> int:
        """The number of items that no worker has taken yet."""
        return sum(self._offered) - sum(self._taken)


class Offer(NamedTuple, Generic[X]):
    """An item that was sent to all workers, with the index of the worker that offered it."""

    giver: int
    number: int
    """The item's position among the giver's items, from 0."""
    item: X


class Spread:
    """One worker's view of a `WorkQueue`."""

    def __init__(self, queue: WorkQueue, me: int, closing: Closing | None = None) -> None:
        self.queue = queue
        self.closing = closing
        self.me = me
        self.keys = worker_keys(queue.workers)
        self.givers: set[object] = set()
        """The producers on this worker that have more items to offer, and are free to do so."""
        self._announced = 0

    def next_number(self) -> int:
        """The number that `offer` will give to an item. Producers call this for every item, in the order of offers."""
        self._announced += 1
        return self._announced - 1

    def is_taken(self, number: int) -> bool:
        """Whether some worker has taken this worker's item with that number."""
        return self.queue.is_taken(self.me, number)

    def offer(self, item: X) -> list[tuple[str, Offer[X]]]:
        """Offer an item, and return one copy for each worker, under that worker's key."""
        offer = Offer(self.me, self.queue.offer(self.me), item)
        return [(key, offer) for key in self.keys]

    @property
    def gives(self) -> bool:
        """Whether this worker should offer more items before taking any, so that the others do not run out."""
        return bool(self.givers) and self.queue.left < _BACKLOG_ITEMS * self.queue.workers

    @property
    def held_back(self) -> bool:
        """Whether this worker should take nothing now, so that the epoch that has ended gets stored."""
        return self.closing is not None and self.closing.holds_back()


class TakeLogic(StatefulBatchLogic[Offer[X], Y, None]):
    """Takes one item at a time, so that the worker can plan and send results in between."""

    def __init__(self, work: Callable[[X], Y], spread: Spread) -> None:
        self._work = work
        self._spread = spread
        self._offers: deque[Offer[X]] = deque()

    def on_batch(self, values: list[Offer[X]]) -> tuple[Iterable[Y], bool]:
        """Queue the offers; they are taken in `on_notify`."""
        self._offers.extend(values)
        return (), StatefulBatchLogic.RETAIN

    def on_notify(self) -> tuple[Iterable[Y], bool]:
        """The result of the next item that nobody else has taken, if there is one."""
        if self._spread.held_back:
            hurry()
            return (), StatefulBatchLogic.RETAIN
        while self._offers and not self._spread.gives:
            giver, number, item = self._offers.popleft()
            if self._spread.queue.take(giver, number):
                return (self._work(item),), StatefulBatchLogic.RETAIN
        return (), StatefulBatchLogic.RETAIN

    def notify_at(self) -> datetime | None:
        """An immediate wake-up while offers remain; otherwise None."""
        return AT_ONCE if self._offers else None

    def on_eof(self) -> tuple[Iterable[Y], bool]:
        """The results of all remaining items that this worker can take."""
        results: list[Y] = []
        while self._offers:
            results.extend(self.on_notify()[0])
        return results, StatefulBatchLogic.DISCARD

    def snapshot(self) -> None:
        """There is no state to resume from."""


@operator
def spread_map(step_id: str, up: Stream[X], work: Callable[[X], Y], spread: Spread | None) -> Stream[Y]:
    """Map `work` over the items on whichever worker is free. Without a `spread`, items are dealt out at random."""
    if spread is None:
        dealt = op.redistribute("redistribute", up)
        return op.flat_map_batch("work", dealt, lambda items: [work(item) for item in items])
    offered = op.flat_map("offer", up, spread.offer)
    worked = op.stateful_batch("take", offered, lambda _state: TakeLogic(work, spread))
    return op.map("results", worked, lambda pair: pair[1])
