"""The lake in memory and the real one keep the same promises; so what holds in simulations holds in Delta tables."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING, Any

import pytest
from deltalake.exceptions import CommitFailedError

from gossip.connectors.lake.location import location
from gossip.connectors.lake.storage import LakeMissingError
from gossip.schemas.ledger import status_of
from gossip.schemas.rows import Accepted, Stamp, ledger_columns
from gossip.schemas.tables import LEDGER
from tests.simulation.lake import MemoryLake
from tests.support.lake import START, context, unit

if TYPE_CHECKING:
    from pathlib import Path

    from gossip.schemas.rows import Columns


@pytest.fixture(params=["memory", "delta"])
def lake(request: pytest.FixtureRequest, tmp_path: Path) -> Any:
    """Either of them, empty."""
    return MemoryLake(Random(0)) if request.param == "memory" else location(str(tmp_path / "lake"))


def columns(shard: str, seq: int, *numbers: int) -> Columns:
    """Rows of the ledger for some units."""
    units = [Accepted(unit(n), (), (), n % 3, status_of("scanned", n % 3), 1) for n in numbers]
    return ledger_columns(units, Stamp(context(), shard, seq, START))


def seen(table: Any, shard: str, **where: str | int) -> list[tuple[Any, ...]]:
    """Some of what a table has, sorted."""
    return sorted(table.rows(("unit_id", "seq", "findings", "loss_names"), shard, where))


def test_promises(lake: Any) -> None:
    """A reader sees a table as it was opened; a writer is refused where its shard has moved, and joins other shards."""
    with pytest.raises(LakeMissingError):
        lake.table(LEDGER)
    first, second = lake.table(LEDGER, create=True), lake.table(LEDGER, create=True)
    assert (first.shard_version("a"), seen(first, "a")) == (0, [])
    first.write(columns("a", 1, 1, 2), {"a": 1})
    assert (first.shard_version("a"), second.shard_version("a")) == (1, 0)
    assert seen(first, "a") == [("unit-1", 1, 1, []), ("unit-2", 1, 2, [])]
    assert (seen(second, "a"), seen(first, "b")) == ([], [])
    with pytest.raises(CommitFailedError):
        second.write(columns("a", 1, 3), {"a": 1})
    third = lake.table(LEDGER)
    second.refresh()
    second.write(columns("a", 2, 3), {"a": 2})
    third.write(columns("b", 1, 4), {"b": 1})  # has not seen the last commit, which is of another shard
    assert (third.shard_version("a"), third.shard_version("b")) == (2, 1)
    assert seen(third, "a", seq=2) == [("unit-3", 2, 0, [])]
    assert seen(third, "a", status="scanned_clean", tenant="default") == [("unit-3", 2, 0, [])]
    assert sorted(third.rows(("unit_id",), "a", {}, {"unit-1", "unit-3"})) == [("unit-2",)]


def test_several_shards_in_one_commit(lake: Any) -> None:
    """All of them are written, or none; each is promised its own rows."""
    first, second = lake.table(LEDGER, create=True), lake.table(LEDGER, create=True)
    of_a, of_b = columns("a", 1, 1), columns("b", 4, 2)
    both = {name: of_a[name] + of_b[name] for name in of_a}
    first.write(both, {"a": 1, "b": 4}, write_ahead=both)
    with pytest.raises(CommitFailedError):
        second.write(both, {"b": 4, "c": 1})
    second.refresh()
    assert [second.shard_version(shard) for shard in "abc"] == [1, 4, 0]
    assert (seen(second, "a"), seen(second, "b")) == ([("unit-1", 1, 1, [])], [("unit-2", 4, 2, [])])
    assert [(seq, rows["unit_id"]) for seq, rows in second.write_ahead_records("b", 3)] == [(4, ["unit-2"])]
