"""Merging the small files of a table.

Not by the Delta library's own compaction: from 1.7 on its files say that their texts are Arrow's views of strings,
which pyarrow, and all that reads by it, cannot filter. Files from here have the types of every other commit.
"""

from __future__ import annotations

import json
import time
import uuid
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from operator import methodcaller
from typing import Any, TypeVar

from gossip.connectors.lake.ordering import in_tables, ordered
from gossip.connectors.lake.storage import guarded
from gossip.connectors.lake.table import COMMIT_RETRIES_MAX, LakeTable

_TRANSACTION = "compaction"
_ORDER = ("lane", "target_id")
"""Of the rows in a merged file: who asks for one shard is led to its row groups by their statistics."""
_GROUPS = 128
"""Of a file, where the sizes below allow it. More would spare few rows, and each reader reads the list of them all."""
_GROUP_ROWS_MIN, _GROUP_ROWS_MAX = 2048, 16_384
_FOOTERS_AT_ONCE = 8
_T = TypeVar("_T")


def merge_files(table: LakeTable, target_bytes: int) -> None:
    """Put files of up to about `target_bytes` in the place of smaller ones, in one commit that changes no row.

    Raises CommitFailedError where somebody else has taken one of them away meanwhile, and errors of ours.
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
            # Another program has given it features by which a file alone does not say what its rows are.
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
    """Those that make up to a size together. The smallest first, so that those that are large enough stay alone."""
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
    """Write the rows of some files into a new one; the action that adds it, none where there are no rows."""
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
    # Some row groups at a time: whatever it is told, Arrow reads on ahead of a slow reader until all is in memory.
    portions = (ds.FileSystemDataset(some, schema, source.format) for some in _groups(sizes, _GROUP_ROWS_MAX))
    batches = (batch for portion in portions for batch in portion.to_batches(batch_size=_GROUP_ROWS_MAX))
    order = [name for name in _ORDER if name in schema.names and not schema.field(name).nullable]
    system, root = table.location.filesystem()
    name = f"part-0-{uuid.uuid4()}.zstd.parquet"
    stats: dict[str, Any] = {"numRecords": count}
    with system.open_output_stream(f"{root}/{table.name}/{name}") as file:
        with pq.ParquetWriter(file, schema, compression="zstd") as writer:
            for rows in in_tables(ordered(batches, schema, order), group_rows):
                writer.write_table(rows)
                if "lane" in order:
                    stats.setdefault("minValues", {"lane": rows["lane"][0].as_py()})
                    stats |= {"maxValues": {"lane": rows["lane"][-1].as_py()}, "nullCount": {"lane": 0}}
        size = file.tell()
    return [AddAction(name, size, {}, modification_time=now, data_change=False, stats=json.dumps(stats))]
