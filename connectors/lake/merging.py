"""Merges the small files of a table into larger ones, sorted by shard and target within bounded memory.

The Delta library's own compaction is not used: from 1.7 on, it marks text columns as Arrow string views, which readers
based on pyarrow cannot filter. Files written here have the same types as those of every other commit.
"""

from __future__ import annotations

import json
import tempfile
import time
import uuid
from bisect import bisect_right
from collections.abc import Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from operator import methodcaller
from typing import Any, TypeVar

from gossip.connectors.lake.storage import guarded
from gossip.connectors.lake.table import COMMIT_RETRIES_MAX, LakeTable

RUN_ROWS = 32_768
"""Rows that are sorted at once. Sorting holds several copies of them."""
PIECE_ROWS = 512
"""Rows that are read at once from each sorted run during the merge. Up to twice as many are in memory."""
_TRANSACTION = "compaction"
_ORDER = ("lane", "target_id")
"""Sort order of a merged file, so that row group statistics lead a reader to one shard's rows."""
_GROUPS = 128
"""Row groups per file, within the limits below. More would skip few rows, and every reader reads the list of all."""
_GROUP_ROWS_MIN, _GROUP_ROWS_MAX = 2048, 16_384
_FOOTERS_AT_ONCE = 8
_T = TypeVar("_T")


def in_tables(batches: Iterable[Any], rows: int) -> Iterator[Any]:
    """Regroup `pyarrow.RecordBatch`es into tables of `rows` rows; the last one may have fewer."""
    import pyarrow as pa

    held: list[Any] = []
    count = 0
    for batch in batches:
        held.append(batch)
        count += batch.num_rows
        while count >= rows:
            table = pa.Table.from_batches(held)
            yield table.slice(0, rows)
            held, count = table.slice(rows).to_batches(), count - rows
    if count:
        yield pa.Table.from_batches(held)


def ordered(batches: Iterable[Any], schema: Any, columns: Sequence[str]) -> Iterator[Any]:
    """Yield the rows sorted by non-null text columns: sorted runs go to a temporary file and are then merged."""
    import pyarrow as pa

    if not columns:
        yield from batches
        return
    order = [(name, "ascending") for name in columns]
    with tempfile.TemporaryFile() as file:
        spans: list[range] = []
        with pa.ipc.new_file(file, schema, options=pa.ipc.IpcWriteOptions(compression="zstd")) as writer:
            for table in in_tables(batches, RUN_ROWS):
                first = writer.stats.num_record_batches
                writer.write_table(table.sort_by(order), max_chunksize=PIECE_ROWS)
                spans.append(range(first, writer.stats.num_record_batches))
        reader = pa.ipc.open_file(file)
        runs = [_Run(map(reader.get_batch, span), schema, columns) for span in spans]
        while runs := [run for run in runs if run.keys]:
            # No row that is still in the file comes before this one.
            bound = min(run.keys[-1] for run in runs)
            yield from pa.concat_tables([run.up_to(bound) for run in runs]).sort_by(order).to_batches()


class _Run:
    """A sorted run whose next rows are in memory. `keys` are the sort keys of those rows; empty at the end."""

    def __init__(self, pieces: Iterator[Any], schema: Any, columns: Sequence[str]) -> None:
        self._pieces, self._columns = pieces, columns
        self._rows = schema.empty_table()
        self.keys: list[tuple[str, ...]] = []
        self._fill()

    def up_to(self, bound: tuple[str, ...]) -> Any:
        """Take the rows in memory that do not come after a key."""
        count = bisect_right(self.keys, bound)
        taken, self._rows = self._rows.slice(0, count), self._rows.slice(count)
        del self.keys[:count]
        self._fill()
        return taken

    def _fill(self) -> None:
        """Refill early: the run with the fewest rows in memory limits how many all runs yield in one step."""
        import pyarrow as pa

        if len(self.keys) < PIECE_ROWS and (piece := next(self._pieces, None)) is not None:
            self._rows = pa.Table.from_batches([*self._rows.to_batches(), piece])
            self.keys += zip(*(piece[name].to_pylist() for name in self._columns), strict=True)


