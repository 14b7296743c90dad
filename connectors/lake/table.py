"""One Delta table of the lake: create, append under a lane's number, read back."""

from __future__ import annotations

import contextlib
import os
import shlex
from base64 import b64decode, b64encode
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any
from urllib.parse import unquote

from gossip.connectors.lake.conditional import require_conditional_writes
from gossip.connectors.lake.renaming import NAMING, renamed
from gossip.connectors.lake.storage import NewerFormatError, Storage, classed, guarded
from gossip.schemas.errors import GossipError, MisuseError, PermanentError, RetryableError
from gossip.schemas.rows import Columns, arrow_table
from gossip.schemas.tables import (
    FORMER_ID,
    KIND_FOUND,
    LEDGER,
    META_TABLE,
    META_VERSION,
    TABLE_VERSION,
    TABLES,
    arrow_schema,
)

if TYPE_CHECKING:
    from deltalake import DeltaTable

BATCH_ROWS = 65_536
_APPEND_ONLY = "delta.appendOnly"
_UPGRADES_MAX = 10
"""Steps of an upgrade, those included that others forestalled."""
COMMIT_RETRIES_MAX = 100
"""Other lanes may take the log's next number; each of them takes a few milliseconds."""
_LANE, _SEQ, _PROMISE = "gossip.lane", "gossip.seq", "gossip.promise"
"""What the log says of a commit that promises the ledger something."""
_RECENT_COMMITS = 1000
"""Where a promise that was not kept lies nearly always, for the next run keeps it: the whole log may be long."""


class LakeTable:
    """A table as it was when it was opened or last refreshed. Not shared between threads.

    Methods raise errors of ours; `append` alone lets `deltalake.exceptions.CommitFailedError` pass, because only its
    caller knows what a lost race means.
    """

    def __init__(self, location: Storage, name: str, delta: DeltaTable) -> None:
        self.location = location
        self.name = name
        self.delta = delta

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
            delta = DeltaTable(location.table_uri(name), storage_options=dict(location.options))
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

    def lane_version(self, lane: str) -> int:
        """Number of the last commit of a lane, 0 where there is none."""
        with guarded("read its log", self.shown):
            return self.delta.transaction_version(lane) or 0

    def write(self, columns: Columns, lane: str, seq: int, promise: Columns | None = None) -> None:
        """As `append`, from columns of Python values. `promise`: rows that the ledger is to get under the same number;
        the commit holds them too.
        """
        said = {} if promise is None else {_LANE: lane, _SEQ: str(seq), _PROMISE: _packed(arrow_table(LEDGER, promise))}
        self.append(arrow_table(self.name, columns), lane, seq, said)

    def promises(self, lane: str, after: int) -> list[tuple[int, Columns]]:
        """What commits of a lane with numbers above `after` promised the ledger, oldest first, each with its number."""
        wanted = self.lane_version(lane) - after
        found: dict[int, str] = {}
        with guarded("read its log", self.shown):
            for limit in (_RECENT_COMMITS, None):
                if len(found) < wanted:
                    said = [commit for commit in self.delta.history(limit) if commit.get(_LANE) == lane]
                    found = {int(commit[_SEQ]): commit[_PROMISE] for commit in said if int(commit[_SEQ]) > after}
        return [(seq, _unpacked(text)) for seq, text in sorted(found.items())]

    def append(self, rows: Any, app_id: str, version: int, said: Mapping[str, str] | None = None) -> None:
        """Commit a `pyarrow.Table`, durably when this returns, together with (app_id, version), and with what is `said`
        in the table's log.

        Raises CommitFailedError where another commit of the same `app_id` came after the last refresh.
        """
        import pyarrow as pa
        from deltalake import CommitProperties, Transaction, WriterProperties, write_deltalake

        # The library refuses columns that say something else of themselves than those of the table, which may be older.
        # No cast: that would load Arrow's functions, which takes longer than the write.
        bare = pa.table(rows.columns, schema=pa.schema([column.remove_metadata() for column in rows.schema]))
        with guarded("write to it", self.shown):
            write_deltalake(
                self.delta,
                bare,
                mode="append",
                writer_properties=WriterProperties(compression="ZSTD"),
                commit_properties=CommitProperties(
                    custom_metadata=dict(said or {}),
                    app_transactions=[Transaction(app_id, version)],
                    max_commit_retries=COMMIT_RETRIES_MAX,
                ),
            )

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

    def sizes(self) -> dict[str, int]:
        """Bytes of the Parquet files, by their paths in the table's folder: other writers may use subfolders."""
        import pyarrow as pa

        with guarded("list its files", self.shown):
            added = pa.table(self.delta.get_add_actions())
        return dict(zip(map(unquote, added["path"].to_pylist()), added["size_bytes"].to_pylist(), strict=True))

    def files(self, *, lane: str | None = None) -> list[str]:
        """Paths of the Parquet files in the table's folder; those that cannot hold rows of `lane` are left out."""
        with guarded("list its files", self.shown):
            wanted: Any = None if lane is None else [("lane", "=", lane)]
            uris = self.delta.file_uris(file_pruning_predicate=wanted)
        # By the table's name: what stands before it is escaped in ways that differ from store to store.
        return [unquote(uri.rpartition(f"/{self.name}/")[2]) for uri in uris]

    def dataset(self, *, lane: str | None = None) -> Any:
        """A `pyarrow.dataset.Dataset` of the rows, in Gossip's columns."""
        # No column beside `lane` decides which files are read: Parquet's own statistics do the rest.
        return self.dataset_of(self.files(lane=lane), arrow_schema(self.name))

    def dataset_of(self, names: Sequence[str], schema: Any) -> Any:
        """One over some files, read through pyarrow's own file system, and cast from whatever types they have."""
        import pyarrow.dataset as ds

        with guarded("read it", self.shown):
            if not names:
                return ds.dataset(schema.empty_table())
            system, root = self.location.filesystem()
            paths = [f"{root}/{self.name}/{name}" for name in names]
            return ds.FileSystemDataset.from_paths(
                paths, schema=schema, format=ds.ParquetFileFormat(), filesystem=system
            )

    def rows(
        self,
        columns: Sequence[str],
        lane: str | None,
        where: Mapping[str, str | int | list[str]],
        without: Collection[str] = (),
    ) -> Iterator[tuple[Any, ...]]:
        """Values of some columns in the rows of a lane that have what `where` says (of a list, one of it), in no order;
        `without` units.

        `lane` None: of all. The table is read as it was opened, or last written.
        """
        import pyarrow as pa
        import pyarrow.compute as pc

        condition = pc.scalar(True) if lane is None else pc.field("lane") == lane
        for name, value in where.items():
            condition &= pc.field(name).isin(value) if isinstance(value, list) else pc.field(name) == value
        known = pa.array(without, pa.string()) if without else None
        for batch in self.batches(list(columns), lane, condition):
            rest = batch if known is None else batch.filter(pc.invert(pc.is_in(batch["unit_id"], value_set=known)))
            yield from zip(*(rest[name].to_pylist() for name in columns), strict=True)

    def batches(
        self, columns: Sequence[str] | None = None, lane: str | None = None, condition: Any = None
    ) -> Iterator[Any]:
        """The rows that meet a condition (default: all) as `pyarrow.RecordBatch`es of some columns (default: all)."""
        import pyarrow as pa

        reader = iter(self.dataset(lane=lane).to_batches(columns=columns, filter=condition, batch_size=BATCH_ROWS))
        while True:
            try:
                batch = next(reader, None)
            except (OSError, pa.ArrowException) as err:
                raise self._lost(err) from err
            if batch is None:
                return
            if batch.num_rows:
                yield batch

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


