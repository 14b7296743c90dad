"""Simulates the first scan of one large bucket for `fifty.py`, as `flows/share/ranges` divides it between machines.

Split points come from the real `sampled_cut`. All objects have one size, and all units have the mean number of objects.
Nothing fails, and the store never limits the rate of requests. The model leaves out the CPU time of findings and of the
dataflow, the bytes of the lake's requests, the tables for analysts, and writes that are repeated after a conflict with
a request for a split. The bill has only requests, and neither machines nor traffic.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from dataclasses import dataclass
from math import ceil

from gossip.connectors.lake.shard import BUFFER_ROWS_MAX
from gossip.connectors.objects.buckets import PAGE_KEYS
from gossip.connectors.objects.source import READS_AT_ONCE, UNIT_OBJECTS_MAX, UNIT_OBJECTS_MEAN
from gossip.connectors.share.bucket import _DELETED_AT_ONCE
from gossip.connectors.share.cached import REQUESTS_AT_ONCE
from gossip.engine.limits import SPAWNED_PER_SHARD_MAX
from gossip.engine.shards.sampling import Cut, sampled_cut
from gossip.flows.service.background import UPKEEP_SECONDS
from gossip.flows.share.lease_manager import REFRESH_SECONDS, RENEWALS
from gossip.flows.share.ranges.claiming import PATIENCE_SECONDS, POLL_SECONDS_MIN, poll_pause
from gossip.flows.share.ranges.manager import DELIVERY_SECONDS, DISCOVERY_SECONDS
from gossip.flows.share.ranges.owning import LARGE_UNITS
from gossip.flows.share.ranges.scanning import _OBJECT_WORK, AHEAD_OBJECTS, SPLIT_WORK_MIN, UNITS_PER_WORKER
from gossip.flows.share.settings import LEASE_SECONDS
from gossip.operators.commit import COMMIT_INTERVAL, COMMIT_PAUSE_TIMES
from gossip.schemas.ranges import Sampled
from tests.bench.fifty_fleet import JOIN_SECONDS, PROCESSES, SCAN_RATE, Terms
from tests.bench.fifty_keys import SkewedKeys
from tests.bench.fifty_lake import LEASES, Log, Signal, Steps, View, World, commit, compact

OBJECT_BYTES = 16_000
READ_CPU, KEY_CPU = 2e-3, 30e-6
"""The assumed CPU seconds that the client needs for one read, and for one key of a listing."""
UNIT_OBJECTS = round(UNIT_OBJECTS_MEAN * (1 - (1 - 1 / UNIT_OBJECTS_MEAN) ** UNIT_OBJECTS_MAX))
"""The mean size of a unit, given that long ones are cut off."""
OBJECTS_MIN = LARGE_UNITS * UNIT_OBJECTS
"""A smaller bucket is not divided."""
COLLECT_CPU, TAKE_CPU, COMMIT_CPU, END_CPU, LOAD_CPU = 87e-6, 49e-6, 34e-6, 11e-6, 18e-6
"""The CPU seconds for one unit in each phase that `range_owner.py` measures, at 800,000 units."""
OWNER_BYTES, STATE_BYTES = 790, 1280
"""The peak memory that each further unit adds there: to the owner of a first run, and to a load of the ledger."""
READS, LISTING, SAMPLES, SPLITS = "reading objects", "listing", "sampling", "claims and splits"
HOLDING, SEEKING, DELIVERIES = "polls by holders", "polls by idle machines", "deliveries"
COLLECTING, CHECK = "collecting", "final check"
PURPOSES = (READS, LISTING, SAMPLES, SPLITS, HOLDING, SEEKING, DELIVERIES, COLLECTING, CHECK, LEASES)
"""All other requests are those of the lake."""


@dataclass(eq=False)
class Range:
    """The record of the keys whose ranks are from `start` up to, but not including, `end`."""

    start: int
    end: int
    ceiling: bytes = b""
    objects: int = 0
    objects_at_split: int = 0
    children: int = 0
    claimed: bool = False
    split_wanted: bool = False
    short: bool = False


class Bucket:
    """A division with its machines, of which the first is the owner."""

    def __init__(self, terms: Terms) -> None:
        """Begin with one range that has all keys."""
        self.terms, self.world = terms, World(terms.latency / 1000, terms.seed)
        self.keys, self.units = SkewedKeys(terms.objects), terms.objects / UNIT_OBJECTS
        self.ranges = [Range(0, terms.objects)]
        self.unfinished = list(self.ranges)
        self.writes = list(self.ranges)
        """For each write of a record, its range."""
        self.deliveries: list[int] = []
        """The objects of each delivery."""
        self.owner = Owner(self)
        self.machines = [Machine(self) for _ in range(terms.machines)]
        self.scanned_at = self.seconds = 0.0
        # A process reads one unit at a time, and the CPU time of its last reads overlaps with no request.
        cpu, latency = READ_CPU + OBJECT_BYTES / SCAN_RATE, self.world.latency
        waiting = ceil(UNIT_OBJECTS / READS_AT_ONCE) * latency + READS_AT_ONCE * cpu
        self.unit_seconds = max(waiting, latency + UNIT_OBJECTS * cpu)
        self.page_seconds = latency + PAGE_KEYS * KEY_CPU

    def run(self) -> Bucket:
        """Simulate the scan until its last commit."""
        self.world.start(self.owner.run())
        self.world.run()
        return self

    def list_pages(self, purpose: str, pages: int) -> float:
        """Bill some pages of the bucket's listing, and return the seconds that they take on one thread."""
        self.world.puts[purpose] += pages
        return pages * self.page_seconds

    def get_all(self, purpose: str, records: int) -> float:
        """Bill concurrent reads of the share's store, and return their seconds."""
        return self.world.ask(purpose, ceil(records / REQUESTS_AT_ONCE), gets=records)


