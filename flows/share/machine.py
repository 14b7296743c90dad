"""This machine as a member of a share: it joins before each cluster, and has a lease manager beside it.

This process forks, so it never asks the store itself.
"""

from __future__ import annotations

import multiprocessing
import secrets
import socket
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from gossip.connectors.lake.fence import FencedError
from gossip.connectors.lake.making import make_table
from gossip.connectors.share.leases import LostShardError
from gossip.connectors.share.machines import MachineRecord
from gossip.connectors.share.manifest import SHARDS, Manifest, agreed, folder_of
from gossip.connectors.share.opening import store_of
from gossip.connectors.share.parked import read_unparked
from gossip.connectors.state import folder
from gossip.engine.identity import tenant_key_id
from gossip.flows.process.child import end_child, run_in_child, start_child
from gossip.flows.process.errors import ClusterError, error_of
from gossip.flows.run.keys import open_tenant_key
from gossip.flows.share.lease_manager import Work
from gossip.flows.share.leasing import Closing, LeaseProcess, Member, Standing
from gossip.flows.share.session import SCAN, SharedSession
from gossip.flows.share.settings import OPEN_KEY, ShareSettings, by_shard
from gossip.operators.assignments import Assignments
from gossip.operators.shared import shared_counters
from gossip.schemas.errors import MisuseError
from gossip.schemas.results import TargetEnd
from gossip.schemas.tables import OCCURRENCES

if TYPE_CHECKING:
    from multiprocessing.connection import Connection

    from gossip.connectors.kafka.events import EventTopic
    from gossip.connectors.state.folder import State
    from gossip.flows.targets.poller import Poller
    from gossip.operators.worker import Worker
    from gossip.schemas.results import Result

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
        self, worker: Worker, poller: Poller, session: SharedSession, *, once: bool, last: Callable[[], bool]
    ) -> Iterator[None]:
        """Give a worker turns, and hold leases while its cluster runs in the block. `last`: whether none will follow.

        To be overtaken by another machine is a failure of that cluster alone.
        """
        worker.assignments = Assignments(len(worker.config.targets), session.state.shards, once=once)
        ours, theirs = multiprocessing.Pipe()

        def failed(err: BaseException) -> None:
            theirs.send(error_of(err))

        def keep() -> None:
            ours.close()
            member = Member(self._store, self._id, lambda: self._record(len(worker.config.targets)), self._unparked)
            LeaseProcess(member, self._work(worker, poller, session), theirs).run(failed)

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

    def _work(self, worker: Worker, poller: Poller, session: SharedSession) -> Work:
        assert worker.rounds is not None
        assert worker.assignments is not None
        units = worker.waiting_units
        return Work(
            by_shard(poller.named.targets, session.state.shards),
            worker.rounds,
            worker.assignments,
            window=2 * units.workers + 2,
            lease=self.settings.lease,
            hungry=lambda: units.left < _UNITS_WAITING * units.workers,
            near=poller.has_mirror,
            recover=session.recover,
            scanned=poller.discard,
            say=self._say,
        )


def _load_libraries() -> None:
    """What all children need; to load is not to use."""
    import deltalake  # noqa: F401
    import pyarrow.dataset  # noqa: F401
