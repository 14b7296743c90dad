"""Faults that are put into the program from outside, so that a search can show what each guard is for."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import Any, NamedTuple
from unittest import mock


class Fault(NamedTuple):
    """A function of the program with a double around it, which is given that function and its arguments."""

    guard: str
    """The guarantee that the fault removes."""
    owner: object
    name: str
    double: Callable[..., Any]

    def injected(self) -> AbstractContextManager[object]:
        """The program with this fault."""
        real = getattr(self.owner, self.name)
        return mock.patch.object(self.owner, self.name, lambda *given, **named: self.double(real, *given, **named))
