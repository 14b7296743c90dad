"""Runs a flow in this process, or as a local cluster of child processes that this one supervises.

Each child has a pipe on which it reports its results, its error, or its regular end. When one child dies the others
would panic or wait for ever, so the parent ends all of them.
"""

from __future__ import annotations

import contextlib
import multiprocessing
import os
import random
import signal
import socket
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import timedelta
from functools import cache, partial
from itertools import chain
from multiprocessing.connection import Connection, wait
from typing import IO, TYPE_CHECKING, Any, NamedTuple, TextIO

from bytewax.dataflow import Dataflow

from gossip.flows.process.child import end_child, start_child
from gossip.flows.process.connections import guarded
from gossip.flows.process.errors import ClusterError, Interrupted, error_of, interruptible, is_of_recovery, root_cause
from gossip.flows.process.platforms import can_fork
from gossip.flows.process.tuning import leave_worker_alone, settle_heap
from gossip.schemas.errors import GossipError
from gossip.schemas.protocols import ResultWriter

if TYPE_CHECKING:
    from multiprocessing.process import BaseProcess

    from gossip.flows.process.recovery import Recovery
    from gossip.schemas.results import Result

_PORTS = range(10240, 32000)
"""Below the range from which systems assign ephemeral ports."""
_END_SECONDS, _LISTEN_SECONDS = 5.0, 2.0
_EPOCH = timedelta(days=365_000)
"""The epoch of a run without recovery, which never ends. At the end of one, Bytewax would stop polling sources until
all work in flight is done, for a snapshot that is not used.
"""
_PANIC = "PanicException"
"""Raised when Bytewax itself fails, for example after losing a peer process. It is not a subclass of `Exception`."""
TICK_SECONDS = 0.5
_LOOPBACK = "127.0.0.1"

FlowFactory = Callable[[Callable[[], ResultWriter], int], Dataflow]
"""Builds the flow, given a factory of result writers and the number of the process that will run it."""


class ExitReport(NamedTuple):
    """Data that each worker sends to the parent when it finishes."""

    make: Callable[[int], Any]
    """Called in the child, with its number, when its flow has ended; returns the data."""
    receive: Callable[[Any], None]
    """Called in the parent with each child's data."""


@dataclass(slots=True)
class _Child:
    process: BaseProcess
    pipe: Connection
    stderr: IO[bytes]
    ended: bool = False


class PipeWriter:
    """Sends results to the parent. A `ResultWriter`."""

    def __init__(self, pipe: Connection) -> None:
        self._pipe = pipe

    def write(self, result: Result) -> None:
        """Send a result. Blocks while the parent is behind, so that memory stays bounded even with a slow output."""
        self._pipe.send(("result", result))

    def failed(self, err: BaseException) -> None:
        """Send an error at once, before Bytewax hides it behind a panic of its own threads."""
        with contextlib.suppress(OSError):
            self._pipe.send(("error", error_of(err)))

    def close(self) -> None:
        """Do nothing: the process reports its end itself."""


def _options(recovery: Recovery | None, process: int) -> dict[str, Any]:
    """The keywords for Bytewax's entry point in one process."""
    return {"epoch_interval": _EPOCH} if recovery is None else recovery.options(process)


def _explaining(recovery: Recovery | None) -> contextlib.AbstractContextManager[None]:
    return contextlib.nullcontext() if recovery is None else recovery.explaining()


def run_single(flow: Dataflow, recovery: Recovery | None = None) -> None:
    """Run the flow in this process. Raises the flow's own error, unwrapped, and Interrupted on a signal."""
    from bytewax._bytewax import run_main

    settle_heap()
    with interruptible(), _explaining(recovery), _quiet_runtime():
        try:
            run_main(flow, **_options(recovery, 0))
        except BaseException as err:
            cause = root_cause(err)
            if isinstance(cause, GossipError | Interrupted | BrokenPipeError):
                raise cause from err
            if type(err).__name__ == _PANIC:
                raise ClusterError(f"the runtime failed: {err}") from err
            raise


