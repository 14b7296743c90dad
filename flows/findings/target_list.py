"""`gossip targets`: lists the view `targets`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from gossip.connectors.lake.filters import Wanted, conditions_of
from gossip.connectors.lake.sql.target_changes import NOT_MERGED_SQL
from gossip.connectors.lake.views import query
from gossip.flows.findings.interrupts import interruptible_queries
from gossip.flows.findings.query import default_format, write_answer
from gossip.flows.run.lake_names import lake_named

_TABLE_COLUMNS = """
target, health, array_to_string([one.key || '=' || one.value FOR one IN map_entries(labels)], ' ') AS labels,
strftime(last_read, '%Y-%m-%d %H:%M') AS "last read (UTC)",
if(health IN ('ok', 'gone', 'retired'), NULL, last_error) AS error
"""
_COLUMNS = {"table": _TABLE_COLUMNS, "csv": "* REPLACE (to_json(labels)::TEXT AS labels)"}


@interruptible_queries()
def list_targets(values: Mapping[str, Any]) -> None:
    """Write the targets that match the options, those with problems first. Raises GossipError."""
    conditions, parameters = conditions_of(Wanted(targets=values["targets"], labels=values["labels"]), "target_id")
    if values["health"]:
        conditions.append("list_contains(?, health)")
        parameters.append(list(values["health"]))
    fmt = values["fmt"] or default_format(values["output"])
    order = "health = 'retired', health = 'ok', health, target, target_id"
    sql = f"FROM targets SELECT {_COLUMNS.get(fmt, '*')} WHERE {' AND '.join([NOT_MERGED_SQL, *conditions])}"
    place = lake_named(values["state"], values["uri"], values["options"])
    numbered = {str(number): value for number, value in enumerate(parameters, 1)}
    write_answer(query(place, f"{sql} ORDER BY {order}", numbered), fmt, values["output"])
