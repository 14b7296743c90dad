"""Rounds of targets that are scanned again and again, known to all processes of one machine.

A dataflow has no way back: the planner of a target never hears that its last unit was committed. So both look at
one piece of shared memory. A target's next round begins after its last one ended; the operators that gather what
belongs to a target therefore never see two of its rounds at once.

Whose turn it is: which of the targets that machines share this one scans now, known to all of its processes.

One process holds the machine's leases and writes; planners and the commit step read.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum

from gossip.operators.shared import shared_counters


class Rounds:
    """Counters in memory that forked processes share: each cell has one writer, and is read and written whole.

    Make it before the processes are forked. `clones`: targets that are the same thing as another one.
    """

    def __init__(self, targets: int, clones: frozenset[int] = frozenset()) -> None:
        self.clones = clones
        self._begun, self._scanned, self._ended, self._lost, self._called = (shared_counters(targets) for _ in range(5))
        self._stop = shared_counters(1)

    def begin(self, target: int) -> None:
        """A target is planned anew: what its open sources know is out of date."""
        self._begun[target] += 1

    def scanned(self, target: int) -> None:
        """All that the round gave waits for its commit."""
        self._scanned[target] = self.current(target)

    def scanning(self, target: int) -> bool:
        """Whether the target's last round has more to give."""
        return self._scanned[target] != self.current(target)

    def end(self, target: int, *, lost: bool = False) -> None:
        """All that the round gave was committed. `lost`: another round may be able to read more."""
        self._lost[target] = lost
        self._scanned[target] = self._ended[target] = self.current(target)

    def current(self, target: int) -> int:
        """Number of the target's last round, from 1; 0 before the first."""
        return self._begun[target]

    def running(self, target: int) -> bool:
        """Whether the target's last round has not ended."""
        return self._ended[target] != self.current(target)

    @property
    def quiet(self) -> bool:
        """Whether no target's round is running."""
        return self._ended.tobytes() == self._begun.tobytes()  # views are compared cell by cell, which is slow

    @property
    def idle(self) -> bool:
        """Whether no target's round has more to give."""
        return self._scanned.tobytes() == self._begun.tobytes()

    def lost(self, target: int) -> bool:
        """Whether the target's last round left something unread."""
        return bool(self._lost[target])

    def call(self, target: int) -> None:
        """Something happened to a target: it is to be looked at now. From one process only."""
        self._called[target] += 1

    def called(self, target: int) -> int:
        """How often `call` was called."""
        return self._called[target]

    def stop(self) -> None:
        """Let planners plan nothing more: what was planned is scanned and committed, then the flow ends."""
        self._stop[0] = 1

    @property
    def stopping(self) -> bool:
        """Whether `stop` was called, in whatever process."""
        return bool(self._stop[0])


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
