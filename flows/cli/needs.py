"""Refuses a command before it starts if a package that it needs is missing, or if it cannot run on this system."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any

import click

if TYPE_CHECKING:
    from collections.abc import Callable

_OF_LAKE = frozenset({"findings", "lake", "query", "status", "targets", "unpark", "verify"})
_OF_PAGE = frozenset({"report", "serve"})
_SERVICES = frozenset({"stream", "watch"})


def checked(name: str, command: click.Command) -> click.Command:
    """Make the command of this name, and its subcommands, check their needs after parsing, so that --help works."""
    if name in _OF_LAKE | _OF_PAGE | _SERVICES | {"scan"} and not isinstance(command.callback, partial):
        assert command.callback is not None
        command.callback = partial(_run, name, command.callback)
        for inner in command.commands.values() if isinstance(command, click.Group) else ():
            if inner.name != "expand":  # it reads no lake
                checked(name, inner)
    return command


def _run(name: str, callback: Callable[..., Any], /, **values: Any) -> Any:
    # A group runs before the options of its subcommand are parsed. A scan that is not shared checks its own options.
    if click.get_current_context().invoked_subcommand is None and (name != "scan" or values["share"] is not None):
        if name in _SERVICES:
            from gossip.flows.cli.options import logged

            if code := logged(partial(_check, name, values), values["log_format"], debug=values["debug"]):
                raise SystemExit(code)
        else:
            _check(name, values)
    return callback(**values)


def _check(name: str, values: dict[str, Any]) -> int:
    """Return 0 if the command can run. Raises MisuseError."""
    from gossip.flows.process.platforms import require_fork
    from gossip.schemas.packages import LAKE, STATE, require

    what = "--share" if name == "scan" else f"`gossip {name}`"
    if name in _OF_LAKE:
        modules: tuple[str, ...] = LAKE
    elif name in _OF_PAGE:
        modules = (*LAKE, "jinja2")
    else:
        require_fork(what)
        lake = STATE if values["state"] else ("bytewax",)
        modules = {"scan": STATE, "stream": (*lake, "kafka"), "watch": (*STATE, "pydantic")}[name]
    require(what, *modules, *(("kafka",) if values.get("to") else ()))
    return 0
