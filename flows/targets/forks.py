"""Tells the targets of an organisation which family of forks they belong to, and keeps mirrors for their relatives."""

from __future__ import annotations

from collections.abc import Iterable

from blake3 import blake3

from gossip.schemas.forks import Families
from gossip.schemas.repositories import Listing
from gossip.schemas.units import Target

ANCESTORS_MAX = 32
LENDERS_KEPT_MAX = 8


def family_options(*listings: Listing) -> dict[str, dict[str, str]]:
    """Return the target options by repository URL. One without forks has them too, since it may get some later.

    A family may be spread over the listings.
    """
    listed = ((its.host, one) for its in listings for one in (*its.filtered, *its.repositories))
    parents = {(host, one.id): one.parent_id for host, one in listed if one.parent_id}
    options = {}
    for host, one in ((its.host, one) for its in listings for one in its.repositories):
        ids = [one.id]
        while (parent := parents.get((host, ids[-1]))) and parent not in ids and len(ids) <= ANCESTORS_MAX:
            ids.append(parent)
        keys = (blake3(ascii((host, each)).encode()).hexdigest(8) for each in ids)
        options[one.url] = {"ancestry": " ".join(keys)}
    return options


class KeptLenders:
    """Keeps one temporary mirror of each of a few families, in a share that decides the order of its targets."""

    def __init__(self, targets: Iterable[Target]) -> None:
        self._families = Families(targets)
        self._scanned: set[int] = set()
        self._kept: dict[int, int] = {}
        """By the first member of a family: the member whose mirror is kept."""

    def unneeded_after(self, target: int) -> set[int]:
        """Note that a target has been scanned, and return the targets whose mirrors can be deleted now."""
        if not (members := self._families.members(target)):
            return {target}
        self._scanned.add(target)
        on_disk = {target, *self._kept.values()}
        best = min(self._kept.pop(members[0], target), target, key=self._families.rank)
        if not self._scanned.issuperset(members):
            self._kept[members[0]] = best
        if len(self._kept) > LENDERS_KEPT_MAX:
            del self._kept[next(iter(self._kept))]
        return on_disk.difference(self._kept.values())
