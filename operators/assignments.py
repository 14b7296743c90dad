"""Whose turn it is: which of the targets that machines share this one scans now, known to all of its processes.

One process holds the machine's leases and writes; planners and the commit step read.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum

from gossip.operators.shared import shared_counters


class Assignment(IntEnum):
    """What a planner does with a target."""

    NONE = 0
    """It is not this machine's, or not yet."""
    FIRST = 1
    """Follow it. No machine of the share had its shard before."""
    TAKEN_OVER = 2
    """Follow it, and look at the lake first."""
    PARKED = 3
    """Say that it is left out."""


class Assignments:
    """Counters in memory that forked processes share. Make it before they are forked.

    `once`: a target is scanned when its turn comes, and not followed after that.
    """

    def __init__(self, targets: int, shards: int, *, once: bool) -> None:
        self.once = once
        self._assignments, self._lease_generations = shared_counters(targets), shared_counters(shards)
        self._given_up = shared_counters(targets)
        self._log = shared_counters(2 * targets)
        """A ring of the targets whose turns have changed."""
        self._changes, self._alone = shared_counters(1), shared_counters(1)

    def give(self, target: int, assignment: Assignment) -> None:
        """Let a target's planner begin anew with it."""
        self._assignments[target], self._given_up[target] = assignment, False
        self._log[self._changes[0] % len(self._log)] = target
        self._changes[0] += 1

    def of(self, target: int) -> Assignment:
        """What was last given."""
        return Assignment(self._assignments[target])

    def since(self, changes: int) -> tuple[int, Iterable[int]]:
        """How many turns were given, and the targets of those after the first `changes`."""
        now, size = self._changes[0], len(self._log)
        targets = dict.fromkeys(self._log[change % size] for change in range(max(changes, now - size), now))
        return now, targets if self._changes[0] - changes <= size else range(len(self._assignments))

    def give_up(self, target: int) -> None:
        """A target's planner says that its round fails in a way that waiting would not mend."""
        self._given_up[target] = True

    def given_up(self, target: int) -> bool:
        """Whether it has said that since the target's last turn was given."""
        return bool(self._given_up[target])

    def hold_back(self, but: int | None = None) -> None:
        """Let nothing begin, but perhaps one target."""
        self._alone[0] = -1 if but is None else but + 1

    def let_all_begin(self) -> None:
        """The end of `hold_back`."""
        self._alone[0] = 0

    def may_begin(self, target: int) -> bool:
        """Whether a target may be looked at, or its round begin."""
        return self._assignments[target] != Assignment.NONE and self._alone[0] in (0, target + 1)

    def change_hands(self, shard: int) -> None:
        """This machine gives a shard back: what it has read of it may be out of date from now on."""
        self._lease_generations[shard] += 1

    def lease_generation(self, shard: int) -> int:
        """How often a shard was given back."""
        return self._lease_generations[shard]
