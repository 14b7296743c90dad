"""A lake that other programs have compacted, rewritten in types of their own, or cleaned up."""

from __future__ import annotations

import shutil
import time
from typing import TYPE_CHECKING, Any

import duckdb
import pyarrow as pa
import pyarrow.dataset as ds
import pyarrow.parquet as pq
import pytest
from deltalake import DeltaTable, write_deltalake
from deltalake.transaction import AddAction

from gossip.connectors.lake.location import location
from tests.support.cli import TOKEN_RULES, Ran, gossip, scan
from tests.support.lake import age
from tests.support.repos import plain_token
from tests.support.watching import KEY, Watching

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

ALL = "SELECT * EXCLUDE (first_seen, last_seen, introduced, decided_at), floor(epoch(first_seen)) FROM findings ORDER BY ALL"


class Place:
    """A folder with a state, and a tree whose files are called by the numbers of their tokens."""

    def __init__(self, folder: Path, tree: Path) -> None:
        self.folder, self.tree, self.state = folder, tree, folder / "state"

    def scan(self, *tokens: int) -> Ran:
        """The tree, with these tokens and no others."""
        for file in self.tree.iterdir():
            if int(file.name) not in tokens:
                file.unlink()
        for number in tokens:
            if not (self.tree / str(number)).exists():
                (self.tree / str(number)).write_bytes(plain_token(number))
        given = ("--rules", "rules.toml", "--tenant-key-file", "key", "--state", str(self.state), str(self.tree))
        return scan(*given, cwd=self.tree.parent)

    def ask(self, *line: str) -> Ran:
        """A command about the state, which ends well."""
        ran = gossip(*line, *(() if line[0] == "lake" else ("--state",)), str(self.state))
        assert ran.code == 0, ran
        return ran

    def tables(self) -> dict[Path, DeltaTable]:
        """By their folders."""
        return {folder: DeltaTable(folder) for folder in sorted((self.state / "lake").iterdir())}


@pytest.fixture(scope="module")
def made(tmp_path_factory: pytest.TempPathFactory) -> tuple[Place, Ran]:
    """Two scans and two verdicts, and all findings as they are then."""
    folder = tmp_path_factory.mktemp("lake")
    (folder / "tree").mkdir()
    (folder / "rules.toml").write_text(TOKEN_RULES)
    (folder / "key").write_text(KEY)
    place = Place(folder, folder / "tree")
    for found in place.scan(1).findings + place.scan(1, 2).findings:
        place.ask("findings", "accept", found["finding_id"], "--reason", "known", "--author", "ada")
    return place, place.ask("query", ALL)


@pytest.fixture
def place(made: tuple[Place, Ran], tmp_path: Path) -> Place:
    """A copy of that state."""
    shutil.copytree(made[0].state, tmp_path / "state")
    return Place(tmp_path, made[0].tree)


def paths(ran: Ran) -> list[str]:
    """Where a scan found something."""
    assert ran.err == b""
    return sorted(found["path"] for found in ran.findings)


def retyped(text: Any, items: Callable[[Any], Any], unit: str, name: str, **how: Any) -> Callable[..., None]:
    """A writer that puts all rows into one file of this name, with these types for texts, lists and times."""
    types = {
        pa.string(): text,
        pa.list_(pa.string()): items(text),
        pa.timestamp("us", "UTC"): pa.timestamp(unit, "UTC"),
    }

    def rewrite(folder: Path, table: DeltaTable) -> None:
        schema = pa.schema(table.schema().to_arrow())
        rows = ds.dataset(table.file_uris(), schema).to_table()
        rows = rows.cast(pa.schema([c.with_type(types.get(c.type, c.type)) for c in schema]), safe=False)
        (folder / name).parent.mkdir(exist_ok=True)
        pq.write_table(rows.select(rows.column_names[::-1]), folder / name, **how)
        added = AddAction(name, (folder / name).stat().st_size, {}, 0, True, f'{{"numRecords": {len(rows)}}}')
        table.create_write_transaction([added], "overwrite", table.schema())

    return rewrite


def overwritten(_folder: Path, table: DeltaTable) -> None:
    """As Polars hands its frames to the Delta library."""
    rows = ds.dataset(table.file_uris(), pa.schema(table.schema().to_arrow())).to_table()
    views = pa.schema([c.with_type(pa.string_view()) if c.type == pa.string() else c for c in rows.schema])
    write_deltalake(table, rows.cast(views), mode="overwrite")


WRITERS = {
    "compact": lambda _folder, table: table.optimize.compact(),
    "z-order": lambda _folder, table: table.optimize.z_order(["tenant"]),
    "views": overwritten,
    "large": retyped(pa.large_string(), pa.large_list, "ns", "large.parquet"),
    "dictionaries": retyped(pa.dictionary(pa.int32(), pa.string()), lambda _: pa.list_(pa.string()), "ms", "a.parquet"),
    # As Spark writes, with `delta.randomizeFilePrefixes`.
    "subfolder": retyped(pa.string(), pa.list_, "ns", "Xy/a b.parquet", store_schema=False, use_deprecated_int96_timestamps=True),
}  # fmt: skip


