"""Answers of providers that the lake may not have yet, and the lock of whoever asks.

An answer is written here before its thread sends the next request. So a run that is killed loses those alone that are
under way, though it commits only every few seconds. Scans and watches hold another lock, and go on meanwhile.
"""

from __future__ import annotations

import contextlib
import json
import os
from collections.abc import Callable, Iterator
from io import FileIO

from gossip.connectors.locks import locked
from gossip.connectors.state.folder import explained
from gossip.schemas.errors import RetryableError
from gossip.schemas.live import CheckRow

_FILE = "asked.jsonl"


class Asked:
    """The file, held by one run."""

    def __init__(self, path: str, file: FileIO) -> None:
        self._path = path
        self._handle = file.fileno()
        self._file = file

    def left(self) -> list[CheckRow]:
        """What earlier runs have left; not a line that a full disk has cut short."""
        rows = []
        with open(self._path, "rb") as file:
            for line in file:
                with contextlib.suppress(LookupError, TypeError, ValueError):
                    rows.append(CheckRow.of(json.loads(line)))
        return rows

    def add(self, row: CheckRow) -> None:
        """Keep a row beyond the end of this process; from any thread. Raises RetryableError."""
        line = json.dumps(row.to_record()).encode() + b"\n"
        try:
            while line:
                line = line[os.write(self._handle, line) :]
        except OSError as err:
            raise RetryableError(f"{self._path}: {err.strerror or err}; nobody more is asked") from err

    def close(self) -> None:
        """Let go of the lock. A thread that nobody has waited for must not write to the next file of this number."""
        self._handle = -1
        self._file.close()

    def clear(self) -> None:
        """All is in the lake."""
        os.ftruncate(self._handle, 0)


@contextlib.contextmanager
def held_asked(folder: str, waiting: Callable[[], None]) -> Iterator[Asked]:
    """The file of a state folder, once no other run asks; `waiting` is called if one does. Raises MisuseError."""
    path = os.path.join(folder, _FILE)
    with explained(folder):
        try:
            file = locked(path, 0, permissions=0o644)
        except BlockingIOError:
            waiting()
            file = locked(path, permissions=0o644)
    with contextlib.closing(Asked(path, file)) as asked:
        yield asked
