"""Asks the lakes of many stories, all at once, what people ask: `gossip lake verify`, and the views of `gossip query`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import duckdb
import pyarrow as pa

from gossip.connectors.lake.sql.catalog import ROWS_OF, VIEWS
from gossip.connectors.lake.sql.invariants import CHECKS
from gossip.schemas.tables import LEDGER, OCCURRENCES, arrow_schema
from tests.simulation.lake import rows_of
from tests.simulation.world import holding

if TYPE_CHECKING:
    from collections.abc import Mapping

    from tests.simulation.lake import MemoryLake

_TAGGED = ("tenant", "lane", "unit_id", "occurrence_id", "finding_id")
_THERE = "SELECT occurrence_id AS id FROM occurrences WHERE NOT retracted AND presence = 'present'"
_STATES = """
SELECT finding_id AS id FROM findings
WHERE (state IN ('present', 'reappeared')) <> (
  finding_id IN (SELECT finding_id FROM occurrences WHERE NOT retracted) AND (tenant, target_id, secret_hash) IN (
    SELECT tenant, target_id, secret_hash FROM occurrences WHERE NOT retracted AND presence = 'present'
  )
)
"""


def complaints(lakes: Mapping[int, MemoryLake]) -> list[tuple[int, str]]:
    """The number of each lake that breaks a check, or of which a view says what its rows do not, and which."""
    connection = duckdb.connect(":memory:")
    try:
        for name, alias in ((OCCURRENCES, "occurrence_rows"), (LEDGER, "ledger_rows")):
            rows = [_tagged(number, row) for number, lake in lakes.items() for row in rows_of(lake.logs[name], name)]
            connection.register(alias, pa.Table.from_pylist(rows, schema=arrow_schema(name)))
        for name in ROWS_OF.keys() - {OCCURRENCES, LEDGER}:
            connection.register(ROWS_OF[name], arrow_schema(name).empty_table())
        for view, text in VIEWS:
            connection.execute(f"CREATE VIEW {view} AS {text}")

        def asked(text: str) -> set[str]:
            return {name for (name,) in connection.execute(f"SELECT id FROM ({text})").fetchall()}

        wrong = [(name, check) for check, _, text in CHECKS for name in asked(text)]
        wrong += [(name, "findings") for name in asked(_STATES)]
        there = {f"{n}:{name}" for n, lake in lakes.items() for name, held in holding(lake).items() if held.present}
        wrong += [(name, "occurrences") for name in asked(_THERE) ^ there]
    finally:
        connection.close()
    return sorted({(int(name.partition(":")[0]), what) for name, what in wrong})


def _tagged(number: int, row: dict[str, Any]) -> dict[str, Any]:
    """A row of a lake among others: no check looks beyond a tenant or a shard."""
    return row | {name: f"{number}:{row[name]}" for name in _TAGGED if row.get(name) is not None}
