"""A process that has imported Gossip and its libraries, and forks a `gossip` for each request of `tests.support.warm`.

To import them takes ten times as long as most scans of the tests. Nothing of them is used here: Delta, DuckDB and Kafka
start threads then, which a fork would lose.
"""

from __future__ import annotations

import atexit
import gc
import os
import pkgutil
import runpy
import signal
import socket
import sys
import tempfile
import threading
import traceback
from contextlib import suppress
from importlib import import_module
from multiprocessing.connection import Connection
from typing import NoReturn

import gossip
from gossip.engine.rules import compiler
from tests.support.databases import shared_compiler

LIBRARIES = (
    "adlfs",
    "deltalake",
    "duckdb",
    "fsspec",
    "gcsfs",
    "kafka",
    "pyarrow.compute",
    "pyarrow.dataset",
    "pyarrow.parquet",
    "rich.table",
    "s3fs",
)
_FOR_OTHERS = ("gossip.__main__", "gossip.connectors.conformance")


def preload() -> None:
    """Import all that a command may need."""
    for module in pkgutil.walk_packages(gossip.__path__, "gossip.", onerror=lambda _name: None):
        if module.name not in _FOR_OTHERS:
            with suppress(ModuleNotFoundError):  # the command that needs the package will say so
                import_module(module.name)
    for name in LIBRARIES:
        with suppress(ModuleNotFoundError):  # an extra
            import_module(name)
    compiler._compile = shared_compiler()
    gc.freeze()


def serve(requests: socket.socket) -> None:
    """Until the tests close their end. A request is four handles: a line to the test, and the standard streams."""
    signal.signal(signal.SIGCHLD, _reap)
    while handles := socket.recv_fds(requests, 1, 4)[1]:
        if not os.fork():
            requests.close()
            _attend(Connection(handles[0]), handles[1:])
        for handle in handles:
            os.close(handle)


def _reap(*_: object) -> None:
    """Collect the children that have ended. If they were ignored, `time pytest` would leave out their CPU time."""
    with suppress(ChildProcessError):
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass


def _attend(line: Connection, streams: list[int]) -> NoReturn:
    """Start one command, and tell the test its exit code: only a parent can know it."""
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    try:
        if not (pid := os.fork()):
            _become(line, streams)
        for handle in streams:
            os.close(handle)
        line.send(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
    finally:
        os._exit(70)


def _become(line: Connection, streams: list[int]) -> NoReturn:
    """Be `python -m MODULE ARGUMENTS`, in a session of its own."""
    code = 1
    try:
        with line:
            module, sys.argv[1:], variables, folder = line.recv()
            os.setsid()
            line.send(os.getpid())
        for number, handle in enumerate(streams):
            os.dup2(handle, number)
            os.close(handle)
        os.chdir(folder)
        os.environ.clear()
        os.environ.update(variables)
        tempfile.tempdir = None  # found anew
        runpy.run_module(module, run_name="__main__", alter_sys=True)
        code = 0
    except SystemExit as end:
        code = int(end.code or 0)
    except BaseException:
        traceback.print_exc()
    # What the interpreter does at its end, less taking all modules apart.
    try:
        threading._shutdown()
        atexit._run_exitfuncs()
        sys.stdout.flush()
        sys.stderr.flush()
    except OSError:
        code = 120
    os._exit(code)


if __name__ == "__main__":
    preload()
    serve(socket.socket(fileno=int(sys.argv[1])))
