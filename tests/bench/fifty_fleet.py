"""For `fifty.py`: machines of a share, as `flows/share`, `operators/planners.py` and `operators/commit.py` run them.

Nothing fails here: no machine dies, and no Git server sets a limit.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Generator, Iterator
from dataclasses import dataclass
from math import exp, inf
from statistics import NormalDist

from gossip.connectors.git.packs.plan import UNIT_BYTES
from gossip.connectors.share.manifest import SHARDS
from gossip.flows.service.background import UPKEEP_SECONDS
from gossip.flows.share.lease_manager import ANNOUNCED_MAX, REFRESH_SECONDS, RENEWALS
from gossip.flows.share.machine import _UNITS_WAITING
from gossip.flows.share.settings import LEASE_SECONDS
from gossip.operators.commit import COMMIT_INTERVAL, COMMIT_PAUSE_MAX, COMMIT_PAUSE_TIMES
from tests.bench.fifty_lake import COMMITTER, LEASES, PLANNERS, Log, Signal, Steps, View, World, commit, compact

MB, HOUR, DAY = 1e6, 3600.0, 86400.0
PROCESSES, SCAN_RATE = 8, 43 * MB
FETCH_SECONDS, FETCH_RATE = 1.0, 25 * MB
"""Of one repository: to connect and list, then content a second."""
SIZES, SIZE_MAX = NormalDist(1.6, 2.2), 60_000 * MB
"""Of the logarithm of megabytes: a mean of 55."""
INTERVAL, PUSH_BYTES = 600.0, 1 * MB
JOIN_SECONDS = 10.0
"""Within these, all machines start."""
WARM_SECONDS = 600.0
"""Of a watch, before the hour that counts."""
SCAN, FETCH, COMMIT, READ = "scan", "fetch", "waiting for commits", "reading the lake"
LEASE, IDLE = "leases", "idle"
STATES = (SCAN, FETCH, COMMIT, READ, LEASE, IDLE)


@dataclass(frozen=True, slots=True)
class Terms:
    """What is simulated. From `pause_max` on, the defaults are the product as it is."""

    repositories: int = 100_000
    machines: int = 50
    latency: float = 50.0
    """Milliseconds."""
    pushed: float = 0.01
    """Share of a watch's repositories that have a push at a look."""
    objects: int = 1_000_000_000
    found: float = 0.0001
    """The share of the bucket's objects that have findings."""
    seed: int = 1
    pause_max: float = COMMIT_PAUSE_MAX.total_seconds()
    window: int = 2 * PROCESSES + 2
    """As in `Machine._work`."""
    tables: int = 1
    """Pairs of tables, among which the machines are divided."""


@dataclass(frozen=True, slots=True)
class Round:
    """A repository that is to be scanned."""

    index: int
    shard: int
    size: float
    seen: float = 0.0
    """When the look began that found its push."""


class Fleet:
    """A share and its machines: a backfill, or a watch of repositories that were all scanned before."""

    def __init__(self, terms: Terms, *, watch: bool) -> None:
        self.terms, self.watch = terms, watch
        self.world = World(terms.latency / 1000, terms.seed)
        self.logs = [(Log(), Log()) for _ in range(terms.tables)]
        self.shards: dict[int, list[Round]] = {}
        # Quantiles, in any order: drawn sizes would have another sum and another largest one for each seed.
        ranks = self.world.random.sample(range(terms.repositories), terms.repositories)
        for index, rank in enumerate(ranks):
            size = min(exp(SIZES.inv_cdf((rank + 0.5) / terms.repositories)) * MB, SIZE_MAX)
            shard = self.world.random.randrange(SHARDS)
            self.shards.setdefault(shard, []).append(Round(index, shard, size))
        self.tags: Counter[int] = Counter()
        """By shard: how often its record was written."""
        self.left = len(self.shards)
        """Shards that are not complete."""
        self.spent: dict[str, float] = dict.fromkeys(STATES, 0.0)
        """Seconds of all machines."""
        self.bulk = dict(self.spent)
        """The same until a backfill has committed 99% of its repositories: the rest is a few large fetches."""
        self.commits: list[float] = []
        """Seconds of each."""
        self.minutes: Counter[int] = Counter()
        """Commits by the minute in which they ended."""
        self.ended: list[float] = []
        """For each round: when it was committed; in a watch, how long after its look."""
        self.machines = [Machine(self, number) for number in range(terms.machines)]
        self.seconds = 0.0

    def run(self) -> Fleet:
        """Until the backfill is done, or for an hour of the watch."""
        world = self.world
        for steps in (self._sample(), self._upkeep()):
            world.start(steps)
        for machine in self.machines:
            world.start(Keeper(machine).run(), world.random.uniform(0, JOIN_SECONDS))
        if self.watch:
            world.run(WARM_SECONDS)
            for tally in (world.puts, world.gets, world.attempts, self.commits, self.minutes, self.ended):
                tally.clear()
            self.spent = dict.fromkeys(STATES, 0.0)
        world.run(WARM_SECONDS + HOUR if self.watch else inf)
        self.seconds = HOUR if self.watch else max(self.ended)
        return self

    def _sample(self) -> Steps:
        yield 0.5
        while self.left:
            for machine in self.machines:
                states = machine.states()
                for state, count in states.items():
                    self.spent[state] += count / states.total()
            if self.watch or len(self.ended) < 0.99 * self.terms.repositories:
                self.bulk = dict(self.spent)
            yield 1.0

    def _upkeep(self) -> Steps:
        while self.left:
            yield UPKEEP_SECONDS - self.world.now % UPKEEP_SECONDS
            for log in (log for pair in self.logs for log in pair if self.left):
                yield from compact(self.world, log)


