"""Making a table of the lake; several processes and machines may try at once.

Whether a store refuses to write an entry of a Delta log that is there already.

Of two writers that take the same number in a log, one must lose: all that is promised of a lake rests on that. Delta
asks the store for it with each commit (S3: `If-None-Match: *`), and cannot tell if the store takes no notice.
"""

from __future__ import annotations

import contextlib
import os
import re
import secrets
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from typing import Any

from gossip.connectors.lake.log import CHECKPOINT_COMMITS
from gossip.connectors.lake.storage import Storage, guarded
from gossip.schemas.errors import GossipError, MisuseError
from gossip.schemas.tables import META_SHARDS, META_TABLE, META_VERSION, TABLE_VERSION, TABLES, arrow_schema

_FIRST_ENTRY = f"_delta_log/{0:020d}.json"
"""All there is of a table without rows."""
NOT_IMPLEMENTED = re.compile(r"not ?(?:yet )?implemented", re.IGNORECASE)


class UnfitStoreError(MisuseError):
    """The store has no conditional writes."""


def require_conditional_writes(place: Storage) -> None:
    """Let two commits race in a table of their own, which is removed afterwards.

    Raises UnfitStoreError; where the store gave no answer, the error of that.
    """
    from deltalake.fs import DeltaStorageHandler

    uri, options = place.table_uri(f"_trial-{secrets.token_hex(8)}"), dict(place.options)
    try:
        if _one_loses(uri, options, place.shown):
            return
        what = "ignores"
    except GossipError as err:
        if not NOT_IMPLEMENTED.search(str(err.__cause__)):
            raise
        what = "does not implement"
    finally:
        # Who may not delete can have a lake all the same.
        with suppress(GossipError), guarded("tidy up", place.shown):
            DeltaStorageHandler(uri, options).delete_file(_FIRST_ENTRY)
    raise UnfitStoreError(
        f"{place.shown}: the store {what} conditional writes (If-None-Match: *), without which commits overwrite each "
        "other; keep the lake in a store that has them, or in a folder"
    )


def _one_loses(uri: str, options: dict[str, str], shown: str) -> bool:
    """The library looks for a table before it asks for the rows to write, and commits without another look. So a table
    that is made when the rows are asked for always comes between the two.
    """
    import pyarrow as pa
    from deltalake import CommitProperties, DeltaTable, write_deltalake
    from deltalake.exceptions import CommitFailedError

    schema = pa.schema([("trial", pa.int64())])
    how: dict[str, Any] = {"storage_options": options, "commit_properties": CommitProperties(max_commit_retries=0)}
    first: list[Future[DeltaTable]] = []

    def no_rows() -> Iterator[Any]:
        with ThreadPoolExecutor(1) as beside:  # the library cannot be called on a thread of its own
            first.append(beside.submit(DeltaTable.create, uri, schema, **how))
        first[0].result()
        yield from ()

    try:
        with guarded("try its conditional writes", shown):
            try:
                write_deltalake(uri, pa.RecordBatchReader.from_batches(schema, no_rows()), **how)
            finally:
                for made in first:
                    made.result()  # its own error, of which the library keeps only some words
    except CommitFailedError:
        return True
    return False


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
