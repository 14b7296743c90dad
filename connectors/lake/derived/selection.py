"""Reads a few rows of a large Parquet dataset without reading the other columns of the rest."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.dataset as ds

_PART = "__fragment_index"


def among(column: str, values: Iterable[str]) -> Any:
    """Return the condition that a text column has one of some values."""
    return pc.field(column).isin(pa.array(values, pa.string()))


def distinct(rows: Any, column: str) -> set[str]:
    """Return the values of a column of a `pyarrow.Table`, except null."""
    return set(pc.unique(rows[column]).drop_null().to_pylist())


def narrowed(dataset: Any, condition: Any) -> Any:
    """Return a dataset without the row groups in which no row meets a condition."""
    schema = dataset.schema
    parts = [part for file in dataset.get_fragments() for part in file.split_by_row_group(condition, schema)]
    if len(parts) > 1:
        hits = ds.FileSystemDataset(parts, schema, dataset.format).to_table([_PART], condition)[_PART]
        parts = [parts[index] for index in sorted(pc.unique(hits).to_pylist())]
    return ds.FileSystemDataset(parts, schema, dataset.format)
