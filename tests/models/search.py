"""A plain search of every state that a small model can reach, breadth first: the first trace to a bad one is a shortest.

States are hashable values, and equal ones are visited once. Nothing is drawn at random.
"""

from __future__ import annotations

from collections import deque
from typing import TYPE_CHECKING, Generic, TypeVar

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterable

State = TypeVar("State", bound="Hashable")


class CounterexampleError(AssertionError):
    """A state that must not be reached, with the steps that lead to it."""

    def __init__(self, broken: str, trace: list[str]) -> None:
        self.broken = broken
        steps = "\n".join(f"  {number}. {step}" for number, step in enumerate(trace, 1))
        super().__init__(f"{broken}, after\n{steps}")


class Reached(Generic[State]):
    """All states of a model, nearest first, each with the step that led to it."""

    def __init__(self, start: State) -> None:
        self.start = start
        self._came: dict[State, tuple[State, str] | None] = {start: None}

    def __len__(self) -> int:
        return len(self._came)

    def add(self, state: State, before: State, step: str) -> bool:
        """Whether the state is new."""
        if state in self._came:
            return False
        self._came[state] = before, step
        return True

    def counterexample(self, state: State, broken: str) -> CounterexampleError:
        """The error in a state, and the trace that reaches it."""
        trace = []
        while (before := self._came[state]) is not None:
            state, step = before
            trace.append(step)
        return CounterexampleError(broken, trace[::-1])


def explore(
    reached: Reached[State],
    steps: Callable[[State], Iterable[tuple[str, State]]],
    look: Callable[[State], None],
    states_max: int = 3_000_000,
) -> None:
    """Reach all states. `look` is shown each one, and raises what it finds wrong."""
    waiting = deque([reached.start])
    while waiting:
        state = waiting.popleft()
        look(state)
        waiting.extend(after for step, after in steps(state) if reached.add(after, state, step))
        assert len(reached) <= states_max, f"more than {states_max} states: the model has no bound, or a larger one"
