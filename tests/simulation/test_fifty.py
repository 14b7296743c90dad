"""The simulation of many machines in `tests/bench/fifty.py`."""

from __future__ import annotations

import pytest

from tests.bench.fifty import bill, report
from tests.bench.fifty_fleet import Fleet, Terms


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
