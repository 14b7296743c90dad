"""A shard's record in a share, and what all records have in common: they are JSON, and no two writes are alike."""

from __future__ import annotations

import json
import secrets
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from typing import Any

from gossip.connectors.share.store import Store
from gossip.engine.identity import tenant_id
from gossip.engine.limits import FAILURES_BEFORE_PARK
from gossip.engine.shards.cursor import Cursor
from gossip.engine.shards.hints import ShardSpec
from gossip.engine.shards.ranges import EVERYTHING
from gossip.engine.shards.records import Hold, ParkReason, Shard, ShardStatus
from gossip.schemas.errors import PermanentError

FOLDER = "lanes"
TENANT, RUN = tenant_id(b"share"), 1
"""Of all shards: the place of a record says whose it is."""


def encoded(said: Mapping[str, Any]) -> bytes:
    """A record's bytes. In S3 equal content has one tag, and "only if unchanged" would pass for an outdated one."""
    return json.dumps({**said, "write": secrets.token_hex(8)}).encode()


@contextmanager
def decoded(store: Store, name: str, data: bytes) -> Iterator[dict[str, Any]]:
    """What a record says. What is wrong with it, also in the block, is a PermanentError."""
    try:
        said = json.loads(data)
        said.pop("write", None)
        yield said
    except (ValueError, KeyError, TypeError, AttributeError) as err:
        raise PermanentError(f"{store.shown}: {name} is damaged; go on under another name: nothing is lost") from err


@dataclass(frozen=True, slots=True)
class ShardRecord:
    """Who has a shard, and how far it is. Targets are known by their names; the shard's cursor is one of them."""

    shard: Shard
    under_way: tuple[str, ...] = ()
    """Written down before they begin."""
    deaths: Mapping[str, int] = field(default_factory=dict)
    """Targets that are to be scanned whatever the cursor says, and how many machines died while they were under way."""
    tried: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """More of these: targets that could not be read in full, and the machines that have tried."""
    parked: Mapping[str, str] = field(default_factory=dict)
    """Targets that are left out until somebody unparks them, and why."""

    @classmethod
    def new(cls, shard: int) -> ShardRecord:
        """Of a shard that nobody had yet."""
        return cls(Shard(TENANT, RUN, shard, ShardSpec(EVERYTHING)))

    def after_death(self) -> ShardRecord:
        """Its holder has died: that counts against all that was under way."""
        counted = {name: self.deaths.get(name, 0) + 1 for name in self.under_way}
        return replace(self, under_way=(), deaths={**self.deaths, **counted})

    def suspects(self, name: str) -> bool:
        """Whether one more death parks a target."""
        return self.deaths.get(name, 0) == FAILURES_BEFORE_PARK - 1

    def kills(self, name: str) -> bool:
        """Whether a target is to be parked."""
        return self.deaths.get(name, 0) >= FAILURES_BEFORE_PARK

    def leaves_to_others(self, machine: str, living: Collection[str]) -> bool:
        """Whether a machine has tried all that could not be read, and another has not: the fault may be its own."""
        have = {each for each in (machine, *living) if all(each in machines for machines in self.tried.values())}
        return machine in have and not have.issuperset(living)

    def data(self) -> bytes:
        """As it is stored."""
        shard, hold = self.shard, self.shard.hold
        return encoded(
            {
                "status": shard.status.name.lower(),
                "fence": shard.fence,
                "holder": hold and machine_id(hold.owner),
                "deadline": hold and hold.deadline,
                "cursor": shard.cursor.key and shard.cursor.key.decode("utf-8", "surrogateescape"),
                "under_way": self.under_way,
                "deaths": self.deaths,
                "tried": self.tried,
                "parked": self.parked,
            }
        )


def name_of(shard: int) -> str:
    """What a shard's record is called in its folder."""
    return f"{shard:04d}"


def machine_id(owner: int) -> str:
    """What records call a machine."""
    return f"{owner:016x}"


def key_of(name: str) -> bytes:
    """A target's place among those of its shard."""
    return name.encode("utf-8", "surrogateescape")


def read_shard(store: Store, shard: int) -> tuple[ShardRecord, str | None]:
    """A shard's record with its tag; None for that of a shard that nobody had yet. Raises errors of ours."""
    name = f"{FOLDER}/{name_of(shard)}"
    found = store.get(name)
    if found is None:
        return ShardRecord.new(shard), None
    with decoded(store, name, found.data) as said:
        status = ShardStatus[said["status"].upper()]
        state = replace(
            ShardRecord.new(shard).shard,
            status=status,
            park_reason=ParkReason.TOO_MANY_ERRORS if status is ShardStatus.PARKED else None,
            fence=int(said["fence"]),
            hold=said["holder"] and Hold(int(said["holder"], 16), int(said["deadline"])),
            cursor=Cursor(said["cursor"] and key_of(said["cursor"])),
        )
        targets = (dict(said[part]) for part in ("deaths", "tried", "parked"))
        return ShardRecord(state, tuple(said["under_way"]), *targets), found.tag


def write_shard(store: Store, record: ShardRecord, tag: str | None) -> str:
    """Store a record if the one there still has the tag; returns the new tag. Raises OvertakenError, errors of ours."""
    return store.put(f"{FOLDER}/{name_of(record.shard.id)}", record.data(), tag)
