"""Builds all the ledger records of an incremental scan."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import replace
from datetime import datetime
from typing import NamedTuple

from gossip.engine.identity import unit_id
from gossip.engine.incremental.decision import for_reach
from gossip.schemas.finding import Finding
from gossip.schemas.ledger import (
    KIND_ACCESS,
    KIND_COVERED,
    KIND_FINDINGS,
    KIND_WALK,
    Outcome,
    UnitRecord,
    coverage_text,
)
from gossip.schemas.memory import LedgerState
from gossip.schemas.results import Result, UnitResult
from gossip.schemas.summary import Loss
from gossip.schemas.units import PlanReport, ScanUnit

TRANSIENT_LOSSES = frozenset({"changed", "missing-object", "unreadable", "vanished"})
"""Loss kinds that a later run may not have. All others are caused by the content itself, and are permanent."""
_CONTENT_LOSSES = ("archive-", "budget-", "document-")
"""These have the name of their target too, if that is a single file."""
_OBJECT_ID = re.compile("[0-9a-f]{40}|[0-9a-f]{64}")


def shard_of(target_id: str, shards: int) -> int:
    """The commit shard of a target: always the same one."""
    return int(target_id[:8], 16) % shards


def is_whole_target(loss: Loss, name: str) -> bool:
    """Whether a loss says that the target with this name could not be read at all."""
    return loss.where in (name, ".") and not loss.kind.startswith(_CONTENT_LOSSES)


class Records(NamedTuple):
    """Makes the records of one target."""

    name: str
    """The target's name, as the user gave it."""
    item: bytes
    """The target's item id."""

    def unit(self, unit: ScanUnit, result: Result, started: datetime) -> UnitRecord:
        """The record of a scanned unit. It shares its findings with the result."""
        record, totals = self._of_result(unit.id, unit.kind, unit.policy, result), result.totals
        record.documents, record.bytes, record.skipped = totals.documents, totals.bytes, totals.skipped
        record.started_at = started
        return record

    def findings(self, findings: list[Finding]) -> UnitRecord:
        """The record of findings that come without their units. It marks no content as done."""
        name = self._id(KIND_FINDINGS, " ".join(sorted(finding.occurrence_id for finding in findings)))
        return self._of_result(name, KIND_FINDINGS, "", Result(0, findings))

    def walk(self, plan: PlanReport, result: Result, missing: dict[str, str] | None) -> UnitRecord:
        """The record of the target's history walk. Its id depends on the reach and on the missing objects."""
        name = self._id(KIND_WALK, "".join((plan.reach, *sorted(missing or ()))))
        record = self._of_result(name, KIND_WALK, plan.policy, result)
        record.version = plan.reach
        if result.losses and missing is not None:
            record.outcome = "failed_permanent"
        return record

    def covered(self, plan: PlanReport, missing: dict[str, str]) -> UnitRecord:
        """The mark that the plan's tips were scanned completely, except for the missing objects."""
        still = {loss.where: loss.detail for loss in plan.known if loss.kind == "missing-object"}
        version = coverage_text(plan.reached, {**still, **missing}.items())
        return UnitRecord(
            self._id(KIND_COVERED, version), self.name, self.item.hex(), KIND_COVERED, version, policy=plan.policy
        )

    def mark(self, kind: str, policy: str, cause: str, version: str = "") -> UnitRecord:
        """Any other mark. Its id derives from kind, policy and `cause`, so that a retry produces the same id."""
        return UnitRecord(self._id(kind, f"{policy} {cause}"), self.name, self.item.hex(), kind, version, policy=policy)

    def outage(self, state: LedgerState, loss: Loss) -> tuple[UnitRecord, ...]:
        """The mark that the target cannot be read, unless the ledger says so already."""
        mark = self.mark(KIND_ACCESS, state.policy, str(state.past_outages))
        return () if state.outages else (replace(mark, outcome="failed_retryable", code=loss.kind, detail=loss.detail),)

    def recovery(self, state: LedgerState) -> tuple[UnitRecord, ...]:
        """The marks that end the target's outages. Each needs the policy of its failure in order to supersede it."""
        mark = replace(self.mark(KIND_ACCESS, "", ""), outcome="skipped", code="readable-again", detail="it was opened")
        return tuple(replace(mark, unit_id=unit, policy=policy) for policy, unit in state.outages)

    def _id(self, kind: str, content: str) -> str:
        return unit_id(self.item, kind, content.encode()).hex()

    def _of_result(self, name: str, kind: str, policy: str, result: Result) -> UnitRecord:
        outcome, code, detail = _outcome(result.losses)
        return UnitRecord(
            unit_id=name,
            target=self.name,
            target_id=self.item.hex(),
            kind=kind,
            outcome=outcome,
            code=code,
            detail=detail,
            findings=result.findings,
            suppressed=result.totals.suppressed,
            losses=result.losses,
            policy=policy,
        )


def missing_in(losses: Iterable[Loss]) -> dict[str, str] | None:
    """The path or referrer of each missing object, by id; None if there is any other loss.

    A missing object does not keep a target from being complete, but every run checks whether it has appeared.
    """
    found: dict[str, str] = {}
    for loss in losses:
        if loss.kind != "missing-object" or not _OBJECT_ID.fullmatch(loss.where):
            return None
        found.setdefault(loss.where, loss.detail)
    return found


def placed_record(record: UnitRecord, result: UnitResult, reach: str, *, all_placed: bool) -> UnitRecord:
    """A unit's record after its redacted matches have been placed and turned into the result's findings.

    If some have no reachable place, a later history may give them one, so the unit is done for this reach only.
    """
    name = record.unit_id if all_placed else for_reach(record.unit_id, reach)
    return replace(record, unit_id=name, findings=result.findings)


def _outcome(losses: list[Loss]) -> tuple[Outcome, str, str]:
    if not losses:
        return "scanned", "", ""
    transient = [loss for loss in losses if loss.kind in TRANSIENT_LOSSES]
    first = (transient or losses)[0]
    return "failed_retryable" if transient else "failed_permanent", first.kind, first.detail
