"""The records of a division's key ranges.

A split is a single write: the range's record shrinks and names the new child. A child has no record of its own until it
is claimed. So the ranges that are reached from the root cover all keys once, whenever each of their records was read.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from gossip.connectors.share.cached import CachedFolder
from gossip.connectors.share.divisions import Division
from gossip.connectors.share.records import RUN, TENANT, decoded, encoded, machine_id
from gossip.connectors.share.store import Store
from gossip.engine.shards.cursor import Cursor
from gossip.engine.shards.hints import ShardSpec
from gossip.engine.shards.ranges import EVERYTHING, KeyRange
from gossip.engine.shards.records import Hold, ParkReason, Shard, ShardStatus

UNORDERED, UNREADABLE = ParkReason.POISONED, ParkReason.OTHER
"""The reasons for parking a range: its keys came in another order, or not even the owner could list it."""


class Child(NamedTuple):
    """A range as it was when it was split off."""

    id: int
    range: KeyRange
    ceiling: bytes = b""


ROOT = Child(0, EVERYTHING)


@dataclass(frozen=True, slots=True)
class RangeRecord:
    """A range's holder and progress. Each bound is the successor of a key that ends a unit."""

    shard: Shard
    ceiling: bytes = b""
    """See `Cut`."""
    children: tuple[Child, ...] = ()
    results: Mapping[str, int] = field(default_factory=dict)
    """For each lease in turn: its token, and how many records of results it has stored up to the cursor."""
    objects: int = 0
    size: int = 0
    """With `objects`, the content up to the cursor, whether or not it needed a scan."""
    objects_at_split: int = 0
    split_wanted: bool = False
    """Whether an idle machine has asked for a split."""
    short: bool = False
    """Whether the holder has found that too little is left for a split."""

    @classmethod
    def new(cls, child: Child) -> RangeRecord:
        """Return the record of a range that was never held."""
        return cls(Shard(TENANT, RUN, child.id, ShardSpec(child.range)), child.ceiling)

    @property
    def bounds(self) -> tuple[bytes, bytes]:
        """The key after which the range begins, and its last key. Each is empty if there is no such bound."""
        return self.shard.spec.range.start[:-1], self.shard.spec.range.end[:-1]

    def data(self) -> bytes:
        """Return the bytes to store."""
        shard, hold = self.shard, self.shard.hold
        return encoded(
            {
                "range": _stored(Child(shard.id, shard.spec.range, self.ceiling)),
                "status": shard.status.name.lower(),
                "reason": None if shard.park_reason is None else shard.park_reason.name.lower(),
                "fence": shard.fence,
                "holder": hold and machine_id(hold.owner),
                "deadline": hold and hold.deadline,
                "cursor": (shard.cursor.key or b"").hex(),
                "failures": shard.failures,
                "children": list(map(_stored, self.children)),
                "results": list(self.results.items()),
                "progress": [self.objects, self.size, self.objects_at_split],
                "split_wanted": self.split_wanted,
                "short": self.short,
            }
        )


def _stored(child: Child) -> list[str]:
    return [f"{child.id:016x}", child.range.start.hex(), child.range.end.hex(), child.ceiling.hex()]


def _child(stored: list[str]) -> Child:
    start, end, ceiling = map(bytes.fromhex, stored[1:])
    return Child(int(stored[0], 16), KeyRange(start, end), ceiling)


def _parsed(fields: dict[str, Any]) -> RangeRecord:
    own, children = _child(fields["range"]), tuple(map(_child, fields["children"]))
    shard = Shard(
        TENANT,
        RUN,
        own.id,
        ShardSpec(own.range),
        Cursor(bytes.fromhex(fields["cursor"]) or None),
        ShardStatus[fields["status"].upper()],
        fields["reason"] and ParkReason[fields["reason"].upper()],
        fields["holder"] and Hold(int(fields["holder"], 16), int(fields["deadline"])),
        int(fields["fence"]),
        spawned=tuple(child.id for child in children),
        failures=int(fields["failures"]),
    )
    objects, size, at_split = map(int, fields["progress"])
    results, wanted, short = dict(fields["results"]), bool(fields["split_wanted"]), bool(fields["short"])
    return RangeRecord(shard, own.ceiling, children, results, objects, size, at_split, wanted, short)


class RangeTable:
    """Reads and writes the ranges of one division. Methods raise `GossipError`."""

    def __init__(self, store: Store, division: Division) -> None:
        self.store, self.division = store, division
        self._folder = f"{division.folder}/shards"
        self._cached = CachedFolder(store, self._folder, _parsed)

    def ranges(self) -> list[RangeRecord]:
        """Return all ranges in key order, or none if the division has been removed."""
        stored = {record.shard.id: record for record in self._cached.read().values()}
        found, todo = [], [ROOT] if ROOT.id in stored else []
        while todo:
            child = todo.pop()
            found.append(stored.get(child.id) or RangeRecord.new(child))
            todo += found[-1].children  # the latest child has the lowest keys
        return found

    def read(self, shard: int) -> tuple[RangeRecord | None, str | None]:
        """Return the record of a range and its tag, or two Nones if it has none."""
        name = f"{self._folder}/{shard:016x}"
        found = self.store.get(name)
        if found is None:
            return None, None
        with decoded(self.store, name, found.data) as fields:
            return _parsed(fields), found.tag

    def write(self, record: RangeRecord, tag: str | None) -> str:
        """Store a record if the stored one still has `tag`, and return the new tag. Raises as `Store.put` does."""
        return self.store.put(f"{self._folder}/{record.shard.id:016x}", record.data(), tag)
