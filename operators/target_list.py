"""The targets of a watch, which may come and go while its processes run."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import astuple
from typing import Any, NamedTuple

from gossip.operators.shared import SharedLog
from gossip.schemas.units import Target

SPARE_TARGETS = 4096
"""A list that may change has room for this many added targets, and for as many again as it began with."""


class Change(NamedTuple):
    """The targets that one change has added, and the indexes of those that it has removed."""

    added: tuple[Target, ...]
    removed: tuple[int, ...]


def target_from(fields: list[Any]) -> Target:
    """The target whose fields were passed as JSON."""
    kind, location, name, options, index = fields
    return Target(kind, location, name, tuple(map(tuple, options)), index)


class TargetList(Sequence[Target]):
    """A list that one process changes and its children read. Create it before forking.

    An index is never used again, and a removed target keeps its place, because its results may still be under way.
    `spare` is the number of targets that can be added.
    """

    def __init__(self, targets: Iterable[Target], spare: int = 0) -> None:
        self.first = tuple(targets)
        """The targets before the first change."""
        self.capacity = len(self.first) + spare
        self._targets, self._removed = list[Target](), set[int]()
        self._by_location: dict[str, tuple[int, ...]] = {}
        self._add(self.first)
        self._changes: list[Change] = []
        self._log = SharedLog(self._apply)

    def __len__(self) -> int:
        self._log.catch_up()
        return len(self._targets)

    def __getitem__(self, index: Any) -> Any:
        self._log.catch_up()
        return self._targets[index]

    def change(self, added: Sequence[Target], removed: Iterable[int]) -> bool:
        """Add and remove targets, or return False if there is no room. The added ones have the next free indexes."""
        return len(self) + len(added) <= self.capacity and self._log.append(([*map(astuple, added)], [*removed]))

    @property
    def changes(self) -> Sequence[Change]:
        """All changes so far, oldest first."""
        self._log.catch_up()
        return self._changes

    def is_current(self, index: int) -> bool:
        """Whether a target has not been removed."""
        self._log.catch_up()
        return index not in self._removed

    def current(self) -> list[Target]:
        """The targets that have not been removed."""
        self._log.catch_up()
        return [target for target in self._targets if target.index not in self._removed]

    def at(self, location: str) -> tuple[int, ...]:
        """The indexes of the targets at a location, removed ones included."""
        self._log.catch_up()
        return self._by_location.get(location, ())

    def has(self, location: str) -> bool:
        """Whether a current target is at a location."""
        return any(map(self.is_current, self.at(location)))

    def _add(self, targets: tuple[Target, ...]) -> None:
        self._targets += targets
        for target in targets:
            self._by_location[target.location] = (*self._by_location.get(target.location, ()), target.index)

    def _apply(self, record: list[Any]) -> None:
        change = Change(tuple(map(target_from, record[0])), tuple(record[1]))
        self._add(change.added)
        self._removed.update(change.removed)
        self._changes.append(change)
