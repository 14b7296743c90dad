"""Decides which of a machine's own targets are large, and runs their rounds as divisions.

Only the owner commits a target's results, because the lake orders them by the commit numbers of one writer. So a
divided round leaves the same rows as an undivided one.
"""

from __future__ import annotations

import queue
import secrets
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, NamedTuple, TypeVar, cast

from blake3 import blake3

from gossip.connectors.objects.threads import Threads
from gossip.connectors.share.divisions import Division, read_division
from gossip.connectors.share.leases import LostShardError
from gossip.engine.incremental.divided import DividedPlan
from gossip.engine.incremental.plan import named_unit
from gossip.engine.incremental.records import is_whole_target
from gossip.flows.share.ranges.claiming import poll_pause
from gossip.flows.share.ranges.collecting import Collection, own_division
from gossip.flows.share.ranges.targets import DivisibleTargets, key_of
from gossip.operators.units import ledger_state, unreadable, unreadable_report
from gossip.schemas.errors import GossipError, RetryableError
from gossip.schemas.ranges import Span, UnorderedError
from gossip.schemas.results import Mark, Result, plan_results
from gossip.schemas.units import PlanReport, ScanUnit, Target

if TYPE_CHECKING:
    from gossip.connectors.share.store import Store
    from gossip.operators.dividing import Batches
    from gossip.operators.range_exchange import RangeExchange
    from gossip.operators.worker import Worker
    from gossip.schemas.ranges import DivisibleSource

LARGE_UNITS, LARGE_BYTES = 64, 1 << 30
"""A target is divided if it has this many units, or several units with this many bytes."""
POLLED_UNITS_MAX = 1024
"""A watch polls a large target of up to this many units on its owner alone. A poll of a larger one is a round."""
_BATCHES_WAITING_MAX = 64
_RETRY_SECONDS = 1.0
_EMPTY = "it is empty here, but was large when its scan began; check the mount, or use another name for the share"
_T = TypeVar("_T")


class _Large(NamedTuple):
    """The key order of a large target, and how its next poll and round begin."""

    order: int
    resume: bool = False
    polled: bool = False
    """Whether its next poll is an ordinary one."""


class TargetDivider:
    """A `Divider`. Create it before forking; each process then keeps the state of its own planner's targets."""

    def __init__(
        self, store: Store, targets: DivisibleTargets, exchange: RangeExchange, poll: Callable[[Target], bytes]
    ) -> None:
        self.store, self.targets, self.exchange, self._poll = store, targets, exchange, poll
        self._taken_over: set[int] = set()
        self._unordered: set[int] = set()
        self._orders: dict[int, int] = {}
        """The key order that each target's last poll has found, so that the next one need not try the others."""
        self._large: dict[int, _Large] = {}

    def assigned(self, target: int, *, taken_over: bool) -> None:
        """See `Divider`."""
        self._large.pop(target, None)
        (self._taken_over.add if taken_over else self._taken_over.discard)(target)

    def poll(self, target: Target) -> bytes:
        """Return a target's fingerprint, or a random one instead of listing a large target. Raises as a poll does."""
        index = target.index
        source = None if index in self._unordered else self.targets.open(target)
        if source is None:
            self._large.pop(index, None)
            return self._poll(target)
        if index in self._taken_over:
            last, _ = _retried(partial(read_division, self.store, key_of(target)))
            self._taken_over.discard(index)
            if last is not None and not last.ended:
                # An empty mount point would complete the remaining ranges, and count all secrets as removed.
                if target.kind != "objects" and next(source.sample(Span()), None) is None:
                    raise RetryableError(f"{target.name}: {_EMPTY}")
                self._large[index] = _Large(last.order, resume=True)
        if (large := self._large.get(index)) is not None:
            return self._poll(target) if large.polled else secrets.token_bytes()
        for order in range(self._orders.get(index, 0), source.key_orders):
            self._orders[index] = order
            with suppress(UnorderedError):
                if (fingerprint := _fingerprint_if_small(source, order)) is None:
                    self._large[index] = _Large(order)
                return fingerprint or secrets.token_bytes()
        self._note_unordered(target)
        return self._poll(target)

    def _note_unordered(self, target: Target) -> None:
        self._unordered.add(target.index)
        self.exchange.warn(f"{target.name}: its store does not list keys in order, so one machine scans it")

    def round(self, worker: Worker, target: int) -> Batches | None:
        """See `Divider`."""
        large = self._large.pop(target, None)
        return None if large is None else self._batches(worker, worker.config.targets[target], large)

    def _batches(self, worker: Worker, target: Target, large: _Large) -> Batches:
        try:
            running = _Round(self, worker, target)
        except (GossipError, OSError) as err:
            yield [*plan_results(unreadable_report(worker, target.index, (unreadable(target.name, err),)), ends=True)]
            return
        report = Threads(1).submit(running.run, large)
        while not (report.done() and running.ready.empty()):
            yield [item for _ in range(running.ready.qsize()) for item in running.ready.get()]
        if isinstance(report.exception(), LostShardError):
            self.exchange.note_replaced()  # the lease process ends the cluster, and nothing more is committed
            return
        if running.order is None:
            self._note_unordered(target)
        elif running.units > 1 and not any(is_whole_target(loss, target.name) for loss in report.result().losses):
            self._large[target.index] = _Large(running.order, polled=running.units <= POLLED_UNITS_MAX)
        yield [*plan_results(report.result(), ends=True)]


