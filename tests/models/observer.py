"""Looks at lakes, thousands at once, with the very checks of `gossip lake verify`; it trusts the tables alone.

Each lake becomes a tenant with a shard of its own in one pair of tables: no check looks beyond either.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import duckdb
import pyarrow as pa
import pyarrow.compute as pc

from gossip.connectors.lake.sql.catalog import VIEWS
from gossip.connectors.lake.sql.invariants import CHECKS
from gossip.schemas.tables import LEDGER, LIVENESS, OCCURRENCES, RUNS, TRIAGE, arrow_schema

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from tests.models.tables import Commits, Lake

_TAGGED = ("tenant", "lane", "unit_id", "occurrence_id", "finding_id")
_ALWAYS = frozenset(
    {"occurrence-twice", "unit-twice", "unit-after-done", "status-shape", "position-twice", "finding-conflict"}
)
"""Checks that hold at every instant; the others hold once a scan has come to its end."""

_AHEAD = (
    "ledger-ahead",
    """
    SELECT unit_id AS id FROM ledger_rows l WHERE findings > (SELECT count(*) FROM occurrence_rows o
    WHERE o.tenant = l.tenant AND o.unit_id = l.unit_id AND o.policy_hash = l.policy_hash AND o.kind = 'found')
    """,
)
"""The ledger never speaks of findings that could still be lost."""

_HOLDING = """
SELECT tenant, list(occurrence_id ORDER BY occurrence_id) AS places FROM occurrences
WHERE NOT retracted AND presence = 'present' GROUP BY tenant
"""


def first_broken(
    commits: Commits, lakes: Sequence[Lake], expected: Mapping[int, Iterable[str]] | None
) -> tuple[int, str] | None:
    """The first lake, by its number, that breaks a check, and which; None where none does.

    `expected`: by the number of a lake, the ids of the places that must hold there, each once. None: scans are under
    way.
    """
    connection = duckdb.connect(":memory:")
    try:
        for name, alias in ((OCCURRENCES, "occurrence_rows"), (LEDGER, "ledger_rows")):
            connection.register(alias, _all(commits, name, [getattr(lake, name) for lake in lakes]))
        for name, alias in ((RUNS, "run_rows"), (TRIAGE, "triage_rows"), (LIVENESS, "liveness_rows")):
            connection.register(alias, arrow_schema(name).empty_table())
        for view, text in VIEWS:
            connection.execute(f"CREATE VIEW {view} WITH (DEFER_BINDING) AS {text}")
        broken: list[tuple[int, str]] = []
        for check, text in [*((name, text) for name, _, text in CHECKS), _AHEAD]:
            if expected is not None or check in _ALWAYS or check == _AHEAD[0]:
                ids = connection.execute(f"SELECT id FROM ({text})").fetchall()
                broken.extend((int(name.partition(":")[0]), check) for (name,) in ids)
        if expected is not None:
            held = dict(connection.execute(_HOLDING).fetchall())
            for number, places in expected.items():
                wanted = sorted(f"{number}:{place}" for place in places)
                if held.get(f"{number}:", []) != wanted:
                    broken.append((number, "places-differ"))
    finally:
        connection.close()
    return min(broken, default=None)


def _all(commits: Commits, name: str, logs: list[Any]) -> Any:
    tables = [arrow_schema(name).empty_table()]
    for number, log in enumerate(logs):
        rows = commits.table(name, log)
        for column in _TAGGED:
            if column in rows.schema.names:
                at = rows.schema.get_field_index(column)
                value = pa.array([f"{number}:"] * len(rows)) if column in _TAGGED[:2] else rows[column]
                if column not in _TAGGED[:2]:
                    value = pc.binary_join_element_wise(pa.scalar(f"{number}"), value, ":")
                rows = rows.set_column(at, rows.schema.field(at), value.cast(pa.string()))
        tables.append(rows)
    return pa.concat_tables(tables)
