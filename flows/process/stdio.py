"""Uses the standard streams safely, even if they are closed or full, or their reader exits."""

from __future__ import annotations

import os
import sys
import time
from contextlib import contextmanager, suppress
from threading import Event, Thread
from typing import IO, TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Iterator

_TICK_SECONDS = 0.25
_OPENED = (os.O_WRONLY, os.O_RDONLY, os.O_WRONLY)
"""Modes in which the null device replaces a closed stdin, stdout and stderr. The first two are reversed so that using
them fails: an empty input or a discarded report would look like success.
"""


def hold_streams() -> None:
    """Fill the descriptors of closed standard streams, or the next file opened would get one, and stray output too."""
    for number, flags in enumerate(_OPENED):
        try:
            os.fstat(number)
        except OSError:
            os.open(os.devnull, flags)
    if sys.stderr is None:
        sys.stderr = open(os.devnull, "w", encoding="utf-8")  # noqa: SIM115 - lives as long as the process


def is_terminal(stream: IO[Any] | None) -> bool:
    """Whether a stream is open and a terminal."""
    return stream is not None and stream.isatty()


def is_pipe(target: str) -> bool:
    """Whether a target can be read only once: standard input, or what a shell makes of `<(command)`."""
    return target == "-" or (os.path.exists(target) and not os.path.isfile(target) and not os.path.isdir(target))


def say(text: str) -> None:
    """Write text, with its own line end, to stderr. Errors are ignored: a lost message changes no result."""
    try:
        sys.stderr.write(text)
        sys.stderr.flush()
    except OSError:
        silence(sys.stderr)


def tell(text: str) -> None:
    """Write to stderr, word-wrapped on a terminal. Indented lines hold commands and paths, and are not wrapped."""
    from gossip.connectors.report.terminal import columns_of, wrapped

    columns = columns_of(sys.stderr)
    say("\n".join(line if line.startswith(" ") else wrapped(line, columns) for line in text.split("\n")))


@contextmanager
def say_compiling() -> Iterator[None]:
    """Count the seconds on a terminal while rules are compiled. The thread is joined afterwards, as a scan forks."""
    if not is_terminal(sys.stderr):
        yield
        return
    done, began = Event(), time.monotonic()

    def count() -> None:
        line = ""
        while not done.wait(_TICK_SECONDS):
            line = f"Compiling the rules, once for all later scans: {time.monotonic() - began:.0f} s"
            say(f"\r{line}")
        say(f"\r{' ' * len(line)}\r" if line else "")

    counter = Thread(target=count, daemon=True)
    counter.start()
    try:
        yield
    finally:
        done.set()
        counter.join()


def silence(stream: IO[Any] | None) -> None:
    """Redirect a failed stream to the null device, or Python would report the error again when it flushes at exit."""
    if stream is not None:
        with suppress(OSError, ValueError):
            os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())


@contextmanager
def reader_may_leave() -> Iterator[None]:
    """Exit quietly with 0 if the reader of stdout closes the pipe. Click would exit with 1."""
    try:
        yield
    except BrokenPipeError:
        silence(sys.stdout)
        sys.exit(0)
