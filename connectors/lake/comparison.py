"""Compares a derived table with its view, computed from all events."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.connectors.lake.connection import Explained
from gossip.connectors.lake.reader import LakeReader
from gossip.schemas.tables import TARGETS

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location
    from gossip.connectors.lake.table import LakeTable

_DIFFERING = """
SELECT DISTINCT id FROM (
  SELECT {id} AS id, md5_number(to_json(one)) AS content, 1 AS side FROM stored one
  UNION ALL SELECT {id}, md5_number(to_json(one)), -1 FROM {view} one
) GROUP BY id, content HAVING sum(side) <> 0 ORDER BY id
"""


def differing_ids(place: Location, table: LakeTable) -> list[str]:
    """Return the ids of the rows that differ, except for those that the next update replaces. Raises GossipError."""
    with LakeReader(place) as reader, Explained():
        if not reader.add_stored(table.name, "stored"):
            reader.connection.register("stored", table.dataset())
        reader.add_computed(table.name)
        text = _DIFFERING.format(id="target_id" if table.name == TARGETS else "finding_id", view=table.name)
        return [name for (name,) in reader.connection.execute(text).fetchall()]