class Worker:
    """The one thread of a process: while it waits for the lake, it neither plans nor takes results."""

    def __init__(self, world: World, logs: tuple[Log, Log]) -> None:
        self.views = View(world, logs[0]), View(world, logs[1])
        self.jobs: deque[tuple[str, Steps]] = deque()
        """The first is being done. Each after the state that it puts the others in."""
        self._world = world

    def do(self, state: str, steps: Steps) -> None:
        """After all that came before."""
        self.jobs.append((state, steps))
        if len(self.jobs) == 1:
            self._world.start(self._work())

    def _work(self) -> Steps:
        while self.jobs:
            yield from self.jobs[0][1]
            self.jobs.popleft()


class Machine:
    """Rounds are fetched, planned by one of the workers, scanned by all, and committed by the first."""

    def __init__(self, fleet: Fleet, number: int) -> None:
        self.fleet, self.world, self.number = fleet, fleet.world, number
        self.workers = [Worker(self.world, fleet.logs[number % len(fleet.logs)]) for _ in range(PROCESSES)]
        self.changed = Signal()
        self.load = 0
        """Rounds whose end the commit step has not taken yet: these fill the window."""
        self.open: Counter[int] = Counter()
        """By shard: rounds that are not committed."""
        self.leasing = False
        self.scanned = 0.0
        self._fetching = 0
        self._scanning: deque[Round] = deque()
        self._scanned_at = 0.0
        """When all will be that is planned."""
        self._opened: set[int] = set()
        self._taken: list[Round] = []
        self._shards: set[int] = set()
        """Those with rows for the next commit."""
        self._rested = 0.0
        self._verdicts_due = True

    @property
    def hungry_at(self) -> float:
        """From when on so few units wait that another shard may be claimed."""
        return self._scanned_at - _UNITS_WAITING * UNIT_BYTES / SCAN_RATE

    def states(self) -> Counter[str]:
        """That it scans; else what its rounds wait for, each with their number."""
        if self._scanning:
            return Counter({SCAN: 1})
        states = Counter({FETCH: self._fetching, LEASE: int(self.leasing)})
        for worker in self.workers:
            if worker.jobs:
                states[worker.jobs[0][0]] += len(worker.jobs)
        return states if states.total() else Counter({COMMIT if self._taken else IDLE: 1})

    def begin(self, one: Round) -> None:
        """It is a round's turn."""
        self.load += 1
        self.open[one.shard] += 1
        self.world.start(self._fetch(one))

    def _fetch(self, one: Round) -> Steps:
        self._fetching += 1
        yield FETCH_SECONDS + one.size / FETCH_RATE
        self._fetching -= 1
        worker = self.workers[one.index % PROCESSES]
        worker.do(READ, self._plan(worker, one))

    def _plan(self, worker: Worker, one: Round) -> Steps:
        """`LakeMemory.known`, which looks again at both tables for a target that it was asked for before."""
        for view in worker.views:
            yield from view.look(PLANNERS, again=self.fleet.watch)
        yield from worker.views[1].rows(one.shard)
        self.world.start(self._scan(one))

    def _scan(self, one: Round) -> Steps:
        cores = max(1, sum(not worker.jobs for worker in self.workers))
        self._scanned_at = max(self._scanned_at, self.world.now) + one.size / (cores * SCAN_RATE)
        self._scanning.append(one)
        yield self._scanned_at - self.world.now
        self._scanning.remove(one)
        self.scanned += one.size
        self.workers[0].do(READ, self._take(one))

    def _take(self, one: Round) -> Steps:
        """`LakeShard`: it is opened once, and reads what the lake has of each target."""
        for view in self.workers[0].views:
            yield from view.look(COMMITTER, again=one.shard not in self._opened)
            yield from view.rows(one.shard)
        self._opened.add(one.shard)
        if self._verdicts_due:  # a table that is not there: nobody has decided anything
            self._verdicts_due = False
            yield self.world.ask(COMMITTER, 2, puts=1, gets=1)
        self.load -= 1
        self._taken.append(one)
        self._add(one.shard)
        self.world.fire(self.changed)

    def _add(self, shard: int) -> None:
        if not self._shards:
            self.world.start(self._when_due(), max(COMMIT_INTERVAL.total_seconds(), self._rested - self.world.now))
        self._shards.add(shard)

    def _when_due(self) -> Steps:
        self.workers[0].do(COMMIT, self._commit())
        yield from ()

    def _commit(self) -> Steps:
        world, fleet, began = self.world, self.fleet, self.world.now
        shards, self._shards = frozenset(self._shards), set()
        yield from commit(self.workers[0].views, shards)
        took = world.now - began
        fleet.commits.append(took)
        fleet.minutes[int(world.now // 60)] += 1
        self._rested = world.now + min(took * COMMIT_PAUSE_TIMES, fleet.terms.pause_max)
        self._verdicts_due = True
        for one in self._taken:
            self.open[one.shard] -= 1
            fleet.ended.append(world.now - one.seen)
        self._taken.clear()
        if self._scanning:  # the units of a large one are committed while it goes on
            self._add(self._scanning[0].shard)
        world.fire(self.changed)


class Keeper:
    """The leases of a machine."""

    def __init__(self, machine: Machine) -> None:
        self._machine, self._fleet, self._world = machine, machine.fleet, machine.world
        self._held: dict[int, deque[Round]] = {}
        """By shard: the rounds that wait."""
        self._announced: Counter[int] = Counter()
        self._listed: dict[int, int] = {}
        self._read: dict[int, int] = {}
        """Both: tags by shard."""
        self._free: Iterator[int] = iter(())
        self._refresh_due = self._alarm = 0.0

    def run(self) -> Steps:
        """`Keeper.step`, whenever something has changed."""
        fleet, machine, world = self._fleet, self._machine, self._world
        world.start(self._beat())
        shards, machines = len(fleet.shards), len(fleet.machines)
        quota = shards // machines + (machine.number < shards % machines) if fleet.watch else shards
        while fleet.left:
            for shard in [n for n, waiting in self._held.items() if not (waiting or machine.open[n] or fleet.watch)]:
                yield from self._write(shard)
                del self._held[shard]
                fleet.left -= 1
            yield from self._give_turns()
            if machine.load < fleet.terms.window and len(self._held) < quota:
                if world.now >= machine.hungry_at and (yield from self._claim()):
                    continue
                if (due := max(machine.hungry_at, self._refresh_due)) != self._alarm:
                    self._alarm = due
                    world.start(self._wake(), max(0.0, due - world.now) + 1e-6)
            yield machine.changed

    def _wake(self) -> Steps:
        self._world.fire(self._machine.changed)
        yield from ()

    def _ask(self, puts: int = 0, gets: int = 0) -> Steps:
        self._machine.leasing = bool(self._held) or len(self._listed) < len(self._fleet.shards)
        yield self._world.ask(LEASES, puts + gets, puts, gets)
        self._machine.leasing = False

    def _stored(self, shard: int) -> None:
        self._fleet.tags[shard] += 1
        self._read[shard] = self._fleet.tags[shard]
        self._announced[shard] = ANNOUNCED_MAX

    def _write(self, shard: int) -> Steps:
        self._stored(shard)
        yield from self._ask(puts=1)

    def _beat(self) -> Steps:
        """Renewals, a sign of life, the list of machines, and in a watch what was unparked."""
        while self._fleet.left:
            for shard in self._held:
                self._stored(shard)
            self._world.ask(LEASES, 0, puts=len(self._held) + 2, gets=self._fleet.watch)
            yield LEASE_SECONDS / RENEWALS

    def _give_turns(self) -> Steps:
        for shard, waiting in self._held.items():
            while waiting and self._machine.load < self._fleet.terms.window:
                if not self._announced[shard]:
                    yield from self._write(shard)
                self._announced[shard] -= 1
                self._machine.begin(waiting.popleft())

    def _claim(self) -> Generator[float | Signal, None, bool]:
        """Whether there was a shard to try."""
        fleet = self._fleet
        if (shard := next(self._free, None)) is None and self._world.now >= self._refresh_due:
            self._refresh_due = self._world.now + REFRESH_SECONDS
            yield from self._look()
            if (shard := next(self._free, None)) is None:  # it reads every record that has changed
                changed = self._listed.items() - self._read.items()
                self._read.update(changed)
                yield from self._ask(gets=len(changed))
        if shard is None:
            return False
        yield from self._ask(puts=1)
        if shard in fleet.tags:
            yield from self._ask(gets=1)
            yield from self._look()
            return True
        self._stored(shard)
        self._held[shard] = deque(() if fleet.watch else fleet.shards[shard])
        if fleet.watch:
            self._world.start(self._pushes(shard))
        return True

    def _look(self) -> Steps:
        """Untouched shards, from one of its own choice on."""
        yield from self._ask(puts=1)
        self._listed = dict(self._fleet.tags)
        shards = sorted(self._fleet.shards.keys() - self._listed.keys())
        first = self._world.random.randrange(len(shards) or 1)
        self._free = iter(shards[first:] + shards[:first])

    def _pushes(self, shard: int) -> Steps:
        """The looks that find one; the others ask nothing of the store."""
        targets, random = self._fleet.shards[shard], self._world.random
        while self._fleet.terms.pushed:
            yield random.expovariate(len(targets) * self._fleet.terms.pushed / INTERVAL)
            self._machine.begin(Round(random.choice(targets).index, shard, PUSH_BYTES, self._world.now))
