"""The machines of a shared scan. Each writes its own record, as a heartbeat and for `gossip status`."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import asdict, dataclass

from gossip.connectors.share.records import decoded, encoded, machine_id
from gossip.connectors.share.store import OvertakenError, Store

FOLDER = "machines"
FORGOTTEN_SECONDS = 86400.0
"""The record of a watch's machine that has been silent for so long is removed."""
STAMP_SECONDS = 1.5
"""How far a store's modification time may be off even if the clocks agree: some report whole seconds."""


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
        self._written = {name: listed.modified for name, listed in self._store.listed(FOLDER).items()}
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
                self._store.delete(f"{FOLDER}/{name}")

    def leave(self) -> None:
        """Remove this machine's record, so that the others notice at once."""
        self._store.delete(f"{FOLDER}/{self.id}")

    def _put(self, data: bytes) -> None:
        name = f"{FOLDER}/{self.id}"
        try:
            self._tag = self._store.put(name, data, self._tag)
        except OvertakenError:  # by this machine's last cluster
            found = self._store.get(name)
            self._tag = self._store.put(name, data, found.tag if found else None)


def read_machine(store: Store, machine: str) -> MachineRecord | None:
    """Return a machine's record by its id; None if it is gone. Raises `GossipError`."""
    name = f"{FOLDER}/{machine}"
    found = store.get(name)
    if found is None:
        return None
    with decoded(store, name, found.data) as fields:
        return MachineRecord(**fields)
