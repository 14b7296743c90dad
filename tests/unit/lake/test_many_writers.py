"""Shards that commit together, machines that commit beside each other, and what that costs in requests."""

from __future__ import annotations

from collections.abc import Callable
from itertools import product
from pathlib import Path

import pytest

from gossip.connectors.lake import log, table
from gossip.connectors.lake.consistency import verify
from gossip.connectors.lake.location import Location, OpenedTables, location
from gossip.connectors.lake.log import CHECKPOINT_COMMITS, DataFile
from gossip.connectors.lake.maintain import compact, vacuum
from gossip.connectors.lake.memory import LakeMemory, shard_name
from gossip.connectors.lake.shard import HOOK_POINTS, CommitShard, commit_together, half_committed
from gossip.schemas.errors import FencedError
from gossip.schemas.tables import LEDGER, OCCURRENCES
from tests.support.lake import context, finding, unit
from tests.support.lake_store import BUCKET, LakeStore, options_of


class KilledError(Exception):
    """The process ends here."""


def machine(place: Location, *numbers: int, hook: Callable[[str], None] = lambda _point: None) -> list[CommitShard]:
    """Shards that have opened the same tables."""
    tables = OpenedTables(place)
    return [CommitShard(tables, shard_name(number), context(), hook=hook) for number in numbers]


def commit(shards: list[CommitShard], first: int) -> dict[str, int]:
    """One unit on each shard."""
    for number, shard in enumerate(shards, first):
        shard.add(unit(number, [finding(number)]))
    return commit_together(shards)


def units(place: Location) -> list[tuple[str, int, str]]:
    """The ledger."""
    return sorted(place.table(LEDGER).rows(("lane", "seq", "unit_id"), None, {}))


def recover(place: Location, *numbers: int) -> None:
    """As a machine that takes shards over."""
    LakeMemory(place, context(), 4).recover(numbers)


@pytest.fixture
def place(tmp_path: Path) -> Location:
    """An empty lake."""
    return location(str(tmp_path))


def test_one_commit_for_all_shards(place: Location) -> None:
    """Each under its own number; one without news is not in it."""
    shards = machine(place, 0, 1, 2)
    assert (commit(shards[:1], 0), commit(shards[:2], 10)) == ({"lane-0000": 1}, {"lane-0000": 2, "lane-0001": 1})
    assert commit_together(shards) == {}
    assert units(place) == [("lane-0000", 1, "unit-0"), ("lane-0000", 2, "unit-10"), ("lane-0001", 1, "unit-11")]
    assert ([place.table(name).delta.version() for name in (OCCURRENCES, LEDGER)], verify(place).violations) == (
        [2, 2],
        (),
    )


@pytest.mark.parametrize("point", HOOK_POINTS)
def test_a_healthy_machine_is_left_alone(point: str, place: Location) -> None:
    """Wherever it is in its commit when another one commits and recovers shards of its own."""

    def other(reached: str) -> None:
        if reached == point:
            commit(machine(place, 2, 3), 2)
            recover(place, 2, 3)

    assert commit(machine(place, 0, 1, hook=other), 0) == {"lane-0000": 1, "lane-0001": 1}
    assert (units(place), verify(place).violations) == ([(shard_name(n), 1, f"unit-{n}") for n in range(4)], ())


@pytest.mark.parametrize(("point", "wakes"), list(product(HOOK_POINTS[:3], (True, False))))
def test_one_of_its_shards_is_taken_over(point: str, wakes: bool, place: Location) -> None:
    """Its commit holds for both shards or for neither, and each is ended by whoever has it next."""

    def other(reached: str) -> None:
        if reached == point:
            commit(machine(place, 1), 1)
            if not wakes:
                raise KilledError

    with pytest.raises(FencedError if wakes else KilledError):
        commit(machine(place, 0, 1, hook=other), 0)
    begun = point != "before-occurrences"
    assert half_committed(place, map(shard_name, range(2))) == ["lane-0000"] * begun
    recover(place, 0)
    assert units(place) == [("lane-0000", 1, "unit-0")] * begun + [("lane-0001", 1, "unit-1")]
    assert verify(place).violations == ()


