"""`gossip`: the group of commands. Nothing heavier than click is imported until a command runs."""

from __future__ import annotations

import atexit
import gc
import os
import signal
import sys
from contextlib import contextmanager, suppress
from importlib import import_module
from types import MappingProxyType
from typing import TYPE_CHECKING, Any

import click

import gossip
from gossip.flows.cli.habits import translated
from gossip.flows.cli.needs import checked
from gossip.flows.process.errors import resend_after_return, signal_behind
from gossip.flows.process.stdio import hold_streams, reader_may_leave, say, silence, tell
from gossip.schemas.credentials import without_credentials
from gossip.schemas.errors import GossipError, MisuseError
from gossip.schemas.summary import EXIT_INTERNAL, EXIT_MISUSE

if TYPE_CHECKING:
    from collections.abc import Iterator

COMMANDS = MappingProxyType(
    {
        "baseline": ("gossip.flows.cli.baseline:baseline", "Record known secrets, so that scans ignore them."),
        "completion": ("gossip.flows.cli.shell:completion", "Print a shell completion script."),
        "eval": ("gossip.flows.cli.eval_:evaluate", "Measure findings against labels."),
        "explain": ("gossip.flows.cli.explain:explain", "Explain why a line is or is not a finding."),
        "findings": ("gossip.flows.cli.findings:findings", "List, show and triage findings."),
        "hook": ("gossip.flows.cli.hook:hook", "Scan a commit or a push; Git runs it."),
        "install-hook": ("gossip.flows.cli.hook:install_hook", "Install a hook that scans commits or pushes."),
        "lake": ("gossip.flows.cli.lake:lake", "Compact, vacuum and verify the lake."),
        "man": ("gossip.flows.cli.shell:man", "Print the manual page."),
        "query": ("gossip.flows.cli.query:query", "Query the lake with SQL."),
        "report": ("gossip.flows.cli.report:report", "Write the findings of a lake to one HTML file."),
        "rules": ("gossip.flows.cli.rules:rules", "List, show and check rules."),
        "scan": ("gossip.flows.cli.scan:scan", "Scan files, Git repositories or standard input, once."),
        "serve": ("gossip.flows.cli.serve:serve", "Show the findings of a lake in a browser, live."),
        "status": ("gossip.flows.cli.state:status", "Show the targets and progress recorded in a state folder."),
        "stream": ("gossip.flows.cli.stream:stream", "Scan the messages of a Kafka topic, until stopped."),
        "unpark": ("gossip.flows.cli.state:unpark", "Retry units that were parked after repeated failures."),
        "verify": ("gossip.flows.cli.verify:verify", "Check with the providers which secrets still work."),
        "watch": ("gossip.flows.cli.watch:watch", "Follow targets for new commits and files, until stopped."),
    }
)
"""Command name -> (import path, summary for the command list), sorted by name."""


VARIABLE = "_GOSSIP_COMPLETE"
"""Click's variable that a shell sets when it requests completions."""
_RECEIVED: list[int] = []
"""The signals that have asked the command to end."""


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

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the command list from `COMMANDS`, without importing any command."""
        with formatter.section("Commands"):
            formatter.write_dl([(name, help_line) for name, (_, help_line) in COMMANDS.items()])


@click.group(
    cls=LazyGroup,
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100},
    epilog="Exit codes: 0 clean, 1 findings, 2 bad usage, 3 something could not be scanned, 4 internal failure.",
)
@click.version_option(gossip.__version__, prog_name="gossip")
def cli() -> None:
    """Find leaked secrets in things that keep changing.

    Start with `gossip scan .` in a repository. The command lines of gitleaks and trufflehog are accepted too.
    """


def main() -> None:
    """Entry point: runs a command and turns errors into one line and an exit code."""
    debug = "--debug" in sys.argv
    hold_streams()
    leave_no_core()
    end_by_signals()
    atexit.register(gc.freeze)  # skips a useless garbage collection at exit
    try:
        cli.main(prog_name="gossip", standalone_mode=True)
    except MisuseError as err:
        fail(err, EXIT_MISUSE, debug=debug)
    except GossipError as err:
        fail(err, EXIT_INTERNAL, debug=debug)
    except OSError as err:
        silence(sys.stdout)
        where = f"{err.filename}: " if err.filename else ""
        fail(f"{where}{err.strerror or type(err).__name__}", EXIT_INTERNAL, debug=debug)
    except Exception as err:
        if (received := signal_behind(err)) is not None:
            sys.exit(128 + received)
        if isinstance(err, ModuleNotFoundError) and _is_package(err.name):
            from gossip.schemas.packages import missing

            fail(missing("this command", [str(err.name).partition(".")[0]]), EXIT_MISUSE, debug=debug)
        where = "" if debug else "; run again with --debug for where"
        fail(f"internal failure: {type(err).__name__}{where}", EXIT_INTERNAL, debug=debug)
    finally:
        # All output is written. During shutdown Python would only print an exception from a handler and continue.
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, signal.SIG_DFL)


def _is_package(module: str | None) -> bool:
    """Whether a module belongs to a package that an installer can add, and not to Gossip or Python."""
    return module is not None and module.partition(".")[0] not in {"gossip", *sys.stdlib_module_names}


def end_by_signals() -> None:
    """Exit with 128 + the signal on Ctrl-C and SIGTERM, until a scan installs its own handlers.

    Click would exit with 1 on Ctrl-C, which means findings.
    """

    def end(signum: int, _frame: object) -> None:
        _RECEIVED.append(signum)
        raise SystemExit(128 + signum)

    def end_later(lost: sys.UnraisableHookArgs) -> None:
        # Python discards exceptions raised in callbacks, such as those of imports, so send the signal again.
        # It must not arrive within this hook, whose exceptions are discarded too.
        if (received := signal_behind(lost.exc_value)) is None:
            sys.__unraisablehook__(lost)
        else:
            resend_after_return(received)

    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, end)
    sys.unraisablehook = end_later


def leave_no_core() -> None:
    """Disable core dumps: the process's memory holds scanned content, and Python cannot erase it."""
    with suppress(ImportError, OSError, ValueError):
        import resource

        resource.setrlimit(resource.RLIMIT_CORE, (0, resource.getrlimit(resource.RLIMIT_CORE)[1]))


def fail(err: object, code: int, *, debug: bool = False) -> None:
    """Print one line on stderr and exit with `code`."""
    from gossip.connectors.report.display import visible

    if _RECEIVED:  # libraries such as DuckDB and Arrow replace the handler's exception by an error of their own
        sys.exit(128 + _RECEIVED[0])
    if debug:
        import traceback

        say(visible(without_credentials(traceback.format_exc(), message=True), keep="\n"))
    tell(f"gossip: {visible(without_credentials(str(err), message=True))}\n")
    sys.exit(code)
