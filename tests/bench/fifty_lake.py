"""For `fifty.py`: simulated time, and a lake on a store as the requests that each of its operations makes.

Requests and round trips are those that deltalake 1.7.0 and pyarrow 27 were seen to make; `fifty_real.py` counts them
again, and prints them beside these. Only requests take time here: bytes and computing take none.
"""

from __future__ import annotations

import heapq
import random
from collections import Counter
from collections.abc import Generator
from dataclasses import dataclass, field
from itertools import count
from math import ceil
from typing import NamedTuple

from gossip.connectors.lake.location import VIEW_SECONDS_MAX
from gossip.connectors.lake.log import _READS_AT_ONCE, CHECKPOINT_COMMITS
from gossip.connectors.lake.maintain import _FOOTERS_AT_ONCE, SMALL_FILES_MAX

CHECKPOINT_GETS = 11
"""To load a checkpoint; one after the other."""
FILES_AT_ONCE = 4
JITTER = 0.2
"""Of a step's time: without it, writers would march in step."""
LEASES, COMMITS, RETRIES, CHECKPOINTS = "leases", "commits", "commits: catching up", "checkpoints"
COMMITTER, PLANNERS = "refreshes: committer", "refreshes: planners"
ROWS, UPKEEP = "rows", "compaction"
PURPOSES = (LEASES, COMMITS, RETRIES, CHECKPOINTS, COMMITTER, PLANNERS, ROWS, UPKEEP)


class Signal(list["Steps"]):
    """The activities that wait for something."""


Steps = Generator[float | Signal, None, None]
"""An activity: it yields the seconds that it waits, or what it waits for."""


class World:
    """The clock, and the store's bill. `latency`: seconds a request."""

    def __init__(self, latency: float, seed: int) -> None:
        self.now = 0.0
        self.latency = latency
        self.random = random.Random(seed)
        self.puts: Counter[str] = Counter()
        """PUT and LIST, which cost the same, by purpose."""
        self.gets: Counter[str] = Counter()
        """GET and HEAD."""
        self.attempts: list[int] = []
        """Of each write to a table."""
        self._due: list[tuple[float, int, Steps]] = []
        self._order = count()

    def start(self, steps: Steps, after: float = 0.0) -> None:
        """Let an activity go on."""
        heapq.heappush(self._due, (self.now + after, next(self._order), steps))

    def fire(self, signal: Signal) -> None:
        """Let all go on that wait for a signal."""
        while signal:
            self.start(signal.pop())

    def run(self, until: float = float("inf")) -> None:
        """Up to a time, or until nothing is left to do."""
        while self._due and self._due[0][0] <= until:
            self.now, _, steps = heapq.heappop(self._due)
            wait = next(steps, None)
            if isinstance(wait, Signal):
                wait.append(steps)
            elif wait is not None:
                self.start(steps, wait)

    def ask(self, purpose: str, trips: int, puts: int = 0, gets: int = 0) -> float:
        """Bill requests; the seconds that they take, in so many round trips."""
        self.puts[purpose] += puts
        self.gets[purpose] += gets
        return trips * self.latency * self.random.uniform(1 - JITTER, 1 + JITTER)


class File(NamedTuple):
    """A Parquet file: the commit that added it, and the shards that its statistics cannot rule out."""

    version: int
    low: int
    high: int
    merged: bool = False


@dataclass
class Log:
    """A table as the store has it."""

    version: int = 0
    checkpoint: int = -1
    files: list[File] = field(default_factory=list)
    last: dict[int, int] = field(default_factory=dict)
    """By shard: the version of its last commit."""


