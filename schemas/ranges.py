"""The values with which a bucket or folder is listed and scanned in ranges of keys."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime
from typing import NamedTuple, Protocol

from gossip.schemas.protocols import IncrementalSource
from gossip.schemas.results import Result, UnitResult
from gossip.schemas.summary import Loss, Totals
from gossip.schemas.units import ScanUnit


class UnorderedError(Exception):
    """A store does not list its keys in the assumed order, so ranges of that order would miss some."""


@dataclass
class Span:
    """The keys above `after`, up to and including `last`. An empty bound means that there is none."""

    after: bytes = b""
    last: bytes = b""
    """It may be lowered during a listing, to a key that has not been listed yet."""
    order: int = 0
    """Which of the source's key orders applies."""

    def ends_before(self, key: bytes) -> bool:
        """Whether a key lies beyond the span."""
        return bool(self.last) and key > self.last


@dataclass
class Unlisted:
    """The counts of the entries that a listing has left out, and its losses."""

    totals: Totals = field(default_factory=Totals)
    losses: list[Loss] = field(default_factory=list)

    def add(self, other: Unlisted) -> None:
        """Add the counts and losses of another part of the listing."""
        self.totals.add(other.totals)
        self.losses += other.losses


class ListedUnit(NamedTuple):
    """A unit of a range, and what the listing has left out since the unit before it."""

    key: bytes
    """The unit's last key, if a listing that starts after it gives exactly the remaining units; else empty."""
    unit: ScanUnit | None
    """None in the last item of a range."""
    objects: int
    unlisted: Unlisted


class Sampled(NamedTuple):
    """A key of a sample."""

    key: bytes
    ends_unit: bool
    """Whether a unit ends at this key wherever the listing has begun. A split there changes no unit."""


class DivisibleSource(IncrementalSource, Protocol):
    """A source that can list a range of its keys. Keys are bytes that ascend in the order of its listing."""

    @property
    def key_orders(self) -> int:
        """The number of orders in which its store may be listing; 0 if this target cannot be divided."""

    def list_range(self, span: Span) -> Iterator[ListedUnit]:
        """Yield the units of a span whose bounds end units. Raises UnorderedError, and as `plan` does."""

    def sample(self, span: Span) -> Iterator[Sampled]:
        """Yield the keys of a span whose bounds need not exist. Raises as `plan` does."""


@dataclass(frozen=True, slots=True)
class RangeUnit(ScanUnit):
    """A unit whose result goes back to the holder of its range instead of to the commit step."""

    ticket: int = 0


@dataclass(kw_only=True)
class RangeResult(UnitResult):
    """The result of a `RangeUnit`."""

    ticket: int


@dataclass(kw_only=True)
class RangeTotals(Result):
    """The totals of a `RangeUnit`, for the report of the machine that has scanned it."""

    helping: bool
    """Whether another machine owns the target, and reports its findings and losses."""


class Delivered(NamedTuple):
    """A unit as the owner of its target receives it."""

    id: str
    kind: str
    result: Result | None = None
    """None if the ledger made a scan unnecessary."""
    started: datetime | None = None
    attempts: int = 0
    """The failed attempts that the ledger had before this one."""


class Delivery(NamedTuple):
    """Consecutive units of a range, and what their part of the listing has left out."""

    units: list[Delivered]
    unlisted: Unlisted
