"""The derived tables: their format, what an update costs, and what happens when they or their sources are disturbed."""

import shutil
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest
from deltalake import DeltaTable, write_deltalake

from gossip.connectors.lake import blocks
from gossip.connectors.lake.consistency import verify
from gossip.connectors.lake.derived import rewriting
from gossip.connectors.lake.derived import stored as storing
from gossip.connectors.lake.derived.updating import update
from gossip.connectors.lake.location import location
from gossip.connectors.lake.maintain import vacuum
from gossip.connectors.lake.triage import record_verdicts
from gossip.flows.run.tables import update_tables
from gossip.schemas.tables import DERIVED_TABLES
from gossip.schemas.triage import Verdict
from tests.support.cli import gossip
from tests.support.derived import answered, computed, stored
from tests.support.lake import START, digest, finding, shard, unit
from tests.support.lake_store import BUCKET, LakeStore, options_of, storage_options

FINDINGS = ["findings"]


def add(place, *numbers):
    """Commit one new finding for each number."""
    writer = shard(place)
    writer.add(unit(numbers[0], list(map(finding, numbers))))
    writer.commit()


def accept(place, number):
    """Record a decision on a finding."""
    record_verdicts(place, [Verdict(digest("finding", number), "accepted", "Ann", START, "known")])


@pytest.fixture
def place(tmp_path):
    """A lake of three findings, with current tables."""
    found = location(str(tmp_path / "lake"))
    add(found, 1, 2, 3)
    update(found)
    return found


def test_tables_are_plain_and_are_not_written_without_a_change(place):
    """Every Delta reader knows protocol 1."""
    update(place)
    for name in DERIVED_TABLES:
        table = DeltaTable(place.table_uri(name))
        assert (table.version(), tuple(table.protocol())) == (0, (1, 2, None, None))
    assert stored(place) == computed(place)


def test_an_update_rewrites_only_the_file_of_a_changed_row(place, monkeypatch):
    """The lists have the numbers of rows in the removed and in the added files."""

    def change():
        before = set(place.table("findings").data_files())
        update(place)
        after = set(place.table("findings").data_files())
        return [sorted(file.rows for file in files) for files in (before - after, after - before)]

    monkeypatch.setattr(rewriting, "FILE_ROWS_MAX", 20)
    monkeypatch.setattr(rewriting, "TINY_ROWS", 4)
    add(place, *range(4, 61))
    assert change() == [[3], [20, 20, 20]]
    add(place, 100)
    assert change() == [[], [1]]
    accept(place, 7)
    assert change() == [[1, 20], [2, 19]]


def test_a_restored_event_table_is_noticed(place, tmp_path):
    """The decision that the backup lacks must not stay in the table."""
    accept(place, 1)
    shutil.copytree(tmp_path / "lake/triage", tmp_path / "backup")
    accept(place, 2)
    update(place)
    shutil.rmtree(tmp_path / "lake/triage")
    shutil.move(tmp_path / "backup", tmp_path / "lake/triage")
    accept(place, 3)  # the table has its earlier version number again
    expected = computed(place, FINDINGS)
    assert answered(place, FINDINGS) == expected
    update(place)
    assert stored(place, FINDINGS) == expected


@pytest.mark.parametrize("damage", ["row", "file", "table"])
def test_damage_is_reported_and_repaired(place, tmp_path, damage):
    """Gossip's answers stay right meanwhile."""
    expected, (file,) = stored(place, FINDINGS), place.table("findings").files()
    if damage == "row":
        DeltaTable(place.table_uri("findings")).delete(f"finding_id = '{digest('finding', 2)}'")
    elif damage == "file":
        (tmp_path / "lake/findings" / file).unlink()
    else:
        shutil.rmtree(tmp_path / "lake/findings")
    named = {"row": [digest("finding", 2)], "file": [file], "table": []}[damage]
    assert [(one.check, *one.ids) for one in verify(place).violations] == [("table-differs", name) for name in named]
    assert answered(place, FINDINGS) == expected
    update(place)
    assert stored(place, FINDINGS) == expected


def test_commands_update_and_rebuild(place):
    """A rebuild writes even if nothing has changed."""
    add(place, 4)
    assert verify(place).violations == (), "a table that is merely behind is no violation"
    for version, verb in enumerate(["update", "rebuild"], 1):
        ran = gossip("lake", verb, place.local)
        assert (ran.code, ran.out) == (0, b"findings: 4 rows\nsecrets: 4 rows\ntargets: 1 row\n")
        assert place.table("findings").delta.version() == version


def test_several_machines_may_create_the_tables_at_once(tmp_path):
    """No row is there twice afterwards."""
    place = location(str(tmp_path))
    add(place, 1, 2)
    with ThreadPoolExecutor() as pool:
        list(pool.map(update, [place] * 4))
    assert stored(place) == computed(place)


def test_a_table_of_somebody_else_is_left_alone(tmp_path, capfd):
    """An analyst may have kept an export under that name."""
    place = location(str(tmp_path))
    add(place, 1)
    write_deltalake(tmp_path / "findings", place.table("ledger").dataset().to_table())
    update_tables(place)
    assert "it is a Delta table, but none of Gossip" in capfd.readouterr().err
    assert "findings" not in vacuum(place)
    assert [(one.check, one.ids) for one in verify(place).violations] == [("table-unusable", ("findings",))]
    assert DeltaTable(tmp_path / "findings").version() == 0
    assert answered(place, FINDINGS) == computed(place, FINDINGS)


def test_an_earlier_definition_is_rebuilt_and_a_later_one_is_kept(place, monkeypatch, capfd):
    """Two versions of Gossip on one lake must not rebuild in turns."""
    with monkeypatch.context() as later:
        later.setattr(storing, "DEFINITION", storing.DEFINITION + 1)
        update(place)
    add(place, 4)
    update_tables(place)
    assert "a later Gossip has written it" in capfd.readouterr().err
    assert place.table("findings").delta.version() == 1
    assert answered(place, FINDINGS) == computed(place, FINDINGS)


def test_commands_fetch_each_file_of_a_bucket_once():
    """The list reads no event rows at all."""
    with LakeStore() as store:
        place = location(f"s3://{BUCKET}/lake", options_of(store.port))
        for number in range(4):
            add(place, number)
            accept(place, number - 2)
            update(place)
        requests = []
        for words in (["findings", "-f", "table"], ["findings"], ["findings", "show", digest("finding", 1)]):
            store.requests.clear()
            ran = gossip(*words, "--lake", place.uri, *storage_options(store.port))
            assert (ran.code, ran.err) == (int("show" not in words), b"")
            assert set(Counter(key for _, key in store.requests if "/part-" in key).values()) == {1}
            requests.append(list(store.requests))
        assert len(requests[0]) == 15


def test_blocks_are_fetched_once_until_they_are_evicted(monkeypatch):
    """Ranges may span blocks."""

    def fetch(first, last):
        fetched.append(first)
        return memoryview(b"0123456789")[first:last]

    monkeypatch.setattr(blocks, "CACHE_BYTES_MAX", 8)
    cache, fetched = blocks.BlockCache(4), []
    read = [bytes(cache.read("file", *span, fetch)) for span in ((1, 6), (4, 8), (7, 10), (0, 1))]
    assert (read, fetched) == ([b"12345", b"4567", b"789", b"0"], [0, 4, 8, 0])
