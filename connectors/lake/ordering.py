"""Sorting more rows than memory should hold: sorted runs in a temporary file, which are then merged."""

from __future__ import annotations

import tempfile
from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

RUN_ROWS = 32_768
"""So many are sorted at once, and held several times over."""
PIECE_ROWS = 512
"""So many of each run are read at once while the runs are merged, and up to twice as many held."""


def in_tables(batches: Iterable[Any], rows: int) -> Iterator[Any]:
    """The rows of `pyarrow.RecordBatch`es as tables of so many; the last one may have fewer."""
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
    """The rows of batches, ascending by columns of text that have no nulls."""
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
    """Sorted rows, of which the next ones are in memory. `keys`: of those; none at the end."""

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
        """Before it is empty: the run with the fewest rows decides how many all of them give in a step."""
        import pyarrow as pa

        if len(self.keys) < PIECE_ROWS and (piece := next(self._pieces, None)) is not None:
            self._rows = pa.Table.from_batches([*self._rows.to_batches(), piece])
            self.keys += zip(*(piece[name].to_pylist() for name in self._columns), strict=True)
