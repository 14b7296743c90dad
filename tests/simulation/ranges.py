"""Simulates machines that divide one bucket. A seed decides the order of all their requests, and every fault.

The owner's round, the search for ranges, their scans and the commit step are the real ones. Only the loop of
`RangeManager`, which needs threads, and the choice of the owner are replaced.
"""

from __future__ import annotations

import queue
from collections import Counter
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import replace
from random import Random
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any
from zlib import crc32

from greenlet import getcurrent

from gossip.connectors.lake.memory import LakeMemory
from gossip.connectors.objects import source as objects
from gossip.connectors.objects.buckets import BucketStore, Page
from gossip.connectors.objects.entries import STRONG, Entry
from gossip.connectors.objects.failures import DeniedError, GoneError
from gossip.connectors.objects.names import parse_url
from gossip.connectors.share import cached, deliveries, range_leases, records
from gossip.connectors.share.divisions import read_division
from gossip.connectors.share.leases import LostShardError
from gossip.connectors.share.range_leases import Claimant, RangeLease
from gossip.connectors.share.ranges import RangeTable
from gossip.connectors.share.store import Listed, OvertakenError, Record, tag_after_failure
from gossip.engine.incremental import decision
from gossip.engine.shards import sampling
from gossip.flows.share.ranges import owning, scanning
from gossip.flows.share.ranges.claiming import RangeSeeker
from gossip.flows.share.ranges.scanning import LocalFailure, RangeScan, RangeWork
from gossip.flows.share.ranges.targets import key_of
from gossip.operators.commit import CommitLogic, committed
from gossip.operators.units import ledger_state, planned, scanned
from gossip.operators.worker import Worker
from gossip.schemas.errors import RetryableError
from gossip.schemas.ledger import ShardContext
from gossip.schemas.results import Result, plan_results
from gossip.schemas.tables import LEDGER
from gossip.schemas.units import PlanReport, ScanUnit, Target
from tests.simulation import rules
from tests.simulation.bucket import BucketSource
from tests.simulation.lake import MemoryLake
from tests.simulation.processes import Clock, Process, pause

if TYPE_CHECKING:
    from collections.abc import Callable

    import pytest

TARGET = Target("objects", "memory://large", "large")
PAGE_KEYS, LEASE_SECONDS, ROUND_SECONDS_MAX = 10, 4.0, 600.0


class MemoryBucket(BucketStore):
    """A bucket with short pages. With `folders` it lists `a/b` before `a-b`."""

    def __init__(self, *, folders: bool) -> None:
        super().__init__(parse_url(TARGET.location))
        self.objects: dict[str, bytes] = {}
        self.unreadable: set[str] = set()
        self._rank = (lambda name: name.split("/")) if folders else str

    def ask(self, _what: str, request: Callable[[], Any], **_how: Any) -> Any:
        """Make a request without retries."""
        pause()
        return request()

    def _page(self, bucket: str, _prefix: str, token: str | None, after: str = "") -> Page:
        start = self._rank(token or after)
        names = sorted((name for name in self.objects if self._rank(name) > start), key=self._rank)
        page = names[:PAGE_KEYS]
        return [self._head(bucket, name) for name in page], page[-1] if page != names else None

    def _head(self, _bucket: str, name: str) -> Entry:
        if name not in self.objects:
            raise GoneError(f"{self.shown(name)}: it is not there")
        return Entry(name, len(self.objects[name]), f"{STRONG}{crc32(self.objects[name])}")

    def read(self, entry: Entry, start: int, end: int) -> bytes:
        """Return a part of an object."""
        if entry.key in self.unreadable:
            raise DeniedError(f"{self.shown(entry.key)}: access is denied")
        return self.objects[entry.key][start:end]

    def unchanged(self, entry: Entry) -> None:
        """Do nothing, since objects change only between rounds."""


