"""`gossip findings`: list, show and triage findings."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any

import click

from gossip.flows.cli.command import Group, typed_flags
from gossip.flows.cli.options import lake_options, ownership_options, storage_option, text_or_json_option
from gossip.schemas.errors import MisuseError
from gossip.schemas.roles import ROLES

if TYPE_CHECKING:
    from collections.abc import Callable

    from gossip.schemas.triage import VerdictStatus

FORMATS = ("table", "jsonl", "csv")
STATUSES = (
    "open", "accepted", "fixed", "false", "retired", "unknown", "present", "removed", "reappeared", "retracted", "all",
)  # fmt: skip
LIVENESS = ("live", "limited", "revoked", "unclear", "unasked")

_LAKE = ("state", "uri", "options")
_FILTERS = frozenset({
    "rules", "levels", "targets", "paths", "roles", "authors", "since", "added_until", "statuses", "live", "liveness",
    "labels", "owners", "secrets",
})  # fmt: skip
"""The parameters of a decision that select secrets."""
_STATUS_HELP = (
    "Only findings with this decision (open, accepted, fixed, false; retired if their target is) or this state in "
    "today's files (present, removed, reappeared, unknown). Findings that the current rules and paths no longer cover "
    "are hidden, unless you give retracted or all. If you give decisions and states, one of each must match. "
    "Default: open, except for reopen and fix --secret."
)
_AUTHOR_HELP = "Only findings by this author name or email."
_UNTIL_HELP = "Only findings added on or before this date."
_GROUP_HELP = (
    "Count the secrets by label:NAME, label, owner, target, rule, level, status, state, role, author, liveness or "
    "secret. Repeat it to combine keys."
)


def _filter_options(command: Callable[..., Any]) -> Callable[..., Any]:
    """Add the filters that have the same flags in the list and in decisions."""
    for option in (
        click.option("--rule", "rules", multiple=True, metavar="GLOB", help="Only findings of these rules."),
        click.option(
            "--level", "levels", multiple=True, type=click.Choice(["low", "medium", "high"]), help="Only this level."
        ),
        click.option("--target", "targets", multiple=True, metavar="GLOB", help="Only findings in these targets."),
        click.option(
            "--path", "paths", multiple=True, metavar="GLOB", help="Only findings under this glob, file or folder."
        ),
        click.option(
            "--role",
            "roles",
            multiple=True,
            type=click.Choice(ROLES, case_sensitive=False),
            metavar="ROLE",
            help=f"Only findings in a file of this role: {', '.join(ROLES)}.",
        ),
        click.option(
            "--since",
            metavar="DATE",
            help="Only findings added on or after this date, such as 2026-01-31. "
            "Unlike in scan, it is not a Git revision.",
        ),
        click.option(
            "--status", "statuses", multiple=True, type=click.Choice(STATUSES), metavar="STATUS", help=_STATUS_HELP
        ),
        click.option("--live", is_flag=True, help="Only working secrets: --liveness live --liveness limited."),
        click.option(
            "--liveness", multiple=True, type=click.Choice(LIVENESS), help="Only this result of gossip verify."
        ),
        ownership_options,
        click.option(
            "--secret",
            "secrets",
            multiple=True,
            metavar="HASH",
            help="Only the secret with this hash or finding id, in all targets.",
        ),
    ):
        command = option(command)
    return command


def _lake_and_storage_options(command: Callable[..., Any]) -> Callable[..., Any]:
    """Add the options that name a lake. Those given to the group also apply to its subcommands."""
    return lake_options(storage_option(command))


@click.group(invoke_without_command=True, cls=Group)
@_lake_and_storage_options
@_filter_options
@click.option("--author", "--added-by", "authors", multiple=True, metavar="TEXT", help=_AUTHOR_HELP)
@click.option("--until", "--added-until", metavar="DATE", help=_UNTIL_HELP)
@click.option("--group-by", multiple=True, metavar="KEY", help=_GROUP_HELP)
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
            name = str(ctx.invoked_subcommand)
            if any(parameter.opts[-1] in one.opts for one in findings.commands[name].params):
                raise MisuseError(f"{parameter.opts[0]} is for the list here; give {parameter.opts[-1]} after {name}")
            raise MisuseError(f"{parameter.opts[0]} is for the list of findings, not for {name}")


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


def _change_options(command: Callable[..., Any]) -> Callable[..., Any]:
    for option in (
        click.option("--author", metavar="NAME", help="Who made the decision; default: your login name."),
        click.option("-y", "--yes", is_flag=True, help="Do not ask for confirmation."),
        click.option("--dry-run", is_flag=True, help="Show the count; change nothing."),
    ):
        command = option(command)
    return _lake_and_storage_options(command)


def _triage_options(command: Callable[..., Any]) -> Callable[..., Any]:
    for option in (
        click.option("--added-by", "authors", multiple=True, metavar="TEXT", help=_AUTHOR_HELP),
        click.option("--added-until", metavar="DATE", help=_UNTIL_HELP),
        click.argument("ids", nargs=-1, metavar="[ID]..."),
    ):
        command = option(command)
    return _filter_options(_change_options(command))


@findings.command()
@_triage_options
@click.option("--reason", required=True, help="Why the risk is accepted.")
@click.option("--until", metavar="DATE", help="Reopen the findings after DATE.")
@click.pass_context
def accept(ctx: click.Context, /, **values: Any) -> None:
    """Accept the risk of findings, with a reason and an optional end date.

    Give ids, or filters. With filters, the count is shown first, for you to confirm.
    """
    _triage(ctx, values, "accepted")


@findings.command()
@_triage_options
@click.option("--reason", default="", help="What was done.")
@click.pass_context
def fix(ctx: click.Context, /, **values: Any) -> None:
    """Mark findings as fixed: the secret was revoked or replaced.

    Give ids, or filters. With filters, the count is shown first, for you to confirm. --secret also
    covers the targets in which the secret is accepted or retired.
    """
    _triage(ctx, values, "fixed")


@findings.command("false")
@_triage_options
@click.option("--reason", required=True, help="Why it is not a secret.")
@click.pass_context
def false_(ctx: click.Context, /, **values: Any) -> None:
    """Mark findings as false positives.

    Give ids, or filters. With filters, the count is shown first, for you to confirm.
    """
    _triage(ctx, values, "false")


@findings.command()
@_triage_options
@click.option("--reason", default="", help="Why the findings are reopened.")
@click.pass_context
def reopen(ctx: click.Context, /, **values: Any) -> None:
    """Mark findings as open again.

    Give ids, or filters. With filters, the count is shown first, for you to confirm. Without
    --status, filters select accepted, fixed and false findings.
    """
    _triage(ctx, values, "open")


def _triage(ctx: click.Context, values: dict[str, Any], status: VerdictStatus) -> None:
    from gossip.flows.findings.deciding import decide_by_filters, record_decision

    filters = [flag for name, flag in typed_flags(ctx).items() if name in _FILTERS]
    if values["ids"] and filters:
        raise MisuseError(f"give either ids or filters such as {filters[0]}, not both (does a glob lack its quotes?)")
    if not (values["ids"] or filters):
        raise click.UsageError("Give the ids of findings, or filters such as --secret, --rule or --target.", ctx)
    (decide_by_filters if filters else record_decision)(_with_parent(ctx, values), status)


@findings.command()
@_lake_and_storage_options
@click.option("--limit", type=click.IntRange(0), metavar="N", help="List at most N; 0 means all. Text has 20.")
@text_or_json_option
@click.pass_context
def history(ctx: click.Context, /, **values: Any) -> None:
    """List the decisions with their numbers, the latest first."""
    from gossip.flows.findings.history import list_decisions

    list_decisions(_with_parent(ctx, values))


@findings.command()
@click.argument("number", required=False, type=click.IntRange(1), metavar="[N]")
@_change_options
@click.pass_context
def undo(ctx: click.Context, /, **values: Any) -> None:
    """Undo a decision, so that its findings have their earlier status again.

    N is a number from `gossip findings history`; default: the latest decision that is not undone, whoever made it.
    Findings with a later decision keep that one. The count is shown first, for you to confirm.
    """
    from gossip.flows.findings.history import undo_decision

    undo_decision(_with_parent(ctx, values))


def _with_parent(ctx: click.Context, values: dict[str, Any]) -> dict[str, Any]:
    """Return `values` with the group's lake options filled in, so that these may precede or follow a subcommand."""
    parent = ctx.parent.params if ctx.parent is not None else {}
    return values | {name: values[name] or parent.get(name) for name in _LAKE}
