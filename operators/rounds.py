"""The schedules of targets that are scanned repeatedly, and the state that one machine's processes share for them.

A dataflow has no cycles, so a target's planner never hears that its last unit was committed. Both steps therefore use
shared memory. A target's next round begins after its last one has ended, so the steps that gather a target's results
never see two of its rounds at once.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from enum import IntEnum
from typing import Protocol

from gossip.operators.shared import shared_counters
from gossip.operators.target_list import TargetList
from gossip.schemas.summary import Loss
from gossip.schemas.units import Target

INTERVAL_SECONDS = 60.0
"""Time between two polls of a target that has no `interval` option."""
INTERVAL_SECONDS_MIN = 0.1
KILLS = "machines died each time it was scanned"
"""The reason that is given for a parked target."""


class Mirrors(Protocol):
    """Knows the servers of a changing list of targets, and fetches those targets that are scanned in mirrors."""

    targets: TargetList
    server_limit: int

    def item(self, index: int) -> bytes:
        """The id of a target, which needs no mirror."""

    def server(self, target: Target) -> str:
        """The name under which the requests for a target are limited."""

    def is_mirrored(self, target: Target) -> bool:
        """Whether a target has to be fetched before each round."""

    def has_mirror(self, target: Target) -> bool:
        """Whether it was fetched before."""

    def fetch(self, target: Target) -> tuple[bytes, tuple[Loss, ...]]:
        """Update its mirror, on any thread. Returns its fingerprint, and what could not be fetched."""


@dataclass(frozen=True)
class Polled:
    """The schedule of a watch: each target is polled at intervals, and planned again when it has changed."""

    rounds: Rounds
    poll: Callable[[Target], bytes]
    """Returns the fingerprint of a target. It is called on any thread, and may wait for a network."""
    conditions: str = field(default="", kw_only=True)
    """A stored schedule is resumed only if this text is the same as when it was stored."""
    catch_up: bool = field(default=False, kw_only=True)
    """Whether each target is polled soon, whatever its stored schedule, because push events may have been missed."""
    mirrors: Mirrors | None = field(default=None, kw_only=True)
    """None if all targets are local, and the list does not change."""
    grows: bool = field(default=False, kw_only=True)
    """Whether most targets may come later, so that planners without any must stay."""


@dataclass(frozen=True)
class Assigned(Polled):
    """The schedule of a machine that shares its targets with others: it polls only those that are assigned to it."""

    assignments: Assignments


class Rounds:
    """The progress of each target's rounds, in shared counters with one writer each. Create it before forking."""

    def __init__(self, targets: int) -> None:
        self._begun, self._scanned, self._ended, self._lost, self._called = (shared_counters(targets) for _ in range(5))
        self._read_at, self._polls, self._fetching = (shared_counters(targets) for _ in range(3))
        self._began_at, self._took = shared_counters(targets), shared_counters(targets)
        self._stop, self._signal, self._calls = (shared_counters(1) for _ in range(3))
        self._rest, self._hinted, self._hints = shared_counters(targets), shared_counters(targets), shared_counters(1)
        self.on_scanned: Callable[[int], None] = lambda _target: None
        """Gets each target that this process passes to `scanned`."""

    def wake(self) -> None:
        """End the pauses of all planners. Any process may call this, after the change that they are to see."""
        self._signal[0] = time.monotonic_ns()

    @property
    def signal(self) -> int:
        """A number that changes with each `wake`."""
        return self._signal[0]

    def begin(self, target: int) -> None:
        """Begin a target's next round. Sources that were opened for it before are out of date."""
        self._began_at[target] = time.monotonic_ns()
        self._begun[target] += 1
        self.wake()

    def follow(self, target: int, number: int) -> None:
        """Catch up with a round that a planner has begun in a process that does not share these counters."""
        self._begun[target] = max(self._begun[target], number)

    def scanned(self, target: int) -> None:
        """Record that all results of the round have reached the commit step."""
        self.on_scanned(target)
        self._scanned[target] = self.current(target)
        self.wake()

    def scanning(self, target: int) -> bool:
        """Whether the target's last round has more results to deliver."""
        return self._scanned[target] != self.current(target)

    def end(self, target: int, *, lost: bool = False) -> None:
        """Record that the round was committed. `lost` means that another round may be able to read more."""
        self._lost[target], self._took[target] = lost, time.monotonic_ns() - self._began_at[target]
        self._scanned[target] = self._ended[target] = self.current(target)
        self.wake()

    def current(self, target: int) -> int:
        """The number of the target's last round, from 1; 0 before the first."""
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
        """Whether no target's round has more results to deliver."""
        return self._scanned.tobytes() == self._begun.tobytes()

    def lag(self, target: int) -> float:
        """The seconds since the target's running round began; 0 if none is running."""
        return (time.monotonic_ns() - self._began_at[target]) / 1e9 if self.running(target) else 0.0

    def took(self, target: int) -> float:
        """The seconds that the target's last complete round took."""
        return self._took[target] / 1e9

    @property
    def ended(self) -> int:
        """The number of rounds that have ended, of all targets."""
        return sum(self._ended)

    def lost(self, target: int) -> bool:
        """Whether the target's last round left something unread."""
        return bool(self._lost[target])

    def set_fetching(self, target: int, *, on: bool) -> None:
        """Record whether a target is being fetched, or has been and waits for its round."""
        self._fetching[target] = on

    def in_use(self, target: int) -> bool:
        """Whether the target's mirror must stay."""
        return bool(self._fetching[target]) or self.running(target)  # a round begins before the flag is cleared

    def count_poll(self, target: int) -> None:
        """Count a poll or a fetch that has ended."""
        self._polls[target] += 1

    @property
    def polls(self) -> int:
        """The number of polls and fetches so far."""
        return sum(self._polls)

    def note_read(self, target: int, when: float) -> None:
        """Record a poll that found the target unchanged, or the end of a round that lost nothing. For its planner."""
        self._read_at[target] = int(when)

    def read_at(self, target: int) -> int:
        """The Unix time at which this cluster last knew the target to be scanned in full; 0 if it never did."""
        return self._read_at[target]

    def call(self, target: int) -> None:
        """Request a poll of the target now. Only one process may call this."""
        self._called[target] += 1
        self._calls[0] += 1
        self.wake()

    @property
    def calls(self) -> int:
        """The number of polls that `call` has requested, of all targets."""
        return self._calls[0]

    def called(self, target: int) -> int:
        """The number of polls that `call` has requested."""
        return self._called[target]

    def hint(self, target: int) -> None:
        """Request an ordinary poll now, because a listing shows a push. Only one process may call this."""
        self._hinted[target] += 1
        self._hints[0] += 1
        self.wake()

    @property
    def hints(self) -> int:
        """The number of polls that `hint` has requested, of all targets."""
        return self._hints[0]

    def hinted(self, target: int) -> int:
        """The number of polls that `hint` has requested."""
        return self._hinted[target]

    def let_rest(self, target: int, seconds: float) -> None:
        """Set the time for which regular polls are left out, after one has found the target unchanged."""
        self._rest[target] = int(seconds)

    def rest(self, target: int) -> int:
        """The seconds that `let_rest` has set."""
        return self._rest[target]

    def stop(self) -> None:
        """Stop the planners. Units that were planned are scanned and committed, and then the flow ends."""
        self._stop[0] = 1
        self.wake()

    @property
    def stopping(self) -> bool:
        """Whether any process has called `stop`."""
        return bool(self._stop[0])


