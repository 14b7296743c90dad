"""Derives the state of a target from its ledger rows."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace

from gossip.engine.incremental.policies import LedgerRow, Standing
from gossip.engine.incremental.totals import amount_of, stored_totals
from gossip.schemas.coverage import Amount
from gossip.schemas.ledger import (
    KIND_ACCESS,
    KIND_COVERED,
    KIND_HEAD,
    KIND_RULES,
    STATUS_OF_LABEL,
    Status,
    read_coverage,
)
from gossip.schemas.memory import Failure, LedgerState
from gossip.schemas.protocols import REFS_VERSION

_FAILED = (Status.FAILED_RETRYABLE, Status.FAILED_PERMANENT)


def ledger_state(rows: list[LedgerRow], stands: Standing, unparked: Mapping[str, int]) -> LedgerState:
    """The done and failed units and covered tips under `stands`. `unparked` holds forgiven attempts by unit."""
    base = _under(rows, stands.inherited(stands.base), unparked) if stands.base and stands.again else None
    head = max((row for row in rows if row.kind == KIND_HEAD), default=None)
    end = last_end(rows, stands)
    access = [row for row in rows if row.kind == KIND_ACCESS]
    ended = {(row.policy, row.unit) for row in access if STATUS_OF_LABEL[row.status].done}
    return replace(
        _under(rows, stands.inherited(stands.policy), unparked),
        policy=stands.policy,
        base=base,
        again=stands.again,
        opened=stands.opened,
        head=end.version if end else "",
        head_unit=head.unit if head else "",
        unheaded=head is None or any(row.findings and row.moment > head.moment for row in rows),
        outages=tuple(sorted({(row.policy, row.unit) for row in access} - ended)),
        past_outages=len(ended),
        totals=stored_totals(rows, set(stands.inherited(stands.policy))),
    )


def last_end(rows: list[LedgerRow], stands: Standing) -> LedgerRow | None:
    """The mark that ended the last complete scan of a target, or None if its rules have changed since."""
    last = max((row for row in rows if row.kind in (KIND_RULES, KIND_HEAD)), default=None)
    return last if last is not None and last.kind == KIND_HEAD and last.policy == stands.policy else None


def searched_tips(rows: list[LedgerRow], stands: Standing) -> set[str]:
    """The tips that were covered when the last scan ended, if that scan has looked for removals under these rules."""
    end = last_end(rows, stands)
    if end is None or REFS_VERSION not in end.version:
        return set()
    # That scan's `covered` mark may directly follow its end. One with newer commits comes after their units.
    last = min((row.moment for row in rows if row.moment > end.moment), default=end.moment)
    covered = (row for row in rows if row.kind == KIND_COVERED and row.moment <= last)
    return {tip for row in covered for tip in read_coverage(row.version)[0]}


def _under(rows: list[LedgerRow], policies: Iterable[str], unparked: Mapping[str, int]) -> LedgerState:
    wanted = set(policies)
    best: dict[str, tuple[Status, int, list[str]]] = {}
    amounts: dict[str, Amount] = {}
    coverage: list[tuple[tuple[int, int], str]] = []
    for row in rows:
        if row.policy in wanted:
            status = STATUS_OF_LABEL[row.status]
            if row.kind == KIND_COVERED and status.done:
                coverage.append((row.moment, row.version))
            found = (status, row.attempts, row.losses)
            best[row.unit] = max(best.get(row.unit, found), found)
            if best[row.unit] == found:
                amounts[row.unit] = amount_of(row)
    failed = {
        unit: Failure(attempts - unparked.get(unit, 0), status is Status.FAILED_PERMANENT, tuple(losses))
        for unit, (status, attempts, losses) in best.items()
        if status in _FAILED
    }
    done = frozenset(unit for unit, (status, _, _) in best.items() if status.done)
    tips: set[str] = set()
    missing: tuple[tuple[str, str], ...] = ()
    for _, version in sorted(coverage):
        more, missing = read_coverage(version)
        tips.update(more)
    return LedgerState(done, failed, frozenset(tips), missing, amounts=amounts)
