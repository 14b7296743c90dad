"""`gossip status` and `gossip unpark`: what a state remembers of its targets, and what it has given up on."""

from __future__ import annotations

import sys

import click

from gossip.flows.cli.options import state_option
from gossip.flows.run.lake_names import STORAGE_HELP, lake_words, storage_options
from gossip.schemas.errors import MisuseError


@click.command()
@state_option
@click.option(
    "-f", "--format", "fmt", type=click.Choice(["text", "json"]), default="text", show_default=True, help="Of stdout."
)
@click.option("--storage-option", "options", multiple=True, metavar="KEY=VALUE", help=STORAGE_HELP)
def status(state: str, fmt: str, options: tuple[str, ...]) -> None:
    """Show what a state remembers: targets, lanes, units done, failed and parked, and the last run."""
    from gossip.connectors.report.display import json_utf8
    from gossip.connectors.report.terminal import columns_of, wrapped
    from gossip.flows.findings.status import read_status, status_lines

    found = read_status(state, options)
    if fmt == "json":
        click.echo(json_utf8(found).decode("utf-8"))
        return
    for line in status_lines(found):
        click.echo(wrapped(line, columns_of(sys.stdout), 4))


@click.command()
@click.argument("units", nargs=-1, metavar="[UNIT...]")
@state_option
@click.option("--storage-option", "options", multiple=True, metavar="KEY=VALUE", help=STORAGE_HELP)
def unpark(units: tuple[str, ...], state: str, options: tuple[str, ...]) -> None:
    """Let the next scan, or the watch that runs, try parked units again: those named, or all.

    A unit is parked when it could not be scanned in full three times. `gossip status` lists parked units.
    """
    from gossip.connectors.lake.status import parked_units
    from gossip.connectors.state import folder
    from gossip.flows.process.command_line import command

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