def _fingerprint_if_small(source: DivisibleSource, order: int) -> bytes | None:
    """Return a digest of a target's listing, or None as soon as that shows the target to be large."""
    digest, units, size = blake3(), [], 0
    for listed in source.list_range(Span(order=order)):
        digest.update(ascii(listed.unlisted).encode())
        if listed.unit is not None:
            units.append(listed.unit)
            size += listed.unit.bytes
        if len(units) >= LARGE_UNITS or (len(units) > 1 and size >= LARGE_BYTES):
            return None
    for unit in units:
        digest.update(source.content_key(unit))
    return digest.digest()


def _retried(request: Callable[[], _T]) -> _T:
    """Repeat a request to the share's store after transient errors. A long outage ends the whole cluster."""
    while True:
        with suppress(RetryableError):
            return request()
        time.sleep(_RETRY_SECONDS)


class _Round:
    """One round of a large target. Create it on the planner's thread, and run it on another."""

    def __init__(self, divider: TargetDivider, worker: Worker, target: Target) -> None:
        self._store, self._exchange, self._target = divider.store, divider.exchange, target
        if (source := divider.targets.open(target)) is None:
            raise RetryableError("it has been replaced by something else since it was polled")
        records, state = worker.tools.records(target.index), ledger_state(worker, target.index)
        self._source, self._item = source, records.item
        self._plan = DividedPlan(target.index, source, records, state)
        self._division = Division(key_of(target), target.name, 0, "", divider.targets.settings(target), state.policy)
        self.ready: queue.Queue[list[Result | Mark | ScanUnit]] = queue.Queue(_BATCHES_WAITING_MAX)
        self.units = 0
        self.order: int | None = 0
        """The order of the store's keys; None if it has none of the known ones."""

    def run(self, large: _Large) -> PlanReport:
        """Put all results into `ready`, and return the report. Raises LostShardError."""
        try:
            for order in range(large.order, self._source.key_orders):
                self.order, self.units = order, 0
                with suppress(UnorderedError):
                    self._divide(order, resume=large.resume)
                    return self._plan.report()
                self._plan.restart()
            self.order = None
            return self._plan_alone()
        except LostShardError:
            raise
        except (GossipError, OSError) as err:
            return self._plan.report(PlanReport(self._target.index, 0, 0, 0, (unreadable(self._target.name, err),)))
        finally:
            self._exchange.own(self._target.index, 0)

    def _divide(self, order: int, *, resume: bool) -> None:
        new = replace(self._division, id=secrets.randbits(62) + 1, owner=secrets.token_hex(8), order=order)
        division = _retried(partial(own_division, self._store, new, resume=resume))
        self._exchange.own(self._target.index, division.id)
        collection = Collection(self._store, division)
        try:
            while True:
                began = time.monotonic()
                _retried(partial(self._collect, collection))
                if collection.complete:
                    break
                time.sleep(poll_pause(time.monotonic() - began))
        finally:
            _retried(collection.end)

    def _collect(self, collection: Collection) -> None:
        for start, delivery in collection.poll():
            self.units += len(delivery.units)
            self.ready.put(list(self._plan.add(start, delivery)))

    def _plan_alone(self) -> PlanReport:
        """List the whole target here, and pass the units that are still needed to this machine's workers."""
        for item in self._source.plan_beyond(frozenset()):
            if isinstance(item, ScanUnit) and (
                unit := self._plan.needed(b"", named_unit(self._source, self._item, item))
            ):
                self.ready.put([replace(unit, item=self._item)])
        return self._plan.report(cast("PlanReport", item))
