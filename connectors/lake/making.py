"""Making a table of the lake; several processes and machines may try at once."""

from __future__ import annotations

import contextlib
import os

from gossip.connectors.lake.conditional import require_conditional_writes
from gossip.connectors.lake.log import CHECKPOINT_COMMITS
from gossip.connectors.lake.storage import Storage, guarded
from gossip.schemas.tables import META_SHARDS, META_TABLE, META_VERSION, TABLE_VERSION, TABLES, arrow_schema


def make_table(location: Storage, name: str, shards: int | None = None) -> None:
    """Make a table that is not there; with `lanes`, one for a share. The first of a lake at a URI raises
    UnfitStoreError where the store is.
    """
    from deltalake import CommitProperties, DeltaTable
    from deltalake.exceptions import CommitFailedError

    def there(table: str) -> bool:
        return DeltaTable.is_deltatable(location.table_uri(table), dict(location.options))

    settings = {META_TABLE: name, META_VERSION: str(TABLE_VERSION), "delta.checkpointInterval": str(CHECKPOINT_COMMITS)}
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
            configuration=settings | ({META_SHARDS: str(shards)} if shards else {}),
            storage_options=dict(location.options),
            # The library would try again, and make the table anew on top of the other one's.
            commit_properties=CommitProperties(max_commit_retries=0),
            raise_if_key_not_exists=False,
        )
