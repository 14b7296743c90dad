"""The order of the fetches of a list: a fork is fetched when its lender has been scanned."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable

from gossip.schemas.forks import Families
from gossip.schemas.units import Target


class FetchOrder:
    """Knows which forks wait, and which mirrors they will borrow from. Targets are given by index."""

    def __init__(self, targets: Iterable[Target]) -> None:
        given = list(targets)
        self._families = Families(given)
        self._lenders: dict[int, int] = {}
        self._borrowers: defaultdict[int, set[int]] = defaultdict(set)
        for target in given:
            if (lender := self._families.lender(target.index)) is not None:
                self._assign({target.index}, lender)

    def _assign(self, borrowers: set[int], lender: int) -> None:
        self._lenders.update(dict.fromkeys(borrowers, lender))
        self._borrowers[lender] |= borrowers

    def has_relatives(self, target: int) -> bool:
        """Return whether another target belongs to the same family."""
        return bool(self._families.members(target))

    def waits(self, target: int) -> bool:
        """Return whether a target that has not been fetched has a lender."""
        return target in self._lenders

    def lends(self, target: int) -> bool:
        """Return whether a fork that has not been fetched needs the target's mirror."""
        return bool(self._borrowers.get(target))

    def fetched(self, target: int) -> int | None:
        """Note the end of a fetch, and return the target's lender."""
        if (lender := self._lenders.pop(target, None)) is not None:
            self._borrowers[lender].discard(target)
        return lender

    def ready_after(self, target: int, *, failed: bool) -> list[int]:
        """Return the forks to fetch now that a target has ended. If it has failed, the first one takes its place."""
        ready = sorted(self._borrowers.get(target, ()), key=self._families.rank)
        if failed and ready:
            self._borrowers[target] = {ready[0]}
            self._assign(set(ready[1:]), ready[0])
            return ready[:1]
        return ready
