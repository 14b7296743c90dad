"""The JSON records of a shared scan's shards and machines. A machine's record is its heartbeat and its status."""

from __future__ import annotations

import json
import secrets
import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass, field, replace
from typing import Any

from gossip.connectors.share.store import OvertakenError, Store
from gossip.engine.identity import tenant_id
from gossip.engine.limits import FAILURES_BEFORE_PARK
from gossip.engine.shards.cursor import Cursor
from gossip.engine.shards.hints import ShardSpec
from gossip.engine.shards.ranges import EVERYTHING
from gossip.engine.shards.records import Hold, ParkReason, Shard, ShardStatus
from gossip.schemas.errors import PermanentError

FOLDER = "lanes"
TENANT, RUN = tenant_id(b"share"), 1
"""Placeholders that `engine/shards` requires. A record's location already says which share it belongs to."""
MACHINES = "machines"
FORGOTTEN_SECONDS = 86400.0
"""The record of a watch's machine that has been silent for so long is removed."""
STAMP_SECONDS = 1.5
"""How far a store's modification time may be off even if the clocks agree: some report whole seconds."""


def encoded(fields: Mapping[str, Any]) -> bytes:
    """Return a record's bytes, with a nonce: in S3 equal content has equal tags, so an outdated tag would match."""
    return json.dumps({**fields, "write": secrets.token_hex(8)}).encode()


@contextmanager
def decoded(store: Store, name: str, data: bytes) -> Iterator[dict[str, Any]]:
    """Yield a record's fields. Malformed content, even if noticed inside the block, raises PermanentError."""
    try:
        fields = json.loads(data)
        fields.pop("write", None)
        yield fields
    except (ValueError, KeyError, TypeError, AttributeError) as err:
        raise PermanentError(f"{store.shown}: {name} is damaged; go on under another name: nothing is lost") from err


@dataclass(frozen=True, slots=True)
class ShardRecord:
    """A shard's holder and progress. Targets are identified by name, and the shard's cursor is such a name."""

    shard: Shard
    under_way: tuple[str, ...] = ()
    """Targets that are being scanned; recorded before they start."""
    deaths: Mapping[str, int] = field(default_factory=dict)
    """Targets to scan regardless of the cursor, each with the number of machines that died while scanning it."""
    tried: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """Further targets to scan: those that could not be read in full, with the machines that have tried."""
    parked: Mapping[str, str] = field(default_factory=dict)
    """Targets that are left out until somebody unparks them, and why."""

    @classmethod
    def new(cls, shard: int) -> ShardRecord:
        """Return the record of a shard that was never held."""
        return cls(Shard(TENANT, RUN, shard, ShardSpec(EVERYTHING)))

    def after_death(self) -> ShardRecord:
        """Return the record after its holder died, which counts against every target that was under way."""
        counted = {name: self.deaths.get(name, 0) + 1 for name in self.under_way}
        return replace(self, under_way=(), deaths={**self.deaths, **counted})

    def suspects(self, name: str) -> bool:
        """Whether one more death parks a target."""
        return self.deaths.get(name, 0) == FAILURES_BEFORE_PARK - 1

    def kills(self, name: str) -> bool:
        """Whether a target is to be parked."""
        return self.deaths.get(name, 0) >= FAILURES_BEFORE_PARK

    def leaves_to_others(self, machine: str, living: Collection[str]) -> bool:
        """Whether `machine` has tried every unreadable target and a living one has not: the fault may be local."""
        have = {each for each in (machine, *living) if all(each in machines for machines in self.tried.values())}
        return machine in have and not have.issuperset(living)

    def data(self) -> bytes:
        """Return the bytes to store."""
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
    """Return the name of a shard's record within its folder."""
    return f"{shard:04d}"


def machine_id(owner: int) -> str:
    """Return a machine's id as records write it."""
    return f"{owner:016x}"


def key_of(name: str) -> bytes:
    """Return the key that orders a target within its shard."""
    return name.encode("utf-8", "surrogateescape")


