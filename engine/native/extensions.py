"""Selection between Python functions and their C implementations.

The Python function is the reference, and runs if the extension was not built or `GOSSIP_NATIVE` is 0. Its C
implementation returns equal results and raises equal errors; `tests/native` compares them.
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
"""The Python functions that have a C implementation, by extension and name. Filled as their modules are imported."""


@cache
def extension(name: str) -> ModuleType | None:
    """Import a C extension. Returns None if it was not built or is disabled."""
    if os.environ.get(VARIABLE) == "0":
        return None
    try:
        return import_module(name)
    except ImportError:
        return None


def c_implementation(name: str) -> Callable[[_Function], _Function]:
    """Return a decorator that swaps in the extension's function of the same name, which takes positional arguments."""

    def chosen(function: _Function) -> _Function:
        IN_PYTHON[name, function.__name__] = function
        return getattr(extension(name), function.__name__, function)

    return chosen