def merge_files(table: LakeTable, target_bytes: int) -> None:
    """Replace small files by files of up to about `target_bytes`, in one commit that changes no row.

    Raises CommitFailedError if another writer removed one of them meanwhile, and `GossipError`.
    """
    import pyarrow as pa
    from deltalake import CommitProperties, Transaction
    from deltalake.exceptions import CommitFailedError
    from deltalake.transaction import RemoveAction

    sizes, delta = table.sizes(), table.delta
    with guarded("compact it", table.shown):
        # deltalake 1.6.6 lets two compactions of the same files both commit, and then their rows are there twice. Of
        # two commits with one transaction id it refuses the second.
        alone = CommitProperties(
            app_transactions=[Transaction(_TRANSACTION, delta.version())], max_commit_retries=COMMIT_RETRIES_MAX
        )
        if delta.protocol().min_reader_version > 1 or delta.metadata().partition_columns:
            # Another program has enabled features with which a file alone does not determine its rows.
            delta.optimize.compact(target_size=target_bytes, commit_properties=alone)
            return
        groups = [group for group in _groups(sizes, target_bytes) if len(group) > 1]
        if not groups:
            return
        schema, now = pa.schema(delta.schema().to_arrow()), int(time.time() * 1000)
        added = [action for group in groups for action in _written(table, group, schema, now)]
        merged = [name for group in groups for name in group]
        table.refresh()  # other programs do not use that id
        if not table.sizes().keys() >= set(merged):
            raise CommitFailedError("its files were replaced meanwhile")
        removed = [RemoveAction(name, data_change=False, deletion_timestamp=now, size=sizes[name]) for name in merged]
        delta.create_write_transaction([*added, *removed], "append", delta.schema(), commit_properties=alone)
    table.refresh()


def _groups(sizes: Mapping[_T, int], target: int) -> Iterator[list[_T]]:
    """Yield groups whose sizes add up to at most `target`. The smallest come first, so large ones stay alone."""
    group: list[_T] = []
    total = 0
    for name in sorted(sizes, key=sizes.__getitem__):
        if total + sizes[name] > target:
            yield group
            group, total = [], 0
        group.append(name)
        total += sizes[name]
    yield group


def _written(table: LakeTable, names: list[str], schema: Any, now: int) -> list[Any]:
    """Write the rows of some files into a new one. Returns its add action, or no action if there are no rows."""
    import pyarrow.dataset as ds
    import pyarrow.parquet as pq
    from deltalake.transaction import AddAction

    source = table.dataset_of(names, schema)
    with ThreadPoolExecutor(_FOOTERS_AT_ONCE) as pool:
        parts = [part for file in pool.map(methodcaller("split_by_row_group"), source.get_fragments()) for part in file]
    sizes = {part: part.row_groups[0].num_rows for part in parts}
    count = sum(sizes.values())
    if not count:
        return []
    group_rows = min(max(count // _GROUPS, _GROUP_ROWS_MIN), _GROUP_ROWS_MAX)
    # A few row groups at a time: whatever its settings, Arrow reads ahead of a slow reader until all is in memory.
    portions = (ds.FileSystemDataset(some, schema, source.format) for some in _groups(sizes, _GROUP_ROWS_MAX))
    batches = (batch for portion in portions for batch in portion.to_batches(batch_size=_GROUP_ROWS_MAX))
    order = [name for name in _ORDER if name in schema.names and not schema.field(name).nullable]
    system, folder = table.location.filesystem(table.name)
    name = f"part-0-{uuid.uuid4()}.zstd.parquet"
    stats: dict[str, Any] = {"numRecords": count}
    with system.open_output_stream(folder + name) as file:
        with pq.ParquetWriter(file, schema, compression="zstd") as writer:
            for rows in in_tables(ordered(batches, schema, order), group_rows):
                writer.write_table(rows)
                if "lane" in order:
                    stats.setdefault("minValues", {"lane": rows["lane"][0].as_py()})
                    stats |= {"maxValues": {"lane": rows["lane"][-1].as_py()}, "nullCount": {"lane": 0}}
        size = file.tell()
    return [AddAction(name, size, {}, modification_time=now, data_change=False, stats=json.dumps(stats))]
