"""Where Vectorscan says that a rule or encoded text may be: by a look at a whole document, or at what changed in it.

A hit is one number, its end and then its expression, so that hits sort by place, move by an addition, and a thousand of
them cost little. Where the rules have an expression whose hits have no bound, every document is read whole.
"""

from __future__ import annotations

from array import array
from functools import partial
from typing import TYPE_CHECKING, Any

import hyperscan

from gossip.engine.detect.search import Bounds, Searcher, line_memory, searched
from gossip.engine.detect.windows import HIT_BITS, Hits
from gossip.engine.limits import HITS_HELD_MAX
from gossip.engine.rules.compiler import load_database
from gossip.schemas.observer import MATCH, UNOBSERVED, Observer

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gossip.engine.rules.compiler import Program


_NO_HITS = array("Q")


class Prefilter:
    """The databases of one program. One instance per thread: it owns their scratch spaces."""

    def __init__(self, program: Program, observer: Observer = UNOBSERVED) -> None:
        self._scanned = observer.timed(MATCH, _scanned)
        self._probes = program.probes
        both = [load_database(database) for database in (program.database, program.other)]
        lined, other = (database and partial(_scanned, database) for database in both)
        self._databases = list(filter(None, both))
        self._searcher = Searcher(lined, other, line_memory(), Bounds())
        self._near = program.near

    def quiet(self, data: bytes) -> bool:
        """Whether there is no hit."""
        return all(self._scanned(database, data) is _NO_HITS for database in self._databases)

    def search(
        self, data: bytes, known: array[int] = _NO_HITS, copies: bytes = b"", size: int = 0
    ) -> array[int] | None:
        """All hits, in order; None where there are more than HITS_HELD_MAX. See `search.searched`."""
        hits = searched(self._searcher, data, known, copies if self._near else b"", size)
        return None if hits is None else array("Q", hits)

    def streamed(self, data: bytes) -> Hits:
        """What the hits say, however many there are. Every byte is searched."""
        said = Hits(self._probes)
        for database in self._databases:
            held: array[int] | None = self._scanned(database, data)
            if held is None:
                _stream(database, data, said)
            elif held:
                said.add_all(held)
        return said

    def read(self, hits: Iterable[int]) -> Hits:
        """What hits say."""
        said = Hits(self._probes)
        said.add_all(hits)
        return said


def _scanned(database: hyperscan.Database, data: bytes) -> array[int] | None:
    hits: list[int] = []
    try:
        database.scan(data, _add, 0, hits)
    except hyperscan.ScanTerminated:
        return None
    return array("Q", sorted(hits)) if hits else _NO_HITS


def _add(number: int, _start: int, end: int, _flags: int, hits: Any) -> bool | None:
    hits.append(end << HIT_BITS | number)
    return len(hits) > HITS_HELD_MAX or None


def _stream(database: hyperscan.Database, data: bytes, said: Hits) -> None:
    some: list[int] = []

    def add(number: int, _start: int, end: int, _flags: int, _context: object) -> None:
        some.append(end << HIT_BITS | number)
        if len(some) == HITS_HELD_MAX:
            said.add_all(some)
            some.clear()

    database.scan(data, match_event_handler=add)
    said.add_all(some)
