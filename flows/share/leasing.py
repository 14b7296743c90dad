"""The process of a lease manager: it steps the lease manager, gives signs of life, and outlasts a store that is away
for a while.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from multiprocessing.connection import Connection
from typing import NamedTuple

from gossip.connectors.report.display import counted
from gossip.connectors.share.leases import Leases
from gossip.connectors.share.machines import MachineRecord, Presence
from gossip.connectors.share.parked import read_unparked
from gossip.connectors.share.store import Store
from gossip.flows.service.log import log
from gossip.flows.share.lease_manager import RENEWALS, LeaseManager, Work
from gossip.schemas.errors import GossipError, RetryableError

_BUSY_SECONDS, _IDLE_SECONDS, _TROUBLE_SECONDS = 0.05, 0.2, 1.0
"""Between two steps."""


class Standing(NamedTuple):
    """What a lease manager tells its machine whenever it changes."""

    first: bool = False
    """Of the living machines this is the first: it looks after the lake."""
    completed: int = 0
    unparked: bool = False
    """Somebody has forgiven units their attempts since the cluster began."""
    parked: tuple[str, ...] | None = None
    """Once all shards of a scan have ended: the targets that were left out, by whatever machine."""


class Closing(NamedTuple):
    """What a machine tells its lease manager when the cluster has ended."""

    crashed: bool
    for_good: bool


@dataclass(frozen=True, slots=True)
class Member:
    """A machine, as its lease manager knows it."""

    store: Store
    id: int
    record: Callable[[], MachineRecord]
    unparked: str | None
    """Tag of the forgiven attempts that the cluster goes by."""


class LeaseProcess:
    """Runs until the machine says `Closing`. Raises what ends the cluster: a lost shard, a store that stays away."""

    def __init__(self, member: Member, work: Work, pipe: Connection) -> None:
        self._member, self._work, self._pipe = member, work, pipe
        self._presence = Presence(member.store, member.id)
        self._leases = Leases(member.store, member.id, work.lease, self._presence.now)
        self._manager = LeaseManager(self._presence.id, self._leases, work)
        self._standing = Standing()
        self._beat_due = 0.0
        self._away: float | None = None
        """Since when the store does not answer."""
        self._said = (0, 0)

    def run(self, failed: Callable[[BaseException], None]) -> None:
        """`failed` is told what ends the cluster; the shards are given back all the same, once it has ended."""
        try:
            while not self._pipe.poll(self._pause()):
                self._try_step()
        except GossipError as err:
            failed(err)
        closing: Closing = self._pipe.recv()
        self._manager.close(crashed=closing.crashed)
        with suppress(GossipError):
            if closing.for_good and self._work.assignments.once:
                self._presence.write(replace(self._record(), left=True))
            elif closing.for_good:
                self._presence.leave()

    def _pause(self) -> float:
        if self._away is not None:
            return _TROUBLE_SECONDS
        return _BUSY_SECONDS if self._manager.busy else _IDLE_SECONDS

    def _try_step(self) -> None:
        now = time.monotonic()
        try:
            if now >= self._beat_due or self._away is not None:
                self._beat()
                self._beat_due = now + self._work.lease / RENEWALS
            self._manager.step()
        except RetryableError as err:
            if self._away is None:
                self._away = now
                log(str(err), "warning")
            if time.monotonic() - self._away > self._work.lease:
                raise
            return
        self._away = None
        self._tell(completed=self._manager.completed)
        if self._manager.finished and self._standing.parked is None:
            self._tell(parked=tuple(name for shard in self._work.shards for name in self._leases.parked(shard)))
            self._work.rounds.stop()

    def _beat(self) -> None:
        manager, work = self._manager, self._work
        manager.renew()
        self._presence.write(self._record())
        manager.living = self._presence.living(work.lease)
        place, machines = manager.living.index(self._presence.id), len(manager.living)
        self._tell(first=place == 0)
        if work.assignments.once:
            return
        self._tell(unparked=read_unparked(self._member.store)[1] != self._member.unparked)
        manager.quota = len(work.shards) // machines + (place < len(work.shards) % machines)
        if place == 0:
            self._presence.forget_the_dead()
        if (machines, manager.quota) != self._said:
            self._said = machines, manager.quota
            work.say(f"{counted(machines, 'machine')}: this one takes {manager.quota} of {len(work.shards)} shards")

    def _record(self) -> MachineRecord:
        return replace(self._member.record(), lanes=len(self._work.shards))

    def _tell(self, **changed: object) -> None:
        standing = self._standing._replace(**changed)  # type: ignore[arg-type]
        if standing != self._standing:
            self._standing = standing
            self._pipe.send(standing)
