"""Writes and reads the table `repositories`. It is append-only, and all readers see its commits in one order."""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from datetime import datetime
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from gossip.connectors.lake.target_changes import append_changes
from gossip.schemas.repository_table import CODE, Part, Recorded, Records
from gossip.schemas.tables import LEDGER, REPOSITORIES

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location


class RepositoryTable:
    """The repositories of one tenant. The table need not exist yet. Raises GossipError."""

    def __init__(self, place: Location, tenant: str) -> None:
        self._place, self._tenant = place, tenant
        self._table = place.optional_table(REPOSITORIES)
        self._at_version = lru_cache(1)(self._read)

    @property
    def records(self) -> Records:
        """The latest row of each repository, as of the last write or else of the opening."""
        return {} if self._table is None else self._at_version(self._table.delta.version())

    def _read(self, _version: int) -> Records:
        assert self._table is not None
        rows = sorted(self._table.rows(("seq", *Recorded._fields), None, {"tenant": self._tenant}))
        return {one.key: one for one in (Recorded._make((*row[1:-1], _parts(row[-1]))) for row in rows)}

    def record(self, decide: Callable[[Records], Sequence[Recorded]]) -> None:
        """Commit the rows that `decide` returns, if any. It is called again if another writer comes first."""
        if self._table is None:
            self._table = self._place.table(REPOSITORIES, create=True)
        append_changes(self._table, self._tenant, lambda: list(map(_row, decide(self.records))))


def _parts(text: str) -> dict[str, Part]:
    return {name: Part(*fields) for name, fields in json.loads(text).items()}


def _row(one: Recorded) -> dict[str, Any]:
    code = one.parts.get(CODE)
    return one._asdict() | {"target_id": code and code.target_id, "parts": json.dumps(one.parts, sort_keys=True)}


def first_scans(place: Location, tenant: str) -> dict[str, datetime]:
    """Return when each target was first scanned, by its id. Raises GossipError."""
    import pyarrow as pa
    import pyarrow.compute as pc

    ledger, first = place.optional_table(LEDGER), dict[str, datetime]()
    for batch in ledger.batches(["target_id", "recorded_at"], None, pc.field("tenant") == tenant) if ledger else ():
        for row in pa.table(batch).group_by("target_id").aggregate([("recorded_at", "min")]).to_pylist():
            target_id, when = row["target_id"], row["recorded_at_min"]
            first[target_id] = min(first.get(target_id, when), when)
    return first
