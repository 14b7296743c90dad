"""Decides which occurrence makes a secret new in its target, and whether a backfill has found it."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from datetime import UTC, datetime, timedelta
from typing import NamedTuple

from gossip.engine.incremental.policies import LedgerRow, Standing
from gossip.schemas.finding import LEVELS, Finding, level_of
from gossip.schemas.ledger import KIND_HEAD, KIND_RULES, KIND_WALK, UNITS_WITHOUT_CONTENT, Status

BACKFILL_MAX = timedelta(days=1)
"""A scan that begins this long after an unfinished backfill began is not a part of it."""
_UNKNOWN = -1
_UNDATED = datetime.max.replace(tzinfo=UTC)


class Shown(NamedTuple):
    """The filters of a run's report. A secret that they have hidden so far is new when it passes them."""

    min_confidence: int = 0
    roles: tuple[str, ...] = ()

    def rank(self, confidence: int, role: str | None) -> int:
        """How much attention an occurrence gets. A known secret is new again at a higher rank."""
        hidden = confidence < self.min_confidence or (self.roles and role is not None and role not in self.roles)
        return 0 if hidden else len(LEVELS) - LEVELS.index(level_of(confidence))


def _date(finding: Finding) -> datetime:
    try:
        return datetime.fromisoformat(finding.date).astimezone(UTC)
    except (ValueError, OverflowError):
        return _UNDATED


class SecretRanks:
    """The secrets that a target is known to have, each with the highest rank of its occurrences."""

    def __init__(self, shown: Shown, unreported: Collection[str] = ()) -> None:
        """`unreported` are the secrets that an earlier run has found and that this run reports in its place."""
        self._shown = shown
        self._ranks: dict[str, int] = {}
        self._new = set(unreported)
        """The secrets that are new in this round. All of their occurrences are reported."""

    def know(self, secret: str, confidence: int, role: str | None) -> bool:
        """Register an occurrence, and return whether it has raised the rank of its secret."""
        rank = self._shown.rank(confidence, role)
        raised = rank > self._ranks.get(secret, _UNKNOWN)
        if raised:
            self._ranks[secret] = rank
        return raised

    def is_new(self, finding: Finding) -> bool:
        """Whether an occurrence would raise the rank of its secret."""
        return self._shown.rank(finding.confidence, finding.role) > self._ranks.get(finding.secret_hash, _UNKNOWN)

    def carry_over(self, finding: Finding) -> None:
        """Register the secret at a place that was reported before, perhaps under a rule that captured other bytes."""
        if finding.secret_hash not in self._ranks:
            self.know(finding.secret_hash, finding.confidence, finding.role)

    def marked(self, findings: Sequence[Finding]) -> list[Finding]:
        """Set `known` and `first_occurrence`. The oldest occurrence of a secret's highest rank is its first."""
        first = set()
        for one in sorted(findings, key=lambda f: (-self._shown.rank(f.confidence, f.role), f.unreachable, _date(f))):
            if self.know(one.secret_hash, one.confidence, one.role):
                first.add(one.occurrence_id)
                self._new.add(one.secret_hash)
        return [
            one._replace(first_occurrence=one.occurrence_id in first, known=one.secret_hash not in self._new)
            for one in findings
        ]


class Backfill(NamedTuple):
    """A scan of content that was there before: the first scan of a target, or the first under other rules."""

    until: datetime = _UNDATED
    """Later commits are not a part of it."""
    has_run: Callable[[str], bool] = lambda _fingerprint: False
    """Whether a rule has scanned the old content already, so that whatever it finds has arrived since."""

    def holds(self, finding: Finding) -> bool:
        """Whether a finding belongs to the backfill."""
        return not (self.has_run(finding.rule_fingerprint) or self.until < _date(finding) < _UNDATED)


def backfill_of(
    rows: list[LedgerRow], stands: Standing, recorded_at: Callable[[LedgerRow], datetime], now: datetime
) -> Backfill | None:
    """The backfill that a target's next records belong to, or None if all its content has had an attempt."""
    opened = max((row.moment for row in rows if row.kind == KIND_RULES), default=(0, 0))
    own = [row for row in rows if stands.opened and row.policy == stands.policy and row.moment > opened]
    last = max(_ends(rows), default=None)
    if last in own:
        return None
    first = min((row for row in own if row.kind not in UNITS_WITHOUT_CONTENT), default=None)
    if first is not None and now - recorded_at(first) > BACKFILL_MAX:
        return None
    if last is None:
        return Backfill(recorded_at(first)) if first else Backfill()
    before, current = stands.regimes.get(last.policy), stands.regimes.get(stands.policy)
    if before and current and (before.options, before.sheet.shared) == (current.options, current.sheet.shared):
        return Backfill(recorded_at(last), before.sheet.has)
    return Backfill(recorded_at(last))


def _ends(rows: list[LedgerRow]) -> list[LedgerRow]:
    """The rows that stand for the end of a scan. A scan with a unit that fails never gets its `head` mark.

    The walk of a history follows all its units. Files have no such row, so there the failure itself has to do.
    """
    failed = Status.FAILED_RETRYABLE.label
    return [
        row
        for row in rows
        if row.kind in (KIND_HEAD, KIND_WALK) or (row.status == failed and (row.kind == "files" or row.attempts > 1))
    ]
