"""A lake of format 2 or 3 becomes one of format 4."""

from __future__ import annotations

from dataclasses import replace
from multiprocessing import get_context
from pathlib import Path
from typing import Any

import pyarrow as pa
import pytest
from deltalake import write_deltalake

from gossip.connectors.lake.consistency import verify
from gossip.connectors.lake.location import Location, location
from gossip.connectors.lake.maintain import compact
from gossip.connectors.lake.table import LakeTable
from gossip.connectors.lake.views import query
from gossip.engine.identity import finding_id, tenant_id
from gossip.schemas.errors import MisuseError, RetryableError
from gossip.schemas.tables import FORMER_ID, LEDGER, META_VERSION, OCCURRENCES, arrow_schema
from tests.support.lake import age, digest, finding, shard, unit

NUMBERS = range(5)
OLD = {digest("finding", number) for number in NUMBERS}
NEW = {
    finding_id(tenant_id(b"default"), bytes.fromhex(digest("repo")), "token", bytes.fromhex(digest("secret", n))).hex()
    for n in NUMBERS
}


@pytest.fixture
def old(tmp_path: Path) -> Location:
    """A lake of format 2 with five findings."""
    place = location(str(tmp_path / "lake"))
    writer = shard(place)
    writer.add(unit(0, [finding(number) for number in NUMBERS]))
    writer.commit()
    age(place)
    return place


def stands(place: Location) -> tuple[int, set[str], set[str | None]]:
    """Format of the occurrences, their ids, and the former ones."""
    table = place.table(OCCURRENCES)
    rows = table.dataset().to_table().to_pylist()
    return table.version, {row["finding_id"] for row in rows}, {row[FORMER_ID] for row in rows}


def columns(place: Location) -> int:
    """How many the occurrences have."""
    return len(place.table(OCCURRENCES).delta.schema().fields)


def files(place: Location) -> int:
    """Data files in the folder of the occurrences."""
    return len(list(Path(place.local or "", OCCURRENCES).glob("*.parquet")))


def test_an_upgrade_is_whole_or_has_not_begun(old: Location, monkeypatch: pytest.MonkeyPatch) -> None:
    """Whoever is stopped while rows are written may go back to the earlier version: that one can write to the table."""
    before = columns(old)

    def killed(_table: LakeTable, rows: Any) -> None:
        next(iter(rows))
        raise KeyboardInterrupt

    with monkeypatch.context() as patched:
        patched.setattr(LakeTable, "replace", killed)
        with pytest.raises(KeyboardInterrupt):
            old.table(OCCURRENCES, create=True)
    assert (stands(old), columns(old)) == ((2, OLD, {None}), before)
    old.table(OCCURRENCES).upgrade()
    assert (stands(old), columns(old)) == ((2, NEW, OLD), before + 2)
    old.table(OCCURRENCES, create=True)
    assert stands(old) == (4, NEW, OLD)
    old.table(LEDGER, create=True)
    assert verify(old).violations == ()


def test_what_others_write_meanwhile_is_upgraded_too(old: Location, monkeypatch: pytest.MonkeyPatch) -> None:
    """Rows that an earlier Gossip adds while all are replaced are neither lost nor left with their old ids."""
    late = [old.table(OCCURRENCES).dataset().to_table().drop_columns([FORMER_ID, "role"]).slice(0, 1)]
    write = LakeTable.replace

    def replaced(table: LakeTable, rows: Any) -> None:
        while late:
            old.table(OCCURRENCES).append(late.pop(), {"lane-01": 1})
        write(table, rows)

    monkeypatch.setattr(LakeTable, "replace", replaced)
    table = old.table(OCCURRENCES, create=True)
    assert (stands(old), table.dataset().count_rows()) == ((4, NEW, OLD), len(NUMBERS) + 1)


def test_an_earlier_gossip_that_never_rests(old: Location, monkeypatch: pytest.MonkeyPatch) -> None:
    """The upgrade gives up and says who is in its way."""
    late = old.table(OCCURRENCES).dataset().to_table().drop_columns([FORMER_ID, "role"]).slice(0, 1)
    upgrade = LakeTable.upgrade

    def upgraded(table: LakeTable) -> None:
        old.table(OCCURRENCES).append(late, {"lane-01": table.delta.version()})
        upgrade(table)

    monkeypatch.setattr(LakeTable, "upgrade", upgraded)
    with pytest.raises(RetryableError, match="an earlier Gossip writes to it"):
        old.table(OCCURRENCES, create=True)
    assert stands(old) == (2, OLD, {None})


