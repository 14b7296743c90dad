"""This machine's membership of a share: it joins before each cluster, and runs a lease manager beside the cluster.

The lease manager has its own process, which lives as long as one cluster, so slow output cannot delay a renewal. The
supervising process forks, so it must not use the store's libraries: all its requests are made in children.
"""

from __future__ import annotations

import multiprocessing
import secrets
import socket
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from functools import partial
from multiprocessing.connection import Connection
from typing import TYPE_CHECKING, NamedTuple, cast

from gossip.connectors.lake.making import make_table
from gossip.connectors.report.display import counted
from gossip.connectors.share.leases import Leases, LostShardError, read_unparked
from gossip.connectors.share.manifest import SHARDS, Manifest, agreed, folder_of, store_of
from gossip.connectors.share.range_leases import Claimant
from gossip.connectors.share.records import MachineRecord, Presence
from gossip.connectors.share.store import Store
from gossip.connectors.state import folder
from gossip.engine.identity import tenant_key_id
from gossip.flows.process.child import end_child, run_in_child, start_child
from gossip.flows.process.errors import ClusterError, error_of
from gossip.flows.run.keys import open_tenant_key
from gossip.flows.service.log import log
from gossip.flows.share.lease_manager import RENEWALS, LeaseManager, Workload
from gossip.flows.share.ranges.manager import RangeManager
from gossip.flows.share.ranges.owning import TargetDivider
from gossip.flows.share.ranges.targets import DivisibleTargets
from gossip.flows.share.session import SCAN, SharedSession
from gossip.flows.share.settings import DEFAULT_KEY_WARNING, ShareSettings, by_shard
from gossip.operators.dividing import Divided
from gossip.operators.range_exchange import RangeExchange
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
    from gossip.schemas.units import Target

_BUSY_SECONDS, _IDLE_SECONDS, _RETRY_SECONDS = 0.05, 0.2, 1.0
"""Pauses between two steps: while busy, while idle, and after a transient error of the store."""
_SHUTDOWN_SECONDS = 5.0
"""Time allowed for releasing the shards. Other machines take any that remain when their leases expire."""
_UNITS_WAITING = 4
"""Waiting units per process at which a machine stops claiming shards."""
_TAKEOVER_ERRORS = (FencedError.__name__, LostShardError.__name__)


class LeaseStatus(NamedTuple):
    """The state that the lease process sends to the supervisor whenever it changes."""

    leader: bool = False
    """Whether this is the first of the live machines, which maintains the lake."""
    completed: int = 0
    unparked: bool = False
    """Whether a user has unparked units since the cluster began."""
    parked: tuple[str, ...] | None = None
    """The targets that any machine has parked; None until all shards of a scan have ended."""


class Shutdown(NamedTuple):
    """The supervisor's message to the lease process when the cluster has ended. `final` means that no other follows."""

    crashed: bool
    final: bool


@dataclass(frozen=True, slots=True)
class MachineInfo:
    """The share's store, and the facts about this machine that the lease process needs."""

    store: Store
    id: int
    record: Callable[[], MachineRecord]
    unparked: str | None
    """The tag that the record of unparked units had when the cluster began."""
    ranges: Callable[[Claimant], RangeManager] | None = None
    """Builds the manager of key ranges, if the machine divides large targets."""


