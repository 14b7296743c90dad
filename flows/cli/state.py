"""`gossip status` and `gossip unpark`: show the progress recorded in a state, and retry parked units."""

from __future__ import annotations

import sys

import click

from gossip.flows.cli.command import Command
from gossip.flows.cli.options import STATE_HELP, storage_option, text_or_json_option
from gossip.flows.run.lake_names import lake_named, lake_words, storage_options, usual_state
from gossip.schemas.errors import MisuseError
from gossip.schemas.options import Function


def _state_options(command: Function) -> Function:
    for option in (
        storage_option,
        click.option("--share", metavar="NAME", help="Name of a shared scan or watch."),
        click.option(
            "--lake", "uri", metavar="URI", help="With --share: the folder or bucket that holds its findings."
        ),
        click.option("--state", metavar="DIR", help=STATE_HELP),
    ):
        command = option(command)
    return command


def _state(state: str | None, uri: str | None) -> str:
    """Return the state folder for a command without `--share`. Raises MisuseError."""
    if uri is not None:
        raise MisuseError("--lake is for a share: give --share NAME too, or --state DIR in its place")
    found = state or usual_state()
    if found is None:
        raise click.UsageError("Missing option '--state'.")
    return found


@click.command(cls=Command)
@_state_options
@text_or_json_option
def status(state: str | None, uri: str | None, share: str | None, fmt: str, options: tuple[str, ...]) -> None:
    """Show the targets of a state folder, their progress, and the last run.

    Targets that are failing, were never read or are overdue come first. Long lists are complete only with -f json.

    Progress is counted in units, which are batches of files or Git objects. A unit that has failed three times is
    parked: scans skip it until you run `gossip unpark`.

    With --share, it also shows each machine, its speed, and the groups of targets (shards) that it works on.
    """
    from gossip.connectors.report.display import json_utf8
    from gossip.connectors.report.terminal import columns_of, wrapped

    if share is None:
        from gossip.flows.findings.status import read_status, status_lines

        found = read_status(_state(state, uri), options)
        lines = status_lines(found)
    else:
        from gossip.flows.share.status import read_share, share_lines

        found = read_share(lake_named(state, uri, options), share)
        lines = share_lines(found)
    if fmt == "json":
        click.echo(json_utf8(found).decode("utf-8"))
        return
    for line in lines:
        click.echo(line if line.startswith("  gossip ") else wrapped(line, columns_of(sys.stdout), 4))


@click.command(cls=Command)
@click.argument("units", nargs=-1, metavar="[UNIT...]")
@_state_options
def unpark(
    units: tuple[str, ...], state: str | None, uri: str | None, share: str | None, options: tuple[str, ...]
) -> None:
    """Make the next scan, or a running watch, retry content that kept failing.

    Scans work in units, which are batches of files or Git objects. A unit that has failed three times is parked: scans
    skip it, and `gossip status` lists it. Without UNIT, all are retried. With --share, UNIT can also name a target.
    """
    from gossip.connectors.lake.status import parked_units
    from gossip.connectors.state import folder
    from gossip.flows.process.command_line import command

    if share is not None:
        from gossip.flows.share.status import unpark_share

        click.echo(unpark_share(lake_named(state, uri, options), share, units))
        return
    from gossip.connectors.report.display import counted

    state = _state(state, uri)
    lake = folder.lake_of(state, storage_options(options))
    parked = parked_units(lake, folder.unparked_of(state))
    unknown = sorted(set(units) - parked.keys())
    if unknown:
        raise MisuseError(
            f"{unknown[0]}: no parked unit of {state}; `{command('status', *lake_words(state))}` lists them"
        )
    chosen = {unit: parked[unit] for unit in units or parked}
    folder.unpark(state, chosen)
    click.echo(f"{counted(len(chosen), 'unit')} will be tried again")
