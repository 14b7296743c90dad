"""The order of a target's commits: what says that all was scanned waits for all, however results arrive."""

from __future__ import annotations

from collections.abc import Iterator

from gossip.engine.incremental.records import TRANSIENT_LOSSES
from gossip.schemas.ledger import KIND_HEAD, UnitRecord
from gossip.schemas.results import Mark, PlanResult, Result, TargetEnd, UnitResult
from gossip.schemas.units import PlanReport


def plan_results(plan: PlanReport, *, ends: bool) -> list[Result | Mark]:
    """What a plan adds to the totals, and its marks; with `ends`, where no history follows, the target's end too."""
    return [
        PlanResult.of(plan),
        *(Mark(plan.target, record) for record in plan.opening),
        *(Mark(plan.target, record, _content_records(plan), if_found=not plan.news) for record in plan.closing),
        *(ending(plan) if ends else ()),
    ]


def ending(plan: PlanReport, *marks: UnitRecord) -> list[Result | Mark]:
    """More marks that wait for all of a plan's content, and the target's end, which waits for them too."""
    content, count = _content_records(plan), len(plan.opening) + len(plan.closing) + len(marks)
    end = TargetEnd(plan.target, content_records=content, marks=count)
    return [*(Mark(plan.target, record, content) for record in marks), end]


def _content_records(plan: PlanReport) -> int:
    """One for each unit, and one for the history."""
    return plan.units + (1 if plan.histories else 0)


class TargetProgress:
    """What has come to the commit step of one round of a target."""

    def __init__(self) -> None:
        self.target_id = ""
        self.found = 0
        """Occurrences that the shard took."""
        self.lost = False
        """Something could not be read that another round may be able to read."""
        self._unfinished = False
        """A unit is to be tried again."""
        self._planned = False
        """The plan's result has come. It takes another way than the end, and alone has the losses of the plan."""
        self._content_records = self._marks = 0
        self._held: list[Result | Mark] = []

    def arrive(self, item: Result | Mark) -> Iterator[Result | Mark]:
        """All that may go to the shard now that this has come, in order. Hand each on before asking for the next."""
        self._held.append(item)
        while (due := next(filter(self.is_due, self._held), None)) is not None:
            self._held.remove(due)
            self._count(due)
            if not isinstance(due, Mark) or self._holds(due):
                yield due

    def is_due(self, item: Result | Mark) -> bool:
        """Whether all has come that a result or a mark waits for."""
        if isinstance(item, TargetEnd):
            return self._planned and item.content_records <= self._content_records and item.marks <= self._marks
        return not isinstance(item, Mark) or item.content_records <= self._content_records

    def _count(self, item: Result | Mark) -> None:
        if isinstance(item, Mark):
            self._marks += 1
            return
        self._planned |= isinstance(item, PlanResult)
        self.lost |= any(loss.kind in TRANSIENT_LOSSES for loss in item.losses)
        if isinstance(item, UnitResult) and item.record is not None:
            self._content_records += 1
            self._unfinished |= item.record.outcome == "failed_retryable"
            self.lost |= self._unfinished

    def _holds(self, mark: Mark) -> bool:
        """Whether a mark is to be written: the end of a scan is not where a unit failed, or nothing is new."""
        return mark.record.kind != KIND_HEAD or not (self._unfinished or (mark.if_found and not self.found))
