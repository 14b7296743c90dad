"""A lake in memory that keeps its promises as Delta tables do, and breaks where real storage may.

A table is a log of commits. Who opens it sees the log as it is then; a write is refused where another commit of the
same shard came since, and joins all others. `tests/simulation/test_lake.py` holds the real tables to the same.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from deltalake.exceptions import CommitFailedError

from gossip.connectors.lake.storage import LakeMissingError
from gossip.schemas.errors import RetryableError
from gossip.schemas.tables import TABLES
from tests.simulation.processes import pause

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
    from random import Random

    from gossip.schemas.rows import Columns


@dataclass
class Trouble:
    """How often storage fails, in parts of a million."""

    refused: int = 0
    """An error, and nothing was written."""
    unheard: int = 0
    """An error, though it was written."""


@dataclass
class Commit:
    """One shard's part of a commit in a table's log."""

    columns: Columns
    app_id: str
    version: int
    write_ahead: Columns | None = None


@dataclass
class MemoryLake:
    """Stands where a `Location` does. `told` hears of every commit: table, commit."""

    draw: Random
    trouble: Trouble = field(default_factory=Trouble)
    told: Callable[[str, Commit], None] = lambda _table, _commit: None
    logs: dict[str, list[Commit]] = field(default_factory=dict)
    shown: str = "memory"
    local: None = None

    def table(self, name: str, *, create: bool = False) -> MemoryTable:
        """As `Location.table`."""
        pause()
        self.may_fail(self.trouble.refused // 10, name)
        if name not in self.logs:
            if not create:
                raise LakeMissingError("no lake there")
            self.logs[name] = []
        return MemoryTable(self, name)

    def chance(self, ppm: int) -> bool:
        """Whether something happens that happens so often; nothing is drawn for what never does."""
        return ppm > 0 and self.draw.random() * 1_000_000 < ppm

    def may_fail(self, ppm: int, where: str) -> None:
        """Raises what storage does, sometimes."""
        if self.chance(ppm):
            raise RetryableError(f"table {where}: cannot write to it: simulated; try again")


class MemoryTable:
    """A `LakeTable`."""

    def __init__(self, lake: MemoryLake, name: str) -> None:
        self._lake = lake
        self._log = lake.logs[name]
        self.name = name
        self.shown = f"table {name}"
        self.shards = None
        self.seen = len(self._log)
        """How much of the log this sees."""

    def cache_rows(self) -> None:
        """All are in memory."""

    def refresh(self) -> None:
        """See the commits of others."""
        pause()
        self.seen = len(self._log)

    def shard_version(self, shard: str) -> int:
        """Number of the last commit of a shard, 0 where there is none."""
        return next((c.version for c in reversed(self._log[: self.seen]) if c.app_id == shard), 0)

    def write(self, columns: Columns, numbers: Mapping[str, int], write_ahead: Columns | None = None) -> None:
        """Commit rows, for all shards or none."""
        pause()
        lake = self._lake
        lake.may_fail(lake.trouble.refused, self.name)
        if any(commit.app_id in numbers for commit in self._log[self.seen :]):
            raise CommitFailedError("a commit of one of the lanes came first")
        for shard, seq in numbers.items():
            self._log.append(
                Commit(_of_shard(columns, shard), shard, seq, write_ahead and _of_shard(write_ahead, shard))
            )
            lake.told(self.name, self._log[-1])
        self.seen = len(self._log)
        lake.may_fail(lake.trouble.unheard, self.name)
        pause()

    def write_ahead_records(self, shard: str, after: int) -> list[tuple[int, Columns]]:
        """The write-ahead records of a shard's later commits."""
        found = [c for c in self._log[: self.seen] if c.app_id == shard and c.version > after]
        return [(commit.version, commit.write_ahead) for commit in found if commit.write_ahead is not None]

    def rows(
        self, columns: Sequence[str], shard: str, where: Mapping[str, str | int], without: Collection[str] = ()
    ) -> Iterator[tuple[Any, ...]]:
        """Values of some columns in the rows of a shard."""
        for commit in self._log[: self.seen]:
            held = commit.columns
            if commit.app_id != shard:
                continue
            chosen = range(len(held["lane"]))
            for name, value in where.items():
                values = held[name]
                chosen = [at for at in chosen if values[at] == value]
            if without:
                units = held["unit_id"]
                chosen = [at for at in chosen if units[at] not in without]
            wanted = [held[name] for name in columns]
            for at in chosen:
                yield tuple(values[at] for values in wanted)


def _of_shard(columns: Columns, shard: str) -> Columns:
    if set(columns.get("lane", ())) <= {shard}:
        return columns
    own = [at for at, name in enumerate(columns["lane"]) if name == shard]
    return {name: [values[at] for at in own] for name, values in columns.items()}


def by_shard(log: list[Commit]) -> dict[str, list[Commit]]:
    """A log's commits, in order, shard by shard."""
    found: dict[str, list[Commit]] = defaultdict(list)
    for commit in log:
        found[commit.app_id].append(commit)
    return found


def rows_of(log: list[Commit], table: str) -> list[dict[str, Any]]:
    """All rows of a log as they lie there."""
    names = [column.name for column in TABLES[table]]
    return [dict(zip(names, row, strict=True)) for c in log for row in zip(*(c.columns[n] for n in names), strict=True)]
