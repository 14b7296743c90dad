"""The phases of a scan, and the observer that is told when work belongs to one."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, nullcontext
from typing import ParamSpec, Protocol, TypeVar, runtime_checkable

P = ParamSpec("P")
R = TypeVar("R")
X = TypeVar("X")

START, ENUMERATE, READ, INFLATE, CONTENT, MATCH, CONFIRM, ATTRIBUTE, COMMIT, OUTPUT = (
    "start-up",
    "enumerate",
    "read",
    "inflate",
    "content",
    "match",
    "confirm",
    "attribute",
    "commit",
    "output",
)
PHASES = (START, ENUMERATE, READ, INFLATE, CONTENT, MATCH, CONFIRM, ATTRIBUTE, COMMIT, OUTPUT)


class Observer:
    """Sees nothing, and costs nothing: functions come back as they are. `--profile` hands out one that measures."""

    def phase(self, name: str) -> AbstractContextManager[None]:
        """A context that belongs to a phase."""
        return nullcontext()

    def timed(self, name: str, work: Callable[P, R]) -> Callable[P, R]:
        """The same function, whose calls belong to a phase."""
        return work

    def iterated(self, name: str, work: Callable[P, Iterator[X]]) -> Callable[P, Iterator[X]]:
        """The same generator function; what happens inside it belongs to a phase, what its reader does does not."""
        return work


UNOBSERVED = Observer()


@runtime_checkable
class Observable(Protocol):
    """A source whose reading has phases of its own."""

    def observe(self, observer: Observer) -> None:
        """Tell this observer of them from now on."""