def test_a_promise_of_an_earlier_version_is_kept(place: Location, monkeypatch: pytest.MonkeyPatch) -> None:
    """It wrote one shard at a time, and said so in other words."""
    write_ahead_metadata = table.write_ahead_metadata

    def earlier(*given: object) -> dict[str, str]:
        return {
            "gossip.lane": "lane-0000",
            "gossip.seq": "1",
            "gossip.promise": write_ahead_metadata(*given)["gossip.promise"],
        }

    def killed(point: str) -> None:
        if point == "before-ledger":
            raise KilledError

    monkeypatch.setattr(table, "write_ahead_metadata", earlier)
    with pytest.raises(KilledError):
        commit(machine(place, 0, hook=killed), 0)
    recover(place, 0, 1)
    assert units(place) == [("lane-0000", 1, "unit-0")]


def test_numbers_and_rows_are_read_once() -> None:
    """Across a checkpoint; a shard that has moved costs the new entries and files, not the old ones."""
    with LakeStore() as store:
        place = location(f"s3://{BUCKET}/lake", options_of(store.port))
        shards, count = machine(place, *range(8)), CHECKPOINT_COMMITS + 2
        for number in range(count):
            commit(shards[number % 2 :], 100 * number)
        ledger = OpenedTables(place).table(LEDGER)

        def asked() -> tuple[list[int], int]:
            store.requests.clear()
            rows = [len(list(ledger.rows(("unit_id",), shard_name(n), {"tenant": "default"}))) for n in range(256)]
            assert rows == [ledger.shard_version(shard_name(n)) for n in range(256)]
            return rows[:9], len(store.requests)

        rows, requests = asked()
        assert (rows, requests <= count + 15, asked()) == ([count // 2, *[count] * 7, 0], True, (rows, 0))
        commit(shards, 9000)
        ledger.refresh()
        assert asked() == ([count // 2 + 1, *[count + 1] * 7, 0], 2)


@pytest.mark.parametrize("limit", [None, "SHARD_BYTES_MAX", "CACHE_BYTES_MAX", "SMALL_FILE_BYTES"])
def test_held_rows_are_those_of_the_table(limit: str | None, place: Location, monkeypatch: pytest.MonkeyPatch) -> None:
    """Also after a compaction, and where they are too many to hold."""
    if limit:
        monkeypatch.setattr(log, limit, 2000)
    shards = machine(place, 0, 1)
    for number in range(8):
        commit(shards, 10 * number)
        if number == 4:
            compact(place)
        got = [row for shard in shards for row in shard.tables.ledger.rows(("lane", "seq", "unit_id"), shard.shard, {})]
        assert sorted(got) == units(place)


def test_a_log_that_others_have_changed(place: Location, tmp_path: Path) -> None:
    """Without the file that names the last checkpoint, and the entries before that: the library is asked."""
    shards = machine(place, 0, 1)
    for number in range(CHECKPOINT_COMMITS + 1):
        commit(shards[: 1 if number else 2], 10 * number)
    log = tmp_path / LEDGER / "_delta_log"
    for path in (log / "_last_checkpoint", *sorted(log.glob("*.json"))[: CHECKPOINT_COMMITS - 1]):
        path.unlink()
    assert [place.table(LEDGER).shard_version(shard_name(n)) for n in range(3)] == [CHECKPOINT_COMMITS + 1, 1, 0]


def test_vacuum_removes_expired_entries(place: Location, tmp_path: Path) -> None:
    """Commits in a store do not; the shards' numbers outlive them."""
    shards = machine(place, 0)
    commit(shards, 0)
    ledger = place.table(LEDGER).delta
    ledger.alter.set_table_properties({"delta.logRetentionDuration": "interval 0 seconds"})
    ledger.create_checkpoint()
    first = tmp_path / LEDGER / "_delta_log" / f"{1:020d}.json"
    vacuum(place, dry_run=True)
    assert first.exists()
    vacuum(place)
    assert (first.exists(), place.table(LEDGER).shard_version("lane-0000")) == (False, 1)


def test_ranges_of_files() -> None:
    """None is any; an end that was cut short holds what begins so."""
    files = (DataFile("", 0, None, None), DataFile("", 0, "lane-00", "lane-00"), DataFile("", 0, "lane-01", "lane-02"))
    assert [file.may_hold("lane-0007") for file in files] == [True, True, False]