def rewrite(place: Place, writer: str) -> None:
    """Rewrite each table, and remove all that it was before: files, and the log up to a checkpoint."""
    for folder, table in place.tables().items():
        table.alter.set_table_properties({"delta.logRetentionDuration": "interval 0 seconds"})
        WRITERS[writer](folder, table)
    for folder, table in place.tables().items():
        table.vacuum(0, dry_run=False, enforce_retention_duration=False)
        table.create_checkpoint()
        table.cleanup_metadata()
        assert not (folder / "_delta_log" / f"{0:020d}.json").exists()


@pytest.mark.parametrize("writer", WRITERS)
def test_a_rewritten_lake_is_the_same(place: Place, made: tuple[Place, Ran], writer: str) -> None:
    """Its findings; what it has scanned; the numbers of its shards, from which the next commits go on."""
    rewrite(place, writer)
    assert place.ask("query", ALL) == made[1]
    assert paths(place.scan(1, 2, 3)) == ["3"]
    place.ask("lake", "compact")
    assert [len(table.file_uris()) for table in place.tables().values()] == [1] * 7
    place.ask("lake", "verify")


def test_every_command_takes_a_compacted_lake(place: Place, made: tuple[Place, Ran]) -> None:
    """Those that the test above leaves out."""
    rewrite(place, "compact")
    first = made[1].records[0]["finding_id"]
    place.ask("findings", "reopen", first, "--author", "ada")
    assert [row["finding_id"] for row in place.ask("findings", "--exit-zero").records] == [first]
    assert first[:8].encode() in place.ask("findings", "show", first).out
    assert str(place.tree).encode() in place.ask("status").out
    assert place.ask("report", "--rules", str(place.tree.parent / "rules.toml"), "-o", "-").err == b""
    place.ask("lake", "vacuum")
    config = place.folder / "watch.yaml"
    config.write_text(f"rules: {place.tree.parent}/rules.toml\ntargets: [{place.tree}]\n")
    (place.tree / "3").write_bytes(plain_token(3))
    with Watching(place.folder, config, "-j", "1") as watching:
        watching.until(lambda w: w.paths)
        assert (watching.stop(), watching.paths) == (0, ["3"])


def test_a_compacted_lake_of_format_2_is_upgraded(place: Place) -> None:
    """By the first scan, which reads all of its rows and writes them anew."""
    age(location(str(place.state / "lake")))
    rewrite(place, "z-order")
    assert paths(place.scan(1, 2, 3)) == ["3"]
    asked = "SELECT first_path, status FROM findings ORDER BY 1"
    assert [tuple(row.values()) for row in place.ask("query", asked).records] == [
        ("1", "accepted"),
        ("2", "accepted"),
        ("3", "open"),
    ]


def test_what_gossip_compacts_others_can_filter(place: Place) -> None:
    """By pyarrow without being told the types, and by DuckDB; also where the files that it merged had other types."""
    rewrite(place, "compact")
    place.scan(1, 2, 3)
    place.ask("lake", "compact")
    table = DeltaTable(place.state / "lake" / "occurrences")
    (file,) = table.file_uris()
    assert pq.read_schema(file).types == pa.schema(table.schema().to_arrow()).types
    assert sorted(pq.read_table(file, filters=[("kind", "=", "found")])["path"].to_pylist()) == ["1", "2", "3"]
    with duckdb.connect() as connection:
        assert connection.execute("SELECT count(*) FROM read_parquet(?) WHERE kind = 'found'", [file]).fetchall() == [
            (3,)
        ]


@pytest.mark.parametrize("expired", [False, True])
def test_a_killed_commit_whose_log_is_cleaned_up(place: Place, expired: bool) -> None:
    """A checkpoint leaves its promise. Once that has expired its units are scanned again, and the lake has nothing
    twice.
    """
    ledger = place.state / "lake" / "ledger"
    shutil.copytree(ledger, place.folder / "before")
    assert paths(place.scan(1, 2, 3)) == ["3"]
    # As if each commit of that scan had ended between its two writes.
    shutil.rmtree(ledger)
    (place.folder / "before").rename(ledger)
    table = DeltaTable(place.state / "lake" / "occurrences")
    retention = f"interval {0 if expired else 1000} seconds"
    table.alter.set_table_properties(
        {"delta.logRetentionDuration": retention, "delta.setTransactionRetentionDuration": "interval 0 seconds"}
    )
    time.sleep(0.01)
    table.create_checkpoint()
    table.cleanup_metadata()
    again = place.scan(1, 2, 3)
    assert (paths(again), again.summary["documents"]) == ((["3"], 3) if expired else ([], 0))
    assert place.ask("query", "SELECT first_path FROM findings ORDER BY 1").records == [
        {"first_path": n} for n in "123"
    ]
    place.ask("lake", "verify")
