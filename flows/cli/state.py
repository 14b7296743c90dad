"""`gossip status` and `gossip unpark`: what a state remembers of its targets, and what it has given up on."""

from __future__ import annotations

import sys

import click

from gossip.flows.cli.options import STATE_HELP
from gossip.flows.run.lake_names import STORAGE_HELP, lake_named, lake_words, storage_options, usual_state
from gossip.schemas.errors import MisuseError
from gossip.schemas.options import Function


def _place_options(command: Function) -> Function:
    for option in (
        click.option("--storage-option", "options", multiple=True, metavar="KEY=VALUE", help=STORAGE_HELP),
        click.option("--share", metavar="NAME", help="Of a scan or a watch on several machines."),
        click.option("--lake", "uri", metavar="URI", help="With --share: its lake."),
        click.option("--state", metavar="DIR", help=STATE_HELP),
    ):
        command = option(command)
    return command


def _state(state: str | None, uri: str | None) -> str:
    """The state folder of a command without a share. Raises MisuseError."""
    if uri is not None:
        raise MisuseError("--lake is for a share: give --share NAME too, or --state DIR in its place")
    found = state or usual_state()
    if found is None:
        raise click.UsageError("Missing option '--state'.")
    return found


@click.command()
@_place_options
@click.option(
    "-f", "--format", "fmt", type=click.Choice(["text", "json"]), default="text", show_default=True, help="Of stdout."
)
def status(state: str | None, uri: str | None, share: str | None, fmt: str, options: tuple[str, ...]) -> None:
    """Show what a state remembers: targets, shards, units done, failed and parked, and the last run.

    With --share: the machines and their rates, the shards that are free, held and done, and what is parked.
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


@click.command()
@click.argument("units", nargs=-1, metavar="[UNIT...]")
@_place_options
def unpark(
    units: tuple[str, ...], state: str | None, uri: str | None, share: str | None, options: tuple[str, ...]
) -> None:
    """Let the next scan, or the watch that runs, try parked units again: those named, or all.

    A unit is parked when it could not be scanned in full three times. `gossip status` lists parked units. In a share,
    whole targets are parked too, and are named here in the same way.
    """
    from gossip.connectors.lake.status import parked_units
    from gossip.connectors.state import folder
    from gossip.flows.process.command_line import command

    if share is not None:
        from gossip.flows.share.status import unpark_share

        click.echo(unpark_share(lake_named(state, uri, options), share, units))
        return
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
    click.echo(f"{len(chosen)} units will be tried again")
