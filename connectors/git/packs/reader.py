"""Rebuilding the objects of a unit, each base once, in bounded memory."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.git.packs.delta import copied
from gossip.connectors.git.packs.pack import BLOB, Pack
from gossip.engine.native import ENGINE, extension
from gossip.schemas.errors import PermanentError
from gossip.schemas.observer import INFLATE, UNOBSERVED, Observer
from gossip.schemas.protocols import Lineage

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.connectors.git.packs.file import Checks
    from gossip.connectors.git.packs.index import Index
    from gossip.connectors.git.packs.plan import PackUnit

HELD_BYTES_MAX = 48 * 1024 * 1024
"""Memory for bases whose deltas are pending. Beyond it, bases are dropped and rebuilt on demand."""
STREAM_BYTES_MIN = 16 * 1024 * 1024
"""Larger whole objects without deltas are inflated piece by piece."""
RESULT_BYTES_MIN = 8 * 1024
"""Without the C extension, scanning a smaller delta result whole is faster than parsing the delta in Python."""
DELTA_SHARE = 20
"""The same holds for a result that is less than this many times the size of its delta."""


class Rebuilt(NamedTuple):
    """One wanted object of a unit: its content, or pieces of it, or why there is none."""

    node: int
    data: bytes | None
    pieces: Iterator[bytes] | None = None
    lineage: Lineage | None = None
    """Set together with `data`: the base and the delta that it was built from."""
    error: PermanentError | None = None


class UnitReader:
    """Rebuilds the wanted objects of one unit in its order."""

    def __init__(
        self,
        pack: Pack,
        unit: PackUnit,
        index: Index | None = None,
        checks: Checks | None = None,
        observer: Observer = UNOBSERVED,
    ) -> None:
        """With `checks`, which need `index`, an object that fails a check is reported as an error."""
        self._pack = pack
        self._observer = observer
        self._index = index
        self._checks = checks
        self._unit = unit
        self._held: dict[int, bytes] = {}
        self._held_bytes = 0
        self._lineages: dict[int, Lineage] = {}
        """The lineage of each object that still has pending deltas."""
        self._waiting = [0] * len(unit.bases)
        for base in unit.bases:
            if base >= 0:
                self._waiting[base] += 1

    def objects(self) -> Iterator[Rebuilt]:
        """Every wanted object once; an object that cannot be rebuilt is reported, and its deltas after it."""
        unit, content = self._unit, self._observer.timed(INFLATE, self._content)
        for node, wanted in enumerate(unit.wanted):
            try:
                pieces = None if unit.bases[node] >= 0 or self._waiting[node] else self._pieces(node)
                if pieces is not None:
                    if wanted:
                        yield Rebuilt(node, None, pieces)
                    continue
                data, raw = content(node)
                if wanted and self._checks is not None:
                    self._checks.content(self._name(node), BLOB, data)
            except PermanentError as err:
                if wanted:
                    yield Rebuilt(node, None, error=err)
                continue
            lineage = self._lineage(node, data, raw) if wanted else Lineage(data)
            if self._waiting[node]:
                lineage.awaited, lineage.size = True, len(data)
            self._keep(node, data, lineage)
            if wanted:
                yield Rebuilt(node, data, lineage=lineage)
        self._pack.release_pages()

    def _pieces(self, node: int) -> Iterator[bytes] | None:
        """The streamed pieces of a large blob that is neither a delta nor a base; None for any other object."""
        entry = self._pack.entry(self._unit.offsets[node])
        if entry.kind != BLOB or entry.size < STREAM_BYTES_MIN:
            return None
        pieces = self._pack.inflate_chunks(entry, self._unit.ends[node])
        if self._checks is None:
            return pieces
        self._checks.stored(self._unit.offsets[node], self._unit.ends[node])
        return self._checks.streamed(self._name(node), entry.size, pieces)

    def _name(self, node: int) -> bytes:
        assert self._index is not None
        return self._index.name(self._unit.entries[node])

    def _content(self, node: int) -> tuple[bytes, bytes]:
        """The object of a node, and its stored form (a delta, or the object again). Rebuilds dropped bases first."""
        unit, pack = self._unit, self._pack
        chain = []
        while node >= 0 and node not in self._held:
            chain.append(node)
            node = unit.bases[node]
        data = raw = self._held[node] if node >= 0 else b""
        for step in reversed(chain):
            if self._checks is not None:
                self._checks.stored(unit.offsets[step], unit.ends[step])
            raw = pack.data_at(unit.offsets[step], unit.ends[step])
            data = raw if unit.bases[step] < 0 else pack.resolve(data, raw)
        return data, raw

    def _lineage(self, node: int, data: bytes, raw: bytes) -> Lineage:
        base = self._unit.bases[node]
        if base < 0 or base not in self._lineages:
            return Lineage(data)
        if not extension(ENGINE) and (len(data) < RESULT_BYTES_MIN or len(raw) * DELTA_SHARE > len(data)):
            return Lineage(data, cause="large-delta")
        return Lineage(data, self._lineages[base], partial(copied, raw, len(data)))

    def _keep(self, node: int, data: bytes, lineage: Lineage) -> None:
        """Keep a node for its pending deltas, and drop its own base if this was that base's last delta."""
        base = self._unit.bases[node]
        if base >= 0:
            self._waiting[base] -= 1
            if not self._waiting[base]:
                # The base's lineage keeps its data, so that this last delta can still be scanned against it.
                self._held_bytes -= len(self._held.pop(base, b""))
                self._lineages.pop(base, None)
        if self._waiting[node]:
            self._lineages[node] = lineage
            self._held[node] = data
            self._held_bytes += len(data)
            while self._held_bytes > HELD_BYTES_MAX and len(self._held) > 1:
                self._drop(next(iter(self._held)))

    def _drop(self, node: int) -> None:
        data = self._held.pop(node, None)
        if data is not None:
            self._held_bytes -= len(data)
            self._lineages[node].data = None