class MemoryStore:
    """The `Store` of the share. Other processes run between any two requests, and some requests fail."""

    shown = "share"

    def __init__(self, happens: Callable[[str, float], bool]) -> None:
        self.records: dict[str, Record] = {}
        self._happens, self._writes = happens, 0

    def _request(self) -> None:
        pause()
        if self._happens("refused requests", 0.01):
            raise RetryableError("the request was refused")

    def get(self, name: str) -> Record | None:
        """See `Store`."""
        self._request()
        return self.records.get(name)

    def put(self, name: str, data: bytes, tag: str | None) -> str:
        """See `Store`."""
        self._request()
        if tag != (self.records[name].tag if name in self.records else None):
            raise OvertakenError(f"somebody else wrote {name} first")
        self._writes += 1
        written = self.records[name] = Record(data, str(self._writes))
        pause()
        if self._happens("lost answers", 0.02):
            raise RetryableError("the answer was lost")
        if self._happens("puts read back", 0.05):
            return tag_after_failure(self, name, data, tag, RetryableError("the answer was lost"))
        return written.tag

    def listed(self, folder: str) -> dict[str, Listed]:
        """See `Store`."""
        self._request()
        parts = ((name.rpartition("/"), record.tag) for name, record in sorted(self.records.items()))
        return {name: Listed(tag, 0.0) for (parent, _, name), tag in parts if parent == folder}

    def clear(self, folder: str) -> None:
        """See `Store`."""
        self._request()
        self.records = {name: one for name, one in self.records.items() if not name.startswith(f"{folder}/")}


def worker_for(bucket: MemoryBucket, lake: MemoryLake) -> Worker:
    """Return the worker of a new process."""
    config, clock = replace(rules.config(0), targets=(TARGET,), exclude=("*7.md",)), Clock()
    memory = LakeMemory(lake, ShardContext(config.tenant, "00" * 32, "11" * 32, "run"), 1)
    source = BucketSource(TARGET, bucket)
    return Worker(config, lambda _target: source, lambda: rules.detector(0), memory, clock=clock, steady=clock)


def lone_round(bucket: MemoryBucket, lake: MemoryLake) -> list[Result]:
    """Scan and commit the `incremental_plan` of the bucket on one undisturbed machine."""
    worker = worker_for(bucket, lake)
    *units, report = planned(worker, 0)
    return list(committed(worker, [*(scanned(worker, unit) for unit in units), *plan_results(report, ends=True)]))


