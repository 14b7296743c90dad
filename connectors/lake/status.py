"""The status of targets in the ledger: units that are done, failed or parked, and the last run."""

from __future__ import annotations

import contextlib
from collections.abc import Mapping
from typing import Any

from gossip.connectors.lake.location import Location
from gossip.connectors.lake.views import query
from gossip.schemas.ledger import ATTEMPTS_MAX, KIND_COVERED, UNITS_WITHOUT_CONTENT

_POLICY = """(target_id, policy_hash) IN (SELECT target_id, arg_max(policy_hash, (seq, ordinal)) FROM ledger_rows
WHERE kind <> 'change' GROUP BY target_id, lane)"""
"""Restricts each target to the policy of its last scan."""
_CONTENT = f"kind NOT IN {UNITS_WITHOUT_CONTENT}"
TARGETS = f"""
SELECT target_id, arg_max(target, (seq, ordinal)) AS target, any_value(lane) AS lane,
       count(DISTINCT unit_id) FILTER (status IN ('scanned_clean', 'scanned_with_findings') AND {_CONTENT}) AS done,
       count(DISTINCT unit_id) FILTER (status = 'failed_permanent' AND {_CONTENT}) AS failed_permanent,
       count(*) FILTER (kind = '{KIND_COVERED}') > 0 AS covered,
       coalesce(sum(documents), 0)::BIGINT AS documents, coalesce(sum(bytes), 0)::BIGINT AS bytes,
       max(recorded_at) AS recorded_at
FROM ledger GROUP BY target_id ORDER BY target
"""
FAILED = f"""
SELECT target_id, unit_id, max(attempts)::BIGINT AS attempts, any_value(code) AS code
FROM ledger_rows WHERE {_POLICY} AND {_CONTENT}
GROUP BY target_id, unit_id HAVING bool_and(status = 'failed_retryable') ORDER BY ALL
"""
LAST_RUN = """
SELECT run_id, status, started_at, finished_at, documents, bytes, findings, losses, gossip_version
FROM runs ORDER BY started_at DESC LIMIT 1
"""

Row = dict[str, Any]


def target_rows(lake: Location, unparked: Mapping[str, int]) -> list[Row]:
    """A row for each target, with its failed and its parked units. Raises the lake's errors."""
    failed = _rows(lake, FAILED)
    targets = _rows(lake, TARGETS)
    for target in targets:
        own = [row for row in failed if row["target_id"] == target["target_id"]]
        parked = list(_parked(own, unparked))
        target |= {"failed": len(own) - len(parked), "parked": parked}
    return targets


def parked_units(lake: Location, unparked: Mapping[str, int]) -> dict[str, int]:
    """Return the number of attempts of each parked unit, by id. Raises the lake's errors."""
    return _parked(_rows(lake, FAILED), unparked)


def last_run(lake: Location) -> Row | None:
    """The row of the run that started last; None if none has ended. Raises the lake's errors."""
    return next(iter(_rows(lake, LAST_RUN)), None)


def _parked(failed: list[Row], unparked: Mapping[str, int]) -> dict[str, int]:
    attempts = {row["unit_id"]: row["attempts"] for row in failed}
    return {unit: count for unit, count in attempts.items() if count - unparked.get(unit, 0) >= ATTEMPTS_MAX}


def _rows(lake: Location, sql: str) -> list[Row]:
    with contextlib.closing(query(lake, sql)) as answer:
        return [dict(zip(answer.columns, row, strict=True)) for row in answer.rows()]
