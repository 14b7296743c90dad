"""The simulation of many machines in `tests/bench/fifty.py`."""

from __future__ import annotations

from dataclasses import replace

import pytest

from tests.bench.fifty import bill, bucket_bill, bucket_report, report
from tests.bench.fifty_bucket import CHECK, READS, Bucket
from tests.bench.fifty_fleet import Fleet, Terms
from tests.bench.fifty_keys import SkewedKeys


def test_a_small_simulation_is_deterministic_and_adds_up() -> None:
    """Each repository is scanned once, each commit writes both tables, and all time and requests are accounted for."""
    terms = Terms(repositories=500, machines=3, pushed=0.1)
    backfill, watch = (Fleet(terms, watch=watch).run() for watch in (False, True))
    lines = "\n".join(report(backfill, watch))
    assert lines == "\n".join(report(*(Fleet(terms, watch=watch).run() for watch in (False, True))))
    assert max(map(len, lines.splitlines())) <= 80

    assert len(backfill.ended) == terms.repositories
    size = sum(one.size for shard in backfill.shards.values() for one in shard)
    assert sum(machine.scanned for machine in backfill.machines) == pytest.approx(size)
    assert [log.version for log in backfill.logs[0]] == [len(backfill.commits)] * 2
    assert len(watch.ended) == pytest.approx(500 * 0.1 * 6, rel=0.2)
    for fleet in (backfill, watch):
        assert sum(fleet.spent.values()) == pytest.approx(terms.machines * fleet.seconds, abs=2 * terms.machines)
        *parts, whole = bill(fleet).values()
        assert [sum(column) for column in zip(*parts, strict=True)] == pytest.approx(whole)


@pytest.mark.parametrize("count", [5000, 1_000_000_000])
def test_virtual_keys_ascend_and_give_their_ranks_back(count: int) -> None:
    """The keys behave like a sorted listing, of which 70% are logs."""
    keys, ranks = SkewedKeys(count), [*range(0, count, count // 5000), count - 1]
    assert [keys.rank_after(keys.key(rank)) - 1 for rank in ranks] == ranks
    assert keys.rank_after(b"m") - keys.rank_after(b"l") == pytest.approx(0.7 * count)


def test_a_divided_bucket_is_read_and_committed_once() -> None:
    """The ranges cover all keys without overlap, the machines share the work, and the bill adds up."""
    terms = Terms(objects=3_000_000, machines=4, found=0.0001)
    shared, alone = Bucket(terms).run(), Bucket(replace(terms, machines=1)).run()
    lines = "\n".join(bucket_report(shared, alone))
    assert lines == "\n".join(bucket_report(Bucket(terms).run(), alone))
    assert max(map(len, lines.splitlines())) <= 80

    assert len(alone.ranges) == 1
    assert 0.24 < shared.seconds / alone.seconds < 0.35
    for bucket in (shared, alone):
        starts, ends = zip(*sorted((one.start, one.end) for one in bucket.ranges), strict=True)
        assert (*starts, terms.objects) == (0, *ends)
        assert bucket.world.gets[READS] == bucket.owner.committed == terms.objects
        assert bucket.world.gets[CHECK] == 300
        *parts, whole = bucket_bill(bucket).values()
        assert [sum(column) for column in zip(*parts, strict=True)] == pytest.approx(whole)
