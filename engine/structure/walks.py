"""The interface of readers that follow a structure to its end, however far that is from the match."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator

from gossip.engine.structure.entry import Placed, Span

STEP_BYTES_MAX = 1536 * 1024
"""How far one step of a walk reads in each direction: the size of a row, or of a Kubernetes Secret (1 MiB in base64).
Two steps fit into a segment, so only one earlier segment has to be kept.
"""


class Walk(ABC):
    """Reads the structures at the matches of one rule in one text, in steps, and remembers what later steps need.

    A step at an offset depends only on the bytes within STEP_BYTES_MAX of it. So the text can arrive in pieces.
    The value of an entry is the secret itself: whole, and without the escapes of its format.
    """

    def __init__(self) -> None:
        self.lost = 0
        """How often a structure went on beyond the reach of a step."""

    def through(self, data: bytes, matches: Iterable[Span], limit: int) -> Iterator[Placed]:
        """Yield the entries at ascending matches, and those of all further steps up to `limit`."""
        for match in matches:
            yield from self.read(data, match)
        yield from self.advance(data, limit)

    @abstractmethod
    def read(self, data: bytes, match: Span) -> Iterator[Placed]:
        """Take the steps up to the next match, and begin to read the structure there."""

    @property
    def unfinished(self) -> bool:
        """Whether a structure has steps left."""
        return False

    def advance(self, data: bytes, limit: int) -> Iterator[Placed]:
        """Take the remaining steps at offsets up to `limit`."""
        return iter(())

    def shift(self, dropped: int) -> None:  # noqa: B027 a walk of single steps keeps no offsets
        """Record that the text of later calls lacks the first `dropped` bytes."""


def reach(data: bytes, at: int) -> int:
    """Return the end of the bytes that a step at `at` may read."""
    return min(len(data), at + STEP_BYTES_MAX)


def line_start(data: bytes, at: int) -> int:
    """Return the start of the line that holds `at`, or -1 if it is out of reach. Lines end with LF, CRLF or CR."""
    for distance in (256, 16 * 1024, STEP_BYTES_MAX):
        floor = max(0, at - distance)
        start = max(data.rfind(b"\n", floor, at), data.rfind(b"\r", floor, at)) + 1
        if start or not floor:
            return start
    return -1
