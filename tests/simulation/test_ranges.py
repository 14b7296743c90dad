"""A bucket that several machines divide, while they are killed and paused, leaves the lake of a lone scan.

`GOSSIP_RANGE_SEEDS` sets the number of seeds.
"""

from __future__ import annotations

import os
from collections import Counter
from random import Random
from typing import Any

import pytest

from gossip.connectors.objects.source import KIND
from gossip.connectors.share.deliveries import DeliveryReader
from gossip.schemas.ledger import KIND_HEAD, KIND_TOTALS
from gossip.schemas.results import PlanResult, Result
from gossip.schemas.tables import LEDGER, OCCURRENCES
from tests.simulation.lake import MemoryLake, rows_of
from tests.simulation.ranges import World, lone_round
from tests.simulation.rules import WORDS
from tests.support.large import skewed_names

SEEDS = int(os.environ.get("GOSSIP_RANGE_SEEDS", "16"))
OBJECTS = 240
UNIT_COLUMNS = ("unit_id", "status", "code", "findings", "documents", "bytes", "skipped", "loss_names")
FINDING_COLUMNS = ("kind", "occurrence_id", "finding_id", "rule_id", "secret_hash", "preview", "path", "start", "end")


def add_objects(world: World, count: int) -> None:
    """Add objects with skewed names, and a few named `a-b` beside a folder `a`. One in eight has a word to find."""
    draw = world.draw
    names = skewed_names(count, draw.getrandbits(32))
    names += ["-".join(name.rsplit("/", 1)) for name in draw.sample(names, count // 30)]
    for name in names:
        world.bucket.objects[name] = b"line %s\n" % (draw.choice(WORDS) if draw.random() < 1 / 8 else b"of text")


def outcome(lake: MemoryLake, results: list[Result]) -> dict[str, Any]:
    """Return the parts of a lake and of a round's report that must not depend on who has scanned what."""
    ledger, found = (rows_of(lake.logs[table], table) for table in (LEDGER, OCCURRENCES))
    units = Counter(repr([row[name] for name in UNIT_COLUMNS]) for row in ledger if row["kind"] == KIND)
    return {
        "units": {row: 1 if "failed" in row else count for row, count in units.items()},
        "findings": Counter(tuple(row[name] for name in FINDING_COLUMNS) for row in found),
        "losses": Counter(loss for result in results for loss in result.losses),
        "left out": [result.totals for result in results if isinstance(result, PlanResult)],
        "head": [(row["version"], row["code"]) for row in ledger if row["kind"] == KIND_HEAD][-1:],
        "totals": [row["version"] for row in ledger if row["kind"] == KIND_TOTALS][-1:],
    }


def compare_round(world: World, lone: MemoryLake) -> None:
    """Run a round in both ways and compare them. A unit may have at most one row for each division."""
    before = len(world.lake.logs.get(LEDGER, ()))
    results = world.divided_round()
    assert outcome(world.lake, results) == outcome(lone, lone_round(world.bucket, lone))
    rows = Counter(row["unit_id"] for row in rows_of(world.lake.logs[LEDGER][before:], LEDGER))
    assert {unit: count for unit, count in rows.items() if count > len(world.divisions)} == {}


def play(seed: int) -> World:
    """Scan a new bucket, scan it after objects were added and removed, and scan it once more unchanged."""
    with pytest.MonkeyPatch.context() as patch:
        world, lone = World(seed, patch), MemoryLake(Random(seed))
        bucket = world.bucket
        add_objects(world, OBJECTS)
        bucket.unreadable = set(world.draw.sample(sorted(bucket.objects), 5 * (seed % 2)))
        compare_round(world, lone)
        if seed % 4 == 1:  # The failed units get a second attempt, which fails too.
            compare_round(world, lone)

        bucket.unreadable = set()
        for name in world.draw.sample(sorted(bucket.objects), OBJECTS // 8):
            del bucket.objects[name]
        add_objects(world, OBJECTS // 8)
        compare_round(world, lone)

        before = world.events["scanned units"], rows_of(world.lake.logs[LEDGER], LEDGER)
        compare_round(world, lone)
        lone_round(bucket, world.lake)
        assert (world.events["scanned units"], rows_of(world.lake.logs[LEDGER], LEDGER)) == before
    return world


def test_divided_rounds_equal_lone_ones() -> None:
    """Every seed gives the results of a lone scan, and together the seeds reach each kind of event."""
    events: Counter[str] = Counter()
    for seed in range(SEEDS):
        try:
            events += play(seed).events
        except Exception as err:
            err.add_note(f"Call play({seed}) to repeat this.")
            raise
    assert set(events) == {
        "claims in folder order",
        "holders that went on too late",
        "kills",
        "lost answers",
        "owner takeovers",
        "owners killed after a commit",
        "owners that went on too late",
        "pauses",
        "puts read back",
        "range takeovers",
        "refused requests",
        "scanned units",
        "splits",
    }
    assert min(events["splits"], events["range takeovers"]) >= SEEDS // 2


def test_a_seed_decides_everything() -> None:
    """Two runs of one seed have the same events, the same duration and the same stored bytes."""
    first, second = ((world.events, world.now, world.store.records) for world in (play(2), play(2)))
    assert first == second


def test_a_dropped_range_is_noticed(monkeypatch: pytest.MonkeyPatch) -> None:
    """The comparison fails if the owner ignores the deliveries of the ranges that were split off."""
    new = DeliveryReader.new
    monkeypatch.setattr(DeliveryReader, "new", lambda reader, ranges: new(reader, ranges[:1]))
    with pytest.raises(AssertionError, match="units"):
        play(2)