def make_table(location: Storage, name: str) -> None:
    """Make a table that is not there. The first of a lake at a URI raises UnfitStoreError where the store is."""
    from deltalake import CommitProperties, DeltaTable
    from deltalake.exceptions import CommitFailedError

    def there(table: str) -> bool:
        return DeltaTable.is_deltatable(location.table_uri(table), dict(location.options))

    # Where somebody else is first, opening it says whether what they made is a table of ours.
    with contextlib.suppress(CommitFailedError), guarded("create it", f"{location.shown}/{name}"):
        if location.local is not None:
            os.makedirs(os.path.join(location.local, name), exist_ok=True)
        if there(name):
            return
        if location.local is None and not any(there(other) for other in TABLES if other != name):
            require_conditional_writes(location)
        DeltaTable.create(
            location.table_uri(name),
            arrow_schema(name),
            mode="ignore",
            configuration={META_TABLE: name, META_VERSION: str(TABLE_VERSION)},
            storage_options=dict(location.options),
            # The library would try again, and make the table anew on top of the other one's.
            commit_properties=CommitProperties(max_commit_retries=0),
            raise_if_key_not_exists=False,
        )


def _packed(rows: Any) -> str:
    """A `pyarrow.Table` as text."""
    import pyarrow as pa

    sink = pa.BufferOutputStream()
    with pa.ipc.new_stream(sink, rows.schema, options=pa.ipc.IpcWriteOptions(compression="zstd")) as writer:
        writer.write_table(rows)
    return b64encode(sink.getvalue()).decode()


def _unpacked(text: str) -> Columns:
    import pyarrow as pa

    columns: Columns = pa.ipc.open_stream(b64decode(text)).read_all().to_pydict()
    return columns


def _check_readable(folder: str, shown: str) -> None:
    """The Delta library calls a folder that may not be read a missing one."""
    log = os.path.join(folder, "_delta_log")
    try:
        os.listdir(log)
    except FileNotFoundError:
        return
    except OSError as err:
        raise classed(err, "read it", shown) from err
