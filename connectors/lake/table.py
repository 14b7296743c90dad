"""One Delta table of the lake: create, append under a shard's number, read back.

Finding ids of format 2 of the lake, which changed with every definition of a rule, become those that last.

One commit replaces all rows of the table and brings the column that keeps the old ids. So whoever reads, or comes back
to an earlier version because this was killed, has the table as it was, or as it is to be.

Appending to a table that has no shards, beside whatever else writes to the lake.

All its rows share one Delta transaction id, whose number rises by one a commit. Of two writers at once one loses the
race, looks again and takes the next number: the rows of both are kept, and everybody sees the same last one, whatever
their clocks say. A process that ends in the middle has either committed or not.
"""

from __future__ import annotations

import contextlib
import os
import shlex
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, TypeVar

from gossip.connectors.lake.log import (
    DataFile,
    HeldRows,
    ShardNumbers,
    listed,
    number_in,
    write_ahead_metadata,
    written_ahead,
)
from gossip.connectors.lake.making import make_table
from gossip.connectors.lake.storage import NewerFormatError, Storage, classed, guarded
from gossip.engine.identity import finding_id, tenant_id
from gossip.engine.retry import Backoff
from gossip.schemas.errors import GossipError, MisuseError, PermanentError, RetryableError
from gossip.schemas.rows import Columns, arrow_table
from gossip.schemas.tables import (
    FORMER_ID,
    KIND_FOUND,
    META_SHARDS,
    META_TABLE,
    META_VERSION,
    OCCURRENCES,
    TABLE_VERSION,
    TABLES,
    arrow_schema,
)

if TYPE_CHECKING:
    from deltalake import DeltaTable

NAMING = ("finding_id", "tenant", "target_id", "rule_id", "secret_hash")


def renamed(names: Iterable[tuple[Any, ...]], batches: Callable[[], Iterable[Any]]) -> Any:
    """A reader of all occurrences with the ids that last, and the old ones beside them.

    `names`: the columns NAMING of the rows of findings; `batches` gives all rows of the table.
    """
    import pyarrow as pa

    found: dict[str, str] = {}
    for old, tenant, target, rule, secret in names:
        if old not in found:
            item, hashed = bytes.fromhex(target), bytes.fromhex(secret)
            found[old] = finding_id(tenant_id(tenant.encode()), item, rule, hashed).hex()
    old_ids, new_ids = pa.array(found, pa.string()), pa.array(found.values(), pa.string())
    del found  # it is as large as all that follows
    return pa.RecordBatchReader.from_batches(arrow_schema(OCCURRENCES), _renamed(batches, old_ids, new_ids))


def _renamed(batches: Callable[[], Iterable[Any]], old_ids: Any, new_ids: Any) -> Iterator[Any]:
    import pyarrow.compute as pc

    schema = arrow_schema(OCCURRENCES)
    id_at, former_at = schema.get_field_index("finding_id"), schema.get_field_index(FORMER_ID)
    for batch in batches():
        former = batch["finding_id"]
        changed = batch.set_column(id_at, schema.field(id_at), new_ids.take(pc.index_in(former, value_set=old_ids)))
        yield changed.set_column(former_at, schema.field(former_at), former)


X = TypeVar("X")

BATCH_ROWS = 65_536
_APPEND_ONLY = "delta.appendOnly"
_UPGRADES_MAX = 10
"""Steps of an upgrade, those included that others forestalled."""
COMMIT_RETRIES_MAX = 100
"""Other shards may take the log's next number; each of them takes a few milliseconds."""
_RECENT_COMMITS = (8, 64, 1000, None)
"""How far back a promise that was not kept is looked for: mostly it is among the last, and the log may be long."""
_CLEANUP_COMMITS = 100
"""In a folder, one of so many removes entries that have expired. In a store that is left to `vacuum`: to find them, the
whole log is listed, page by page."""


