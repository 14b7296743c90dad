"""Fields of settings that say how they are given: command lines, files and signatures are made from them."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Mapping
from dataclasses import field, fields
from functools import wraps
from typing import Any, NamedTuple, TypeVar, cast

X = TypeVar("X")
Function = TypeVar("Function", bound=Callable[..., Any])


class Option(NamedTuple):
    """One setting. Its default tells its kind: a truth value is a switch, and a tuple may be given repeatedly."""

    default: Any
    flags: str
    """Its spellings, apart by spaces; `--on/--off` for a switch that is on by default."""
    help: str
    metavar: str | None = None
    choices: tuple[str, ...] = ()
    bounds: tuple[int | None, int | None] | None = None
    """Of a whole number: the least and the greatest, where there are any."""
    hidden: bool = False
    also: str | None = None
    """Who takes it besides `gossip scan`, apart by spaces; None: everybody."""
    in_policy: bool = True
    """Of a field of `Detection`: with another value, what was scanned has to be scanned again."""

    def spelled(self, value: object) -> list[tuple[str, ...]]:
        """A value on a command line: (flag,) or (flag, text), as often as it takes; nothing for the default."""
        on, _, off = self.flags.split()[0].partition("/")
        if value == self.default:
            return []
        if isinstance(self.default, bool):
            return [(on if value else off,)]
        return [(on, str(each)) for each in (value if isinstance(value, tuple) else (value,))]


def option(default: X, flags: str, text: str, **more: Any) -> X:
    """A field of a dataclass that is an `Option`."""
    return field(default=default, metadata={Option: Option(default, flags, text, **more)})


def options_of(settings: type, taker: str = "scan") -> dict[str, Option]:
    """The options of a class of settings that a command, or the `library`, takes; by the names of their fields."""
    declared = {each.name: each.metadata[Option] for each in fields(settings) if Option in each.metadata}
    return {name: one for name, one in declared.items() if one.also is None or taker in ("scan", *one.also.split())}


def keywords(options: Mapping[str, Option]) -> Callable[[Function], Function]:
    """Let a function's `**settings` be these options and no others, also for `help` and `inspect`."""

    def decorate(function: Function) -> Function:
        whole = inspect.signature(function)
        own = {name: each for name, each in whole.parameters.items() if each.kind is not each.VAR_KEYWORD}
        for name, one in options.items():
            own.setdefault(name, inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY, default=one.default))
        signature = whole.replace(parameters=list(own.values()))

        @wraps(function)
        def checked(*given: Any, **named: Any) -> Any:
            signature.bind(*given, **named)
            return function(*given, **named)

        checked.__signature__ = signature  # type: ignore[attr-defined]
        return cast("Function", checked)

    return decorate
