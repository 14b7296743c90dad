"""Keeps new findings in the state folder until an output has them, so that a failed report can be written later.

A finding is appended to the run's file before the lake commits it, because from then on no scan finds it new. The
files may therefore hold findings that were never committed, and a last line that is cut short.
"""

from __future__ import annotations

import json
import os
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from gossip.schemas.errors import RetryableError
from gossip.schemas.finding import Finding, Part

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

FOLDER = "unreported"
_NOT_STORED = {"secret": None, "liveness": None}

Kept = tuple[str, Finding]
"""A finding with the id of its target."""


class Unreported:
    """The folder of unreported findings, as one run uses it. One process of the run adds, and one settles."""

    def __init__(self, state: str, folder: str = FOLDER) -> None:
        self._folder = Path(state, folder)
        self._own = self._folder / f"{os.urandom(8).hex()}.jsonl"
        self._unsynced = False

    def add(self, target_id: str, findings: Iterable[Finding]) -> None:
        """Keep findings that are about to be committed. Raises RetryableError."""
        if lines := b"".join(_line(target_id, finding) for finding in findings):
            self._append(self._own, lines)
            self._unsynced = True

    def sync(self) -> None:
        """Make the added findings durable. Raises RetryableError."""
        if self._unsynced:
            self._sync(self._own)
            self._unsynced = False

    def earlier(self) -> Iterator[Kept]:
        """Yield what earlier runs have left. Raises RetryableError."""
        return self._read(path for path in self._files() if path != self._own)

    def own(self) -> Iterator[Kept]:
        """Yield what this run has added. Raises RetryableError."""
        return self._read(path for path in self._files() if path == self._own)

    def keep_only(self, rest: Iterable[Kept]) -> None:
        """Replace all files by one that holds `rest`. Raises RetryableError."""
        files = self._files()
        if lines := b"".join(_line(*kept) for kept in rest):
            new = self._folder / f"{os.urandom(8).hex()}.jsonl"
            self._append(new, lines)
            self._sync(new)
        with self._explained():
            for path in files:
                path.unlink()
        with suppress(OSError):  # it is not empty, or was never made
            self._folder.rmdir()

    def _files(self) -> list[Path]:
        return sorted(self._folder.glob("*.jsonl"))

    def _read(self, paths: Iterable[Path]) -> Iterator[Kept]:
        for path in paths:
            with self._explained(), path.open("rb") as file:
                yield from filter(None, map(_parsed, file))

    def _append(self, path: Path, lines: bytes) -> None:
        with self._explained():
            self._folder.mkdir(exist_ok=True)
            with path.open("ab") as file:
                file.write(b"\n" + lines)  # a worker that was killed may have left a line without its end

    def _sync(self, path: Path) -> None:
        with self._explained(), path.open("ab") as file:
            os.fsync(file.fileno())

    @contextmanager
    def _explained(self) -> Iterator[None]:
        try:
            yield
        except OSError as err:
            raise RetryableError(f"{self._folder}: {err.strerror or err}; repair that, and run again") from err


def _line(target_id: str, finding: Finding) -> bytes:
    record = {"target_id": target_id, "finding": finding_fields(finding)}
    return json.dumps(record, separators=(",", ":")).encode() + b"\n"


def _parsed(line: bytes) -> Kept | None:
    """Return the finding of a line, or None if the line is empty or incomplete."""
    try:
        record = json.loads(line)
        return record["target_id"], finding_from(record["finding"])
    except (ValueError, LookupError, TypeError, AttributeError):
        return None


def finding_fields(finding: Finding) -> dict[str, Any]:
    """Return the fields of a finding for JSON, without its secret."""
    return finding._asdict() | _NOT_STORED


def finding_from(stored: dict[str, Any]) -> Finding:
    """Return the finding whose fields were read from JSON. Unknown fields are ignored."""
    fields = {name: _frozen(value) for name, value in stored.items() if name in Finding._fields}
    fields["parts"] = tuple(Part(*part[: len(Part._fields)]) for part in fields["parts"])
    return Finding(**fields)


def _frozen(value: Any) -> Any:
    return tuple(map(_frozen, value)) if isinstance(value, list) else value
