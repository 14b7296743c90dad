"""Writes the files with which new rows replace those of the same keys in a derived table.

Only the files that hold a replaced row are rewritten. New rows go to a small file, where they are cheap to replace
again, and small files are merged in tiers. So a table has few files without a separate compaction.
"""

from __future__ import annotations

import os
import uuid
from bisect import bisect_left
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet as pq

from gossip.connectors.lake.derived.selection import distinct
from gossip.connectors.lake.log import DataFile

if TYPE_CHECKING:
    from gossip.connectors.lake.derived.stored import StoredTable

FILE_ROWS_MIN, FILE_ROWS_MAX = 8192, 131_072
_FILES = 4
"""Within those limits, a file may have this fraction of the rows: readers want few files, and writers small ones."""
TINY_ROWS = 512
_TIER = 4
"""A file is merged with new rows if it is tiny, or at most this many times as large as they are."""
_GROUP_ROWS = 8192


class Rewrite:
    """The files of one commit. `key` names the columns that identify the rows to replace; the first is `target_id`."""

    def __init__(self, stored: StoredTable, key: Sequence[str], *, from_scratch: bool) -> None:
        """With `from_scratch`, the stored rows are ignored."""
        self._stored, self._key, self._from_scratch = stored, key, from_scratch
        self._keys: list[Any] = []
        self._files = [] if from_scratch else list(stored.files)
        self._total = sum(file.rows or 0 for file in self._files)
        self._waiting: list[Any] = []

    def add(self, rows: Any) -> None:
        """Add a `pyarrow.Table` of new rows."""
        if len(rows):
            self._keys += [] if self._from_scratch else [rows.select(self._key)]
            self._total += len(rows)
            self._buffer(rows)

    def finish(self) -> list[DataFile]:
        """Write the remaining files, and return all files that the table then consists of."""
        if self._keys:
            self._drop_replaced(pa.concat_tables(self._keys))
        if self._waiting:
            self._flush(self._file_rows + 1, keep_rest=False)
        return self._files

    def _drop_replaced(self, new: Any) -> None:
        targets, texts = sorted(distinct(new, "target_id")), self._texts(new)
        for file in sorted(self._stored.files, key=lambda file: file.rows or 0):
            dataset = self._stored.dataset([file])
            merged = (file.rows or 0) <= max(TINY_ROWS, min(_TIER * self._waiting_rows, self._file_rows // 2))
            if merged or (_may_hold(file, targets) and self._has_any(dataset.to_table(list(self._key)), texts)):
                rows = dataset.to_table()
                (self._buffer if merged else self._write)(rows.filter(pc.invert(pc.is_in(self._texts(rows), texts))))
                self._files.remove(file)

    def _texts(self, rows: Any) -> Any:
        return pc.binary_join_element_wise(*(rows[name] for name in self._key), "/")

    def _has_any(self, rows: Any, texts: Any) -> bool:
        return bool(pc.any(pc.is_in(self._texts(rows), texts)).as_py())

    @property
    def _file_rows(self) -> int:
        return min(max(self._total // _FILES, FILE_ROWS_MIN), FILE_ROWS_MAX)

    @property
    def _waiting_rows(self) -> int:
        return sum(map(len, self._waiting))

    def _buffer(self, rows: Any) -> None:
        self._waiting.append(rows)
        if self._waiting_rows >= FILE_ROWS_MAX:
            self._flush(FILE_ROWS_MAX, keep_rest=True)

    def _flush(self, size: int, *, keep_rest: bool) -> None:
        rows = pa.concat_tables(self._waiting).sort_by([(name, "ascending") for name in self._key])
        pieces = [rows.slice(start, size) for start in range(0, len(rows), size)]
        self._waiting = [pieces.pop()] if keep_rest and len(rows) % size else []
        for piece in pieces:
            self._write(piece)

    def _write(self, rows: Any) -> None:
        if not len(rows):
            return
        system, folder = self._stored.place.filesystem(self._stored.name)
        if self._stored.place.local is not None:
            os.makedirs(folder, exist_ok=True)
        name = f"part-0-{uuid.uuid4()}.zstd.parquet"
        with system.open_output_stream(folder + name) as file:
            pq.write_table(rows, file, _GROUP_ROWS, compression="zstd", store_schema=False)
            size = file.tell()
        ends = pc.min_max(rows["target_id"]).as_py()
        self._files.append(DataFile(name, size, ends["min"], ends["max"], len(rows)))


def _may_hold(file: DataFile, targets: list[str]) -> bool:
    """Whether one of some sorted target ids is in the range of a file."""
    at = bisect_left(targets, file.first or "")
    return at < len(targets) and file.may_hold(targets[at])