class LakeTable:
    """A table as it was when it was opened or last refreshed. Not shared between threads.

    Methods raise errors of ours; `append` alone lets `deltalake.exceptions.CommitFailedError` pass, because only its
    caller knows what a lost race means.
    """

    def __init__(self, location: Storage, name: str, delta: DeltaTable) -> None:
        self.location = location
        self.name = name
        self.delta = delta
        self._numbers = ShardNumbers(location, name)
        self._held: HeldRows | None = None
        self._listed: tuple[int, list[DataFile]] = -1, []
        """A version of the table, and its files."""

    @property
    def shown(self) -> str:
        """What messages call it."""
        return f"table {self.name} of the lake {self.location.shown}"

    @classmethod
    def open(cls, location: Storage, name: str) -> LakeTable:
        """An existing table.

        Raises LakeMissingError; NewerFormatError for one that a later version wrote; PermanentError for one that is
        not ours.
        """
        from deltalake import DeltaTable

        shown = f"{location.shown}/{name}"
        if location.local is not None:
            _check_readable(os.path.join(location.local, name), shown)
        with guarded("open it", shown):
            # Options go in here: writes to a table object take the object's, and ignore their own.
            delta = DeltaTable(location.table_uri(name), storage_options=location.for_delta())
            found = cls(location, name, delta)
            found._check_format()
        return found

    @classmethod
    def open_or_create(cls, location: Storage, name: str) -> LakeTable:
        """The table, made first if need be; several processes may do that at once."""
        make_table(location, name)
        found = cls.open(location, name)
        return found if found.version == TABLE_VERSION else cls._upgraded(location, name)

    @classmethod
    def _upgraded(cls, location: Storage, name: str) -> LakeTable:
        """The table, brought to the present format by this process or another one of its run."""
        with location.alone():
            for _ in range(_UPGRADES_MAX):
                found = cls.open(location, name)
                if found.version == TABLE_VERSION:
                    return found
                with guarded("upgrade its format", found.shown):
                    found.upgrade()
        raise RetryableError(
            f"{found.shown}: an earlier Gossip writes to it, so that its format cannot be upgraded; end that one first"
        )

    @property
    def version(self) -> int:
        """Format of the table as it lies there."""
        return int(self.delta.metadata().configuration[META_VERSION])

    @property
    def shards(self) -> int | None:
        """Among how many shards targets are divided, where the table was made for a share."""
        said = self.delta.metadata().configuration.get(META_SHARDS)
        return None if said is None else int(said)

    def upgrade(self) -> None:
        """Take one step to the present format: what it adds to the rows, then the number.

        Each step is a commit that is made whole, or not at all where others came first. Its columns say that the first
        one was made. Writers of earlier formats are refused from then on: they lack these columns.
        """
        from deltalake import Schema
        from deltalake.exceptions import CommitFailedError

        missing = self._missing()
        with contextlib.suppress(CommitFailedError):
            if FORMER_ID in missing:
                self.replace(renamed(self.rows(NAMING, None, {"kind": KIND_FOUND}), self.batches))
            elif missing:
                fields = Schema.from_arrow(arrow_schema(self.name)).fields
                self.delta.alter.add_columns([field for field in fields if field.name in missing])
            else:
                self.delta.alter.set_table_properties({META_VERSION: str(TABLE_VERSION)}, raise_if_not_exists=False)

    def _missing(self) -> list[str]:
        names = {field.name for field in self.delta.schema().fields}
        return sorted({column.name for column in TABLES[self.name]} - names)

    def refresh(self) -> None:
        """See the commits of others."""
        with guarded("read its log", self.shown):
            self.delta.update_incremental()

    def shard_version(self, shard: str) -> int:
        """Number of the last commit of a shard, 0 where there is none."""
        with guarded("read its log", self.shown):
            return self._numbers.of(self.delta, shard)

    def write(self, columns: Columns, numbers: Mapping[str, int], write_ahead: Columns | None = None) -> None:
        """As `append`, from columns of Python values. `write_ahead`: rows that the ledger is to get under the same
        numbers; the commit holds them too.
        """
        self.append(
            arrow_table(self.name, columns),
            numbers,
            {} if write_ahead is None else write_ahead_metadata(write_ahead, numbers),
        )

    def write_ahead_records(self, shard: str, after: int) -> list[tuple[int, Columns]]:
        """The write-ahead records of a shard's commits numbered above `after`, oldest first, each with its number."""
        wanted = range(after + 1, self.shard_version(shard) + 1)
        found: dict[int, Mapping[str, Any]] = {}
        with guarded("read its log", self.shown):
            for limit in _RECENT_COMMITS:
                if len(found) < len(wanted):
                    log = self.delta.history(limit)
                    found = {seq: said for said in log if (seq := number_in(said, shard)) in wanted}
        return [(seq, written_ahead(found[seq], shard)) for seq in sorted(found)]

    def append(self, rows: Any, numbers: Mapping[str, int], said: Mapping[str, str] | None = None) -> None:
        """Commit a `pyarrow.Table`, durably when this returns, together with a number for each of some shards, and with
        what is `said` in the table's log.

        Raises CommitFailedError where another commit of one of these shards came after the last refresh.
        """
        import pyarrow as pa
        from deltalake import CommitProperties, PostCommitHookProperties, Transaction, WriterProperties, write_deltalake

        # The library refuses columns that say something else of themselves than those of the table, which may be older.
        # No cast: that would load Arrow's functions, which takes longer than the write.
        bare = pa.table(rows.columns, schema=pa.schema([column.remove_metadata() for column in rows.schema]))
        cleanup = self.location.local is not None and (self.delta.version() + 1) % _CLEANUP_COMMITS == 0
        with guarded("write to it", self.shown):
            write_deltalake(
                self.delta,
                bare,
                mode="append",
                writer_properties=WriterProperties(compression="ZSTD"),
                commit_properties=CommitProperties(
                    custom_metadata=dict(said or {}),
                    app_transactions=[Transaction(shard, seq) for shard, seq in numbers.items()],
                    max_commit_retries=COMMIT_RETRIES_MAX,
                ),
                # None: as the table's own settings say.
                post_commithook_properties=PostCommitHookProperties(cleanup_expired_logs=None if cleanup else False),
            )
        self._numbers.written(self.delta.version(), numbers)

    def checkpoint(self) -> None:
        """Let whoever opens the table next read one file of its log."""
        with guarded("write its checkpoint", self.shown):
            self.delta.create_checkpoint()

    def replace(self, rows: Any) -> None:
        """Put these in the place of all rows that were there when the table was opened, and their columns in the place
        of its own, durably when this returns.

        `rows`: a `pyarrow.RecordBatchReader`. Raises CommitFailedError where others have committed since, and
        MisuseError for a table of which nothing may be removed.
        """
        from deltalake import CommitProperties, WriterProperties, write_deltalake

        if self.delta.metadata().configuration.get(_APPEND_ONLY, "").lower() == "true":
            raise MisuseError(f"{self.shown}: {_APPEND_ONLY} is set, but its rows are to be replaced; unset it first")
        with guarded("write to it", self.shown):
            write_deltalake(
                self.delta,
                rows,
                mode="overwrite",
                schema_mode="overwrite",
                writer_properties=WriterProperties(compression="ZSTD"),
                # The library would try again, and keep beside the new rows those that others have added meanwhile.
                commit_properties=CommitProperties(max_commit_retries=0),
            )

    def sizes(self, *, shard: str | None = None) -> dict[str, int]:
        """Bytes of the Parquet files, by their paths in the table's folder: other writers may use subfolders. Those
        that cannot hold rows of `lane` are left out.
        """
        if self._listed[0] != self.delta.version():
            with guarded("list its files", self.shown):
                self._listed = self.delta.version(), listed(self.delta)
        return {file.name: file.size for file in self._listed[1] if shard is None or file.may_hold(shard)}

    def files(self, *, shard: str | None = None) -> list[str]:
        """The paths of these files."""
        return list(self.sizes(shard=shard))

    def dataset(self, *, shard: str | None = None) -> Any:
        """A `pyarrow.dataset.Dataset` of the rows, in Gossip's columns."""
        # No column beside `lane` decides which files are read: Parquet's own statistics do the rest.
        return self.dataset_of(self.files(shard=shard), arrow_schema(self.name))

    def dataset_of(self, names: Sequence[str], schema: Any) -> Any:
        """Return a dataset over some of the table's files, cast to `schema` from whatever types they have."""
        import pyarrow.dataset as ds

        with guarded("read it", self.shown):
            if not names:
                return ds.dataset(schema.empty_table())
            system, folder = self.location.filesystem(self.name, self.sizes())
            paths, parquet = [folder + name for name in names], self.location.parquet_format()
            return ds.FileSystemDataset.from_paths(paths, schema=schema, format=parquet, filesystem=system)

    def hold_rows(self) -> None:
        """From now on, read the rows of a shard once."""
        self._held = HeldRows(self)

    def read(self, sizes: Mapping[str, int], condition: Any = None) -> Iterator[tuple[str, Any]]:
        """The rows of some files, given with their bytes, as `pyarrow.RecordBatch`es, each after its file's name."""
        import pyarrow.dataset as ds

        if not sizes:
            return
        system, folder = self.location.filesystem(self.name, sizes)
        parquet = self.location.parquet_format()
        files = [parquet.make_fragment(folder + name, system, file_size=size) for name, size in sizes.items()]
        dataset = ds.FileSystemDataset(files, arrow_schema(self.name), parquet, system)
        for read in self._guarded(dataset.scanner(filter=condition, batch_size=BATCH_ROWS).scan_batches()):
            yield read.fragment.path.removeprefix(folder), read.record_batch

    def rows(
        self,
        columns: Sequence[str],
        shard: str | None,
        where: Mapping[str, str | int | list[str]],
        without: Collection[str] = (),
    ) -> Iterator[tuple[Any, ...]]:
        """Values of some columns in the rows of a shard that have what `where` says (of a list, one of it), in no
        order; `without` units.

        `lane` None: of all. The table is read as it was opened, or last written.
        """
        import pyarrow as pa
        import pyarrow.compute as pc

        condition = pc.scalar(True) if shard is None else pc.field("lane") == shard
        for name, value in where.items():
            condition &= pc.field(name).isin(value) if isinstance(value, list) else pc.field(name) == value
        known = pa.array(without, pa.string()) if without else None
        for batch in self.batches(list(columns), shard, condition):
            rest = batch if known is None else batch.filter(pc.invert(pc.is_in(batch["unit_id"], value_set=known)))
            yield from zip(*(rest[name].to_pylist() for name in columns), strict=True)

    def batches(
        self, columns: Sequence[str] | None = None, shard: str | None = None, condition: Any = None
    ) -> Iterator[Any]:
        """The rows that meet a condition (default: all) as `pyarrow.RecordBatch`es of some columns (default: all)."""
        held = None if shard is None or self._held is None else self._held.of(shard, self.shard_version(shard))
        if held is None:
            found = self._guarded(
                self.dataset(shard=shard).to_batches(columns=columns, filter=condition, batch_size=BATCH_ROWS)
            )
        else:
            found = (batch.filter(condition).select(columns) for batch in held)
        return (batch for batch in found if batch.num_rows)

    def _guarded(self, read: Iterable[X]) -> Iterator[X]:
        import pyarrow as pa

        try:
            yield from read
        except (OSError, pa.ArrowException) as err:
            raise self._lost(err) from err

    def _lost(self, err: Exception) -> GossipError:
        if isinstance(err, FileNotFoundError):
            verify = f"gossip lake verify {shlex.quote(self.location.shown)}"
            return PermanentError(f"{self.shown}: one of its files is gone; run `{verify}`")
        return classed(err, "read it", self.shown)

    def _check_format(self) -> None:
        settings = self.delta.metadata().configuration
        if settings.get(META_TABLE) != self.name or not settings.get(META_VERSION, "").isdigit():
            raise PermanentError(f"{self.shown}: it is a Delta table, but none of Gossip; choose another folder")
        version = int(settings[META_VERSION])
        if version > TABLE_VERSION:
            raise NewerFormatError(
                f"{self.shown}: it has format {version}, and this Gossip knows up to {TABLE_VERSION}; upgrade Gossip"
            )
        required = {column.name for column in TABLES[self.name] if column.required}
        missing = [name for name in self._missing() if version == TABLE_VERSION or name in required]
        if missing:
            raise PermanentError(f"{self.shown}: it lacks the columns {', '.join(missing)}; choose another folder")


