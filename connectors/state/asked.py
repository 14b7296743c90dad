"""A journal of verification results that may not be in the lake yet. Its lock admits one verification run at a time.

A thread writes each result here before it sends its next request. So a run that is killed loses only the requests in
flight, although it commits only every few seconds. Scans and watches hold a different lock, and are not blocked.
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

ASKED_FILE = "asked.jsonl"


class VerificationJournal:
    """The journal file, locked by one run."""

    def __init__(self, path: str, file: FileIO) -> None:
        self._path = path
        self._handle = file.fileno()
        self._file = file

    def left(self) -> list[CheckRow]:
        """The rows that earlier runs left behind, without any line that a full disk cut short."""
        rows = []
        with open(self._path, "rb") as file:
            for line in file:
                with contextlib.suppress(LookupError, TypeError, ValueError):
                    rows.append(CheckRow.of(json.loads(line)))
        return rows

    def add(self, row: CheckRow) -> None:
        """Append a row, so that it survives this process. Safe in any thread. Raises RetryableError."""
        line = json.dumps(row.to_record()).encode() + b"\n"
        try:
            while line:
                line = line[os.write(self._handle, line) :]
        except OSError as err:
            raise RetryableError(f"{self._path}: {err.strerror or err}; verification stops") from err

    def close(self) -> None:
        """Release the lock, and forget the descriptor: a late thread must not write to the next file that gets it."""
        self._handle = -1
        self._file.close()

    def clear(self) -> None:
        """Empty the journal, once all its rows are in the lake."""
        os.ftruncate(self._handle, 0)


@contextlib.contextmanager
def held_asked(folder: str, waiting: Callable[[], None]) -> Iterator[VerificationJournal]:
    """Lock the journal of a state folder, calling `waiting` first if another run holds it. Raises MisuseError."""
    path = os.path.join(folder, ASKED_FILE)
    with explained(folder):
        try:
            file = locked(path, 0, permissions=0o644)
        except BlockingIOError:
            waiting()
            file = locked(path, permissions=0o644)
    with contextlib.closing(VerificationJournal(path, file)) as asked:
        yield asked