def run_cluster(  # noqa: PLR0913 - all but three are optional
    processes: int,
    make_flow: FlowFactory,
    on_result: Callable[[Result], None],
    started: Callable[[], None] = lambda: None,
    tick: Callable[[], None] | None = None,
    exit_report: ExitReport | None = None,
    *,
    recovery: Recovery | None = None,
) -> None:
    """Run the flow on `processes` child processes, and pass every result to `on_result` in this one.

    `started` is called once the children run; the caller must not start threads earlier, as they do not survive a fork.
    `tick` is called about twice a second. If it is given, the caller handles signals, and what it raises ends the run.

    Returns when all children have succeeded. Raises ClusterError with the error of the first child that failed,
    Interrupted on SIGINT and SIGTERM, and whatever `on_result` raises. In each case no child is left running.
    """
    settle_heap()
    addresses = [f"{_LOOPBACK}:{port}" for port in free_ports(processes)]
    children: list[_Child] = []
    with interruptible() if tick is None else contextlib.nullcontext(), _explaining(recovery):
        try:
            for number in range(processes):
                run = partial(_child_main, number, addresses, make_flow, recovery)
                children.append(_start(number, run, children, exit_report))
            started()
            _follow(children, on_result, tick, exit_report)
        finally:
            _end(children)


@contextlib.contextmanager
def _quiet_runtime() -> Iterator[None]:
    """Keep what Bytewax writes to stderr off the terminal.

    It prints a backtrace for every exception that passes through it, even for a closed pipe or an interruption, which
    are not errors here. What Python code writes to `sys.stderr` still arrives.
    """
    sys.stderr.flush()
    direct, python_stderr = _second_stderr(), sys.stderr
    os.dup2(2, direct.fileno(), inheritable=False)
    with _scratch() as captured:
        sys.stderr = direct
        os.dup2(captured.fileno(), 2)
        try:
            yield
        finally:
            os.dup2(direct.fileno(), 2)
            sys.stderr = python_stderr


@cache
def _second_stderr() -> TextIO:
    """A stream on a copy of stderr. It is never closed, because the progress bar's thread may be about to write."""
    return open(os.dup(2), "w", buffering=1, closefd=False)


def _scratch() -> IO[bytes]:
    """A temporary file for captured output; in memory if possible, as there may be no writable folder."""
    with contextlib.suppress(AttributeError, OSError):
        return open(os.memfd_create("gossip"), "w+b")
    import tempfile

    return tempfile.TemporaryFile()


def free_ports(count: int) -> list[int]:
    """Distinct loopback ports on which nothing is listening at the moment."""
    found: list[int] = []
    with contextlib.ExitStack() as held:
        first = random.randrange(len(_PORTS))  # noqa: S311 - only so that two scans do not try the same ones
        for port in chain(_PORTS[first:], _PORTS[:first]):
            probe = held.enter_context(socket.socket())
            try:
                probe.bind((_LOOPBACK, port))
            except OSError:
                continue
            found.append(port)
            if len(found) == count:
                return found
    raise ClusterError(f"no {count} free ports on {_LOOPBACK}")


def _start(
    number: int, run: Callable[[PipeWriter], None], before: list[_Child], exit_report: ExitReport | None
) -> _Child:
    ours, theirs = multiprocessing.Pipe(duplex=False)
    stderr = _scratch()  # closed with its child

    def work() -> None:
        for pipe in (ours, *(child.pipe for child in before)):
            pipe.close()
        os.dup2(stderr.fileno(), 2)
        # Bytewax writes to stdout when a process connects late, which would mix with the parent's findings.
        os.dup2(stderr.fileno(), 1)
        run(PipeWriter(theirs))
        theirs.send(("end", exit_report.make(number) if exit_report else None))

    with theirs:
        return _Child(start_child(f"gossip-{number}", work, PipeWriter(theirs).failed), ours, stderr)


