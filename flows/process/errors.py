"""Turns exceptions of a flow or a child process into one-line errors, and signals into exceptions."""

from __future__ import annotations

import os
import signal
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager

from gossip.schemas.errors import GossipError, Interruption, MisuseError, is_permanent

_RECOVERY_MARKS = (
    "recovery.rs",
    "recovery DB",
    "recovery directory",
    "Sqlite",
    "SqlInputError",
    "Migration",
    "error unpacking",
    "this worker's routing map",  # a snapshot names a partition that does not exist
    "PartitionsError",
    "No partitions found",
)


class ClusterError(GossipError):
    """A child process failed. The message is that process's own error.

    `permanent`: `is_permanent` of that error. `kind`: the name of its class if it is a GossipError; empty if the
    process was killed or met an unforeseen error.
    """

    def __init__(self, text: str, *, permanent: bool = False, kind: str = "") -> None:
        super().__init__(text)
        self.permanent = permanent
        self.kind = kind


class RecoveryError(ClusterError):
    """Bytewax could not read or write its recovery database."""


class Interrupted(Interruption):
    """SIGINT or SIGTERM arrived, and the run has to stop."""

    def __init__(self, number: int) -> None:
        super().__init__(signal.Signals(number).name)
        self.number = number


def describe(err: BaseException) -> str:
    """A one-line message for an exception of a flow, without the wrapping that Bytewax adds."""
    err = root_cause(err)
    text = str(err) if isinstance(err, GossipError) else f"{type(err).__name__}: {err}"
    return " ".join(text.split())


def error_of(err: BaseException) -> ClusterError:
    """An exception as a ClusterError, which a child process can send to its parent."""
    cause = root_cause(err)
    if isinstance(cause, ClusterError):
        return cause
    kind = type(cause).__name__ if isinstance(cause, GossipError) else ""
    return ClusterError(describe(cause), permanent=is_permanent(cause), kind=kind)


@contextmanager
def keeping_misuse() -> Iterator[None]:
    """Raise a child's MisuseError as such, so that the exit code does not depend on which process has noticed it."""
    try:
        yield
    except ClusterError as err:
        if err.kind == MisuseError.__name__:
            raise MisuseError(str(err)) from None
        raise


def is_of_recovery(text: str) -> bool:
    """Whether the text of one of Bytewax's errors is about its recovery store, for which it has no error type."""
    return any(mark in text for mark in _RECOVERY_MARKS)


def root_cause(err: BaseException) -> BaseException:
    """The exception that our own code raised, beneath those that Bytewax wrapped around it."""
    # `run_single` raises these three from the error that wraps them, so their causes lead in a circle.
    while err.__cause__ is not None and not isinstance(err, GossipError | Interrupted | BrokenPipeError):
        err = err.__cause__
    return err


def signal_behind(err: BaseException | None) -> int | None:
    """Return the number of the signal whose handler raised an exception, or None if it has another origin.

    A handler runs anywhere, also during an import. Python 3.11 wraps what is raised while a class is defined in a
    RuntimeError, and extension modules wrap what is raised while they load in an ImportError.
    """
    while isinstance(err, RuntimeError | ImportError):
        err = err.__cause__
    if isinstance(err, SystemExit) and err.code in {128 + signal.SIGINT, 128 + signal.SIGTERM}:
        return int(err.code) - 128
    return err.number if isinstance(err, Interrupted) else None


def resend_after_return(number: int) -> None:
    """Send a signal to this process as soon as the calling function has returned, however long that takes."""
    caller, thread = sys._getframe(1), threading.get_ident()  # noqa: SLF001

    def is_running() -> bool:
        frame = sys._current_frames().get(thread)  # noqa: SLF001
        while frame is not None and frame is not caller:
            frame = frame.f_back
        return frame is caller

    def send() -> None:
        while is_running():
            time.sleep(0.001)
        os.kill(os.getpid(), number)

    threading.Thread(target=send).start()


@contextmanager
def interruptible() -> Iterator[None]:
    """Make SIGINT and SIGTERM raise Interrupted within the block. Does nothing outside the main thread."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return

    def stop(number: int, _frame: object) -> None:
        raise Interrupted(number)

    before = {number: signal.signal(number, stop) for number in (signal.SIGINT, signal.SIGTERM)}
    try:
        yield
    except (RuntimeError, ImportError) as err:
        if (received := signal_behind(err)) is None:
            raise
        raise Interrupted(received) from None
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)
