"""Rounds of targets that are scanned again and again, known to all processes of one machine.

A dataflow has no way back: the planner of a target never hears that its last unit was committed. So both look at
one piece of shared memory. A target's next round begins after its last one ended; the operators that gather what
belongs to a target therefore never see two of its rounds at once.
"""

from __future__ import annotations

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
