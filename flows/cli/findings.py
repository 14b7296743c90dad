"""`gossip findings`: list, show and triage findings."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any

import click

from gossip.flows.cli.command import Group, typed_flags
from gossip.flows.cli.options import lake_options, storage_option, text_or_json_option
from gossip.schemas.errors import MisuseError
from gossip.schemas.roles import ROLES

if TYPE_CHECKING:
    from collections.abc import Callable

    from gossip.schemas.triage import VerdictStatus

FORMATS = ("table", "jsonl", "csv")
STATUSES = ("open", "accepted", "fixed", "false", "unknown", "present", "removed", "reappeared", "retracted", "all")
LIVENESS = ("live", "limited", "revoked", "unclear", "unasked")

_LAKE = ("state", "uri", "options")
_STATUS_HELP = (
    "Only findings with this decision (open, accepted, fixed, false) or this state in today's files (present, removed, "
    "reappeared, unknown). Findings that the current rules and paths no longer cover are hidden, unless you give "
    "retracted or all. If you give decisions and states, one of each must match. Default: open."
)


def _lake_and_storage_options(command: Callable[..., Any]) -> Callable[..., Any]:
    """Add the options that name a lake. Those given to the group also apply to its subcommands."""
    return lake_options(storage_option(command))


@click.group(invoke_without_command=True, cls=Group)
@_lake_and_storage_options
@click.option("--rule", "rules", multiple=True, metavar="GLOB", help="Only findings of these rules.")
@click.option("--level", "levels", multiple=True, type=click.Choice(["low", "medium", "high"]), help="Only this level.")
@click.option("--target", "targets", multiple=True, metavar="GLOB", help="Only findings in these targets.")
@click.option("--path", "paths", multiple=True, metavar="GLOB", help="Only findings under this glob, file or folder.")
@click.option(
    "--role",
    "roles",
    multiple=True,
    type=click.Choice(ROLES, case_sensitive=False),
    metavar="ROLE",
    help=f"Only findings in a file of this role: {', '.join(ROLES)}.",
)
@click.option("--author", "authors", multiple=True, metavar="TEXT", help="Only findings by this author name or email.")
@click.option(
    "--since",
    metavar="DATE",
    help="Only findings added on or after this date, such as 2026-01-31. Unlike in scan, it is not a Git revision.",
)
@click.option("--until", metavar="DATE", help="Only findings added on or before this date.")
@click.option("--status", "statuses", multiple=True, type=click.Choice(STATUSES), metavar="STATUS", help=_STATUS_HELP)
@click.option("--live", is_flag=True, help="Only working secrets: --liveness live --liveness limited.")
@click.option("--liveness", multiple=True, type=click.Choice(LIVENESS), help="Only this result of gossip verify.")
@click.option(
    "--limit",
    type=click.IntRange(0),
    metavar="N",
    help="List at most N rows; 0 means all. A table has as many as fit a screen, or 100 in a pipe or file.",
)
@click.option("--all", "everything", is_flag=True, help="List all rows, as --limit 0 does.")
@click.option("-f", "--format", "fmt", type=click.Choice(FORMATS), help="Default: table on a terminal, else jsonl.")
@click.option("-o", "--output", metavar="FILE", help="Write to FILE, in the format of its extension.")
@click.option("--exit-zero", is_flag=True, help="Exit with 0, not 1, when there are findings.")
@click.pass_context
def findings(ctx: click.Context, /, **values: Any) -> None:
    """List the findings that scans with --state have saved, one row per secret.

    Tables list the most urgent secrets first, as a scan does. Other formats list the oldest first.

    Exit codes: 0 no findings; 1 findings, regardless of --limit; 2 bad usage.
    """
    if ctx.invoked_subcommand is not None:
        _refuse_filters(ctx)
        return
    from gossip.flows.findings.triage import list_findings

    sys.exit(list_findings(values))


def _refuse_filters(ctx: click.Context) -> None:
    """Raise MisuseError if a filter precedes a subcommand, which would ignore it."""
    typed = typed_flags(ctx)
    for parameter in ctx.command.params:
        if parameter.name in typed and parameter.name not in _LAKE:
            raise MisuseError(f"{parameter.opts[0]} is for the list of findings, not for {ctx.invoked_subcommand}")


@findings.command()
@click.argument("finding", metavar="ID")
@_lake_and_storage_options
@click.option(
    "--rules", "rules_file", metavar="FILE", help="Rule file that says how to revoke secrets; default: built in."
)
@text_or_json_option
@click.pass_context
def show(ctx: click.Context, /, finding: str, **values: Any) -> None:
    """Show one finding: where the secret is, who added it, whether it works, and how to revoke it.

    ID is a finding's id, or at least its first 8 digits.
    """
    from gossip.flows.findings.triage import show_finding

    show_finding(finding, _with_parent(ctx, values))


def _triage_options(command: Callable[..., Any]) -> Callable[..., Any]:
    command = click.option("--author", metavar="NAME", help="Who made the decision; default: your login name.")(command)
    return click.argument("ids", nargs=-1, required=True, metavar="ID...")(_lake_and_storage_options(command))


@findings.command()
@_triage_options
@click.option("--reason", required=True, help="Why the risk is accepted.")
@click.option("--until", metavar="DATE", help="Reopen the findings after DATE.")
@click.pass_context
def accept(ctx: click.Context, /, **values: Any) -> None:
    """Accept the risk of findings, with a reason and an optional end date."""
    _triage(ctx, values, "accepted")


@findings.command()
@_triage_options
@click.option("--reason", default="", help="What was done.")
@click.pass_context
def fix(ctx: click.Context, /, **values: Any) -> None:
    """Mark findings as fixed: the secret was revoked or replaced."""
    _triage(ctx, values, "fixed")


@findings.command("false")
@_triage_options
@click.option("--reason", required=True, help="Why it is not a secret.")
@click.pass_context
def false_(ctx: click.Context, /, **values: Any) -> None:
    """Mark findings as false positives."""
    _triage(ctx, values, "false")


@findings.command()
@_triage_options
@click.option("--reason", default="", help="Why the findings are reopened.")
@click.pass_context
def reopen(ctx: click.Context, /, **values: Any) -> None:
    """Undo a triage decision: the findings are open again."""
    _triage(ctx, values, "open")


def _triage(ctx: click.Context, values: dict[str, Any], status: VerdictStatus) -> None:
    from gossip.flows.findings.triage import record_decision

    record_decision(_with_parent(ctx, values), status)


def _with_parent(ctx: click.Context, values: dict[str, Any]) -> dict[str, Any]:
    """Return `values` with the group's lake options filled in, so that these may precede or follow a subcommand."""
    parent = ctx.parent.params if ctx.parent is not None else {}
    return values | {name: values[name] or parent.get(name) for name in _LAKE}
