"""Options that several commands have, and those that are made from the fields of settings.

What commands that run until they are stopped have in common: metrics to ask for, and lines for machines.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from typing import Any

import click

from gossip.flows.run.lake_names import VARIABLE, usual_state
from gossip.schemas.detection import Detection
from gossip.schemas.errors import MisuseError
from gossip.schemas.options import Function, Option, options_of
from gossip.schemas.permits import Permits

STATE_HELP = f"State folder; default: ${VARIABLE}."


def _expanded(_context: click.Context, _parameter: click.Parameter, given: str | None) -> str | None:
    return usual_state() if given and given == os.environ.get(VARIABLE) else given


state_option = click.option(
    "--state", metavar="DIR", required=True, envvar=VARIABLE, callback=_expanded, help=STATE_HELP
)
"""For commands that cannot do without a state."""
lake_argument = click.argument("place", metavar="DIR|URI", envvar=VARIABLE, callback=_expanded)


def declared(options: Mapping[str, Option]) -> Callable[[Function], Function]:
    """Give a command these options; their values come as keywords of the same names."""

    def decorate(command: Function) -> Function:
        for name, one in reversed(tuple(options.items())):
            shown = {"help": one.help, "metavar": one.metavar, "hidden": one.hidden}
            command = click.option(*one.flags.split(), name, **shown | _kind(one))(command)
        return command

    return decorate


def detection_options(taker: str) -> Callable[[Function], Function]:
    """Give a command the options of `Detection` that it takes."""
    return declared(options_of(Detection, taker))


def permit_options(command: Function) -> Function:
    """Give a command that has `--verify` the options of `Permits`."""
    return declared(options_of(Permits))(command)


def refuse_idle_permits(permits: Permits, *, verify: bool) -> None:
    """Raise MisuseError for an option that says how to ask, where nobody is asked."""
    for name, one in options_of(Permits).items():
        if not verify and getattr(permits, name) != one.default:
            raise MisuseError(f"{one.flags} is for asking providers: give --verify too")


def _kind(one: Option) -> dict[str, Any]:
    """What click has to know of an option's values."""
    if isinstance(one.default, bool):
        return {"is_flag": True, "default": one.default}
    if isinstance(one.default, tuple):
        return {"multiple": True}
    if one.choices:
        return {"type": click.Choice(one.choices), "default": one.default, "show_default": True}
    return {"type": click.IntRange(*one.bounds) if one.bounds else click.STRING, "default": one.default}


def service_options(command: Callable[..., Any]) -> Callable[..., Any]:
    """Add `--metrics` and `--log-format`."""
    for option in (
        click.option(
            "--log-format", type=click.Choice(["text", "json"]), default="text", help="Of the lines on stderr."
        ),
        click.option(
            "--metrics", metavar="HOST:PORT", help="Serve /metrics, /healthz, /readyz; no HOST: this machine alone."
        ),
    ):
        command = option(command)
    return command


def logged(run: Callable[[], int], log_format: str, *, debug: bool) -> int:
    """The exit code of a run. With JSON logs an error becomes a JSON line and a code; otherwise it is raised."""
    from gossip.flows.service.log import log, log_as_json
    from gossip.schemas.errors import GossipError, MisuseError
    from gossip.schemas.summary import EXIT_INTERNAL, EXIT_MISUSE

    if log_format != "json":
        return run()
    log_as_json()
    try:
        return run()
    except GossipError as err:
        if debug:
            raise
        log(str(err), "error")
        return EXIT_MISUSE if isinstance(err, MisuseError) else EXIT_INTERNAL
