"""Options that several commands share, and click options built from the fields of settings classes."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from typing import Any

import click

from gossip.flows.cli.command import typed_flags
from gossip.flows.run.lake_names import STORAGE_HELP, VARIABLE, usual_state
from gossip.flows.settings.options import Configurable
from gossip.schemas.options import Function, Option, options_of
from gossip.schemas.permits import Permits

STATE_HELP = f"The folder in which scans save their findings and progress; default: ${VARIABLE}."


def _expanded(_context: click.Context, _parameter: click.Parameter, given: str | None) -> str | None:
    return usual_state() if given and given == os.environ.get(VARIABLE) else given


state_option = click.option(
    "--state", metavar="DIR", required=True, envvar=VARIABLE, callback=_expanded, help=STATE_HELP
)
"""`--state` for commands that require it."""
lake_argument = click.argument("place", metavar="DIR|URI", envvar=VARIABLE, callback=_expanded)
storage_option = click.option("--storage-option", "options", multiple=True, metavar="KEY=VALUE", help=STORAGE_HELP)
text_or_json_option = click.option(
    "-f",
    "--format",
    "fmt",
    type=click.Choice(["text", "json"]),
    default="text",
    show_default=True,
    help="Output format.",
)


def lake_options(command: Function) -> Function:
    """Add `--state` and `--lake`, either of which names the lake to read."""
    text = "Instead of --state: the folder or bucket (s3://, gs://, abfs://) with the tables of findings."
    command = click.option("--lake", "uri", metavar="URI", help=text)(command)
    return click.option("--state", metavar="DIR", help=STATE_HELP)(command)


def label_pairs(
    _context: click.Context, _parameter: click.Parameter, given: tuple[str, ...]
) -> tuple[tuple[str, str], ...]:
    """Split the values of `--label` into names and globs."""
    for text in given:
        if text.find("=") < 1:
            raise click.BadParameter(f"{text!r} is not NAME=GLOB, such as team=payments")
    return tuple(text.partition("=")[::2] for text in given)


def ownership_options(command: Function) -> Function:
    """Add `--label` and `--owner`. Their values are the fields `labels` and `owners` of `Wanted`."""
    text = "Only findings with this owner in CODEOWNERS; '' selects those without one."
    command = click.option("--owner", "owners", multiple=True, metavar="GLOB", help=text)(command)
    text = "Only findings in targets with this label; NAME= selects those without it."
    label = click.option("--label", "labels", multiple=True, metavar="NAME=GLOB", callback=label_pairs, help=text)
    return label(command)


def declared(options: Mapping[str, Option]) -> Callable[[Function], Function]:
    """Return a decorator that adds `options` to a command, as keyword arguments with the same names."""

    def decorate(command: Function) -> Function:
        for name, one in reversed(tuple(options.items())):
            shown = {"help": one.help, "metavar": "N" if one.bounds else one.metavar, "hidden": one.hidden}
            command = click.option(*one.flags.split(), name, **shown | _kind(one))(command)
        return command

    return decorate


def detection_options(taker: str) -> Callable[[Function], Function]:
    """Return a decorator that adds the `Configurable` options that the command named `taker` accepts."""
    return declared(options_of(Configurable, taker))


def typed_options() -> frozenset[str]:
    """Return the names of the running command's options that were given on the command line."""
    return frozenset(typed_flags(click.get_current_context()))


def permit_options(command: Function) -> Function:
    """Add the options of `Permits` to a command that has `--verify`."""
    return declared(options_of(Permits))(command)


def _kind(one: Option) -> dict[str, Any]:
    """Return the click arguments for an option's type and default."""
    if isinstance(one.default, bool):
        return {"is_flag": True, "default": one.default}
    if isinstance(one.default, tuple):
        return {"multiple": True, "type": click.Choice(one.choices, case_sensitive=False) if one.choices else None}
    if one.choices:
        return {"type": click.Choice(one.choices), "default": one.default, "show_default": True}
    return {"type": click.IntRange(*one.bounds) if one.bounds else click.STRING, "default": one.default}


def service_options(command: Callable[..., Any]) -> Callable[..., Any]:
    """Add `--metrics` and `--log-format`."""
    for option in (
        click.option(
            "--log-format", type=click.Choice(["text", "json"]), default="text", help="Format of the log on stderr."
        ),
        click.option(
            "--metrics", metavar="HOST:PORT", help="Serve /metrics, /healthz, /readyz; default HOST: loopback."
        ),
    ):
        command = option(command)
    return command


def logged(run: Callable[[], int], log_format: str, *, debug: bool) -> int:
    """Call `run` and return its exit code. With JSON logs, a GossipError is logged instead of raised."""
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