class Table:
    """One reader's `RangeTable`."""

    def __init__(self, bucket: Bucket, purpose: str) -> None:
        """Begin with an empty cache."""
        self._bucket, self._purpose, self._seen = bucket, purpose, 0

    def read(self) -> float:
        """List the records of all ranges, read those that have changed, and return the seconds that this takes."""
        bucket = self._bucket
        changed, self._seen = len(set(bucket.writes[self._seen :])), len(bucket.writes)
        pages = ceil(len(bucket.ranges) / PAGE_KEYS)
        return bucket.world.ask(self._purpose, pages, puts=pages) + bucket.get_all(self._purpose, changed)


class Machine:
    """A `RangeManager` with its `RangeSeeker`."""

    def __init__(self, bucket: Bucket) -> None:
        """Begin without a range."""
        self._bucket, self._world, self._table = bucket, bucket.world, Table(bucket, SEEKING)
        self._held: Range | None = None
        self._request: tuple[Range, int] | None = None
        self._patient_until = self._discovery_due = 0.0
        self.objects = 0

    def run(self) -> Steps:
        """Scan one range after another, and poll until the owner has finished."""
        bucket, world = self._bucket, self._world
        world.start(self._beat())
        while not bucket.seconds:
            if world.now >= self._discovery_due:
                self._discovery_due = world.now + DISCOVERY_SECONDS
                yield world.ask(SEEKING, 1, puts=1)
            if bucket.owner.collected:
                yield max(0.0, self._discovery_due - world.now)
            elif held := (yield from self._seek()):
                self._held = held
                yield from Scan(bucket, held, owner=self is bucket.machines[0]).run()
                self._held, self.objects = None, self.objects + held.objects

    def _beat(self) -> Steps:
        """Bill the heartbeat, the renewal, and the listings of machines, divisions and the lake's shards."""
        interval = LEASE_SECONDS / RENEWALS
        while not self._bucket.seconds:
            self._world.puts[LEASES] += 2 + 2 * bool(self._held) + round(interval / REFRESH_SECONDS)
            yield interval

    def _seek(self) -> Generator[float, None, Range | None]:
        """Return a newly claimed range, or else ask for a split and pause."""
        bucket, world, began = self._bucket, self._world, self._world.now
        yield self._table.read()
        long = [one for one in bucket.unfinished if one.claimed and not one.short]
        unasked = [one for one in long if not one.split_wanted]
        awaits = any(one.split_wanted and self._request == (one, one.children) for one in long)
        for free in sorted((one for one in bucket.unfinished if not one.claimed), key=lambda one: one.start):
            if (yield from self._set(free, "claimed")):
                self._request = None
                return free
        if unasked and not (awaits and world.now < self._patient_until):
            best = max(unasked, key=lambda one: (one.objects - one.objects_at_split, -one.start))
            if (yield from self._set(best, "split_wanted")):
                self._request, self._patient_until = (best, best.children), world.now + PATIENCE_SECONDS
        yield max(poll_pause(world.now - began), 0.0 if long else DISCOVERY_SECONDS)
        return None

    def _set(self, record: Range, flag: str) -> Generator[float, None, bool]:
        """Set a flag with a read and a conditional write, and return whether this machine was the first to do so."""
        for puts, gets in ((0, 1), (1, 0)):
            yield self._world.ask(SPLITS, 1, puts, gets)
            if getattr(record, flag) or record.short or record not in self._bucket.unfinished:
                return False
        setattr(record, flag, True)
        self._bucket.writes.append(record)
        return True


