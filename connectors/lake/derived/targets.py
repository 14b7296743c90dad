"""Computes the rows of `targets` that new events affect."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from gossip.connectors.lake.derived.computing import rows_of_views
from gossip.connectors.lake.derived.selection import among, distinct, narrowed
from gossip.schemas.tables import LEDGER, TARGET_CHANGES, TARGETS

if TYPE_CHECKING:
    from gossip.connectors.lake.derived.changes import Changes

SOURCES = (LEDGER, TARGET_CHANGES)


def changed_rows(changes: Changes, _stored: Any | None) -> Iterator[Any]:
    """Yield `pyarrow.Table`s of the rows to write. `stored` is the dataset of the table, or None in a rebuild."""
    changed = {one for name in SOURCES for one in distinct(changes.new(name).to_table(["target_id"]), "target_id")}
    own = among("target_id", changed)
    yield rows_of_views([TARGETS], {name: narrowed(changes.whole(name), own).to_table(filter=own) for name in SOURCES})[
        TARGETS
    ]
