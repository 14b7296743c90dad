"""Measures the CPU and wall time of each phase of a process. Time in a nested phase counts for that phase only."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import wraps
from typing import Any

from gossip.schemas.observer import Observer, P, R, X

_END: Any = object()

Clock = Callable[[], float]


@dataclass(slots=True)
class Spent:
    """The time that one process spent, in seconds."""

    process: str
    cpu: dict[str, float] = field(default_factory=dict)
    """CPU time by phase."""
    wall: dict[str, float] = field(default_factory=dict)
    total_cpu: float = 0.0
    """CPU time of all threads. The part outside any phase is the runtime's: dataflow, pickling, supervision."""
    total_wall: float = 0.0


class Profile(Observer):
    """Measures a process with one working thread. A child that inherits it through a fork calls `restart`."""

    def __init__(
        self, cpu: Clock = time.thread_time, wall: Clock = time.perf_counter, total: Clock = time.process_time
    ) -> None:
        self._cpu_clock, self._wall_clock, self._total_clock = cpu, wall, total
        self.restart()

    def restart(self) -> None:
        """Reset all measurements, at the start of a process."""
        self._cpu: dict[str, float] = {}
        self._wall: dict[str, float] = {}
        self._stack: list[str] = []
        self._since = self._cpu_since = 0.0
        self._open: dict[str, float] = {}
        """Wall time by phase since the outermost phase began."""
        self._begun = self._wall_clock()

    def add(self, phase: str, cpu: float, wall: float) -> None:
        """Add time that was measured elsewhere to a phase, and to the total wall time."""
        self._cpu[phase] = self._cpu.get(phase, 0.0) + cpu
        self._wall[phase] = self._wall.get(phase, 0.0) + wall
        self._begun -= wall

    def _charge_wall(self) -> None:
        """Charge the wall time since the last phase change to the innermost phase."""
        now = self._wall_clock()
        if self._stack:
            phase = self._stack[-1]
            self._open[phase] = self._open.get(phase, 0.0) + now - self._since
        self._since = now

    def _divide_cpu(self) -> None:
        """Divide the outermost phase's CPU time among the phases within it, in proportion to their wall time.

        Reading the CPU clock at every phase change cost half the duration of a two-process scan.
        """
        cpu, wall = self._cpu_clock() - self._cpu_since, sum(self._open.values())
        for phase, spent in self._open.items():
            self._wall[phase] = self._wall.get(phase, 0.0) + spent
            self._cpu[phase] = self._cpu.get(phase, 0.0) + (cpu * spent / wall if wall else 0.0)
        self._open.clear()

    def phase(self, name: str) -> _Phase:
        """Return a context manager whose body counts for the phase `name`."""
        return _Phase(self, name)

    def enter(self, name: str) -> None:
        """Begin a phase."""
        if not self._stack:
            self._cpu_since = self._cpu_clock()
        self._charge_wall()
        self._stack.append(name)

    def leave(self) -> None:
        """End the innermost phase."""
        self._charge_wall()
        self._stack.pop()
        if not self._stack:
            self._divide_cpu()

    def timed(self, name: str, work: Callable[P, R]) -> Callable[P, R]:
        """Wrap `work` so that its calls count for the phase `name`."""

        @wraps(work)
        def measured(*args: P.args, **kwargs: P.kwargs) -> R:
            self.enter(name)
            try:
                return work(*args, **kwargs)
            finally:
                self.leave()

        return measured

    def iterated(self, name: str, work: Callable[P, Iterator[X]]) -> Callable[P, Iterator[X]]:
        """Wrap a generator function so that its own time counts for the phase `name`, but not its consumer's."""

        @wraps(work)
        def measured(*args: P.args, **kwargs: P.kwargs) -> Iterator[X]:
            items = work(*args, **kwargs)
            while True:
                with self.phase(name):
                    item = next(items, _END)
                if item is _END:
                    return
                yield item

        return measured

    def spent(self, process: str) -> Spent:
        """Return the measurements so far."""
        wall = self._wall_clock() - self._begun
        return Spent(process, dict(self._cpu), dict(self._wall), self._total_clock(), wall)


class _Phase:
    def __init__(self, profile: Profile, name: str) -> None:
        self._profile = profile
        self._name = name

    def __enter__(self) -> None:
        self._profile.enter(self._name)

    def __exit__(self, *_: object) -> None:
        self._profile.leave()
