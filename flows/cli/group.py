"""`gossip`: the group of commands. Nothing heavier than click is imported until a command runs."""

from __future__ import annotations

import os
from contextlib import contextmanager
from importlib import import_module
from types import MappingProxyType
from typing import TYPE_CHECKING, Any

import click

import gossip
from gossip.flows.cli.habits import translated
from gossip.flows.cli.needs import checked
from gossip.flows.process.stdio import reader_may_leave
from gossip.schemas.credentials import without_credentials

if TYPE_CHECKING:
    from collections.abc import Iterator

COMMANDS = MappingProxyType(
    {
        "baseline": ("gossip.flows.cli.baseline:baseline", "Record known secrets, so that scans ignore them."),
        "completion": ("gossip.flows.cli.shell:completion", "Print a shell completion script."),
        "eval": ("gossip.flows.cli.eval_:evaluate", "Measure accuracy on labelled files."),
        "explain": ("gossip.flows.cli.explain:explain", "Explain why a line is or is not a finding."),
        "findings": ("gossip.flows.cli.findings:findings", "List, show and triage findings."),
        "hook": ("gossip.flows.cli.hook:hook", "Scan a commit or a push; Git runs it."),
        "init": ("gossip.flows.cli.init:init", "Set up a repository: settings file, baseline and hook."),
        "install-hook": ("gossip.flows.cli.hook:install_hook", "Install a hook that scans commits or pushes."),
        "lake": ("gossip.flows.cli.lake:lake", "Maintain the tables of saved findings (the lake)."),
        "man": ("gossip.flows.cli.shell:man", "Print the manual page."),
        "query": ("gossip.flows.cli.query:query", "Query the findings with SQL."),
        "report": ("gossip.flows.cli.report:report", "Write the findings to one HTML file."),
        "rules": ("gossip.flows.cli.rules:rules", "List, show and check rules."),
        "scan": ("gossip.flows.cli.scan:scan", "Scan files, Git repositories or standard input, once."),
        "serve": ("gossip.flows.cli.serve:serve", "Show the findings in a browser, kept up to date."),
        "status": ("gossip.flows.cli.state:status", "Show the targets and progress recorded in a state folder."),
        "stream": ("gossip.flows.cli.stream:stream", "Scan the messages of a Kafka topic, until stopped."),
        "targets": ("gossip.flows.cli.targets:targets", "List, rename and retire the targets of saved findings."),
        "unpark": ("gossip.flows.cli.state:unpark", "Retry content that scans gave up on after failures."),
        "verify": ("gossip.flows.cli.verify:verify", "Check with the providers which secrets still work."),
        "watch": ("gossip.flows.cli.watch:watch", "Follow targets for new commits and files, until stopped."),
    }
)
"""Command name -> (import path, summary for the command list), sorted by name."""


VARIABLE = "_GOSSIP_COMPLETE"
"""Click's variable that a shell sets when it requests completions."""


@contextmanager
def _no_login_in_usage_errors() -> Iterator[None]:
    """Remove logins from click's errors, which repeat arguments that it did not expect."""
    try:
        yield
    except click.ClickException as err:
        err.message = without_credentials(err.message, message=True)  # type: ignore[misc]  # only typed as final
        raise


class LazyGroup(click.Group):
    """Imports a command's module only when the command is used."""

    def list_commands(self, ctx: click.Context) -> list[str]:
        """Return the command names, sorted."""
        return list(COMMANDS)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        """Import and return the command called `cmd_name`."""
        if cmd_name not in COMMANDS:
            if ctx.resilient_parsing:
                return None
            raise click.NoSuchCommand(cmd_name, possibilities=COMMANDS, ctx=ctx)
        module, _, name = COMMANDS[cmd_name][0].partition(":")
        command = checked(cmd_name, getattr(import_module(module), name))
        if VARIABLE in os.environ:
            from gossip.flows.cli.completion import complete_paths

            return complete_paths(command)
        return command

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Parse the arguments, after translating another scanner's command line."""
        return super().parse_args(ctx, args if ctx.resilient_parsing else translated(args))

    def make_context(self, *args: Any, **extra: Any) -> click.Context:
        """Build the context. --help and --version are printed here, so a closed pipe is handled."""
        with reader_may_leave(), _no_login_in_usage_errors():
            return super().make_context(*args, **extra)

    def invoke(self, ctx: click.Context) -> Any:
        """Run the command."""
        with reader_may_leave(), _no_login_in_usage_errors():
            return super().invoke(ctx)

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the commands and the examples before the options."""
        from gossip.flows.cli.examples import write_examples

        self.format_commands(ctx, formatter)
        write_examples("", formatter)
        click.Command.format_options(self, ctx, formatter)

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the commands by task, without importing any of them."""
        from gossip.flows.cli.headings import TASKS

        width = max(map(len, COMMANDS))
        for task, names in TASKS.items():
            with formatter.section(task):
                formatter.write_dl([(name.ljust(width), COMMANDS[name][1]) for name in names.split()])


@click.group(
    cls=LazyGroup,
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 80},
    epilog="Exit codes: 0 clean, 1 findings, 2 bad usage, 3 something could not be scanned, 4 internal failure.",
)
@click.version_option(gossip.__version__, prog_name="gossip")
def cli() -> None:
    """Find leaked keys, tokens and passwords in Git history, files, buckets and Kafka topics.

    Start with `gossip scan .` in a repository. The command lines of gitleaks and trufflehog are accepted too.
    """
