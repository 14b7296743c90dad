"""The families of forks among the targets of a run. A family is a repository with all its direct and indirect forks."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, NamedTuple, Protocol

if TYPE_CHECKING:
    from gossip.schemas.results import UnitResult
    from gossip.schemas.units import ScanUnit, Target


def ancestry_of(target: Target) -> list[str]:
    """Return the keys of a listed repository, its parent, and so on. The last one names the family."""
    return target.option("ancestry").split()


class Families:
    """Orders the members of each family, parents first. Targets are given by index."""

    def __init__(self, targets: Iterable[Target]) -> None:
        self._ancestries = {target.index: keys for target in targets if (keys := ancestry_of(target))}
        self._by_key = {keys[0]: index for index, keys in self._ancestries.items()}
        self._members: dict[str, list[int]] = {}
        for index in sorted(self._ancestries, key=self.rank):
            self._members.setdefault(self._ancestries[index][-1], []).append(index)

    def rank(self, target: int) -> tuple[int, int]:
        """Return a member's sort key. Members wait only for those of a lower rank, so they cannot wait in a circle."""
        return len(self._ancestries[target]), target

    def members(self, target: int) -> list[int]:
        """Return the target's family in order, or an empty list if it has no relative among the targets."""
        members = self._members[self._ancestries[target][-1]] if target in self._ancestries else []
        return members if len(members) > 1 else []

    def lender(self, target: int) -> int | None:
        """Return the member that should be scanned before this one: its nearest ancestor, or else the first one."""
        ancestors = (self._by_key[key] for key in self._ancestries.get(target, ()) if key in self._by_key)
        earlier = (one for one in (*ancestors, *self.members(target)[:1]) if self.rank(one) < self.rank(target))
        return next(earlier, None)


class Reduced(NamedTuple):
    """The payload of a unit without the blobs whose results are known."""

    payload: object
    skipped: tuple[tuple[str, str, str], ...]
    """The reason, location and description of what was left out of those blobs, such as images."""


class ScannedBlobs(Protocol):
    """The blobs in which the members of a family have found no match under one policy."""

    def add(self, unit: ScanUnit, result: UnitResult) -> None:
        """Record the result of a unit."""

    def reduced(self, unit: ScanUnit) -> ScanUnit:
        """Return the unit with the same id, and with a `Reduced` payload if some of its blobs need no scan."""


class FamilySource(Protocol):
    """The source of a target that has an ancestry."""

    def scanned_blobs(self, scope: str) -> ScannedBlobs:
        """Return the family's record under the policy that `scope` names."""
