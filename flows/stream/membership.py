"""Membership in the consumer group that divides a topic's partitions among machines.

Streams share a group if they write to the same outputs with the same tenant key.

The member runs in a process of its own. It cannot run in the parent, because a client has threads and the parent forks.
In a worker a long scan would delay its heartbeats, and the group would expel it again and again
(github.com/dpkp/kafka-python/issues/1435).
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
"""Time that the group waits for our work in flight before the next owner fences it. Shorter than a session."""
DEAD_MEMBER_SECONDS = 2.0
"""If a group's only member is silent this long, it is assumed to be our own previous run, which was killed."""
JOIN_SECONDS = 2 * REBALANCE_MS / 1000
"""A member that waits longer is stuck outside of its group (github.com/dpkp/kafka-python/issues/1547)."""
LEAVE_SECONDS = 1.5
_POLL_SECONDS = 0.02
_GROUP_HASH_DIGITS = 12


class _Messenger:
    """An `Attendant` that runs in the member's process and forwards the group's events to the parent."""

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
            time.sleep(_POLL_SECONDS)

    def failed(self, err: BaseException) -> None:
        if isinstance(err, ClosedGroupError):
            self._pipe.send(("closed", str(err)))
        else:
            self._pipe.send(("failed", error_of(err)))


class Membership:
    """The parent's view of the group. `member` creates a member for each join; None if the stream uses no group."""

    def __init__(self, member: Callable[[], Member] | None, say: Callable[[str], None]) -> None:
        self._member = member
        self._say = say
        self._joined: tuple[Member, BaseProcess, Connection] | None = None
        self._working = shared_counters(1)
        self._first = True
        """True until this stream has worked on partitions."""
        self._given: tuple[int, ...] | None = None
        """The partitions that the group assigned; None during a rebalance."""
        self._since = 0.0
        """Time at which the rebalance began."""
        self._guess_after: float | None = None
        """Seconds of rebalancing after which all partitions are read without waiting for the result."""
        self._taken: tuple[int, ...] = ()
        self._moved = False
        self.guessed = False
        """Whether the partitions last taken were a guess that the group has not confirmed."""

    @property
    def joins(self) -> bool:
        """Whether the stream uses a group, so that other machines may have some of the partitions."""
        return self._member is not None

    def partitions(self, count: int, seconds: float) -> tuple[int, ...] | None:
        """This machine's partitions out of `count`; None if still undecided after `seconds`. Raises ClusterError."""
        if self._member is not None and self._joined is None:
            self._join(self._member())
        self._receive(seconds)
        waited = time.monotonic() - self._since
        if self._given is not None:
            return self._given
        if self._member is None or (self._guess_after is not None and waited >= self._guess_after):
            return tuple(range(count))
        if waited > JOIN_SECONDS:
            raise ClusterError(f"the group has not handed out the partitions within {JOIN_SECONDS:.0f} s")
        return None

    @contextmanager
    def working(self, partitions: tuple[int, ...]) -> Iterator[None]:
        """Make the group wait for the end of the block before it gives these partitions to others."""
        self._taken, self._moved, self._first = partitions, False, False
        self.guessed = self.joins and self._given is None
        self._working[0] = 1
        try:
            yield
        finally:
            self._working[0] = 0

    def moved(self, seconds: float = 0) -> bool:
        """Whether the assignment has changed since `working` began, waiting up to `seconds`. Raises ClusterError."""
        deadline = time.monotonic() + seconds
        self._receive(0)
        while self._joined is not None and not self._moved and (left := deadline - time.monotonic()) > 0:
            self._receive(left)
        return self._moved

    def leave(self) -> None:
        """Leave the group, so that others get the partitions at once. If the broker is down, the session expires
        instead.
        """
        if self._joined is not None:
            end_child(start_child("gossip-leave", self._end().remove, lambda _err: None), LEAVE_SECONDS)

    def _join(self, member: Member) -> None:
        ours, theirs = multiprocessing.Pipe(duplex=False)
        messenger = _Messenger(theirs, self._working)
        with theirs:
            process = start_child("gossip-member", lambda: member.attend(messenger), messenger.failed)
        self._joined, self._since = (member, process, ours), time.monotonic()

    def _end(self) -> Member:
        assert self._joined is not None
        (member, process, pipe), self._joined = self._joined, None
        self._given = self._guess_after = None
        end_child(process)
        pipe.close()
        return member

    def _receive(self, seconds: float) -> None:
        """Handle all messages from the member's process, waiting up to `seconds` for the first."""
        while self._joined is not None and self._joined[2].poll(seconds):
            seconds = 0
            try:
                kind, value = self._joined[2].recv()
            except EOFError:
                raise ClusterError("gossip-member: the process has ended") from None
            self._take(kind, value)

    def _take(self, kind: str, value: Any) -> None:
        if kind == "partitions":
            self._given, self._since, self._guess_after = value, time.monotonic(), None
            self._moved |= value != self._taken
            self.guessed &= self._moved
        elif kind == "others":
            # A stream that seems alone does not wait for its group: joining an empty one takes 3 s
            # (group.initial.rebalance.delay.ms), and one with a dead member a whole session
            # (github.com/dpkp/kafka-python/issues/941). If the guess is wrong, fencing keeps the output exact. Guess
            # only at the start: two streams that kept guessing could fence each other for ever.
            self._since = time.monotonic()
            self._guess_after = {0: 0.0, 1: DEAD_MEMBER_SECONDS}.get(value) if self._first else None
        elif kind == "closed":
            self._say(f"{value}; reading all partitions, without other machines")
            self._end()
            self._member, self._moved = None, True
        else:
            raise value


def why_alone(session: Session | None, *, key_given: bool) -> str | None:
    """The reason why a stream with this state cannot share partitions, or None if it can."""
    if session is None:
        return None
    if session.state.lake.uri == location(os.path.join(session.state.folder, LAKE_FOLDER)).uri:
        return "its lake lies in its state folder (see --lake)"
    return None if key_given else "its tenant key is that of its state folder (see --tenant-key-file)"


def members_group(plan: StreamPlan, session: Session | None) -> str:
    """The name of the group in which streams share partitions. Raises ClusterError if the lake cannot be opened.

    A lake is identified by its id: one path on two machines may be two lakes, each of which would lack the other's
    rows.
    """
    route, outputs = plan.route, plan.route.outputs
    topics = (route.source, outputs.findings, outputs.forward, outputs.dead)
    same = [topic.address.topic if topic else "" for topic in topics]
    same.append(tenant_key_id(plan.config.tenant_key).hex())
    if session is not None:
        from gossip.connectors.lake.stream import lake_id

        same.append(run_in_child(lambda: lake_id(session.state.lake)))
    return f"{route.group}-members-{derive(TAG_DISPLAY, ' '.join(same).encode()).hex()[:_GROUP_HASH_DIGITS]}"
