"""Planners, which emit the units of their targets: their base class, and the planner of a bounded scan."""

from __future__ import annotations

import time
from abc import abstractmethod
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import Any

from blake3 import blake3

from gossip.engine.snapshots import Snapshot, packed, unpacked
from gossip.operators.cursors import Cursor, Emitted
from gossip.operators.epochs import Epochs
from gossip.operators.pace import Nap, PacedPartition
from gossip.operators.spread import Spread
from gossip.operators.turns import PLANS_AT_ONCE, Turns
from gossip.operators.units import Once, Planned
from gossip.operators.worker import Worker
from gossip.schemas.observer import ENUMERATE
from gossip.schemas.units import Target

PLANNERS = tuple(f"planner-{number:02d}" for number in range(64))
"""The partitions. A flow that can resume lists all: Bytewax panics on a snapshot of a partition that is gone."""
BATCH_UNITS = 8
"""Units in one batch. They are few, so that other workers get some while planning goes on."""
AHEAD_UNITS_MAX = 4096
"""Planning pauses while this many units wait, because every worker holds all of them."""
_WAITING_SECONDS = 0.001
"""The pause while units wait to be taken."""
_BEGIN_UNITS = 32
"""No target is begun while this many units wait for each worker, so that targets end soon after they begin."""
_FETCHING_SECONDS = 0.1
"""A worker's longest sleep while the scan only waits for fetches."""
_CLOSING_SECONDS = 0.25
"""The time between two checks of a planner for sources that its worker can close."""


def planner_of(target: Target) -> str:
    """The partition of a target. It depends on the name alone, so a snapshot stays valid when targets come and go."""
    return PLANNERS[int(short_digest(target.name), 16) % len(PLANNERS)]


def short_digest(text: str) -> str:
    """A hash of a text, in 16 hex digits."""
    return blake3(text.encode(errors="surrogatepass")).hexdigest(8)


@dataclass(frozen=True)
class Part:
    """The inputs of one planner: its targets by index, its worker's place in the cluster, and its snapshot."""

    worker: Worker
    targets: Sequence[int]
    spread: Spread | None = None
    epochs: Epochs | None = None
    resumed: Snapshot | None = None
    owns: Callable[[Target], bool] = lambda _target: True
    """Whether a target that comes later belongs to this planner."""


class Planner(PacedPartition[Emitted]):
    """Base class: passes the items of a subclass through the cursor, and makes the snapshot."""

    def __init__(self, part: Part) -> None:
        self._worker, self._spread = part.worker, part.spread
        self._resumed: dict[str, Any] = unpacked(part.resumed, part.worker.scope) or {}
        units = self._resumed.get("units", {})
        resumed = {index: units[name] for index in part.targets if (name := self._name(index)) in units}
        self._cursor = Cursor(part.worker, part.spread, resumed)

    @abstractmethod
    def plan(self) -> list[Planned]:
        """The next items of the plans, if any. Raises StopIteration at the end."""

    def batch(self) -> list[Emitted]:
        """The next items to emit. Raises StopIteration at the end."""
        self._note(waiting=False)
        return self._cursor.passing(self.plan())

    def snapshot(self) -> Snapshot:
        """The state that a restarted planner resumes from."""
        self._note(waiting=True)
        return packed(self._state(), self._worker.scope)

    def close(self) -> None:
        """Stop holding back the workers."""
        if self._spread is not None and self._spread.closing is not None:
            self._spread.closing.remove(self._spread.me, self)

    def _note(self, *, waiting: bool) -> None:
        if self._spread is not None and self._spread.closing is not None:
            self._spread.closing.note(self._spread.me, self, waiting=waiting)

    def _state(self) -> dict[str, Any]:
        return {"units": {self._name(index): units for index, units in self._cursor.snapshot().items()}}

    def _name(self, index: int) -> str:
        return self._worker.config.targets[index].name


class OncePlanner(Planner):
    """Plans its targets once, one after the other. A remote one is planned when it has been fetched."""

    def __init__(self, part: Part, schedule: Once, turns: Turns | None = None) -> None:
        super().__init__(part)
        self._schedule, self._turns = schedule, turns or Turns()
        self._ready, self._left = self._turns.queue(part.targets), len(part.targets)
        self._items: Iterator[Planned] | None = None
        self._closing_at = 0.0
        self._set_giving(on=self._more)

    @property
    def _more(self) -> bool:
        """Whether there is something to plan now."""
        if self._items is not None:
            return True
        if not self._ready or len(self._turns.planning) >= PLANS_AT_ONCE:
            return False
        return self._spread is None or self._spread.queue.left < _BEGIN_UNITS * self._spread.queue.workers

    def _next_items(self) -> list[Planned]:
        batch: list[Planned] = []
        while len(batch) < BATCH_UNITS and self._more:
            if self._items is None:
                target = self._ready.popleft()
                if self._worker.rounds is not None:
                    self._worker.rounds.begin(target)
                self._items = self._schedule.plan(self._worker, target)
                self._turns.planning.add(self)
            batch += islice(self._items, BATCH_UNITS - len(batch))
            if len(batch) < BATCH_UNITS:
                self._items, self._left = None, self._left - 1
                self._turns.planning.discard(self)
        return batch

    def _set_giving(self, *, on: bool) -> None:
        if self._spread is not None:
            (self._spread.givers.add if on else self._spread.givers.discard)(self)

    def plan(self) -> list[Planned]:
        """A few units, or none while many wait. Raises StopIteration only when all units have been taken.

        Once a source has ended, Bytewax makes workers do all remaining work at once and send nothing meanwhile.
        """
        if (now := time.monotonic()) >= self._closing_at:
            self._closing_at = now + _CLOSING_SECONDS
            self._worker.tools.close_ended()
        self._turns.catch_up()
        self._set_giving(on=self._more)
        waiting = 0 if self._spread is None else self._spread.queue.left
        if waiting >= AHEAD_UNITS_MAX:
            return []
        with self._worker.observer.phase(ENUMERATE):
            batch = self._next_items()
        self._set_giving(on=self._more)
        if not (batch or waiting or self._left):
            raise StopIteration
        return batch

    def pause(self) -> float:
        """The pause while units wait to be taken.

        A lone planner does not pause. Its worker has all units and is never idle, and a sleep that the system draws
        out would keep it from the walks that follow the last unit.
        """
        return _WAITING_SECONDS if len(self._worker.config.targets) > 1 else 0.0

    def nap(self) -> Nap:
        """The worker's longest sleep, which is long while there is nothing to do until a fetch ends."""

        def busy() -> bool:
            return not self._turns.only_fetching(self._worker.ended) or bool(self._spread and self._spread.queue.left)

        return Nap() if busy() else Nap(_FETCHING_SECONDS, busy)

    def snapshot(self) -> Snapshot:
        """The cursor. The planner is not polled until the epoch is stored, so its worker may take units meanwhile."""
        self._set_giving(on=False)
        return super().snapshot()