class Machine:
    """A machine with one process that holds ranges, and two more while it owns the target."""

    def __init__(self, world: World) -> None:
        self._world, self._worker = world, worker_for(world.bucket, world.lake)
        self._claimant = Claimant(world.draw.getrandbits(60) + 1, LEASE_SECONDS, lambda: world.now)
        self._owned = 0
        self._waiting: list[tuple[ScanUnit, Future]] = []
        self.replaced = False
        self.committer: Process | None = None
        self.processes = [world.start(self._hold_ranges)]

    def own(self, *, resume: bool) -> None:
        """Begin the target's round, or with `resume` take it over."""
        ready = queue.SimpleQueue()
        self.committer = self._world.start(lambda: self._commit(ready))
        self.processes += [self.committer, self._world.start(lambda: self._collect(ready, resume=resume))]

    def _collect(self, ready: queue.SimpleQueue, *, resume: bool) -> None:
        world, worker = self._world, worker_for(self._world.bucket, self._world.lake)
        targets = SimpleNamespace(open=lambda _target: worker.tools.source(0), settings=lambda _target: "settings")
        exchange = SimpleNamespace(own=lambda _target, division: setattr(self, "_owned", division))
        divider = owning.TargetDivider(world.store, targets, exchange, lambda _target: b"")
        divider.assigned(0, taken_over=resume)
        divider.poll(TARGET)
        running = owning._Round(divider, worker, TARGET)
        running.ready = ready
        try:
            ready.put(running.run(divider._large[0]))
        except LostShardError:
            self.replaced = True

    def _commit(self, ready: queue.SimpleQueue) -> None:
        logic, results, batch = CommitLogic(worker_for(self._world.bucket, self._world.lake)), [], None
        while not isinstance(batch, PlanReport):
            self._world.sleep(1.0)
            while not ready.empty():
                batch = ready.get()
                logic.take(plan_results(batch, ends=True) if isinstance(batch, PlanReport) else batch)
            results += logic.commit()
        self._world.results = results

    def _hold_ranges(self) -> None:
        world, tools, seeker, state = self._world, self._worker.tools, None, None
        while True:
            world.sleep(0.2)
            with suppress(RetryableError, LostShardError):
                division, _ = read_division(world.store, key_of(TARGET))
                if division is None or division.ended:
                    continue
                if seeker is None or seeker.table.division.id != division.id:
                    seeker, state = RangeSeeker(RangeTable(world.store, division), self._claimant), None
                owner = self._owned == division.id
                if lease := seeker.seek(owner=owner, idle=True):
                    world.note_claim(lease)
                    state = state or ledger_state(self._worker, 0)
                    self._hold(seeker, lease, RangeWork(tools.source(0), tools.item(0), state, self._submit, 1, owner))

    def _submit(self, unit: ScanUnit) -> Future:
        self._world.events["scanned units"] += 1
        self._waiting.append((unit, Future()))
        return self._waiting[-1][1]

    def _hold(self, seeker: RangeSeeker, lease: RangeLease, work: RangeWork) -> None:
        self._waiting.clear()
        try:
            self._scan(lease, RangeScan(lease, work))
        except LocalFailure:
            seeker.failed.add(lease.record.shard.id)
            lease.release(failed=True)
        except RetryableError:
            lease.release()
        except LostShardError:
            self._world.events["holders that went on too late"] += 1

    def _scan(self, lease: RangeLease, scan: RangeScan) -> None:
        world, draw = self._world, self._world.draw
        while True:
            if not scan.advance() and self._waiting:
                world.sleep(0.2)
                unit, result = self._waiting.pop(draw.randrange(len(self._waiting)))
                result.set_result(scanned(self._worker, unit))
            if (scan.delivery_due or draw.random() < 0.2) and scan.deliver():
                return
            if draw.random() < 0.3:
                draw.choice((lease.refresh, lease.renew))()
                children = len(lease.record.children)
                scan.answer()
                world.events["splits"] += len(lease.record.children) - children


