"""Delays the first fetch of a fork in a watch or a share while this machine fetches or scans its lender."""

from __future__ import annotations

import time
from collections.abc import Callable
from functools import partial

from gossip.operators.rounds import Assigned, Mirrors, Polled
from gossip.schemas.forks import Families

LENDER_SECONDS = 2.0
"""How long a fork waits for its lender to become due, which another process may notice later."""
ASSIGNED_SECONDS = 0.5
"""How long each member of a family waits in a share, whose leases may bring a parent just after its fork."""


class ForkOrder:
    """The waiting forks of one process. None waits for a target that is not under way on this machine."""

    def __init__(self, schedule: Polled, mirrors: Mirrors, clock: Callable[[], float] = time.monotonic) -> None:
        self._rounds, self._mirrors, self._targets, self._clock = schedule.rounds, mirrors, mirrors.targets, clock
        self._assignments = schedule.assignments if isinstance(schedule, Assigned) else None
        self._families, self._changes = Families(()), -1
        self._due_since: dict[int, float] = {}
        self._awaited: dict[int, Callable[[], bool]] = {}

    def waits(self, target: int) -> bool:
        """Return whether the first fetch of a target, which is due, should be asked for again later."""
        if self._changes != (changes := len(self._targets.changes)):
            self._families, self._changes = Families(self._targets.current()), changes
        if not self._families.members(target) or self._has_mirror(target):
            return False
        self._rounds.set_fetching(target, on=True)  # its own forks wait from now on
        if target not in self._awaited:
            lender, now = self._families.lender(target), self._clock()
            delay = LENDER_SECONDS if self._is_expected(lender) else ASSIGNED_SECONDS if self._assignments else 0
            if now < self._due_since.setdefault(target, now) + delay:
                return True
            self._awaited[target] = self._condition(target, lender)
        return self._awaited[target]()

    def _condition(self, target: int, lender: int | None) -> Callable[[], bool]:
        """Choose whom to wait for: the lender, a relative that has a mirror and so never waits, or an earlier one."""
        if not self._is_under_way(lender):
            members = self._families.members(target)
            begun = (one for one in members if self._rounds.current(one) or self._rounds.in_use(one))
            fetched = filter(self._has_mirror, sorted(begun, key=self._is_under_way))
            if (other := next(fetched, None)) is not None:
                return lambda: self._is_under_way(other) and self._has_mirror(other)
            lender = next(filter(self._is_under_way, members[: members.index(target)]), None)
        return partial(self._is_under_way, lender)

    def _has_mirror(self, target: int) -> bool:
        return self._mirrors.has_mirror(self._targets[target])

    def _is_expected(self, target: int | None) -> bool:
        if target is None or not self._is_here(target):
            return False
        return not (self._rounds.in_use(target) or self._rounds.current(target) or self._rounds.read_at(target))

    def _is_under_way(self, target: int | None) -> bool:
        return target is not None and self._is_here(target) and self._rounds.in_use(target)

    def _is_here(self, target: int) -> bool:
        return self._assignments is None or self._assignments.may_begin(target)
