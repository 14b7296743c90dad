"""What flows to the commit step and to the writer: one class for each thing that can be said of a target."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from gossip.schemas.finding import Finding
from gossip.schemas.summary import Loss, Totals
from gossip.schemas.units import PlanReport, RedactedMatch

if TYPE_CHECKING:
    from gossip.schemas.ledger import UnitRecord


@dataclass
class Result:
    """What every result adds to the report of a run."""

    target: int
    findings: list[Finding] = field(default_factory=list)
    losses: list[Loss] = field(default_factory=list)
    totals: Totals = field(default_factory=Totals)


@dataclass(kw_only=True)
class PlanResult(Result):
    """A target was planned."""

    planned_units: int

    @classmethod
    def of(cls, plan: PlanReport) -> PlanResult:
        """What a plan adds to the totals."""
        totals = Totals(skipped=Counter(dict(plan.skipped)), notes=Counter(dict(plan.notes)))
        return cls(plan.target, [], [*plan.losses, *plan.known], totals, planned_units=plan.units)


@dataclass(kw_only=True)
class UnitResult(Result):
    """A unit was scanned, or its matches were placed."""

    redacted_matches: list[RedactedMatch] = field(default_factory=list)
    """Matches that wait for their place in a history."""
    record: UnitRecord | None = None
    """What an incremental scan commits of the unit. Its findings are those of this result."""

    def for_writer(self) -> Result:
        """What can be reported at once. The step that places redacted matches keeps this result, and its record with
        it.
        """
        if not self.redacted_matches:
            return self
        secrets = frozenset(redacted.secret_hash.hex() for redacted in self.redacted_matches)
        findings = [] if self.record else self.findings
        return UnplacedResult(self.target, findings, self.losses, self.totals, secrets=secrets)


@dataclass(kw_only=True)
class UnplacedResult(Result):
    """A unit was scanned, and its findings follow once the history was walked."""

    secrets: frozenset[str]
    """Hashes of the secrets that wait."""


@dataclass(kw_only=True)
class TargetEnd(Result):
    """A target's last result. The commit step holds it back until so many records of each kind have come."""

    content_records: int
    marks: int


class Mark(NamedTuple):
    """A ledger row about no content. It ends in the commit step: the writer has no use for it."""

    target: int
    record: UnitRecord
    content_records: int = 0
    """Commit the row only after so many records of the target's content."""
    if_found: bool = False
    """Commit it only if something new was found in the target."""