class LeaseProcess:
    """The main loop of the lease process: steps the lease manager, sends heartbeats, and rides out store outages."""

    def __init__(self, machine: MachineInfo, work: Workload, pipe: Connection) -> None:
        self._machine, self._work, self._pipe = machine, work, pipe
        self._presence = Presence(machine.store, machine.id)
        self._leases = Leases(machine.store, machine.id, work.lease, self._presence.now)
        self._manager = LeaseManager(self._presence.id, self._leases, work)
        claimant = Claimant(machine.id, work.lease, self._presence.now)
        self._managers: list[LeaseManager | RangeManager] = [self._manager]
        if machine.ranges is not None:
            self._managers.append(machine.ranges(claimant))
        self._status = LeaseStatus()
        self._heartbeat_due = 0.0
        self._outage_began: float | None = None
        """The time at which the store stopped answering; None while it answers."""
        self._logged_quota = (0, 0)

    def run(self, failed: Callable[[BaseException], None]) -> None:
        """Run until `Shutdown`, then release the shards. A lost shard or a long outage is reported to `failed`."""
        try:
            while not self._pipe.poll(self._pause()):
                self._try_step()
        except GossipError as err:
            failed(err)
        shutdown: Shutdown = self._pipe.recv()
        for manager in self._managers:
            manager.close(crashed=shutdown.crashed)
        with suppress(GossipError):
            if shutdown.final and self._work.assignments.once:
                self._presence.write(replace(self._record(), left=True))
            elif shutdown.final:
                self._presence.leave()

    def _pause(self) -> float:
        if self._outage_began is not None:
            return _RETRY_SECONDS
        return _BUSY_SECONDS if self._manager.busy else _IDLE_SECONDS

    def _try_step(self) -> None:
        now = time.monotonic()
        try:
            if now >= self._heartbeat_due or self._outage_began is not None:
                self._heartbeat()
                self._heartbeat_due = now + self._work.lease / RENEWALS
            for manager in self._managers:
                manager.step()
        except RetryableError as err:
            if self._outage_began is None:
                self._outage_began = now
                log(str(err), "warning")
            if time.monotonic() - self._outage_began > self._work.lease:
                raise
            return
        self._outage_began = None
        self._update_status(completed=self._manager.completed)
        if self._manager.finished and self._status.parked is None:
            parked = tuple(name for shard in self._work.shards for name in self._leases.parked(shard))
            self._update_status(parked=parked)
            self._work.rounds.stop()

    def _heartbeat(self) -> None:
        manager, work = self._manager, self._work
        for each in self._managers:
            each.renew()
        self._presence.write(self._record())
        manager.living = self._presence.living(work.lease)
        rank, machines = manager.living.index(self._presence.id), len(manager.living)
        self._update_status(leader=rank == 0)
        if work.assignments.once:
            return
        self._update_status(unparked=read_unparked(self._machine.store)[1] != self._machine.unparked)
        manager.quota = len(work.shards) // machines + (rank < len(work.shards) % machines)
        if rank == 0:
            self._presence.forget_the_dead()
        if (machines, manager.quota) != self._logged_quota:
            self._logged_quota = machines, manager.quota
            work.say(f"{counted(machines, 'machine')}: this one takes {manager.quota} of {len(work.shards)} shards")

    def _record(self) -> MachineRecord:
        return replace(self._machine.record(), lanes=len(self._work.shards))

    def _update_status(self, **changed: object) -> None:
        status = self._status._replace(**changed)  # type: ignore[arg-type]
        if status != self._status:
            self._status = status
            self._pipe.send(status)


