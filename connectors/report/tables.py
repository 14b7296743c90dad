"""Converts the findings of one scan to the lake's tables, for the Parquet and HTML formats."""

from __future__ import annotations

from collections import defaultdict
from datetime import datetime, timedelta
from itertools import groupby
from operator import attrgetter
from typing import TYPE_CHECKING, Any

from gossip.schemas.ledger import Event, RunRecord, ShardContext, Status, UnitRecord
from gossip.schemas.live import CheckRow, VerificationResult
from gossip.schemas.roles import ROLE_RANKS
from gossip.schemas.rows import (
    Accepted,
    Stamp,
    arrow_table,
    ledger_columns,
    liveness_columns,
    occurrence_columns,
    run_columns,
)
from gossip.schemas.tables import LEDGER, LIVENESS, OCCURRENCES, RUNS

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gossip.connectors.report.today import Today
    from gossip.schemas.finding import Finding, SecretKey
    from gossip.schemas.summary import Summary

_SCAN = "scan"


def scan_tables(
    findings: list[Finding], summary: Summary, now: datetime, states: Mapping[SecretKey, Today] | None = None
) -> dict[str, Any]:
    """Return Arrow tables by name: one run, a unit per target, a verification per secret. `findings` are sorted.

    With `states`, the tables say which occurrences are in the current files, and have those under their current paths.
    """
    # The place of a secret that an incremental scan only knows to be in the files is not among its findings.
    known = {
        name: one for name, one in (states or {}).items() if one.presence and (one.places or one.presence != "files")
    }
    # An occurrence may have several places today. It gets the one that the terminal shows.
    places = sorted((place for one in known.values() for place in one.places), key=lambda place: ROLE_RANKS[place.role])
    current = {place.occurrence_id: place for place in reversed(places)}
    findings = [current.get(finding.occurrence_id, finding) for finding in findings]
    events: defaultdict[str, list[Event]] = defaultdict(list)
    for one in findings:
        if one.secret_key in known:
            event = Event(
                "present" if one.occurrence_id in current else "absent",
                finding_id=one.finding_id,
                occurrence_id=one.occurrence_id,
            )
            events[one.target].append(event)
    by_target: dict[str, list[Finding]] = {target: [] for target in summary.targets}
    by_target |= {target: list(found) for target, found in groupby(findings, key=attrgetter("target"))}
    units = [
        Accepted(
            UnitRecord(f"{_SCAN} {target}", target, target, _SCAN),
            found,
            events[target],
            len(found),
            Status.SCANNED_CLEAN,
            1,
        )
        for target, found in by_target.items()
    ]
    if units:
        units[0].record.documents, units[0].record.bytes = summary.documents, summary.bytes
    context = ShardContext("default", summary.policy_hash, "", _SCAN)
    stamp = Stamp(context, _SCAN, 1, now)
    run = RunRecord(_SCAN, context.tenant, "", "", (), now - timedelta(seconds=summary.seconds), now)
    return {
        OCCURRENCES: arrow_table(OCCURRENCES, occurrence_columns(units, stamp)),
        LEDGER: arrow_table(LEDGER, ledger_columns(units, stamp)),
        RUNS: arrow_table(RUNS, run_columns(run, summary)),
        LIVENESS: arrow_table(LIVENESS, liveness_columns(_check_rows(findings, context.tenant), 1)),
    }


def _check_rows(findings: list[Finding], tenant: str) -> list[CheckRow]:
    """Return `liveness` rows from which the views reconstruct the liveness of the findings."""
    rows = {}
    for finding in findings:
        if known := finding.liveness:
            said, at = (
                VerificationResult(known.live, known.live_reason, known.live_facts),
                datetime.fromisoformat(known.live_at),
            )
            rows[finding.secret_hash] = CheckRow(tenant, finding.secret_hash, _SCAN, "", "", "", "", "", said, at, at)
    return list(rows.values())
