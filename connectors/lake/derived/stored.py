"""A derived table as it is stored: its files, and the positions in the event tables that its rows reflect."""

from __future__ import annotations

import json
import os
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, NamedTuple

from gossip.connectors.lake.derived.changes import Position, RebuildNeededError, actions, log_file
from gossip.connectors.lake.log import DataFile, listed
from gossip.connectors.lake.storage import LakeMissingError, NewerFormatError
from gossip.schemas.tables import DERIVED_PREFIX, arrow_schema

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location
    from gossip.connectors.lake.table import LakeTable

DEFINITION = 1
"""Raise this when a view gives other rows for the same events. Tables of an earlier definition are then rebuilt."""
_PROGRESS = "gossip.derived"
_CHECKPOINT_COMMITS = 2


class Progress(NamedTuple):
    """What a derived table reflects. It is stored in the log entry of the commit that wrote the rows."""

    positions: Mapping[str, Position]
    due: float | None = None
    """The Unix time at which a row may first change without an event, because an acceptance expires."""


def removal(file: DataFile) -> Any:
    """Return the action that takes a file out of a table."""
    from deltalake.transaction import RemoveAction

    return RemoveAction(file.name, data_change=True, deletion_timestamp=int(time.time() * 1000), size=file.size)


class StoredTable:
    """A derived table as it was when it was opened. It may not exist yet. Storage errors pass through."""

    def __init__(self, place: Location, name: str) -> None:
        self.place, self.name = place, name
        self._table: LakeTable | None = None
        with suppress(LakeMissingError):
            self._table = place.table(name)
        if self._table is not None and not self._table.is_plain:
            raise NewerFormatError(f"{self._table.shown}: another program has changed its layout; delete the table")
        self.files = listed(self._table.delta, "target_id") if self._table else []
        """Each has the range of its target ids."""

    def progress(self) -> Progress:
        """Return what the rows reflect. Raises RebuildNeededError if that is unknown, and NewerFormatError."""
        if self._table is None:
            raise RebuildNeededError
        # Later commits may come from a vacuum, or from another program's compaction.
        for version in range(self._table.delta.version(), -1, -1):
            if (entry := log_file(self.place, self.name, version)) is None:
                break
            if text := next((info.get(_PROGRESS) for info in actions(entry, "commitInfo")), None):
                fields = json.loads(text)
                if fields["definition"] > DEFINITION:
                    raise NewerFormatError(f"{self._table.shown}: a later Gossip has written it; upgrade Gossip")
                if fields["definition"] < DEFINITION or self._lacks_files():
                    break
                return Progress({name: Position(*at) for name, at in fields["positions"].items()}, fields["due"])
            if any(action["dataChange"] for kind in ("add", "remove") for action in actions(entry, kind)):
                break
        raise RebuildNeededError

    def _lacks_files(self) -> bool:
        if (folder := self.place.local) is None:
            return False
        paths = {os.path.join(folder, self.name, file.name): file.size for file in self.files}
        return not all(os.path.exists(path) and os.path.getsize(path) == size for path, size in paths.items())

    def dataset(self, files: Sequence[DataFile] | None = None) -> Any:
        """Return the rows of some of `files`, by default of all, as a `pyarrow.dataset.FileSystemDataset`."""
        sizes = {file.name: file.size for file in (self.files if files is None else files)}
        return self.place.dataset(self.name, sizes, arrow_schema(self.name))

    def replace(self, changes: list[Any], progress: Progress) -> None:
        """Commit the files of a rebuild, whatever others have committed meanwhile. Raises as `commit` does.

        A rebuild may take longer than the pause between a watch's updates, so it would lose each race. The table may
        go back a little here, and the next update repeats what is missing.
        """
        latest = StoredTable(self.place, self.name)
        latest.commit([*changes, *map(removal, latest.files)], progress)

    def commit(self, changes: list[Any], progress: Progress) -> None:
        """Commit actions that add and remove files. A new table appears with all its rows, and never empty first.

        Raises CommitFailedError if anybody else has committed since the table was opened.
        """
        from deltalake import CommitProperties, PostCommitHookProperties, Schema
        from deltalake.transaction import create_table_with_add_actions

        record = {_PROGRESS: json.dumps({"definition": DEFINITION, **progress._asdict()})}
        how: dict[str, Any] = {
            "commit_properties": CommitProperties(custom_metadata=record, max_commit_retries=0),
            "post_commithook_properties": PostCommitHookProperties(cleanup_expired_logs=False),
        }
        if self._table is not None:
            self._table.delta.create_write_transaction(changes, "append", self._table.delta.schema(), **how)
            return
        create_table_with_add_actions(
            self.place.table_uri(self.name),
            Schema.from_arrow(arrow_schema(self.name)),
            changes,
            name=DERIVED_PREFIX + self.name,
            configuration={"delta.checkpointInterval": str(_CHECKPOINT_COMMITS)},
            storage_options=self.place.for_delta(),
            **how,
        )
