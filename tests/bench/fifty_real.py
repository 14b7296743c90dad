"""`python -m tests.bench.fifty_real [MS]`: the lake of `fifty_lake.py` beside the real one, on loopback.

First each operation, after some commits of another writer; then writers that race. Where the columns differ, a library
or the product has changed, and the model has to follow. Real writers also compute: on a busy machine, give a longer
latency than 50 ms, so that this counts for less.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import count
from typing import TYPE_CHECKING

from gossip.connectors.lake.location import Location, OpenedTables, location
from gossip.connectors.lake.maintain import COMPACT_TARGET_BYTES, merge_files
from gossip.connectors.lake.memory import shard_name
from gossip.schemas.tables import LEDGER
from tests.bench.fifty_lake import PLANNERS, Log, Steps, View, World, commit, compact
from tests.support.lake import finding, shard, unit
from tests.support.lake_store import BUCKET, LakeStore, options_of
from tests.support.stores.service import Reply

if TYPE_CHECKING:
    from gossip.connectors.lake.shard import CommitShard

LATENCY = float(sys.argv[1]) / 1000 if sys.argv[1:] else 0.05
WRITERS, RACE_SECONDS = 8, 600 * LATENCY
RACES = 20
"""Of the model, which costs nothing: one race has few commits."""
_numbers = count()


class TripStore(LakeStore):
    """Counts round trips: a request that arrives after another was answered is one trip further."""

    def __init__(self) -> None:
        super().__init__()
        self.answered: list[tuple[float, int]] = []
        """When, and in which trip."""

    def answer(self, method: str, key: str, query: dict[str, str], body: bytes, headers: Mapping[str, str]) -> Reply:
        """What S3 says. A listing is noted as such."""
        if self.delay:
            now = time.monotonic()
            before = (trip for at, trip in self.answered[-200:] if at < now - self.delay)
            self.answered.append((now, 1 + max(before, default=0)))
        if method == "POST" and query.keys() & {"uploads", "uploadId"}:  # a compaction's file, in one part
            self.requests.append((method, key))
            name = f"{'Initiate' if 'uploads' in query else 'Complete'}MultipartUploadResult"
            return Reply(200, body=f"<{name}><UploadId>1</UploadId><ETag>1</ETag></{name}>".encode())
        reply = super().answer(method, key, query, body, headers)
        if not key:
            self.requests[-1] = ("LIST", self.requests[-1][1])
        return reply

    @property
    def lake(self) -> Location:
        """The one in its bucket."""
        return location(f"s3://{BUCKET}/lake", options_of(self.port))


def write(writer: CommitShard) -> None:
    """Commit one unit."""
    number = next(_numbers)
    writer.add(unit(number, [finding(number)]))
    writer.commit()


class Twins:
    """The same writers and readers, in the real lake and in the model."""

    def __init__(self, store: TripStore) -> None:
        self.store, self.world = store, World(LATENCY, seed=1)
        self.logs = Log(), Log()
        self.real = [shard(OpenedTables(store.lake), shard_name(number)) for number in range(2)]
        self.model = [(View(self.world, self.logs[0]), View(self.world, self.logs[1])) for _ in range(2)]

    def commits(self, who: int, times: int) -> None:
        """Unmeasured."""
        for _ in range(times):
            write(self.real[who])
            self.world.start(commit(self.model[who], frozenset({who})))
            self.world.run()

    def compare(self, name: str, real: Callable[[], object], model: Steps) -> None:
        """Do an operation in both, and print what it took."""
        store, world = self.store, self.world
        for tally in (store.requests, store.answered, world.puts, world.gets):
            tally.clear()
        store.delay, began = LATENCY, world.now
        real()
        store.delay = 0.0
        world.start(model)
        world.run()
        gets = sum(method in ("GET", "HEAD") for method, _ in store.requests)
        seen = len(store.requests) - gets, gets, max((trip for _, trip in store.answered), default=0)
        said = world.puts.total(), world.gets.total(), round((world.now - began) / LATENCY)
        print(f"{name:<44}" + "".join(f"{one:>7} {other:<4}" for one, other in zip(seen, said, strict=True)).rstrip())


def operations(store: TripStore) -> None:
    """Requests by the number of foreign commits since the last refresh. Checkpoints lie at 19, 39, and so on."""
    twins = Twins(store)
    own, (_, view) = twins.real[0], twins.model[0]
    table = own.tables.ledger
    print(f"{'real, then model':<44}{'PUT, LIST':>12}{'GET, HEAD':>12}{'trips':>10}")
    twins.commits(0, 21)
    for foreign in (0, 3, 13, 0, 25):
        twins.commits(1, foreign)
        name = f"commit {table.delta.version() + foreign + 1}, {foreign} foreign before"
        twins.compare(name, partial(write, own), commit(twins.model[0], frozenset({0})))
    for foreign in (0, 1, 8, 22):
        twins.commits(1, foreign)
        twins.compare(f"refresh, {foreign} foreign", table.refresh, view.refresh(PLANNERS))
        twins.compare("  and the lanes' numbers", partial(table.shard_version, own.shard), view.numbers(PLANNERS))
    rows = table.dataset(shard=own.shard).to_table().slice(0, 1)
    for foreign in (0, 0, 0, 1, 6):  # the first writes a checkpoint, the second cleans the log
        twins.commits(1, foreign)
        name = f"append to {table.delta.version()}, {foreign} foreign not seen"
        twins.compare(name, partial(table.append, rows, {"other": next(_numbers)}), view.append(0, 0))
    tables, fresh = OpenedTables(store.lake), View(twins.world, twins.logs[1])
    twins.compare("open", lambda: tables.table(LEDGER).shard_version(own.shard), fresh.look(PLANNERS, again=False))
    twins.compare("rows of a lane", lambda: list(tables.table(LEDGER).rows(["unit_id"], own.shard, {})), fresh.rows(0))
    twins.compare("compaction", partial(compacted, store.lake), compact(twins.world, twins.logs[1]))


def compacted(lake: Location) -> None:
    """Compact the ledger."""
    merge_files(lake.table(LEDGER), COMPACT_TARGET_BYTES)


def real_race(store: TripStore) -> tuple[float, ...]:
    """Writers commit without a pause: commits a second, attempts a write, and requests a commit."""
    writers = [shard(OpenedTables(store.lake), shard_name(number)) for number in range(WRITERS)]
    store.requests.clear()
    store.delay, began = LATENCY, time.monotonic()

    def race(writer: CommitShard) -> None:
        while time.monotonic() < began + RACE_SECONDS:
            write(writer)

    with ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(race, writers))
    entries = [key for method, key in store.requests if method == "PUT" and key.endswith(".json")]
    commits = len(set(entries)) / 2
    return commits / (time.monotonic() - began), len(entries) / commits / 2, len(store.requests) / commits


def model_race(seed: int) -> tuple[float, ...]:
    """The same in the model."""
    world, logs = World(LATENCY, seed), (Log(), Log())

    def race(number: int) -> Steps:
        views = View(world, logs[0]), View(world, logs[1])
        while world.now < RACE_SECONDS:
            yield from commit(views, frozenset({number}))

    for number in range(WRITERS):
        world.start(race(number))
    world.run()
    commits = logs[1].version
    return commits / world.now, sum(world.attempts) / commits / 2, (world.puts + world.gets).total() / commits


def main() -> None:
    """Print both comparisons."""
    with TripStore() as store:
        operations(store)
    with TripStore() as store:
        real = real_race(store)
    print(f"\n{WRITERS} writers without a pause, {RACE_SECONDS:g} s: real, then the range of {RACES} in the model")
    names = ("commits a second", "attempts a write", "requests a commit")
    for name, seen, *said in zip(names, real, *map(model_race, range(RACES)), strict=True):
        print(f"{name:<44}{seen:>7.2f}{min(said):>10.2f} to {max(said):.2f}")


if __name__ == "__main__":
    main()
