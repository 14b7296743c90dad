"""C implementations: functions that are written in Python, and once more in C.

The Python function says what is meant, and runs where no compiler was at hand or `GOSSIP_NATIVE` is 0. Its C
implementation gives equal results and raises equal errors; `tests/native` compares them.
"""

from __future__ import annotations

import os
from functools import cache
from importlib import import_module
from typing import TYPE_CHECKING, Any, TypeVar

if TYPE_CHECKING:
    from collections.abc import Callable
    from types import ModuleType

VARIABLE = "GOSSIP_NATIVE"

_Function = TypeVar("_Function", bound="Callable[..., Any]")

IN_PYTHON: dict[tuple[str, str], Callable[..., Any]] = {}
"""By extension and name: the functions that have a C implementation, of the modules that were imported."""


@cache
def extension(name: str) -> ModuleType | None:
    """A module in C, if it was built and is wanted."""
    if os.environ.get(VARIABLE) == "0":
        return None
    try:
        return import_module(name)
    except ImportError:
        return None


def c_implementation(name: str) -> Callable[[_Function], _Function]:
    """Puts in the place of a function that of the same name in an extension. Arguments are given by position."""

    def chosen(function: _Function) -> _Function:
        IN_PYTHON[name, function.__name__] = function
        return getattr(extension(name), function.__name__, function)

    return chosen