class View:
    """A table as one process has opened it: `LakeTable` with its `ShardNumbers` and `RowCache`."""

    def __init__(self, world: World, log: Log) -> None:
        self.version = -1
        self._world, self._log = world, log
        self._checkpoint = self._numbers = -1
        self._until = -1.0
        self._shards: dict[int, int] = {}
        """By shard: the version at which its rows were read."""
        self._held: set[int] = set()
        """Files, by version."""

    def look(self, purpose: str, *, again: bool) -> Steps:
        """`OpenedTables.table`, and a question for a shard's number."""
        if again or self._world.now > self._until:
            self._until = self._world.now + VIEW_SECONDS_MAX
            yield from self.refresh(purpose)
        yield from self.numbers(purpose)

    def refresh(self, purpose: str, version: int | None = None) -> Steps:
        """Come to a version (default: the latest). Each entry after the last checkpoint is read twice."""
        ask, log, opening = self._world.ask, self._log, self.version < 0
        yield ask(purpose, 1 + opening, puts=1, gets=opening)
        version, since, serial = log.version if version is None else version, self.version, 0
        if log.checkpoint <= version:
            self._checkpoint = log.checkpoint
        if self._checkpoint > since:
            since, serial = self._checkpoint, CHECKPOINT_GETS
        self.version = version
        yield ask(purpose, serial + 2 * (version > since), gets=serial + 2 * (version - since))

    def numbers(self, purpose: str) -> Steps:
        """`ShardNumbers`: a HEAD and a GET for each entry, beside what the library has read."""
        known, serial, self._numbers = self._numbers, 0, self.version
        if known == self.version:
            return
        if self.version - known > CHECKPOINT_COMMITS and self._checkpoint > known:
            known, serial = self._checkpoint, 5
        entries = self.version - known
        yield self._world.ask(purpose, serial + 2 * ceil(entries / _READS_AT_ONCE), gets=serial + 2 * entries)

    def rows(self, shard: int) -> Steps:
        """`RowCache.of`: files that may hold a shard and were not read yet. A merged one is read for each shard."""
        read = self._shards.get(shard, -1)
        if read >= 0 and not read < self._log.last.get(shard, -1) <= self.version:
            return
        self._shards[shard] = self.version
        new = [f for f in self._log.files if read < f.version <= self.version and f.low <= shard <= f.high]
        files = sum(f.version not in self._held for f in new)
        self._held.update(f.version for f in new if not f.merged)
        yield self._world.ask(ROWS, 2 * ceil(files / FILES_AT_ONCE), gets=2 * files)

    def append(self, low: int, high: int, shards: frozenset[int] = frozenset(), replaced: int = 0) -> Steps:
        """`LakeTable.append` of a file, in the place of the first `replaced` ones.

        An attempt lists the log, reads the entries that it has missed **one after the other** to look for conflicts,
        refreshes, and puts the entry after the one that it listed. There is no wait between attempts. Here a write
        goes on beyond COMMIT_RETRIES_MAX; in the product that ends the machine's cluster.
        """
        world, log = self._world, self._log
        yield world.ask(COMMITS, 1, puts=1)
        for attempt in count(1):
            purpose = COMMITS if attempt == 1 else RETRIES
            yield world.ask(purpose, 1, puts=1)
            if missed := log.version - self.version:
                latest = log.version
                yield world.ask(RETRIES, missed, gets=missed)
                yield from self.refresh(RETRIES, latest)
            yield world.ask(purpose, 1, puts=1)
            if log.version == self.version:
                break
        world.attempts.append(attempt)
        version = log.version = log.version + 1
        log.files[:replaced] = []
        log.files.append(File(version, low, high, merged=replaced > 0))
        log.last.update(dict.fromkeys(shards, version))
        yield from self.refresh(COMMITS, version)
        if self._numbers == version - 1:
            self._numbers = version
        if (version + 1) % CHECKPOINT_COMMITS == 0:
            yield world.ask(CHECKPOINTS, CHECKPOINT_GETS + 5, puts=2, gets=1 + CHECKPOINT_GETS + 2 * CHECKPOINT_COMMITS)
            log.checkpoint = max(log.checkpoint, version)
            yield world.ask(CHECKPOINTS, 2, puts=1, gets=1)


def commit(views: tuple[View, View], shards: frozenset[int]) -> Steps:
    """`commit_together`: both tables are checked, then both are written."""
    for view in views:
        yield from view.look(COMMITTER, again=True)
    for view in views:
        yield from view.append(min(shards), max(shards), shards)


def compact(world: World, log: Log) -> Steps:
    """`merge_files`, if the table needs it."""
    view = View(world, log)
    yield from view.refresh(UPKEEP)
    if len(files := list(log.files)) > SMALL_FILES_MAX:
        trips = 2 * ceil(len(files) / _FOOTERS_AT_ONCE) + 2 * ceil(len(files) / FILES_AT_ONCE)
        yield world.ask(UPKEEP, trips, gets=4 * len(files))
        yield from view.refresh(UPKEEP)
        yield from view.append(min(f.low for f in files), max(f.high for f in files), replaced=len(files))
        yield from view.refresh(UPKEEP)
