"""Dataclass fields that declare options. Command lines, configuration keys and signatures are generated from them."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Mapping
from dataclasses import field, fields
from functools import wraps
from typing import Any, NamedTuple, TypeVar, cast

X = TypeVar("X")
Function = TypeVar("Function", bound=Callable[..., Any])

KAFKA_HELP = (
    "A setting of the Kafka connection, such as security=tls. The other keys are mechanism, username, password-file, "
    "ca-file, cert-file, key-file, check-hostname and compression. Repeatable."
)
KEY_HELP = (
    "Hash secrets with the private key in FILE (32 bytes or 64 hex digits), so that others cannot test guesses "
    "against the hashes. A state folder keeps its key in tenant.key."
)
LAKE_HELP = "Save the tables of findings (the lake) in this folder or bucket instead of the state folder."
NOTIFY_HELP = "Announce new secrets at URL: signed JSON for http(s)://, or a service such as slack://. Repeatable."


class Option(NamedTuple):
    """One setting. The default gives its kind: a bool is a switch, and a tuple is a repeatable option."""

    default: Any
    flags: str
    """Its flags, separated by spaces; `--on/--off` for a switch that is on by default."""
    help: str
    metavar: str | None = None
    choices: tuple[str, ...] = ()
    bounds: tuple[int | None, int | None] | None = None
    """Minimum and maximum of an integer option; None for either means no limit."""
    hidden: bool = False
    also: str | None = None
    """Commands (or `library`) that accept it besides `gossip scan`, separated by spaces; None means all."""
    in_policy: bool = True
    """For a field of `Detection`: whether changing its value requires scanning again."""

    def spelled(self, value: object, *, typed: bool = False) -> list[tuple[str, ...]]:
        """Return the arguments that set `value`: (flag,) or (flag, text) for each item.

        The default needs none, unless it was `typed`: then it overrides the settings file.
        """
        on, _, off = self.flags.split()[0].partition("/")
        if value is None or (value == self.default and not typed):
            return []
        if isinstance(self.default, bool):
            return [(on if value else off,)]
        return [(on, str(each)) for each in (value if isinstance(value, tuple) else (value,))]


def option(default: X, flags: str, text: str, **more: Any) -> X:
    """Declare a dataclass field that carries an `Option` in its metadata."""
    return field(default=default, metadata={Option: Option(default, flags, text, **more)})


def options_of(settings: type, taker: str = "scan") -> dict[str, Option]:
    """Return, by field name, the options of a settings class that a command or the `library` accepts."""
    declared = {each.name: each.metadata[Option] for each in fields(settings) if Option in each.metadata}
    return {name: one for name, one in declared.items() if one.also is None or taker in ("scan", *one.also.split())}


def keywords(options: Mapping[str, Option]) -> Callable[[Function], Function]:
    """Return a decorator that limits a function's `**settings` to these options and adds them to its signature."""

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
