"""Which partitions this machine has, as its group says.

The member is a process of its own. A client has threads, and the parent forks; and in a worker a long scan would keep
it from its heartbeats, so that it is thrown out again and again (github.com/dpkp/kafka-python/issues/1435).

With whom a stream shares its partitions: with those whose results go where its own go, under the same key.
"""

from __future__ import annotations

import multiprocessing
import os
import time
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from gossip.connectors.kafka.group import REBALANCE_MS, ClosedGroupError
from gossip.connectors.lake.location import LAKE_FOLDER, location
from gossip.engine.identity import TAG_DISPLAY, derive, tenant_key_id
from gossip.flows.process.child import end_child, run_in_child, start_child
from gossip.flows.process.errors import ClusterError, error_of
from gossip.operators.shared import shared_counters

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from multiprocessing.connection import Connection
    from multiprocessing.process import BaseProcess

    from gossip.connectors.kafka.group import Member
    from gossip.flows.run.session import Session
    from gossip.flows.stream.settings import StreamPlan

HANDOVER_SECONDS = 5.0
"""How long the group is kept waiting for what is under way; then the next holder fences it. Less than a session."""
HEIR_SECONDS = 2.0
"""A group's only member that does not answer for so long is taken for the run before this one, which was killed."""
JOIN_SECONDS = 2 * REBALANCE_MS / 1000
"""A member that waits longer is stuck outside of its group (github.com/dpkp/kafka-python/issues/1547)."""
LEAVE_SECONDS = 1.5
_LOOK_SECONDS = 0.02


class _Messenger:
    """An `Attendant`, in the member's process: tells the parent."""

    def __init__(self, pipe: Connection, working: memoryview) -> None:
        self._pipe = pipe
        self._working = working

    def arrived(self, others: int | None) -> None:
        self._pipe.send(("others", others))

    def assigned(self, partitions: tuple[int, ...]) -> None:
        self._pipe.send(("partitions", partitions))

    def revoked(self) -> None:
        self._pipe.send(("partitions", None))
        deadline = time.monotonic() + HANDOVER_SECONDS
        while self._working[0] and time.monotonic() < deadline:
            time.sleep(_LOOK_SECONDS)

    def failed(self, err: BaseException) -> None:
        if isinstance(err, ClosedGroupError):
            self._pipe.send(("closed", str(err)))
        else:
            self._pipe.send(("failed", error_of(err)))


