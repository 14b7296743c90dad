"""This machine as a member of a share: it joins before each cluster, and has a lease manager beside it.

This process forks, so it never asks the store itself.

The process of a lease manager: it steps the lease manager, gives signs of life, and outlasts a store that is away
for a while.
"""

from __future__ import annotations

import multiprocessing
import secrets
import socket
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from multiprocessing.connection import Connection
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.lake.making import make_table
from gossip.connectors.report.display import counted
from gossip.connectors.share.leases import Leases, LostShardError, read_unparked
from gossip.connectors.share.machines import MachineRecord, Presence
from gossip.connectors.share.manifest import SHARDS, Manifest, agreed, folder_of
from gossip.connectors.share.opening import store_of
from gossip.connectors.share.store import Store
from gossip.connectors.state import folder
from gossip.engine.identity import tenant_key_id
from gossip.flows.process.child import end_child, run_in_child, start_child
from gossip.flows.process.errors import ClusterError, error_of
from gossip.flows.run.keys import open_tenant_key
from gossip.flows.service.log import log
from gossip.flows.share.lease_manager import RENEWALS, LeaseManager, Work
from gossip.flows.share.session import SCAN, SharedSession
from gossip.flows.share.settings import OPEN_KEY, ShareSettings, by_shard
from gossip.operators.rounds import Assigned, Assignments
from gossip.operators.shared import shared_counters
from gossip.schemas.errors import FencedError, GossipError, MisuseError, RetryableError
from gossip.schemas.results import TargetEnd
from gossip.schemas.tables import OCCURRENCES

if TYPE_CHECKING:
    from gossip.connectors.kafka.events import EventTopic
    from gossip.connectors.state.folder import State
    from gossip.flows.run.session import Session
    from gossip.flows.targets.poller import Poller
    from gossip.operators.spread import WorkQueue
    from gossip.schemas.results import Result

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


_CLOSING_SECONDS = 5.0
"""For giving the shards back. What is not given back by then is taken when its lease has ended."""
_UNITS_WAITING = 4
"""For each process: with so many, a machine takes no other shard."""
_OVERTAKEN = (FencedError.__name__, LostShardError.__name__)


class Machine:
    """`say` logs a line that is no problem."""

    def __init__(self, settings: ShareSettings, state: State, say: Callable[[str], None]) -> None:
        self.settings = settings
        self.standing = Standing()
        """In the cluster that runs, or the last one."""
        self._state = state
        self._say = say
        self._store = store_of(state.lake, folder_of(settings.name))
        self._id = secrets.randbits(64)
        """Of this process alone: a state folder may have been copied with a machine's image."""
        self._started = time.monotonic()
        self._tally = shared_counters(3)
        """Rounds, bytes and findings."""
        self._unparked: str | None = None
        self._joined = False
        self._pipe: Connection | None = None

    def join(self, to: EventTopic | None, kind: str, policy: str = "", targets: str = "") -> SharedSession:
        """A session under the share's terms: of a scan, its `policy` and the digest of its `targets` are among them.

        Raises MisuseError where the share has others, and ClusterError.
        """
        state, store = self._state, self._store
        topic = to.topic.address.topic if to is not None and kind == SCAN else ""

        def shards() -> int:
            make_table(state.lake, OCCURRENCES, SHARDS)
            return state.lake.table(OCCURRENCES).shards or folder.SHARDS

        def ask() -> tuple[Manifest, dict[str, int], str | None]:
            own = Manifest(kind, tenant_key_id(state.tenant_key).hex(), policy, targets, topic)
            return agreed(store, own, shards), *read_unparked(store)

        try:
            manifest, unparked, self._unparked = run_in_child(ask, _load_libraries)
        except ClusterError as err:
            raise MisuseError(str(err)) if err.permanent else err from None
        if not self._joined:
            self._joined = True
            self._say(
                f"joined the share {self.settings.name} as {socket.gethostname()}; its lake has {manifest.lanes} shards"
            )
            if state.tenant_key == open_tenant_key():
                self._say(OPEN_KEY)
        return SharedSession(replace(state, shards=manifest.lanes, unparked=unparked), to, store, manifest)

    @contextmanager
    def leasing(
        self, schedule: Assigned, units: WorkQueue, poller: Poller, session: SharedSession, last: Callable[[], bool]
    ) -> Iterator[None]:
        """Hold leases and assign their targets while a cluster runs in the block. `last` says if it is the last one.

        If another machine takes over a shard, only that cluster fails.
        """
        ours, theirs = multiprocessing.Pipe()

        def failed(err: BaseException) -> None:
            theirs.send(error_of(err))

        def keep() -> None:
            ours.close()
            member = Member(self._store, self._id, lambda: self._record(len(poller.config.targets)), self._unparked)
            LeaseProcess(member, self._work(schedule, units, poller, session), theirs).run(failed)

        self.standing, self._pipe, crashed = Standing(), ours, False
        with theirs:
            manager = start_child("gossip-leases", keep, failed)
        try:
            yield
            self.tick()
        except ClusterError as err:
            crashed = not err.kind
            if err.kind in _OVERTAKEN:
                raise ClusterError("another machine has taken over a shard of this one", kind=err.kind) from err
            raise
        finally:
            with ours, suppress(OSError):
                ours.send(Closing(crashed, last()))
                end_child(manager, _CLOSING_SECONDS)
            end_child(manager)

    def tick(self) -> None:
        """Hear the lease manager. Raises ClusterError where it has failed."""
        assert self._pipe is not None, "a cluster runs"
        while self._pipe.poll():
            try:
                said = self._pipe.recv()
            except (EOFError, OSError):
                raise ClusterError("the process that keeps the leases has died") from None
            if not isinstance(said, Standing):
                raise said
            self.standing = said

    def count(self, result: Result) -> None:
        """Add a result to what the machine says of its work."""
        for at, more in enumerate((isinstance(result, TargetEnd), result.totals.bytes, len(result.findings))):
            self._tally[at] += more

    def _record(self, targets: int) -> MachineRecord:
        (rounds, size, findings), seconds = self._tally, time.monotonic() - self._started
        return MachineRecord(socket.gethostname(), self.settings.lease, 0, targets, rounds, size, findings, seconds)

    def _work(self, schedule: Assigned, units: WorkQueue, poller: Poller, session: SharedSession) -> Work:
        return Work(
            by_shard(poller.named.targets, session.state.shards),
            schedule.rounds,
            schedule.assignments,
            window=2 * units.workers + 2,
            lease=self.settings.lease,
            hungry=lambda: units.left < _UNITS_WAITING * units.workers,
            near=poller.has_mirror,
            recover=session.recover,
            scanned=poller.discard,
            say=self._say,
        )


def assigned(poller: Poller, session: Session, *, once: bool) -> Assigned:
    """The schedule of one cluster of a machine that has joined a share. With `once`, targets are not polled again."""
    assignments = Assignments(len(poller.config.targets), session.state.shards, once=once)
    return Assigned(poller.schedule().rounds, poller, assignments)


def _load_libraries() -> None:
    """What all children need; to load is not to use."""
    import deltalake  # noqa: F401
    import pyarrow.dataset  # noqa: F401