def read_shard(store: Store, shard: int) -> tuple[ShardRecord, str | None]:
    """Return a shard's record and its tag, which is None if the shard was never held. Raises `GossipError`."""
    name = f"{FOLDER}/{name_of(shard)}"
    found = store.get(name)
    if found is None:
        return ShardRecord.new(shard), None
    with decoded(store, name, found.data) as fields:
        status = ShardStatus[fields["status"].upper()]
        state = replace(
            ShardRecord.new(shard).shard,
            status=status,
            park_reason=ParkReason.TOO_MANY_ERRORS if status is ShardStatus.PARKED else None,
            fence=int(fields["fence"]),
            hold=fields["holder"] and Hold(int(fields["holder"], 16), int(fields["deadline"])),
            cursor=Cursor(fields["cursor"] and key_of(fields["cursor"])),
        )
        targets = (dict(fields[part]) for part in ("deaths", "tried", "parked"))
        return ShardRecord(state, tuple(fields["under_way"]), *targets), found.tag


def write_shard(store: Store, record: ShardRecord, tag: str | None) -> str:
    """Store a record if the stored one still has `tag`, and return the new tag. Raises as `Store.put` does."""
    return store.put(f"{FOLDER}/{name_of(record.shard.id)}", record.data(), tag)


@dataclass(frozen=True, slots=True)
class MachineRecord:
    """A machine's heartbeat and progress."""

    name: str
    lease: float
    """Seconds after which it counts as gone, unless it has written again."""
    lanes: int
    """The number of shards, under the name that the stored format has for it."""
    targets: int
    """This and `lanes` describe the whole share, by this machine's list. The next three count its own work."""
    rounds: int = 0
    bytes: int = 0
    findings: int = 0
    seconds: float = 0.0
    """Time since the machine started."""
    left: bool = False


class Presence:
    """One machine's heartbeat, and its view of the others and of the store's clock. Methods raise `GossipError`."""

    def __init__(self, store: Store, owner: int, steady: Callable[[], float] = time.monotonic) -> None:
        self._store = store
        self.id = machine_id(owner)
        self._steady = steady
        self._offset = time.time() - steady()
        self._tag: str | None = None
        self._written: dict[str, float] = {}
        """By machine: when it last wrote."""

    def now(self) -> float:
        """Return Unix time by the store's clock, the only one that all machines share."""
        return self._steady() + self._offset

    def write(self, record: MachineRecord) -> None:
        """Write a heartbeat, then read the other machines' heartbeats and the store's time."""
        before = time.time()
        self._put(encoded(asdict(record)))
        after, steady = time.time(), self._steady()
        self._written = {name: listed.modified for name, listed in self._store.listed(MACHINES).items()}
        stamp = self._written.get(self.id, after)
        self._offset = (after if before - STAMP_SECONDS <= stamp <= after + STAMP_SECONDS else stamp) - steady

    def living(self, lease: float) -> list[str]:
        """Return the sorted ids of the machines with a heartbeat at most one lease before this machine's last."""
        since = self._written.get(self.id, 0) - lease - STAMP_SECONDS
        return sorted({self.id, *(name for name, written in self._written.items() if written >= since)})

    def forget_the_dead(self) -> None:
        """Remove the records of machines that are long gone."""
        for name, written in self._written.items():
            if written < self.now() - FORGOTTEN_SECONDS:
                self._store.delete(f"{MACHINES}/{name}")

    def leave(self) -> None:
        """Remove this machine's record, so that the others notice at once."""
        self._store.delete(f"{MACHINES}/{self.id}")

    def _put(self, data: bytes) -> None:
        name = f"{MACHINES}/{self.id}"
        try:
            self._tag = self._store.put(name, data, self._tag)
        except OvertakenError:  # by this machine's last cluster
            found = self._store.get(name)
            self._tag = self._store.put(name, data, found.tag if found else None)


def read_machine(store: Store, machine: str) -> MachineRecord | None:
    """Return a machine's record by its id; None if it is gone. Raises `GossipError`."""
    name = f"{MACHINES}/{machine}"
    found = store.get(name)
    if found is None:
        return None
    with decoded(store, name, found.data) as fields:
        return MachineRecord(**fields)