class Scan:
    """A `RangeScan`. While its thread waits for the store, the workers have only the units that it has begun."""

    def __init__(self, bucket: Bucket, record: Range, *, owner: bool) -> None:
        """The positions of the listing, the dataflow and the workers are ranks."""
        self._bucket, self._world, self._record, self._owner = bucket, bucket.world, record, owner
        self._listed = self._begun = self._scanned = record.start
        self._rate = 0.0

    def run(self) -> Steps:
        """Follow the loop of `RangeManager._run` to the end of the range."""
        world, record = self._world, self._record
        pause, delivery_due = POLL_SECONDS_MIN, world.now + DELIVERY_SECONDS
        yield self._list_to(record.start + 1)
        while self._scanned < record.end:
            yield self._advance(pause)
            if self._scanned == record.end:
                break
            if world.now >= delivery_due:
                yield from self._deliver(self._scanned - self._scanned % UNIT_OBJECTS)
                delivery_due = world.now + DELIVERY_SECONDS
            yield (took := self._work(world.ask(HOLDING, 1, gets=1)))
            pause = max(poll_pause(took) - took, took)
            if record.split_wanted:
                yield from self._answer()
        yield self._bucket.unit_seconds / 2  # The workers do not finish at the same moment.
        yield from self._deliver(record.end)
        self._bucket.unfinished.remove(record)
        self._bucket.scanned_at = world.now

    def _advance(self, seconds: float) -> float:
        """List and begin units for some seconds or until all are scanned, and return the time that has passed."""
        bucket, end = self._bucket, self._record.end
        self._rate = (PROCESSES - (self._owner and bucket.owner.committing)) * UNIT_OBJECTS / bucket.unit_seconds
        room = self._scanned + round(seconds * self._rate) + UNITS_PER_WORKER * PROCESSES * UNIT_OBJECTS
        self._begun = min(end, room, self._listed + ceil(seconds / bucket.page_seconds) * PAGE_KEYS)
        return self._work(max(self._list_to(self._begun), min(seconds, (end - self._scanned) / self._rate)))

    def _work(self, seconds: float) -> float:
        """Let the workers read for some seconds, and return these."""
        read = min(self._begun - self._scanned, round(seconds * self._rate))
        self._scanned += read
        self._world.gets[READS] += read
        return seconds

    def _list_to(self, rank: int) -> float:
        """Continue the listing up to a rank, and return the seconds that this takes."""
        pages = max(0, ceil((rank - self._listed) / PAGE_KEYS))
        self._listed += pages * PAGE_KEYS
        return self._bucket.list_pages(LISTING, pages)

    def _deliver(self, cursor: int) -> Steps:
        """Store a delivery, and then the cursor."""
        record = self._record
        yield self._work(self._world.ask(DELIVERIES, 2, puts=2))
        self._bucket.deliveries.append(cursor - record.start - record.objects)
        record.objects = cursor - record.start
        self._bucket.writes.append(record)

    def _answer(self) -> Steps:
        """List ahead, and make or refuse the split that another machine has asked for."""
        bucket, world, record = self._bucket, self._world, self._record
        ahead, sampled = min(self._begun + AHEAD_OBJECTS, record.end), world.puts[SAMPLES]
        cut = self._cut(ahead)
        sampling = (world.puts[SAMPLES] - sampled) * bucket.page_seconds
        yield self._work(self._list_to(ahead) + sampling + world.ask(SPLITS, 1, puts=1))
        record.split_wanted = False
        bucket.writes.append(record)
        if cut is None or record.children >= SPAWNED_PER_SHARD_MAX:
            record.short = True
            return
        child = Range(bucket.keys.rank_after(cut.key), record.end, cut.upper_ceiling)
        record.end, record.ceiling, record.objects_at_split = child.start, cut.lower_ceiling, record.objects
        record.children += 1
        bucket.ranges.append(child)
        bucket.unfinished.append(child)

    def _cut(self, ahead: int) -> Cut | None:
        """Choose a split point by sampling, or else halve the units that are listed ahead."""
        record, key_at, ceiling = self._record, self._bucket.keys.key, self._record.ceiling
        first = ceil(self._begun / UNIT_OBJECTS) * UNIT_OBJECTS
        keys = [key_at(rank) for rank in range(first + UNIT_OBJECTS - 1, ahead, UNIT_OBJECTS)]
        if keys and ahead < record.end:
            cut = sampled_cut(keys, ceiling, self._sample)
            if cut.key and cut.key != key_at(record.end - 1):
                return cut
            ceiling = cut.upper_ceiling
        if len(keys) < 2 or (ahead == record.end and (ahead - first) * (OBJECT_BYTES + _OBJECT_WORK) < SPLIT_WORK_MIN):
            return None
        middle = keys[len(keys) // 2 - 1]
        return Cut(middle, middle, ceiling)

    def _sample(self, after: bytes) -> Iterator[Sampled]:
        """Yield the range's keys after a given one, and bill each page that is begun."""
        keys, end = self._bucket.keys, self._record.end
        for first in range(min(keys.rank_after(after), end), end + 1, PAGE_KEYS):
            self._bucket.list_pages(SAMPLES, 1)
            for rank in range(first, min(first + PAGE_KEYS, end)):
                yield Sampled(keys.key(rank), (rank + 1) % UNIT_OBJECTS == 0)


class Owner:
    """The serial part: one thread collects the deliveries, and one worker commits them."""

    def __init__(self, bucket: Bucket) -> None:
        """Begin with an empty lake."""
        self._bucket, self._world, self._logs = bucket, bucket.world, (Log(), Log())
        self._views = View(self._world, self._logs[0]), View(self._world, self._logs[1])
        self._arrived, self._waiting = Signal(), 0
        self.collected = self.committing = False
        self.committed = self.commits = 0
        self.cpu = self.check_seconds = 0.0

    def run(self) -> Steps:
        """Find that the bucket is large, announce its division, and collect it."""
        bucket, world = self._bucket, self._world
        yield bucket.list_pages(LISTING, ceil(OBJECTS_MIN / PAGE_KEYS)) + world.ask(COLLECTING, 3, puts=2, gets=1)
        for number, machine in enumerate(bucket.machines):
            world.start(machine.run(), world.random.uniform(0, JOIN_SECONDS) if number else 0.0)
        world.start(self._commit_all())
        world.start(self._upkeep(), UPKEEP_SECONDS)
        yield from self._collect()
        pages, deletions = (ceil(len(bucket.deliveries) / size) for size in (PAGE_KEYS, _DELETED_AT_ONCE))
        yield world.ask(COLLECTING, 2 + pages + deletions, puts=1 + pages + deletions, gets=1)
        self.collected = True
        world.fire(self._arrived)

    def _compute(self, objects: int, unit_seconds: float) -> float:
        """Count and return the CPU time for the units of some objects."""
        seconds = objects / UNIT_OBJECTS * unit_seconds
        self.cpu += seconds
        return seconds

    def _collect(self) -> Steps:
        """Repeat `Collection.poll` until all ranges have ended."""
        bucket, world, table, read = self._bucket, self._world, Table(self._bucket, COLLECTING), 0
        while True:
            began, complete, new = world.now, not bucket.unfinished, bucket.deliveries[read:]
            yield world.ask(COLLECTING, 1, gets=1) + table.read()
            if new:
                yield bucket.get_all(COLLECTING, len(new)) + self._compute(sum(new), COLLECT_CPU)
                read, self._waiting = read + len(new), self._waiting + sum(new)
                world.fire(self._arrived)
            if complete:
                return
            yield poll_pause(world.now - began)

    def _commit_all(self) -> Steps:
        """Commit with the pauses of `CommitLogic`, unless a full buffer waits, and then end the round."""
        world, rested, most = self._world, 0.0, BUFFER_ROWS_MAX * UNIT_OBJECTS
        while self._waiting or not self.collected:
            if not self._waiting:
                yield self._arrived
                continue
            if self._waiting < most:
                yield max(COMMIT_INTERVAL.total_seconds(), rested - world.now)
            objects, self.committing = min(self._waiting, most), True
            self._waiting -= objects
            yield self._compute(objects, TAKE_CPU)
            began = world.now
            yield from self._commit(objects)
            self.committing = False
            rested = world.now + min((world.now - began) * COMMIT_PAUSE_TIMES, self._bucket.terms.pause_max)
        yield from self._end()

    def _commit(self, objects: int) -> Steps:
        """Write the units of some objects to the lake."""
        yield self._compute(objects, COMMIT_CPU)
        yield from commit(self._views, frozenset({0}))
        self.committed, self.commits = self.committed + objects, self.commits + 1

    def _end(self) -> Steps:
        """Check each object that has findings with a HEAD request, as `_BucketHead` does, and commit the end."""
        world, terms = self._world, self._bucket.terms
        yield self._compute(terms.objects, END_CPU)
        yield from self._views[0].rows(0)
        found = round(terms.objects * terms.found)
        world.gets[CHECK] += found
        self.check_seconds = max(ceil(found / READS_AT_ONCE) * (world.latency + READ_CPU), found * READ_CPU)
        yield self.check_seconds
        yield from self._commit(0)
        self._bucket.seconds = world.now

    def _upkeep(self) -> Steps:
        """Compact the lake while the scan runs."""
        while not self._bucket.seconds:
            for log in self._logs:
                yield from compact(self._world, log)
            yield UPKEEP_SECONDS
