"""The phases of a scan, and the observer that attributes work to them."""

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
    """The no-op observer: it returns functions unchanged and costs nothing. `--profile` uses one that measures."""

    def phase(self, name: str) -> AbstractContextManager[None]:
        """Return a context manager that attributes the work inside it to a phase."""
        return nullcontext()

    def timed(self, name: str, work: Callable[P, R]) -> Callable[P, R]:
        """Wrap a function so that its calls are attributed to a phase."""
        return work

    def iterated(self, name: str, work: Callable[P, Iterator[X]]) -> Callable[P, Iterator[X]]:
        """Wrap a generator function so that its own work, but not its consumer's, is attributed to a phase."""
        return work


UNOBSERVED = Observer()


@runtime_checkable
class Observable(Protocol):
    """A source whose reading has phases of its own."""

    def observe(self, observer: Observer) -> None:
        """Report the source's phases to this observer from now on."""
