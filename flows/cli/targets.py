"""`gossip targets`: list, rename, retire and resume the targets of a lake, and list an organisation."""

from __future__ import annotations

import sys
from typing import Any

import click

from gossip.flows.cli.command import Group, typed_flags
from gossip.flows.cli.options import label_pairs, lake_options, storage_option
from gossip.schemas.errors import MisuseError

FORMATS = ("table", "jsonl", "csv")
HEALTH = ("ok", "failing", "never_read", "gone", "retired")
_LAKE = ("state", "uri", "options")


class _Targets(Group):
    """Takes `gossip targets NAME` as `gossip targets expand NAME`."""

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Choose `expand` if the first word is a URL."""
        return super().resolve_command(ctx, ["expand", *args] if "://" in args[0] else args)


@click.group(invoke_without_command=True, cls=_Targets)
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
    """List the targets of scans with --state, with their labels and health. Those with problems come first.

    `gossip targets org://HOST/NAME` is short for `gossip targets expand org://HOST/NAME`.
    """
    passed = ("fmt", "output") if ctx.invoked_subcommand == "expand" else _LAKE
    if ctx.invoked_subcommand is None:
        from gossip.flows.findings.target_list import list_targets

        list_targets(values)
    elif flags := [flag.split()[-1] for name, flag in typed_flags(ctx).items() if name not in passed]:
        raise MisuseError(f"{flags[0]} is for the list of targets, not for {ctx.invoked_subcommand}")
    else:
        ctx.default_map = {ctx.invoked_subcommand: {name: values[name] for name in passed if values[name]}}


@targets.command()
@click.argument("names", nargs=-1, required=True, metavar="NAME...")
@click.option("-f", "--format", "fmt", type=click.Choice(FORMATS), help="Show the fields too. Default: one URL a line.")
@click.option("-o", "--output", metavar="FILE", help="Write to FILE; .jsonl and .csv choose these formats.")
def expand(names: tuple[str, ...], fmt: str | None, output: str | None) -> None:
    """Print the repositories of each org:// NAME, or the tags of each oci:// NAME, without scanning them.

    The exit code is 3 if a listing is incomplete, or names a repository that cannot be fetched.
    """
    from gossip.flows.findings.member_list import list_members

    sys.exit(list_members(names, fmt, output))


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
