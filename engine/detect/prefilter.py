"""Where Vectorscan says that a rule or encoded text may be: by a look at a whole document, or at what changed in it.

A hit is one number, its end and then its expression, so that hits sort by place, move by an addition, and a thousand of
them cost little. Where the rules have an expression whose hits have no bound, every document is read whole.
"""

from __future__ import annotations

from array import array
from typing import TYPE_CHECKING

import hyperscan

from gossip.engine.detect.pieces import EDGE_BYTES, MARGIN_BYTES, assembled, neighbourhoods
from gossip.engine.detect.windows import HIT_BITS, Hits, ProbeTable
from gossip.engine.limits import HITS_HELD_MAX
from gossip.engine.rules.compiler import load_database
from gossip.schemas.observer import MATCH, UNOBSERVED, Observer

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gossip.engine.rules.compiler import Program


class Prefilter:
    """The database of one program. One instance per thread: it owns its scratch space."""

    def __init__(self, program: Program, observer: Observer = UNOBSERVED) -> None:
        self._scanned = observer.timed(MATCH, _scanned)
        self._table = ProbeTable(program.probes)
        self._database = load_database(program.database)
        self._near = program.near

    def hits(self, data: bytes) -> array[int] | None:
        """All hits, in order; None where there are more than HITS_HELD_MAX."""
        return array("Q") if self._database is None else self._scanned(self._database, data)

    def streamed(self, data: bytes) -> Hits:
        """What the hits say, however many there are."""
        held = self.hits(data)
        if held is not None:
            return self.read(held)
        said = Hits(self._table)
        some: list[int] = []

        def add(number: int, _start: int, end: int, _flags: int, _context: object) -> None:
            some.append(end << HIT_BITS | number)
            if len(some) == HITS_HELD_MAX:
                said.add_all(some)
                some.clear()

        self._database.scan(data, match_event_handler=add)
        said.add_all(some)
        return said

    def read(self, hits: Iterable[int]) -> Hits:
        """What hits say."""
        said = Hits(self._table)
        said.add_all(hits)
        return said

    def moved(self, data: bytes, known: array[int], copies: bytes, base_size: int) -> array[int] | None:
        """As `hits`, of a document that has ranges of another one, whose hits are `known`: see `pieces`."""
        if not self._near:
            return self.hits(data)
        text, pieces = neighbourhoods(data, copies, base_size, MARGIN_BYTES, EDGE_BYTES)
        found = self.hits(text)
        if found is None or not (found or known):
            return found
        hits = array("Q", assembled(pieces, known, found))
        return hits if len(hits) <= HITS_HELD_MAX else None


def _scanned(database: hyperscan.Database, data: bytes) -> array[int] | None:
    hits: list[int] = []
    try:
        database.scan(data, _add, 0, hits)
    except hyperscan.ScanTerminated:
        return None
    hits.sort()
    return array("Q", hits)


def _add(number: int, _start: int, end: int, _flags: int, hits: list[int]) -> bool | None:
    hits.append(end << HIT_BITS | number)
    return len(hits) > HITS_HELD_MAX or None
