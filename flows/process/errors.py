"""How the failure of a flow, or of another process, is put into one line."""

from __future__ import annotations

import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from gossip.schemas.errors import GossipError, Interruption, is_permanent


class ClusterError(GossipError):
    """A process of the cluster failed. The text is that process's own error.

    `permanent`: it says of itself that the same would happen again. `kind`: the class of its error, if that was one of
    ours; a process that was killed or ran into a bug has none.
    """

    def __init__(self, text: str, *, permanent: bool = False, kind: str = "") -> None:
        super().__init__(text)
        self.permanent = permanent
        self.kind = kind


class Interrupted(Interruption):
    """A signal asked the run to stop."""

    def __init__(self, number: int) -> None:
        super().__init__(signal.Signals(number).name)
        self.number = number


def describe(err: BaseException) -> str:
    """One line for an exception of a flow: what our own code raised, not the runtime's wrapping of it."""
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


def root_cause(err: BaseException) -> BaseException:
    """What our own code raised, under the layers that the runtime put around it."""
    while err.__cause__ is not None and not isinstance(err, GossipError):
        err = err.__cause__
    return err


@contextmanager
def interruptible() -> Iterator[None]:
    """SIGINT and SIGTERM raise Interrupted in the main thread; elsewhere signals are the caller's."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return

    def stop(number: int, _frame: object) -> None:
        raise Interrupted(number)

    before = {number: signal.signal(number, stop) for number in (signal.SIGINT, signal.SIGTERM)}
    try:
        yield
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)
