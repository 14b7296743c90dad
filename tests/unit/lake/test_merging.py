"""Merging small files, beside others who write."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pyarrow as pa
import pyarrow.dataset as ds
import pytest
from deltalake import DeltaTable, TableFeatures
from deltalake.exceptions import CommitFailedError

from gossip.connectors.lake import maintain
from gossip.connectors.lake.consistency import verify
from gossip.connectors.lake.location import Location, location
from gossip.connectors.lake.maintain import merge_files
from gossip.schemas.tables import LEDGER
from tests.support.lake import shard, unit

if TYPE_CHECKING:
    from pathlib import Path

MUCH = 1 << 30


def commit(lake: Path | Location, number: int) -> None:
    """One more unit, in files of its own."""
    writer = shard(lake)
    writer.add(unit(number))
    writer.commit()


@pytest.fixture
def place(tmp_path: Path) -> Location:
    """A lake of five commits."""
    for number in range(5):
        commit(tmp_path, number)
    return location(str(tmp_path))


def rows(place: Location) -> list[dict[str, Any]]:
    """All of the ledger."""
    return place.table(LEDGER).dataset().to_table().sort_by("seq").to_pylist()


def test_files_are_merged_up_to_a_size(place: Location) -> None:
    """Two and two, and the fifth stays; where no two fit together nothing is committed."""
    before, table = rows(place), place.table(LEDGER)
    old, version = table.sizes(), table.delta.version()
    merge_files(table, min(old.values()))
    assert table.delta.version() == version
    merge_files(table, 2 * max(old.values()))
    assert (len(table.sizes()), len(table.sizes().keys() & old.keys()), rows(place)) == (3, 1, before)


def test_a_commit_meanwhile_stays(place: Location) -> None:
    """Beside the merged file."""
    table = place.table(LEDGER)
    commit(place, 5)
    before = rows(place)
    merge_files(table, MUCH)
    assert (len(table.files()), rows(place), verify(place).violations) == (2, before, ())


@pytest.mark.parametrize("ours", [True, False])
def test_of_two_compactions_one_counts(place: Location, ours: bool) -> None:
    """Whether the first is Gossip's or the library's: no row is there twice."""
    before, first, second = rows(place), place.table(LEDGER), place.table(LEDGER)
    if ours:
        merge_files(first, MUCH)
    else:
        first.delta.optimize.compact()
    with pytest.raises(CommitFailedError):
        merge_files(second, MUCH)
    assert (len(place.table(LEDGER).files()), rows(place)) == (1, before)


def test_a_compaction_in_the_last_instant_counts_alone(place: Location, monkeypatch: pytest.MonkeyPatch) -> None:
    """It commits after the second one has looked whether its files are still there."""
    before, first, second = rows(place), place.table(LEDGER), place.table(LEDGER)
    monkeypatch.setattr(second, "refresh", lambda: merge_files(first, MUCH))
    with pytest.raises(CommitFailedError):
        merge_files(second, MUCH)
    assert (len(place.table(LEDGER).files()), rows(place)) == (1, before)


def test_a_table_with_features_is_left_to_the_library(place: Location) -> None:
    """Another program has turned on deletion vectors."""
    before = rows(place)
    DeltaTable(place.table_uri(LEDGER)).alter.add_feature(
        TableFeatures.DeletionVectors, allow_protocol_versions_increase=True
    )
    table = place.table(LEDGER)
    merge_files(table, MUCH)
    assert (next(iter(table.delta.history(1)))["operation"], len(table.files()), rows(place)) == ("OPTIMIZE", 1, before)


def test_a_shard_is_read_from_few_row_groups(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Of 256 that were mixed in every file; and a shard that the file lacks does not open it."""
    monkeypatch.setattr(maintain, "RUN_ROWS", 7000)
    commit(tmp_path, 0)
    table = location(str(tmp_path)).table(LEDGER)
    made = table.dataset().to_table().take([0] * 10_000)
    for number in range(4):
        numbers = range(10_000 * number, 10_000 * (number + 1))
        for name, form, kinds in (("lane", "lane-{:04d}", 256), ("target_id", "{}", 999), ("unit_id", "{}", MUCH)):
            values = pa.array([form.format(n % kinds) for n in numbers])
            made = made.set_column(made.schema.get_field_index(name), made.schema.field(name), values)
        table.append(made, {"test": number + 1})
    columns = ("lane", "target_id", "unit_id")
    before = sorted(table.rows(columns, None, {}))
    merge_files(table, MUCH)
    after = list(table.rows(columns, None, {}))
    assert (sorted(after), [row[:2] for row in after]) == (before, [row[:2] for row in before])
    (file,) = table.dataset(shard="lane-0007").get_fragments()
    touched = {len(file.split_by_row_group(ds.field("lane") == f"lane-{n:04d}")) for n in range(256)}
    assert (touched, file.num_row_groups, table.files(shard="lane-0256")) == ({1, 2}, 20, [])


@pytest.mark.parametrize("kinds", [1, 3, 1000])
@pytest.mark.parametrize("count", [0, 1, 16, 17, 200])
def test_rows_are_ordered_across_runs(count: int, kinds: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """Also where equal keys fill whole pieces and runs."""
    monkeypatch.setattr(maintain, "RUN_ROWS", 16)
    monkeypatch.setattr(maintain, "PIECE_ROWS", 4)
    given = pa.table({"key": pa.array([str(n * 7919 % kinds) for n in range(count)], pa.string()), "n": range(count)})
    found = pa.Table.from_batches(maintain.ordered(given.to_batches(5), given.schema, ["key"]), given.schema)
    assert found["key"].to_pylist() == sorted(given["key"].to_pylist())
    assert sorted(found.to_pylist(), key=lambda row: row["n"]) == given.to_pylist()
