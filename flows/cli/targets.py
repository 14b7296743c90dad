"""`gossip targets`: list, rename, retire and resume the targets of a lake."""

from __future__ import annotations

from typing import Any

import click

from gossip.flows.cli.command import Group, typed_flags
from gossip.flows.cli.options import label_pairs, lake_options, storage_option
from gossip.schemas.errors import MisuseError

FORMATS = ("table", "jsonl", "csv")
HEALTH = ("ok", "failing", "never_read", "retired")
_LAKE = ("state", "uri", "options")


@click.group(invoke_without_command=True, cls=Group)
@lake_options
@storage_option
@click.option("--target", "targets", multiple=True, metavar="GLOB", help="Only targets with this name.")
@click.option(
    "--label",
    "labels",
    multiple=True,
    metavar="NAME=GLOB",
    callback=label_pairs,
    help="Only targets with this label; NAME= means without.",
)
@click.option("--health", multiple=True, type=click.Choice(HEALTH), help="Only targets in this condition.")
@click.option("-f", "--format", "fmt", type=click.Choice(FORMATS), help="Default: table on a terminal, else jsonl.")
@click.option("-o", "--output", metavar="FILE", help="Write to FILE, in the format of its extension.")
@click.pass_context
def targets(ctx: click.Context, /, **values: Any) -> None:
    """List the targets of scans with --state, with their labels and health. Those with problems come first."""
    if ctx.invoked_subcommand is None:
        from gossip.flows.findings.target_list import list_targets

        list_targets(values)
    elif flags := [flag.split()[-1] for name, flag in typed_flags(ctx).items() if name not in _LAKE]:
        raise MisuseError(f"{flags[0]} is for the list of targets, not for {ctx.invoked_subcommand}")
    else:
        ctx.default_map = {ctx.invoked_subcommand: {name: values[name] for name in _LAKE if values[name]}}


@targets.command()
@click.argument("old")
@click.argument("new")
@lake_options
@storage_option
@click.option("--merge", is_flag=True, help="If NEW was already scanned, join the two targets. This cannot be undone.")
def rename(**values: Any) -> None:
    """Give a target a new URL or path, and keep its findings and decisions.

    OLD is the target's name, or at least 8 digits of its id. Later scans and watches of NEW continue that target.
    """
    from gossip.flows.findings.target_changes import rename_target

    rename_target(values)


@targets.command()
@click.argument("names", nargs=-1, required=True, metavar="TARGET...")
@lake_options
@storage_option
def retire(**values: Any) -> None:
    """Stop counting a target's findings as open, and the target as failing.

    Its secrets work until you revoke them. A secret that is first found after the retirement is open.
    """
    from gossip.flows.findings.target_changes import set_retired

    set_retired(values, retired=True)


@targets.command()
@click.argument("names", nargs=-1, required=True, metavar="TARGET...")
@lake_options
@storage_option
def resume(**values: Any) -> None:
    """Undo a retirement: the target's undecided findings are open again."""
    from gossip.flows.findings.target_changes import set_retired

    set_retired(values, retired=False)
