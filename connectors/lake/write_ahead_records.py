"""What a commit to the occurrences says in the log: the rows that the ledger is to get under the same numbers."""

from __future__ import annotations

import json
from base64 import b64decode, b64encode
from collections.abc import Mapping
from typing import Any

from gossip.schemas.rows import Columns, arrow_table
from gossip.schemas.tables import LEDGER

_SHARDS, _WRITE_AHEAD = "gossip.lanes", "gossip.promise"
_SHARD, _SEQ = "gossip.lane", "gossip.seq"
"""In the place of `_SHARDS`, in commits of versions that wrote one shard at a time."""


def write_ahead_metadata(rows: Columns, numbers: Mapping[str, int]) -> dict[str, str]:
    """What the log says of a commit of some shards, each with its number."""
    import pyarrow as pa

    table, sink = arrow_table(LEDGER, rows), pa.BufferOutputStream()
    with pa.ipc.new_stream(sink, table.schema, options=pa.ipc.IpcWriteOptions(compression="zstd")) as writer:
        writer.write_table(table)
    return {_SHARDS: json.dumps(numbers), _WRITE_AHEAD: b64encode(sink.getvalue()).decode()}


def number_in(said: Mapping[str, Any], shard: str) -> int:
    """The number under which a commit promises a shard something; 0 where it does not."""
    if said.get(_SHARD) == shard:
        return int(said[_SEQ])
    return int(json.loads(said.get(_SHARDS, "{}")).get(shard, 0))


def written_ahead(said: Mapping[str, Any], shard: str) -> Columns:
    """What a commit promises one of its shards."""
    import pyarrow as pa

    columns = pa.ipc.open_stream(b64decode(said[_WRITE_AHEAD])).read_all().to_pydict()
    own = [at for at, name in enumerate(columns["lane"]) if name == shard]
    return {name: [values[at] for at in own] for name, values in columns.items()}