def _await_listener(address: str, seconds: float) -> None:
    """Wait until a child listens at `address`. Bytewax sleeps a whole second after a connection that is refused.

    A test connection would be mistaken for a worker, so this tries to bind instead: with SO_REUSEADDR on both sockets,
    that fails only once the other one listens.
    """
    host, _, port = address.rpartition(":")
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with socket.socket() as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                probe.bind((host, int(port)))
            except OSError:
                return
        time.sleep(0.001)


def _child_main(
    number: int, addresses: list[str], make_flow: FlowFactory, recovery: Recovery | None, writer: PipeWriter
) -> None:
    from bytewax._bytewax import cluster_main

    flow = guarded(make_flow(lambda: writer, number), addresses, writer.failed)
    if number:  # it connects to all before it, each of which has waited in the same way
        _await_listener(addresses[number - 1], number * _LISTEN_SECONDS)
    leave_worker_alone()
    cluster_main(flow, addresses, number, **_options(recovery, number))


def _follow(
    children: list[_Child],
    on_result: Callable[[Result], None],
    tick: Callable[[], None] | None,
    exit_report: ExitReport | None,
) -> None:
    """Handle the children's messages until each has reported its end. Raises ClusterError if one fails."""
    due = time.monotonic()
    while any(not child.ended for child in children):
        if tick is not None and time.monotonic() >= due:
            tick()
            due = time.monotonic() + TICK_SECONDS
        by_pipe = {child.pipe: child for child in children if not child.ended}
        # A signal that comes just before the wait is handled only after it, so the wait is always short.
        for pipe in wait(list(by_pipe), TICK_SECONDS):
            assert isinstance(pipe, Connection)
            child = by_pipe[pipe]
            try:
                kind, value = pipe.recv()
            except (EOFError, OSError):
                child.process.join(_END_SECONDS)
                raise ClusterError(_death(child)) from None
            if kind == "result":
                on_result(value)
            elif kind == "end":
                child.ended = True
                if exit_report is not None:
                    exit_report.receive(value)
            else:
                raise _first_error(value, child, children)


def _first_error(error: ClusterError, child: _Child, children: list[_Child]) -> ClusterError:
    """The error that ended the cluster: a child that fails makes the runtime fail in the others, too."""
    if str(error).startswith((_PANIC, "RuntimeError")):  # the latter while they connect
        others = [other for other in children if other is not child and not other.ended]
        for other in others:
            other.process.join(0.2)
            if (other.process.exitcode or 0) < 0:
                return ClusterError(_death(other))
        errors = ((found, other) for other in others if (found := _unread_error(other)))
        causes = (pair for pair in errors if pair[0].kind or is_of_recovery(str(pair[0])))
        error, child = next(causes, (error, child))
    text = f"worker process {children.index(child)} failed: {error}"
    return ClusterError(text, permanent=error.permanent, kind=error.kind)


def _unread_error(child: _Child) -> ClusterError | None:
    """The error that waits in a child's pipe, if any. Results before it are dropped, as after every failure."""
    deadline = time.monotonic() + _END_SECONDS
    with contextlib.suppress(EOFError, OSError):
        while child.pipe.poll() and time.monotonic() < deadline:
            if isinstance(value := child.pipe.recv()[1], ClusterError):
                return value
    return None


def _death(child: _Child) -> str:
    code = child.process.exitcode
    if code is not None and code < 0:
        how = f"was killed by {signal.Signals(-code).name}"
    else:
        how = f"ended with status {code}"
    child.stderr.seek(0)
    said = child.stderr.read().decode("utf-8", "replace").strip().splitlines()
    return f"{child.process.name}: {how}" + (f": {said[-1].strip()}" if said else "")


def _end(children: list[_Child]) -> None:
    """Kill the children that still run (they have no state to save), and close all pipes and files."""
    for child in children:
        if child.process.is_alive() and not child.ended:
            child.process.kill()
    for child in children:
        end_child(child.process, _END_SECONDS)
        child.pipe.close()
        child.stderr.close()


def supported() -> bool:
    """Whether this system can fork workers safely, and has a /dev/shm with room for their two locks."""
    with contextlib.suppress(OSError):
        lock = multiprocessing.get_context("fork").Lock
        return can_fork() and bool((lock(), lock()))
    return False