def _check_readable(folder: str, shown: str) -> None:
    """The Delta library calls a folder that may not be read a missing one."""
    log = os.path.join(folder, "_delta_log")
    try:
        os.listdir(log)
    except FileNotFoundError:
        return
    except OSError as err:
        raise classed(err, "read it", shown) from err


TURNS_MAX = 50
"""How often a writer lets others go first. Each of them has committed then, so somebody always gets on."""
_BACKOFF = Backoff(0.025, 0.25, jitter=1.0)


def append_in_turn(
    table: LakeTable, columns_of: Callable[[int], Columns], hook: Callable[[str], None] = lambda _point: None
) -> int:
    """Commit the columns for the next number, and return that; durable when this returns.

    Raises RetryableError where others kept coming first, and errors of the storage. `hook` is called at `before` and
    `after` the commit, for tests.
    """
    from deltalake.exceptions import CommitFailedError

    for attempt in range(1, TURNS_MAX + 1):
        seq = table.shard_version(table.name) + 1
        columns = columns_of(seq)
        hook("before")
        try:
            table.write(columns, {table.name: seq})
        except CommitFailedError:
            time.sleep(_BACKOFF.wait(attempt))
            table.refresh()
            continue
        hook("after")
        return seq
    raise RetryableError(f"{table.shown}: other writers came first {TURNS_MAX} times; try again")