class Machine:
    """The supervisor's side of this machine's membership. `say` logs an informational line."""

    def __init__(self, settings: ShareSettings, state: State, say: Callable[[str], None]) -> None:
        self.settings = settings
        self.status = LeaseStatus()
        """The latest status of the running cluster, or of the last one."""
        self._state = state
        self._say = say
        self._store = store_of(state.lake, folder_of(settings.name))
        self._id = secrets.randbits(64)
        """Random for each process and never stored, because a state folder may be copied with a machine's image."""
        self._started = time.monotonic()
        self._totals = shared_counters(3)
        """The rounds, bytes and findings of this machine."""
        self._unparked: str | None = None
        self._joined = False
        self._pipe: Connection | None = None

    def join(self, to: EventTopic | None, kind: str, policy: str = "", targets: str = "") -> SharedSession:
        """Join the share and return a session for it. A scan passes its `policy` and the digest of its `targets`.

        Raises MisuseError if the share's manifest has other settings, and ClusterError.
        """
        state, store = self._state, self._store
        topic = to.topic.address.topic if to is not None and kind == SCAN else ""

        def shards() -> int:
            make_table(state.lake, OCCURRENCES, SHARDS)
            return state.lake.table(OCCURRENCES).shards or folder.SHARDS

        def agree() -> tuple[Manifest, dict[str, int], str | None]:
            own = Manifest(kind, tenant_key_id(state.tenant_key).hex(), policy, targets, topic)
            return agreed(store, own, shards), *read_unparked(store)

        try:
            manifest, unparked, self._unparked = run_in_child(agree, _load_libraries)
        except ClusterError as err:
            raise MisuseError(str(err)) if err.permanent else err from None
        if not self._joined:
            self._joined = True
            self._say(
                f"joined the share {self.settings.name} as {socket.gethostname()}; its lake has {manifest.lanes} shards"
            )
            if state.tenant_key == open_tenant_key():
                self._say(DEFAULT_KEY_WARNING)
        return SharedSession(replace(state, shards=manifest.lanes, unparked=unparked), to, store, manifest)

    def schedule(self, poller: Poller, session: Session, *, once: bool) -> Divided:
        """Return the schedule of one cluster, which divides large targets. With `once`, they are not polled again."""
        plain, exchange = assigned(poller, session, once=once), RangeExchange(poller.targets.capacity)
        divider = TargetDivider(self._store, DivisibleTargets(poller, session.memory), exchange, poller)
        return Divided(plain.rounds, divider.poll, plain.assignments, divider, mirrors=poller)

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

        def manage() -> None:
            ours.close()
            info = MachineInfo(
                self._store, self._id, lambda: self._record(len(poller.targets.current())), self._unparked
            )
            if isinstance(schedule, Divided):
                divider = cast("TargetDivider", schedule.divider)
                info = replace(info, ranges=partial(RangeManager, divider, schedule, units, self._say))
            LeaseProcess(info, self._work(schedule, units, poller, session), theirs).run(failed)

        self.status, self._pipe, crashed = LeaseStatus(), ours, False
        with theirs:
            manager = start_child("gossip-leases", manage, failed)
        try:
            yield
            self.tick()
        except ClusterError as err:
            crashed = not err.kind
            if err.kind in _TAKEOVER_ERRORS:
                raise ClusterError("another machine has taken over a shard of this one", kind=err.kind) from err
            raise
        finally:
            with ours, suppress(OSError):
                ours.send(Shutdown(crashed, last()))
                end_child(manager, _SHUTDOWN_SECONDS)
            end_child(manager)
            if isinstance(schedule, Divided):
                schedule.divider.exchange.close()

    def tick(self) -> None:
        """Receive the messages of the lease process. Raises ClusterError if it has failed."""
        assert self._pipe is not None, "a cluster runs"
        while self._pipe.poll():
            try:
                message = self._pipe.recv()
            except (EOFError, OSError):
                raise ClusterError("the process that manages the leases has died") from None
            if not isinstance(message, LeaseStatus):
                raise message
            self.status = message

    def count(self, result: Result) -> None:
        """Add a result to the totals that this machine publishes in its record."""
        for at, more in enumerate((isinstance(result, TargetEnd), result.totals.bytes, len(result.findings))):
            self._totals[at] += more

    def _record(self, targets: int) -> MachineRecord:
        (rounds, size, findings), seconds = self._totals, time.monotonic() - self._started
        return MachineRecord(socket.gethostname(), self.settings.lease, 0, targets, rounds, size, findings, seconds)

    def _work(self, schedule: Assigned, units: WorkQueue, poller: Poller, session: SharedSession) -> Workload:
        seen, shards = 0, session.state.shards

        def changed() -> dict[int, list[Target]] | None:
            nonlocal seen
            before, seen = seen, len(poller.targets.changes)
            if before == seen:
                return None
            return by_shard((poller.as_named(target.index) for target in poller.targets.current()), shards)

        return Workload(
            by_shard(poller.named.targets, shards),
            schedule.rounds,
            schedule.assignments,
            window=2 * units.workers + 2,
            lease=self.settings.lease,
            has_capacity=lambda: units.left < _UNITS_WAITING * units.workers,
            has_mirror=poller.has_mirror,
            recover=session.recover,
            scanned=poller.discard,
            say=self._say,
            changed=changed,
        )


def assigned(poller: Poller, session: Session, *, once: bool) -> Assigned:
    """A schedule that leaves each target to the one machine that it is assigned to. See `Machine.schedule`."""
    assignments = Assignments(poller.targets.capacity, session.state.shards, once=once)
    return Assigned(poller.schedule().rounds, poller, assignments, mirrors=poller)


def _load_libraries() -> None:
    """Import the libraries that all children need before forking; importing starts no threads."""
    import deltalake  # noqa: F401
    import pyarrow.dataset  # noqa: F401