class World:
    """A bucket, a lake, the store of a share, and the scheduler of the machines. `events` counts what has happened."""

    def __init__(self, seed: int, patch: pytest.MonkeyPatch) -> None:
        self.draw, self.now, self.events = Random(seed), 1.0, Counter[str]()
        self.bucket = MemoryBucket(folders=seed % 3 == 0)
        self.lake, self.store = MemoryLake(self.draw), MemoryStore(self._happens)
        self.results: list[Result] | None = None
        self.divisions: set[int] = set()
        """The divisions of the current round in which a range was claimed."""
        self._holders: dict[tuple[int, int], RangeLease] = {}
        self._due: dict[Process, float] = {}
        self._machines: list[Machine] = []
        self._owner: Machine
        self._has_committed = False
        """Whether the last step has written to the ledger."""
        self._install(patch)

    def _install(self, patch: pytest.MonkeyPatch) -> None:
        """Replace randomness, time and threads, and scale the limits down to a bucket of a few hundred objects."""
        draw = self.draw
        seeded = SimpleNamespace(
            token_hex=lambda size: draw.randbytes(size).hex(),
            token_bytes=lambda: draw.randbytes(32),
            randbits=draw.getrandbits,
        )
        for module in (records, range_leases, owning):
            patch.setattr(module, "secrets", seeded)
        for module in (cached, deliveries):
            patch.setattr(module, "get_all", lambda store, names: list(map(store.get, names)))
        patch.setattr(owning, "time", SimpleNamespace(sleep=self.sleep, monotonic=lambda: 0.0))
        patch.setattr(objects, "Threads", lambda _count: SimpleNamespace(map=map))
        patch.setattr(objects, "UNIT_OBJECTS_MEAN", 4)
        patch.setattr(objects, "UNIT_OBJECTS_MAX", 8)
        patch.setattr(owning, "LARGE_UNITS", 4)
        patch.setattr(sampling, "PAGE_KEYS", PAGE_KEYS)
        patch.setattr(scanning, "AHEAD_OBJECTS", 3 * PAGE_KEYS)
        patch.setattr(scanning, "SPLIT_WORK_MIN", 1)
        patch.setattr(deliveries, "RECORD_BYTES_MAX", 600)
        # An owner that has to begin a new division makes a further attempt, which could park a unit.
        patch.setattr(decision, "ATTEMPTS_MAX", 100)

    def _happens(self, event: str, chance: float) -> bool:
        happens = self.draw.random() < chance
        self.events[event] += happens
        return happens

    def note_claim(self, lease: RangeLease) -> None:
        """Count a claim that goes on from the cursor of a machine which has not released the range."""
        division, shard = lease.table.division, lease.record.shard
        last = self._holders.get((division.id, shard.id), lease).record.shard.hold
        self.events["range takeovers"] += bool(shard.cursor.key and last and last.owner != shard.hold.owner)
        self.events["claims in folder order"] += division.order
        self._holders[division.id, shard.id] = lease
        self.divisions.add(division.id)

    def start(self, main: Callable[[], None]) -> Process:
        """Add a process."""
        process = Process(main)
        self._due[process] = self.now
        return process

    def sleep(self, seconds: float) -> None:
        """Suspend the calling process."""
        self._due[getcurrent()] = self.now + seconds
        pause()

    def divided_round(self) -> list[Result]:
        """Run a round with kills and pauses, and return the results that its last owner has committed."""
        self.results, self.divisions, deadline = None, set(), self.now + ROUND_SECONDS_MAX
        self._machines = [Machine(self) for _ in range(self.draw.randint(3, 4))]
        self._owner = self._machines[0]
        self._owner.own(resume=False)
        mishaps, chance = self.draw.randint(2, 6), self.draw.choice((0.001, 0.003, 0.006))
        try:
            while True:
                machine = self._step()
                if self.results is not None:
                    return self.results
                assert self.now < deadline, "the round does not end"
                if machine.replaced:
                    self.events["owners that went on too late"] += 1
                    self._kill(machine)
                elif self._has_committed and self._happens("owners killed after a commit", 0.1):
                    self._kill(self._owner)
                elif mishaps and self.draw.random() < chance:
                    mishaps -= 1
                    self._disturb(machine)
        finally:
            for process in list(self._due):
                process.kill()
            self._due.clear()

    def _step(self) -> Machine:
        process = min((one for one in self._due if not one.dead), key=self._due.__getitem__)
        self.now = self._due[process]
        self._due[process] += self.draw.expovariate(40)
        commits = len(self.lake.logs.get(LEDGER, ()))
        process.switch()
        self._has_committed = len(self.lake.logs.get(LEDGER, ())) > commits
        if process.error is not None:
            raise process.error
        return next(machine for machine in self._machines if process in machine.processes)

    def _disturb(self, machine: Machine) -> None:
        if self._happens("kills", 0.5):
            self._kill(machine)
            return
        seconds = self.draw.uniform(0.5, 2.0) * LEASE_SECONDS
        self.events["pauses"] += 1
        for process in machine.processes:
            self._due[process] += seconds
        if machine is self._owner and seconds > LEASE_SECONDS:
            machine.committer.kill()  # The lake fences its commits, but it can still write to the share's store.
            self._choose_owner()

    def _kill(self, machine: Machine) -> None:
        for process in machine.processes:
            process.kill()
        self._machines[self._machines.index(machine)] = Machine(self)
        if machine is self._owner:
            self._choose_owner()

    def _choose_owner(self) -> None:
        if all(machine.committer is not None for machine in self._machines):
            self._kill(next(machine for machine in self._machines if machine is not self._owner))
        self.events["owner takeovers"] += 1
        worker_for(self.bucket, self.lake).memory.recover()
        self._owner = self.draw.choice([machine for machine in self._machines if machine.committer is None])
        self._owner.own(resume=True)
