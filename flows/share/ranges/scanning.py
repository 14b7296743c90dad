"""Scans one leased range of keys: lists it, has its units scanned, delivers their results, and splits it on request."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import replace
from typing import NamedTuple

from gossip.connectors.share.deliveries import write_delivery
from gossip.connectors.share.range_leases import Progress, RangeLease
from gossip.connectors.share.ranges import UNORDERED, UNREADABLE
from gossip.engine.incremental.divided import attempts_of
from gossip.engine.incremental.plan import named_unit, unit_to_scan
from gossip.engine.limits import SPAWNED_PER_SHARD_MAX
from gossip.engine.shards.cursor import INITIAL
from gossip.engine.shards.ranges import EVERYTHING
from gossip.engine.shards.records import ParkReason
from gossip.engine.shards.sampling import PAGE_KEYS, Cut, sampled_cut
from gossip.engine.shards.splits import weighted_cut
from gossip.operators.units import unreadable
from gossip.schemas.errors import GossipError
from gossip.schemas.memory import LedgerState
from gossip.schemas.ranges import Delivered, Delivery, DivisibleSource, ListedUnit, Span, Unlisted, UnorderedError
from gossip.schemas.results import UnitResult
from gossip.schemas.units import ScanUnit

UNITS_PER_WORKER = 4
"""Units that are in the dataflow at once, for each worker. These can no longer be split off."""
_BYTES_PER_WORKER = 32 << 20
AHEAD_OBJECTS = 5 * PAGE_KEYS
"""Objects that are listed ahead before a split. A range that ends among them needs no sampling."""
_OBJECT_WORK = 64 << 10
"""The bytes that take about as long to read as one more request does."""
SPLIT_WORK_MIN = 2 * PAGE_KEYS * _OBJECT_WORK
"""A range with less work left is not split."""
_UNDELIVERED_MAX = 4096
"""Listing pauses when this many units wait for an earlier one, or for the next delivery."""


class LocalFailure(Exception):
    """A helping machine cannot read a range. The cause may be its own, such as a missing login or mount."""


class RangeWork(NamedTuple):
    """The source, ledger state and workers with which a machine scans the ranges of one target."""

    source: DivisibleSource
    item: bytes
    state: LedgerState
    scan: Callable[[ScanUnit], Future[UnitResult]]
    workers: int
    owner: bool
    """Whether this machine owns the target. Only then is a failure final."""


class _Begun(NamedTuple):
    listed: ListedUnit
    result: Future[UnitResult] | None


def give_up(lease: RangeLease, err: Exception) -> None:
    """End a newly claimed range that its owner cannot open, with the loss of the whole target."""
    table, record = lease.table, lease.record
    delivery = Delivery([], Unlisted(losses=[unreadable(table.division.target, err)]))
    stored = write_delivery(table.store, table.division, lease.token, 0, delivery)
    lease.finish(Progress(None, stored, record.objects, record.size), UNREADABLE)


class RangeScan:
    """The steps of scanning a range, for one thread. They raise LocalFailure and as `RangeLease` does.

    After an error the scan cannot go on, but a new one can continue from the stored cursor.
    """

    def __init__(self, lease: RangeLease, work: RangeWork) -> None:
        self._lease, self._work = lease, work
        record, (after, last) = lease.record, lease.record.bounds
        self._span = Span(record.shard.cursor.key or after, last, lease.table.division.order)
        self._listing = work.source.list_range(self._span)
        self._listed_all = self._listed_any = self._read_any = False
        self._reason: ParkReason | None = None
        self._ahead: deque[ListedUnit] = deque()
        """The units that are listed, and can still be split off."""
        self._begun: deque[_Begun] = deque()
        self.running: dict[Future[UnitResult], int] = {}
        """The units in the dataflow, with their bytes."""
        self._progress = Progress(None, 0, record.objects, record.size)

    @property
    def delivery_due(self) -> bool:
        """Whether nothing more can happen before `deliver` is called."""
        return not self.running and (len(self._begun) >= _UNDELIVERED_MAX or (self._listed_all and not self._ahead))

    def advance(self) -> bool:
        """Begin the next unit if there is room for one, and return whether that was so."""
        self.running = {result: size for result, size in self.running.items() if not result.done()}
        if not self._has_room() or not (self._ahead or self._list_next()):
            return False
        listed, result = self._ahead.popleft(), None
        if (unit := self._to_scan(listed)) is not None:
            result = self._work.scan(replace(unit, item=self._work.item))
            self.running[result] = unit.bytes
        self._begun.append(_Begun(listed, result))
        return True

    def _has_room(self) -> bool:
        count, workers = len(self.running), self._work.workers
        # Units without a key cannot be delivered until one with a key follows.
        if count >= UNITS_PER_WORKER * workers or (len(self._begun) >= _UNDELIVERED_MAX and self._begun[-1].listed.key):
            return False
        return count < workers or sum(self.running.values()) < _BYTES_PER_WORKER * workers

    def _to_scan(self, listed: ListedUnit) -> ScanUnit | None:
        return listed.unit and unit_to_scan(listed.unit, self._work.state)

    def _list_next(self) -> bool:
        """List one more item, unless the range has ended."""
        if self._listed_all:
            return False
        work, listed = self._work, ListedUnit(b"", None, 0, Unlisted())
        try:
            listed = next(self._listing)
        except UnorderedError:
            self._reason = UNORDERED
        except (GossipError, OSError) as err:
            loss = unreadable(self._lease.table.division.target, err)
            if not work.owner:
                raise LocalFailure(loss.detail) from err
            self._reason = UNREADABLE
            listed.unlisted.losses.append(loss)
        if listed.unit is not None:
            self._listed_any, listed = True, listed._replace(unit=named_unit(work.source, work.item, listed.unit))
        elif not (self._listed_any or work.owner or self._reason is not None):
            raise LocalFailure("the range is empty on this machine")
        self._listed_all = listed.unit is None
        self._ahead.append(listed)
        return True

    def deliver(self) -> bool:
        """Store the results that are complete up to some key, move the cursor there, and return whether all are."""
        ready = 0
        for count, (listed, result) in enumerate(self._begun, 1):
            if result is not None and not result.done():
                break
            if listed.unit is None or (listed.key and listed.key != self._span.last):
                ready = count
        if not ready:
            return False
        done = [self._begun.popleft() for _ in range(ready)]
        self._store(done)
        if ended := done[-1].listed.unit is None:
            self._lease.finish(self._progress, self._reason)
        else:
            self._lease.checkpoint(self._progress)
        return ended

    def _store(self, done: list[_Begun]) -> None:
        delivery, (cursor, stored, objects, size) = Delivery([], Unlisted()), self._progress
        for listed, result in done:
            delivery.unlisted.add(listed.unlisted)
            if listed.unit is not None:
                delivery.units.append(self._delivered(listed.unit, result.result() if result else None))
                cursor, objects, size = listed.key or cursor, objects + listed.objects, size + listed.unit.bytes
        self._check_readable([unit.result for unit in delivery.units if isinstance(unit.result, UnitResult)])
        table = self._lease.table
        stored = write_delivery(table.store, table.division, self._lease.token, stored, delivery)
        self._progress = Progress(cursor, stored, objects, size)

    def _delivered(self, unit: ScanUnit, result: UnitResult | None) -> Delivered:
        if result is None:
            return Delivered(unit.id, unit.kind)
        assert result.record is not None
        return Delivered(unit.id, unit.kind, result, result.record.started_at, attempts_of(unit.id, self._work.state))

    def _check_readable(self, results: list[UnitResult]) -> None:
        """Keep a machine that may list objects but not read them from using up the attempts of their units."""
        self._read_any |= any(result.totals.documents for result in results)
        if not (self._read_any or self._work.owner):
            for loss in (loss for result in results for loss in result.losses if loss.kind == "unreadable"):
                raise LocalFailure(f"{loss.where}: {loss.detail}")

    def answer(self) -> None:
        """If the lease has seen that an idle machine asks for a split, make one or refuse it."""
        if not self._lease.record.split_wanted:
            return
        objects = sum(listed.objects for listed in self._ahead)
        while objects < AHEAD_OBJECTS and self._list_next():
            objects += self._ahead[-1].objects
        cut = self._cut()
        if not cut.key or len(self._lease.record.children) >= SPAWNED_PER_SHARD_MAX:
            self._lease.refuse_split()
            return
        self._lease.split(cut)
        self._span.last = cut.key
        if any(listed.key == cut.key for listed in self._ahead):
            while self._ahead[-1].key != cut.key:
                self._ahead.pop()
            self._ahead.append(ListedUnit(b"", None, 0, Unlisted()))
            self._listed_all, self._reason = True, None

    def _cut(self) -> Cut:
        """Choose a split point by sampling, or else among the units that are listed ahead."""
        keyed, ceiling = [listed for listed in self._ahead if listed.key], self._lease.record.ceiling
        keys, sample = [listed.key for listed in keyed], self._work.source.sample
        if keys and not self._listed_all:
            with suppress(GossipError, OSError):  # if the error lasts, the listing will report it
                cut = sampled_cut(keys, ceiling, lambda after: sample(replace(self._span, after=after)))
                if cut.key and cut.key != self._span.last:
                    return cut
                ceiling = cut.upper_ceiling
        weights = [(listed.key, self._work_of(listed)) for listed in keyed]
        if self._listed_all and sum(weight for _, weight in weights) < SPLIT_WORK_MIN:
            return Cut(b"", b"", b"")
        first_given = weighted_cut(EVERYTHING, INITIAL, weights)
        key = b"" if first_given is None else keys[keys.index(first_given) - 1]
        return Cut(key, key, ceiling)

    def _work_of(self, listed: ListedUnit) -> int:
        unit = self._to_scan(listed)
        return 0 if unit is None else unit.bytes + listed.objects * _OBJECT_WORK
