"""The buckets and folders of a share, as one machine knows them."""

from __future__ import annotations

from typing import TYPE_CHECKING, cast

from gossip.engine.incremental.records import shard_of
from gossip.flows.targets.sources import FOLLOWED, open_source
from gossip.operators.planners import short_digest
from gossip.operators.selection import selected, selection_of
from gossip.schemas.protocols import close_source

if TYPE_CHECKING:
    from gossip.connectors.lake.memory import LakeMemory
    from gossip.flows.targets.poller import Poller
    from gossip.schemas.memory import LedgerState
    from gossip.schemas.ranges import DivisibleSource
    from gossip.schemas.units import Target


def key_of(target: Target) -> str:
    """Return the name under which all machines find a target's division."""
    return short_digest(ascii((target.name, target.options)))


def _may_divide(target: Target) -> bool:
    return target.kind in ("files", "objects") or bool(target.option(FOLLOWED))


class DivisibleTargets:
    """Finds and opens the targets that can be divided, and reads their state in the ledger."""

    def __init__(self, poller: Poller, memory: LakeMemory) -> None:
        self._poller, self._memory = poller, memory
        self._by_key: dict[str, list[Target]] = {}
        self._indexed = 0

    def by_key(self) -> dict[str, list[Target]]:
        """Return the targets that may be divisible. A watch may have removed one and added it again."""
        for target in self._poller.targets[self._indexed :]:
            self._indexed += 1
            if _may_divide(target):
                self._by_key.setdefault(key_of(target), []).append(target)
        return self._by_key

    def is_current(self, target: Target) -> bool:
        """Whether a target is still in this machine's list."""
        return self._poller.targets.is_current(target.index)

    def open(self, target: Target) -> DivisibleSource | None:
        """Open the source of a target, or return None if it cannot be divided. Raises the errors of opening it."""
        if not _may_divide(target):
            return None
        source = selected(open_source(target), selection_of(self._poller.config))
        if getattr(source, "key_orders", 0):
            return cast("DivisibleSource", source)
        close_source(source)
        return None

    def item(self, target: Target) -> bytes:
        """Return the id of a target, which is empty if it is a folder that does not exist here."""
        return self._poller.item(target.index)

    def settings(self, target: Target) -> str:
        """Return this machine's value for `Division.settings`."""
        return f"{self.item(target).hex()} {self._memory.context.policy_hash}"

    def state(self, item: bytes) -> LedgerState:
        """Read a target's current state in the ledger. Each calling thread keeps a cache. Raises `GossipError`."""
        self._memory.refresh()
        return self._memory.known(item.hex(), shard_of(item.hex(), self._memory.shards))
