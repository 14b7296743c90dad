"""What a table's log says of shards: their numbers and their files, read once for all of them.

The Delta library tells the number of one shard by reading the log since its last checkpoint, anew for each question.
https://github.com/delta-io/delta/blob/master/PROTOCOL.md#transaction-identifiers
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import cached_property
from typing import TYPE_CHECKING, Any, NamedTuple
from urllib.parse import unquote

if TYPE_CHECKING:
    from deltalake import DeltaTable

    from gossip.connectors.lake.storage import Storage

CHECKPOINT_COMMITS = 20
"""Of a new table, so many lie between two checkpoints: whoever opens it reads those after the last one."""
_READS_AT_ONCE = 16


class DataFile(NamedTuple):
    """A Parquet file of a table, and the range of its shards where its writer has noted that."""

    name: str
    size: int
    first: str | None
    last: str | None

    def may_hold(self, shard: str) -> bool:
        """Whether it may have rows of a shard. Writers may cut the ends of a range short."""
        return self.first is None or self.last is None or (self.first <= shard and shard[: len(self.last)] <= self.last)


def listed(delta: DeltaTable) -> list[DataFile]:
    """The files of a table. Raises what the library does."""
    import pyarrow as pa

    added = pa.table(delta.get_add_actions(flatten=True))
    columns = (
        added[name].to_pylist() if name in added.column_names else [None] * len(added)
        for name in ("path", "size_bytes", "min.lane", "max.lane")
    )
    return [DataFile(unquote(path), *rest) for path, *rest in zip(*columns, strict=True)]


class ShardNumbers:
    """The last commit of each shard in one table. Where the log is not as our writers leave it, the library is asked."""

    def __init__(self, location: Storage, table: str) -> None:
        self._location = location
        self._table = table
        self._version = -1
        self._numbers: dict[str, int] | None = {}
        """At that version of the table; None where they could not be read."""

    def of(self, delta: DeltaTable, shard: str) -> int:
        """The number of a shard in the table as `delta` sees it, 0 for none. Raises what the library does."""
        version = delta.version()
        if version != self._version:
            self._numbers, self._version = self._at(version), version
        return (delta.transaction_version(shard) or 0) if self._numbers is None else self._numbers.get(shard, 0)

    def written(self, version: int, numbers: Mapping[str, int]) -> None:
        """A commit of ours has brought the table to a version: if none came between, it need not be read."""
        if self._numbers is not None and version == self._version + 1:
            self._numbers, self._version = {**self._numbers, **numbers}, version

    def _at(self, version: int) -> dict[str, int] | None:
        import pyarrow as pa

        known, numbers = (-1, {}) if self._numbers is None else (self._version, dict(self._numbers))
        try:
            if version - known > CHECKPOINT_COMMITS and (last := self._last_checkpoint()) > known:
                if last > version:
                    return None
                known, numbers = last, self._checkpoint(last)
            later = range(known + 1, version + 1)
            with ThreadPoolExecutor(_READS_AT_ONCE) as pool:
                for entry in (map if self._location.local else pool.map)(self._entry, later):
                    numbers |= entry
        except (OSError, ValueError, KeyError, pa.ArrowException):
            return None  # the library reads checkpoints in parts, and says why a store does not answer
        return numbers

    def _last_checkpoint(self) -> int:
        with suppress(FileNotFoundError), self._open("_last_checkpoint") as file:
            return int(json.loads(file.read())["version"])
        return -1

    def _checkpoint(self, version: int) -> dict[str, int]:
        import pyarrow.parquet as pq

        with self._open(f"{version:020d}.checkpoint.parquet") as file:
            actions = pq.ParquetFile(file, pre_buffer=True).read(["txn"])["txn"].drop_null()
        return {action["appId"]: action["version"] for action in actions.to_pylist()}

    def _entry(self, version: int) -> dict[str, int]:
        with self._open(f"{version:020d}.json") as file:
            actions = [json.loads(line).get("txn") for line in file.read().splitlines() if b'"txn"' in line]
        return {action["appId"]: action["version"] for action in actions if action}

    def _open(self, name: str) -> Any:
        system, root = self._filesystem
        return system.open_input_file(f"{root}/{self._table}/_delta_log/{name}")

    @cached_property
    def _filesystem(self) -> tuple[Any, str]:
        return self._location.filesystem()