class Assignment(IntEnum):
    """The lease manager's instruction to the planner of a target."""

    NONE = 0
    """Leave the target alone: it is not this machine's, or not yet."""
    FIRST = 1
    """Poll it. No machine of the share has had its shard before."""
    TAKEN_OVER = 2
    """Poll it, but refresh the view of the lake first."""
    PARKED = 3
    """Report that it is left out."""


class Assignments:
    """The assignment of each target, in shared counters. Create it before forking.

    The lease manager writes them; planners and the commit step read them. With `once`, a target is scanned when it is
    assigned and is not polled again.
    """

    def __init__(self, targets: int, shards: int, *, once: bool) -> None:
        self.once = once
        self._assignments, self._lease_generations = shared_counters(targets), shared_counters(shards)
        self._given_up = shared_counters(targets)
        self._log = shared_counters(2 * targets)
        """A ring buffer of the targets whose assignments have changed."""
        self._changes, self._alone = shared_counters(1), shared_counters(1)

    def give(self, target: int, assignment: Assignment) -> None:
        """Set a target's assignment, which makes its planner start over with it."""
        self._assignments[target], self._given_up[target] = assignment, False
        self._log[self._changes[0] % len(self._log)] = target
        self._changes[0] += 1

    def of(self, target: int) -> Assignment:
        """The target's latest assignment."""
        return Assignment(self._assignments[target])

    def since(self, changes: int) -> tuple[int, Iterable[int]]:
        """The number of assignments given so far, and the targets of those after the first `changes`."""
        now, size = self._changes[0], len(self._log)
        targets = dict.fromkeys(self._log[change % size] for change in range(max(changes, now - size), now))
        return now, targets if self._changes[0] - changes <= size else range(len(self._assignments))

    def give_up(self, target: int) -> None:
        """Record that the target's round failed permanently. Its planner calls this."""
        self._given_up[target] = True

    def given_up(self, target: int) -> bool:
        """Whether `give_up` was called since the target's latest assignment."""
        return bool(self._given_up[target])

    def hold_back(self, but: int | None = None) -> None:
        """Let no round begin, except for that of the target `but`."""
        self._alone[0] = -1 if but is None else but + 1

    def let_all_begin(self) -> None:
        """Undo `hold_back`."""
        self._alone[0] = 0

    @property
    def holds_back(self) -> bool:
        """Whether `hold_back` is in effect."""
        return bool(self._alone[0])

    def may_begin(self, target: int) -> bool:
        """Whether a target may be polled, and its round begin."""
        return self._assignments[target] != Assignment.NONE and self._alone[0] in (0, target + 1)

    def release_shard(self, shard: int) -> None:
        """Record that this machine releases a shard, so that the rows it has read of it may be out of date."""
        self._lease_generations[shard] += 1

    def lease_generation(self, shard: int) -> int:
        """A number that increases each time the shard is released."""
        return self._lease_generations[shard]
