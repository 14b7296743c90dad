"""The results that flow to the commit step and to the writer: one class for each kind of outcome for a target."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, NamedTuple

from gossip.schemas import lazy
from gossip.schemas.finding import Finding
from gossip.schemas.summary import Loss, Totals
from gossip.schemas.units import PlanReport, RedactedMatch

if TYPE_CHECKING:
    from gossip.schemas.coverage import PlannedTotals
    from gossip.schemas.ledger import UnitRecord

_BLOB = lazy.regex(r"(?:[0-9a-f]{64}|[0-9a-f]{40})(?=!|\Z)")


def blob_in(where: str) -> str:
    """The id in the location of a blob without a path, or of a member of one; empty for any other location."""
    found = _BLOB.match(where)
    return found[0] if found else ""


@dataclass
class Result:
    """Base class: the findings, losses and totals that a result adds to the report of a run."""

    target: int
    findings: list[Finding] = field(default_factory=list)
    losses: list[Loss] = field(default_factory=list)
    totals: Totals = field(default_factory=Totals)


@dataclass(kw_only=True)
class PlanResult(Result):
    """Result of planning a target."""

    planned_units: int
    round: int = field(default=0, compare=False)
    """See `ScanUnit.round`."""
    item: bytes = field(default=b"", compare=False)
    """See `ScanUnit.item`."""
    coverage: PlannedTotals | None = field(default=None, compare=False)

    @classmethod
    def of(cls, plan: PlanReport) -> PlanResult:
        """Build the result from a planner's report: its losses, skips, notes and number of units."""
        totals = Totals(skipped=Counter(dict(plan.skipped)), notes=Counter(dict(plan.notes)))
        for reason, where in plan.skipped_named:
            totals.name_skipped(reason, where)
        losses = [*plan.losses, *plan.known]
        result = cls(plan.target, [], losses, totals, planned_units=plan.units, round=plan.round, item=plan.item)
        result.coverage = plan.coverage
        return result


@dataclass(kw_only=True)
class UnitResult(Result):
    """Result of scanning a unit, or of locating its matches in a history."""

    redacted_matches: list[RedactedMatch] = field(default_factory=list)
    """Matches that still have to be located in a history."""
    record: UnitRecord | None = None
    """The record that an incremental scan commits for the unit. It has the same findings as this result."""
    pathless: bool = False
    """Whether the unit's documents are blobs of a history, which are known by their ids until the walk."""

    def waits(self, loss: Loss) -> bool:
        """Whether a loss is reported after the walk, with the path of its blob. The walk names missing blobs itself."""
        return self.pathless and loss.kind not in ("missing-object", "vanished") and bool(blob_in(loss.where))

    def for_writer(self) -> Result:
        """Return the part that can be reported now. The step that locates matches keeps this result and its record."""
        losses = [loss for loss in self.losses if not self.waits(loss)]
        unnamed = self.pathless and self.totals.skipped_named  # the walk adds the paths of left-out blobs too
        totals = replace(self.totals, skipped_named={}) if unnamed else self.totals
        if not self.redacted_matches and len(losses) == len(self.losses):
            return replace(self, totals=totals) if unnamed else self
        secrets = frozenset(redacted.secret_hash.hex() for redacted in self.redacted_matches)
        findings = [] if self.record else self.findings
        return UnplacedResult(self.target, findings, losses, totals, secrets=secrets)


@dataclass(kw_only=True)
class UnplacedResult(Result):
    """Result of a scanned unit whose findings, and losses in blobs, follow after the history walk."""

    secrets: frozenset[str]
    """Hashes of the secrets that are not located yet."""


@dataclass(kw_only=True)
class TargetEnd(Result):
    """A target's last result. The commit step holds it back until the given numbers of records have arrived."""

    content_records: int
    marks: int
    in_ledger: bool = field(default=False, compare=False)
    """Whether the round has written a `head` mark that shows a complete read."""


class Mark(NamedTuple):
    """A ledger row without content. It goes no further than the commit step, since the writer does not need it."""

    target: int
    record: UnitRecord
    content_records: int = 0
    """Commit the row only after this many content records of the target."""
    if_found: bool = False
    """Commit it only if something new was found in the target."""


def plan_results(plan: PlanReport, *, ends: bool) -> list[Result | Mark]:
    """A plan's result and marks. With `ends`, for a plan that no history follows, also the target's end."""
    return [
        PlanResult.of(plan),
        *(Mark(plan.target, record) for record in plan.opening),
        *(Mark(plan.target, record, _content_records(plan), if_found=not plan.news) for record in plan.closing),
        *(ending(plan) if ends else ()),
    ]


def ending(plan: PlanReport, *marks: UnitRecord) -> list[Result | Mark]:
    """The given marks, which wait for all of a plan's content, and the target's end, which waits for them too."""
    content, count = _content_records(plan), len(plan.opening) + len(plan.closing) + len(marks)
    end = TargetEnd(plan.target, content_records=content, marks=count)
    return [*(Mark(plan.target, record, content) for record in marks), end]


def _content_records(plan: PlanReport) -> int:
    """The number of content records to expect: one for each unit, and one for the history."""
    return plan.units + (1 if plan.histories else 0)