def test_a_table_that_is_append_only(old: Location) -> None:
    """It is not for us to break that rule: nothing is written, and who set it is told."""
    old.table(OCCURRENCES).delta.alter.set_table_properties({"delta.appendOnly": "true"})
    before = files(old)
    with pytest.raises(MisuseError, match="appendOnly is set"):
        old.table(OCCURRENCES, create=True)
    assert (stands(old), files(old)) == ((2, OLD, {None}), before)


def test_the_processes_of_a_run_upgrade_once(old: Location, tmp_path: Path) -> None:
    """All of them need the table at the same time; one writes the rows."""
    (tmp_path / "lock").touch()
    place, before = replace(old, lock=str(tmp_path / "lock")), files(old)
    spawned = get_context("spawn")
    workers = [spawned.Process(target=place.table, args=(OCCURRENCES,), kwargs={"create": True}) for _ in range(4)]
    for worker in workers:
        worker.start()
    for worker in workers:
        worker.join()
    assert ([worker.exitcode for worker in workers], files(old) - before, stands(old)) == ([0] * 4, 1, (4, NEW, OLD))


@pytest.mark.parametrize("name", ["secret_bytes", "tags"])
def test_a_column_that_a_format_adds(old: Location, name: str) -> None:
    """Of whatever type; rows are left as they are. Here it is one that was always there."""
    table = old.table(OCCURRENCES, create=True)
    before = table.dataset().to_table()
    write_deltalake(table.delta, before.drop_columns([name]), mode="overwrite", schema_mode="overwrite")
    table.delta.alter.set_table_properties({META_VERSION: "2"}, raise_if_not_exists=False)
    written = files(old)
    table = old.table(OCCURRENCES, create=True)
    empty = pa.nulls(len(before), before.schema.field(name).type)
    assert table.dataset().to_table() == before.set_column(before.schema.get_field_index(name), name, empty)
    assert (table.version, files(old)) == (4, written)


@pytest.mark.parametrize("table", [OCCURRENCES, LEDGER])
def test_columns_may_be_explained_anew(table: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The library refuses rows whose columns say another thing of themselves than the table's do."""
    place = location(str(tmp_path / "lake"))
    with monkeypatch.context() as patched:
        once = pa.schema([column.with_metadata({"comment": "Once."}) for column in arrow_schema(table)])
        patched.setattr("gossip.connectors.lake.table.arrow_schema", lambda _name: once)
        place.table(table, create=True)
    writer = shard(place)
    writer.add(unit(0, [finding(0)]))
    writer.commit()
    assert [place.table(name).dataset().count_rows() for name in (OCCURRENCES, LEDGER)] == [1, 1]


@pytest.mark.parametrize("steps", range(3))
def test_format_3_gets_the_role(tmp_path: Path, steps: int) -> None:
    """Two machines race for each step and may be killed after any. No row is rewritten, and all have a role."""
    place, roles = location(str(tmp_path)), "SELECT role FROM occurrences ORDER BY seq"
    writer = shard(place)
    writer.add(unit(0, [finding(0, path="tests/a.py")]))
    writer.commit()
    age(place, 3)
    before, late = files(place), place.table(OCCURRENCES)
    for _ in range(steps):
        for machine in [place.table(OCCURRENCES), place.table(OCCURRENCES)]:
            machine.upgrade()
    assert (list(query(place, roles).rows()), files(place)) == ([("test",)], before)
    writer = shard(place)
    late.upgrade()
    writer.add(unit(1, [finding(1, role="ci")]))
    writer.commit()
    compact(place)
    table = place.table(OCCURRENCES)
    assert (table.version, [field.name for field in table.delta.schema().fields]) == (
        4,
        arrow_schema(OCCURRENCES).names,
    )
    assert (list(query(place, roles).rows()), verify(place).violations) == ([("test",), ("ci",)], ())
