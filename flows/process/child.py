"""Starts and ends child processes. No other module forks.

A forked child starts in milliseconds and shares the compiled rules with its parent. It ignores the signals that a
terminal or a service manager sends to all processes, because the parent decides what they mean. It exits when its
parent does, however that happens: it blocks on a pipe whose only writer is the parent.
"""

from __future__ import annotations

import multiprocessing
import os
import signal
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import cache
from multiprocessing.process import BaseProcess
from multiprocessing.util import Finalize
from pathlib import Path
from typing import TypeVar, cast

from gossip.flows.process.errors import ClusterError, error_of
from gossip.flows.process.platforms import can_fork, require_fork
from gossip.schemas.errors import Interruption

X = TypeVar("X")

_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
_THREADS = Path("/proc/self/task")
_SETTLE_SECONDS, _POLL_SECONDS = 2.0, 0.0005


def start_child(name: str, work: Callable[[], object], failed: Callable[[BaseException], None]) -> BaseProcess:
    """Run `work` in a new process. If it raises, the child passes the exception to `failed` and exits with 1.

    Raises MisuseError where forking is unsafe.
    """
    require_fork("this command")
    arguments = (work, failed, _lifeline(os.getpid()))
    process = multiprocessing.get_context("fork").Process(target=_main, args=arguments, name=name, daemon=True)
    _let_threads_end()
    # Block signals during the fork: until the child has set its own handlers, it would run the parent's.
    before = signal.pthread_sigmask(signal.SIG_BLOCK, _SIGNALS)
    try:
        try:
            process.start()
        finally:
            signal.pthread_sigmask(signal.SIG_SETMASK, before)
    except BaseException:
        # The handler of a blocked signal raises here. The caller never gets the process, so it cannot end it.
        if process.pid is not None:
            end_child(process)
        raise
    return process


def end_child(process: BaseProcess, seconds: float = 0) -> None:
    """Wait up to `seconds` for a child to exit, then kill it. No child has state to save."""
    process.join(seconds)
    process.kill()
    process.join()


@contextmanager
def child(name: str, work: Callable[[], object], failed: Callable[[BaseException], None]) -> Iterator[BaseProcess]:
    """Start a child as `start_child` does, and kill it when the block ends."""
    process = start_child(name, work, failed)
    try:
        yield process
    finally:
        end_child(process)


def run_in_child(work: Callable[[], X], meanwhile: Callable[[], object] = lambda: None) -> X:
    """Run `work` in a child while `meanwhile` runs here, and return the child's result.

    Use it for work that starts library threads, which a process must not have if it forks workers later. Raises
    ClusterError if the work raises. Where forking is unsafe, no workers are forked either, so the work runs here.
    """
    if not can_fork():
        meanwhile()
        try:
            return work()
        except Interruption:
            raise
        except Exception as err:
            raise error_of(err) from err
    ours, theirs = multiprocessing.Pipe(duplex=False)

    def succeed() -> None:
        theirs.send((work(), None))

    def failed(err: BaseException) -> None:
        theirs.send((None, error_of(err)))

    with ours, child("gossip-aside", succeed, failed) as process:
        theirs.close()
        meanwhile()
        try:
            result, failure = ours.recv()
        except EOFError:
            process.join()
            raise ClusterError(f"a child process ended with status {process.exitcode}") from None
    if failure is not None:
        raise failure
    return cast("X", result)


def _let_threads_end() -> None:
    """Wait, up to a limit, until no thread that is unknown to Python is running.

    Before Python 3.13, `Thread.join` returns while the thread still runs the destructors of libraries (CPython,
    gh-110829). OpenSSL's takes a lock, which would never be released in a child that is forked at that moment.
    """
    deadline = time.monotonic() + _SETTLE_SECONDS
    while any(map(_is_busy, _unknown_threads())) and time.monotonic() < deadline:
        time.sleep(_POLL_SECONDS)


def _unknown_threads() -> list[Path]:
    known = {str(thread.native_id) for thread in threading.enumerate()} | {str(threading.get_native_id())}
    with suppress(OSError):  # not Linux
        return [thread for thread in _THREADS.iterdir() if thread.name not in known]
    return []


def _is_busy(thread: Path) -> bool:
    """Whether a thread is runnable or waits in the kernel. Its state follows its name in proc_pid_stat(5)."""
    with suppress(OSError):  # it has gone
        return (thread / "stat").read_bytes().rpartition(b") ")[2].startswith((b"R", b"D"))
    return False


@cache
def _lifeline(_parent: int) -> tuple[int, int]:
    """The pipe that all children of a process share. With one each, later children would hold the earlier ones open."""
    ends = os.pipe()
    # At exit, multiprocessing sends SIGTERM to the remaining children and waits for them, but they ignore that signal.
    Finalize(None, os.close, ends[1:], exitpriority=0)
    return ends


def _main(work: Callable[[], object], failed: Callable[[BaseException], None], lifeline: tuple[int, int]) -> None:
    for number in _SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, _SIGNALS)
    os.close(lifeline[1])
    code = 1
    try:
        threading.Thread(target=_exit_with_parent, args=(lifeline[0],), daemon=True).start()
        work()
        code = 0
    except BaseException as err:
        failed(err)
    finally:
        # Do not wait for library threads: they have nothing left to do, and may never end.
        os._exit(code)


def _exit_with_parent(lifeline: int) -> None:
    os.read(lifeline, 1)
    os._exit(1)