class Membership:
    """In the parent. `member` makes the member of each stay; None for a stream that has all partitions to itself."""

    def __init__(self, member: Callable[[], Member] | None, say: Callable[[str], None]) -> None:
        self._member = member
        self._say = say
        self._stay: tuple[Member, BaseProcess, Connection] | None = None
        self._working = shared_counters(1)
        self._first = True
        """It has never had partitions."""
        self._given: tuple[int, ...] | None = None
        """By the group; None while it decides."""
        self._asked = 0.0
        """Since when it decides."""
        self._retry_deadline: float | None = None
        """After so many seconds of that, all partitions are read meanwhile."""
        self._taken: tuple[int, ...] = ()
        self._moved = False
        self.guessed = False
        """The partitions that were taken last were not given by the group, neither before nor since."""

    @property
    def joins(self) -> bool:
        """Whether others may have some of the partitions."""
        return self._member is not None

    def partitions(self, count: int, seconds: float) -> tuple[int, ...] | None:
        """This machine's, of a topic with `count`; None where `seconds` do not decide it. Raises ClusterError."""
        if self._member is not None and self._stay is None:
            self._join(self._member())
        self._hear(seconds)
        waited = time.monotonic() - self._asked
        if self._given is not None:
            return self._given
        if self._member is None or (self._retry_deadline is not None and waited >= self._retry_deadline):
            return tuple(range(count))
        if waited > JOIN_SECONDS:
            raise ClusterError(f"the group has not handed out the partitions within {JOIN_SECONDS:.0f} s")
        return None

    @contextmanager
    def working(self, partitions: tuple[int, ...]) -> Iterator[None]:
        """Meanwhile the group waits before it gives these to others."""
        self._taken, self._moved, self._first = partitions, False, False
        self.guessed = self.joins and self._given is None
        self._working[0] = 1
        try:
            yield
        finally:
            self._working[0] = 0

    def moved(self, seconds: float = 0) -> bool:
        """Whether the group has changed its mind since `working` began, or does so in time. Raises ClusterError."""
        deadline = time.monotonic() + seconds
        self._hear(0)
        while self._stay is not None and not self._moved and (left := deadline - time.monotonic()) > 0:
            self._hear(left)
        return self._moved

    def leave(self) -> None:
        """Let the others have the partitions at once. Where the broker is away, the end of the session does that."""
        if self._stay is not None:
            end_child(start_child("gossip-leave", self._end().remove, lambda _err: None), LEAVE_SECONDS)

    def _join(self, member: Member) -> None:
        ours, theirs = multiprocessing.Pipe(duplex=False)
        messenger = _Messenger(theirs, self._working)
        with theirs:
            process = start_child("gossip-member", lambda: member.attend(messenger), messenger.failed)
        self._stay, self._asked = (member, process, ours), time.monotonic()

    def _end(self) -> Member:
        assert self._stay is not None
        (member, process, pipe), self._stay = self._stay, None
        self._given = self._retry_deadline = None
        end_child(process)
        pipe.close()
        return member

    def _hear(self, seconds: float) -> None:
        """Take all that the member has said; wait so long for its first word."""
        while self._stay is not None and self._stay[2].poll(seconds):
            seconds = 0
            try:
                kind, value = self._stay[2].recv()
            except EOFError:
                raise ClusterError("gossip-member: the process has ended") from None
            self._take(kind, value)

    def _take(self, kind: str, value: Any) -> None:
        if kind == "partitions":
            self._given, self._asked, self._retry_deadline = value, time.monotonic(), None
            self._moved |= value != self._taken
            self.guessed &= self._moved
        elif kind == "others":
            # A single stream does not wait for its group: an empty one takes 3 s (group.initial.rebalance.delay.ms),
            # and one with a dead member a session (github.com/dpkp/kafka-python/issues/941). If that is a mistake,
            # fences keep it exact. Only at the start: two that went on guessing could fence each other for ever.
            self._asked = time.monotonic()
            self._retry_deadline = {0: 0.0, 1: HEIR_SECONDS}.get(value) if self._first else None
        elif kind == "closed":
            self._say(f"{value}; reading all partitions, without other machines")
            self._end()
            self._member, self._moved = None, True
        else:
            raise value


_DIGITS = 12


def why_alone(session: Session | None, *, key_given: bool) -> str | None:
    """What keeps a stream with this state from sharing partitions; None where nothing does."""
    if session is None:
        return None
    if session.state.lake.uri == location(os.path.join(session.state.folder, LAKE_FOLDER)).uri:
        return "its lake lies in its state folder (see --lake)"
    return None if key_given else "its tenant key is that of its state folder (see --tenant-key-file)"


def members_group(plan: StreamPlan, session: Session | None) -> str:
    """The name of the group in which it meets them. Raises ClusterError where the lake cannot be opened.

    A lake is told by its id: one path on two machines may be two lakes, each of which would lack what the other got.
    """
    route, outputs = plan.route, plan.route.outputs
    topics = (route.source, outputs.findings, outputs.forward, outputs.dead)
    same = [topic.address.topic if topic else "" for topic in topics]
    same.append(tenant_key_id(plan.config.tenant_key).hex())
    if session is not None:
        from gossip.connectors.lake.stream import lake_id

        same.append(run_in_child(lambda: lake_id(session.state.lake)))
    return f"{route.group}-members-{derive(TAG_DISPLAY, ' '.join(same).encode()).hex()[:_DIGITS]}"
