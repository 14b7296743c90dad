"""Standard input as one document."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.connectors.disk.reading import document_of
from gossip.schemas.protocols import Document
from gossip.schemas.units import HistoryUnit, PlanReport, ScanUnit, Target

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gossip.schemas.protocols import Opened

_HANDLE = 0
_PATH = b"-"
KEPT_BYTES_MAX = 4 << 20
_beginning = bytearray()
"""Kept to show the lines of findings. Like standard input itself, it belongs to the process."""


class StdinSource:
    """The source for standard input. It can be read only once, so a run that includes it stays in one process."""

    connector = "stdin"

    def __init__(self, target: Target) -> None:
        self._index = target.index

    @property
    def instance(self) -> bytes:
        """Standard input is the same everywhere."""
        return b"stdin"

    def plan(self) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        """One unit of unknown size."""
        yield ScanUnit(self._index, "stdin", None)
        yield PlanReport(self._index, 1, 0, 0)

    def open(self, unit: ScanUnit) -> Iterator[Opened]:
        """The one document."""
        opened = document_of(_HANDLE, _PATH)
        _beginning.clear()
        if isinstance(opened, Document) and opened.lineage is not None:
            _beginning.extend(opened.lineage.data or b"")
        elif isinstance(opened, Document):
            opened.chunks = _kept(opened.chunks)
        yield opened

    def reopen(self, path: bytes, object_id: str) -> Iterator[Opened]:
        """The beginning of what this process has read."""
        yield Document("-", (bytes(_beginning),), lambda: _PATH)


def _kept(chunks: Iterable[bytes]) -> Iterator[bytes]:
    """Pass the chunks through, and keep the whole lines among their first KEPT_BYTES_MAX bytes."""
    rest = iter(chunks)
    for chunk in rest:
        _beginning.extend(chunk)
        yield chunk
        if len(_beginning) > KEPT_BYTES_MAX:
            del _beginning[_beginning.rfind(b"\n") + 1 :]
            yield from rest
