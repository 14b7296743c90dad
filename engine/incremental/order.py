"""Orders a target's results for commit, so that a mark of completion always follows the content that it covers."""

from __future__ import annotations

from collections.abc import Iterator

from gossip.engine.incremental.records import TRANSIENT_LOSSES
from gossip.engine.incremental.totals import RoundCounter
from gossip.schemas.ledger import KIND_HEAD
from gossip.schemas.results import Mark, PlanResult, Result, TargetEnd, UnitResult


class TargetProgress:
    """Tracks which results of one round of a target have reached the commit step, and holds back early ones."""

    def __init__(self) -> None:
        self.target_id = ""
        self.found = 0
        """The number of occurrences that the shard accepted."""
        self.lost = False
        """Whether there was a transient loss, which another round may not have."""
        self.in_ledger = False
        """See `TargetEnd.in_ledger`."""
        self.counter = RoundCounter()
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
        if isinstance(item, PlanResult):
            self._planned, self.counter.planned = True, item.coverage
        self.lost |= any(loss.kind in TRANSIENT_LOSSES for loss in item.losses)
        if isinstance(item, UnitResult) and item.record is not None:
            self._content_records += 1
            self._unfinished |= item.record.outcome == "failed_retryable"
            self.lost |= self._unfinished

    def _should_write(self, mark: Mark) -> bool:
        """Whether to write a mark. The final `head` mark is dropped if a unit must be retried, or nothing is new."""
        return mark.record.kind != KIND_HEAD or not (self._unfinished or (mark.if_found and not self.found))
