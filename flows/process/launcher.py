"""Support for flows that `python -m bytewax.run` starts: its options, and one-line messages instead of tracebacks."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import cache, partial
from pathlib import Path
from types import TracebackType
from typing import Any, NamedTuple

from gossip.flows.process.errors import describe, is_of_recovery, root_cause
from gossip.flows.process.stdio import say
from gossip.schemas.errors import GossipError, MisuseError

_EXIT_FAILED = 1
"""The exit code of `bytewax.run` after any error."""
_NOT_KEYED = "2-tuple"
"""Occurs in Bytewax's message about a stream that lacks keys."""


class Peers(NamedTuple):
    """The number of processes in the cluster, and the index of this one."""

    processes: int = 1
    me: int = 0


@cache
def _arguments() -> Any:
    """The options of `bytewax.run`; None under any other program."""
    main = sys.modules["__main__"]
    if getattr(main.__spec__, "name", None) != "bytewax.run":
        return None
    # Bytewax gives a flow no facts about its cluster until it runs, and then only the number of workers.
    return main._parse_args()  # noqa: SLF001


def peers() -> Peers:
    """The cluster as `bytewax.run`'s options and variables describe it; a single process under any other program."""
    args = _arguments()
    return Peers(len(args.addresses.split(";")), args.process_id or 0) if args and args.addresses else Peers()


@cache
def explain_errors() -> None:
    """Under `bytewax.run`, make an error of Gossip's that ends the program print one line."""
    if _arguments() is not None:
        sys.excepthook = partial(_explain, sys.excepthook)


def _explain(
    otherwise: Callable[..., object], kind: type[BaseException], err: BaseException, trace: TracebackType | None
) -> None:
    cause = root_cause(err)
    if isinstance(cause, GossipError):
        say_failure(cause)
    elif isinstance(cause, TypeError) and _NOT_KEYED in f"{err} {cause}":
        say("gossip: a sink or a stateful step needs (key, value) pairs; use op.map_value and op.filter_value\n")
    elif is_of_recovery(f"{err} {cause}"):
        say(f"gossip: {_arguments().recovery_directory}: Bytewax cannot use this recovery folder: {describe(err)}\n")
    else:
        otherwise(kind, err, trace)


def check_recovery() -> None:
    """Raise MisuseError if `bytewax.run` was given a recovery folder that would make it panic."""
    folder = getattr(_arguments(), "recovery_directory", None)
    if folder is None:
        return
    from gossip.connectors.state.recovery import damage_in

    create = f"mkdir -p {folder} && python -m bytewax.recovery {folder} 1"
    databases = sorted(Path(folder).glob("*.sqlite3"))
    # In a cluster, it is enough that one process has the databases.
    if not os.path.isdir(folder) or (not databases and peers().processes == 1):
        raise MisuseError(f"-r {folder}: holds no recovery database; create one with `{create}`")
    for database in databases:
        if damage := damage_in(database):
            raise MisuseError(
                f"{database}: damaged ({damage}); delete the folder and run `{create}`. The targets are then scanned "
                "again, and no finding is lost"
            )


def say_failure(err: BaseException) -> None:
    """Print the error that is about to end the cluster: Bytewax hides a step's exception behind its threads' panic."""
    say(f"gossip: {describe(err)}\n")


def end_with(err: BaseException) -> None:
    """Under `bytewax.run`, print an error of Gossip's and end the process. Otherwise do nothing.

    A step calls this before it raises, which would make Bytewax panic. Every step survives a kill at any point.
    """
    if _arguments() is not None and isinstance(err, GossipError):
        say_failure(err)
        with suppress(OSError, ValueError):
            sys.stdout.flush()
        os._exit(_EXIT_FAILED)


@contextmanager
def ending_on_error() -> Iterator[None]:
    """Pass an error of the block to `end_with`. It also works as a decorator."""
    try:
        yield
    except GossipError as err:
        end_with(err)
        raise
