"""The part of the lease process that finds divisions, and scans each range that it gets on a thread.

A machine always works on the divisions that it owns, so these end even if nobody helps. It helps with another machine's
division only while it has nothing else to scan.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from contextlib import suppress
from dataclasses import dataclass, field, fields
from itertools import count
from typing import TYPE_CHECKING

from gossip.connectors.objects.threads import Threads
from gossip.connectors.share.divisions import Division, division_records
from gossip.connectors.share.leases import LostShardError
from gossip.connectors.share.ranges import RangeTable
from gossip.flows.process.errors import error_of
from gossip.flows.service.log import log
from gossip.flows.share.lease_manager import RENEWALS
from gossip.flows.share.ranges.claiming import POLL_SECONDS_MIN, RangeSeeker, poll_pause
from gossip.flows.share.ranges.scanning import LocalFailure, RangeScan, RangeWork, give_up
from gossip.schemas.errors import GossipError, RetryableError
from gossip.schemas.ranges import RangeUnit

if TYPE_CHECKING:
    from gossip.connectors.share.range_leases import Claimant, RangeLease
    from gossip.flows.share.ranges.owning import TargetDivider
    from gossip.operators.rounds import Assigned
    from gossip.operators.spread import WorkQueue
    from gossip.schemas.memory import LedgerState
    from gossip.schemas.results import UnitResult
    from gossip.schemas.units import ScanUnit, Target

DELIVERY_SECONDS = 5.0
"""The longest time between two deliveries of a range, and so about the work that a killed machine loses."""
DISCOVERY_SECONDS = 1.0
"""The time between two listings of the divisions by an idle machine of a scan. Others list at each renewal."""
_CLOSING_SECONDS = 2.0


@dataclass
class _Joined:
    """A division that this machine can work on."""

    target: Target
    seeker: RangeSeeker
    due: float = 0.0
    state: LedgerState | None = None
    announced: bool = False


@dataclass
class _Held:
    """A range that a thread scans."""

    joined: _Joined
    lease: RangeLease
    owner: bool
    stop: threading.Event = field(default_factory=threading.Event)
    ended: Future[None] = field(init=False)


class RangeManager:
    """Holds one machine's ranges. Call `step` repeatedly. It raises GossipError; a RetryableError is not fatal."""

    def __init__(
        self,
        divider: TargetDivider,
        schedule: Assigned,
        units: WorkQueue,
        say: Callable[[str], None],
        claimant: Claimant,
    ) -> None:
        self._store, self._targets, self._exchange = divider.store, divider.targets, divider.exchange
        self._rounds, self._assignments = schedule.rounds, schedule.assignments
        self._units, self._say, self._claimant = units, say, claimant
        self._divisions = division_records(self._store)
        self._joined: dict[int, _Joined] = {}
        self._held: dict[int, _Held] = {}
        """Both by the id of the division."""
        self._listed_at, self._last_owned = -claimant.seconds, 0
        self._ledger = ThreadPoolExecutor(1)
        self._tickets, self._results = count(), dict[int, "Future[UnitResult]"]()
        self._receiving = Threads(1).submit(self._receive)

    def renew(self) -> None:
        """Extend the leases, whose threads may be waiting for a listing."""
        for held in self._held.values():
            with suppress(LostShardError):  # its thread notices that too
                held.lease.renew()

    def step(self) -> None:
        """Collect the ranges that have ended, and search one division for the next."""
        if self._exchange.replaced:
            raise LostShardError("a divided target was taken over by another machine")
        if self._receiving.done() and (error := self._receiving.exception()):
            raise error_of(error) from error
        self._collect_ended()
        if self._rounds.stopping or not self._targets.by_key():
            return
        now, idle = time.monotonic(), not (self._held or self._units.left or self._assignments.holds_back)
        pause = self._claimant.seconds / RENEWALS
        if idle and self._assignments.once:
            pause = min(pause, DISCOVERY_SECONDS)
        if now >= self._listed_at + pause or self._last_owned != self._exchange.last_owned:
            self._discover(now)
        unheld = (one for number, one in self._joined.items() if number not in self._held and one.due <= now)
        due = [one for one in unheld if idle or self._owns(one)]
        if due:
            self._seek(min(due, key=lambda one: (not self._owns(one), one.due)), pause, idle=idle)

    def close(self, *, crashed: bool) -> None:
        """Deliver what was scanned and release the ranges, ignoring errors. `crashed` means that a worker died."""
        for held in self._held.values():
            held.stop.set()
        wait([held.ended for held in self._held.values()], _CLOSING_SECONDS)
        for held in self._held.values():
            with suppress(GossipError):  # the lease will expire anyway
                held.lease.release(failed=crashed)

    def _owns(self, joined: _Joined) -> bool:
        return self._exchange.owned(joined.target.index) == joined.seeker.table.division.id

    def _discover(self, now: float) -> None:
        last_owned, joined = self._exchange.last_owned, {}
        for division in self._divisions.read().values():
            if not division.ended and (target := self._target_of(division)):
                new = _Joined(target, RangeSeeker(RangeTable(self._store, division), self._claimant))
                one = joined[division.id] = self._joined.get(division.id, new)
                one.target = target
                if self._owns(one):
                    one.due = 0.0
        self._joined, self._listed_at, self._last_owned = joined, now, last_owned

    def _target_of(self, division: Division) -> Target | None:
        """Return this machine's target for a division, if it owns the division or can help with it."""
        targets = self._targets
        named = targets.by_key().get(division.key, [])
        owned = [one for one in named if self._exchange.owned(one.index) == division.id]
        same = (one for one in named if targets.is_current(one) and targets.settings(one) == division.settings)
        return owned[0] if owned else next(same, None)

    def _seek(self, joined: _Joined, long_pause: float, *, idle: bool) -> None:
        began, owner = time.monotonic(), self._owns(joined)
        lease = joined.seeker.seek(owner=owner, idle=idle)
        if lease is None:
            now = time.monotonic()
            joined.due = now + max(poll_pause(now - began), 0.0 if joined.seeker.promising else long_pause)
            return
        if not (owner or joined.announced):
            joined.announced = True
            self._say(f"{joined.target.name}: this machine helps to scan it")
        for other in self._joined.values():
            if other is not joined and not self._owns(other):
                other.state = None  # the state of a large target takes much memory
        held = self._held[lease.table.division.id] = _Held(joined, lease, owner)
        self._exchange.busy = True
        self._rounds.wake()
        held.ended = Threads(1).submit(self._run, held)

    def _collect_ended(self) -> None:
        for number, held in list(self._held.items()):
            # A suspect must be alone on its machine, or the death that a range causes would count against it.
            if number not in self._joined or (self._assignments.holds_back and not self._owns(held.joined)):
                held.stop.set()
            if held.ended.done():
                del self._held[number]
                self._end(held, held.ended.exception())
        self._exchange.busy = bool(self._held or self._results)

    def _end(self, held: _Held, error: BaseException | None) -> None:
        failed, name = isinstance(error, LocalFailure), held.joined.target.name
        if failed:
            held.joined.seeker.failed.add(held.lease.record.shard.id)
            log(f"{name}: a part of it is left to other machines: {error}", "warning", target=name)
        with suppress(LostShardError):  # it has ended, or was taken over
            held.lease.release(failed=failed)
        if isinstance(error, RetryableError):
            raise error
        if error is not None and not isinstance(error, LocalFailure | LostShardError):
            raise error_of(error) from error

    def _run(self, held: _Held) -> None:
        """Scan a range until it ends or is stopped."""
        try:
            scan = RangeScan(held.lease, self._work(held))
        except (GossipError, OSError) as err:
            if not held.owner:
                raise LocalFailure(str(err)) from err
            give_up(held.lease, err)
            return
        interval = min(DELIVERY_SECONDS, self._claimant.seconds / RENEWALS)
        answer_due, delivery_due = time.monotonic() + POLL_SECONDS_MIN, time.monotonic() + interval
        while not held.stop.is_set():
            if not scan.advance():
                wait(scan.running, POLL_SECONDS_MIN, FIRST_COMPLETED)
            if scan.delivery_due or time.monotonic() >= delivery_due:
                if scan.deliver():
                    return
                delivery_due = time.monotonic() + interval
            if (began := time.monotonic()) >= answer_due:
                held.lease.refresh()
                answer_due = began + poll_pause(time.monotonic() - began)
                scan.answer()
        scan.deliver()

    def _work(self, held: _Held) -> RangeWork:
        joined, division = held.joined, held.lease.table.division
        source, item = self._targets.open(joined.target), self._targets.item(joined.target)
        if source is None or self._targets.settings(joined.target) != division.settings:
            raise RetryableError("it has been replaced by something else since its scan began")
        state = joined.state = joined.state or self._ledger.submit(self._targets.state, item).result()
        if state.policy != division.policy:
            raise RetryableError("it has been scanned with other rules since its scan began")
        return RangeWork(source, item, state, self._scan, self._units.workers, held.owner)

    def _scan(self, unit: ScanUnit) -> Future[UnitResult]:
        ticket = next(self._tickets)
        result = self._results[ticket] = Future()
        self._exchange.send(RangeUnit(**{one.name: getattr(unit, one.name) for one in fields(unit)}, ticket=ticket))
        return result

    def _receive(self) -> None:
        while True:
            if isinstance(received := self._exchange.receive(), str):
                log(received, "warning")
            else:
                self._results.pop(received.ticket).set_result(received)
