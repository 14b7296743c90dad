"""Orders a target's results for commit, so that a mark of completion always follows the content that it covers."""

from __future__ import annotations

from collections.abc import Iterator

from gossip.engine.incremental.records import TRANSIENT_LOSSES
from gossip.schemas.ledger import KIND_HEAD, UnitRecord
from gossip.schemas.results import Mark, PlanResult, Result, TargetEnd, UnitResult
from gossip.schemas.units import PlanReport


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


class TargetProgress:
    """Tracks which results of one round of a target have reached the commit step, and holds back early ones."""

    def __init__(self) -> None:
        self.target_id = ""
        self.found = 0
        """The number of occurrences that the shard accepted."""
        self.lost = False
        """Whether there was a transient loss, which another round may not have."""
        self._unfinished = False
        """Whether a unit has to be retried."""
        self._planned = False
        """Whether the plan's result, which alone has the plan's losses, has arrived. The end may overtake it."""
        self._content_records = self._marks = 0
        self._held: list[Result | Mark] = []

    def arrive(self, item: Result | Mark) -> Iterator[Result | Mark]:
        """Take an item, and yield all that are now due, in order. Pass each on before requesting the next."""
        self._held.append(item)
        while (due := next(filter(self.is_due, self._held), None)) is not None:
            self._held.remove(due)
            self._count(due)
            if not isinstance(due, Mark) or self._should_write(due):
                yield due

    def is_due(self, item: Result | Mark) -> bool:
        """Whether everything that a result or mark waits for has arrived."""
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

    def _should_write(self, mark: Mark) -> bool:
        """Whether to write a mark. The final `head` mark is dropped if a unit must be retried, or nothing is new."""
        return mark.record.kind != KIND_HEAD or not (self._unfinished or (mark.if_found and not self.found))
