"""The entry point of every command: handles signals, and turns errors into one line and an exit code."""

from __future__ import annotations

import atexit
import gc
import os
import signal
import sys
from contextlib import suppress

from gossip.flows.cli.direct import direct_command
from gossip.flows.process.errors import resend_after_return, signal_behind
from gossip.flows.process.stdio import hold_streams, reader_may_leave, say, silence, tell
from gossip.flows.process.tuning import leave_no_core, raise_open_files_limit
from gossip.schemas.credentials import without_credentials
from gossip.schemas.errors import GossipError, MisuseError
from gossip.schemas.summary import EXIT_INTERNAL, EXIT_MISUSE

_RECEIVED: list[int] = []
"""The signals that have asked the command to end."""
_EXIT_CODE: list[int] = []
"""The exit code of a scan or hook, once it has returned."""


def __getattr__(name: str) -> object:
    """Give programs that embed the command line its click group, which is too slow to import for every command."""
    if name not in {"cli", "COMMANDS", "LazyGroup", "VARIABLE"}:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from gossip.flows.cli import group

    return getattr(group, name)


def main() -> None:
    """Entry point: runs a command and turns errors into one line and an exit code."""
    debug = "--debug" in sys.argv
    hold_streams()
    leave_no_core()
    raise_open_files_limit()
    end_by_signals()
    atexit.register(_skip_teardown)  # runs after all handlers that the command registers
    try:
        _run()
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


def _run() -> None:
    """Run the command line. Ends with SystemExit."""
    command = direct_command(sys.argv[1:])
    if command is None:
        from gossip.flows.cli.group import cli

        cli.main(prog_name="gossip", standalone_mode=True)
    with reader_may_leave():
        _EXIT_CODE.append(command())
    sys.exit(_EXIT_CODE[-1])


def _skip_teardown() -> None:
    """Spare the interpreter from freeing objects one by one. Outputs are closed and threads are joined by now."""
    gc.freeze()
    if _EXIT_CODE:
        with suppress(OSError, ValueError):  # the ordinary exit reports a stream that cannot be flushed
            for stream in filter(None, (sys.stdout, sys.stderr)):
                stream.flush()
            os._exit(_EXIT_CODE[-1])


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
