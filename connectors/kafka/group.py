"""The consumer group through which the machines of a stream divide its partitions.

This group stores no positions and fetches nothing. The group that stores the positions must stay without members,
because a broker rejects offsets from non-members once a group has any.
"""

from __future__ import annotations

import time
import uuid
from contextlib import closing, suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Protocol

from gossip.connectors.kafka.client import kafka_errors
from gossip.schemas.errors import PermanentError, RetryableError

if TYPE_CHECKING:
    from gossip.connectors.kafka.client import Client

SESSION_MS = 10_000
"""Time without heartbeats after which a machine loses its partitions. By default brokers allow 6 s to 30 min."""
HEARTBEAT_MS = 500
"""Heartbeat interval. A member learns from the response that another one has joined or left."""
REBALANCE_MS = 30_000
"""Time that the group waits for a live member to rejoin. The library's default of five minutes stalls all others
(github.com/dpkp/kafka-python/issues/816).
"""
METADATA_MS = 5_000
"""Metadata refresh interval. The leader assigns only partitions that it knows, and the default is five minutes."""
_POLL_MS = 3_600_000
"""Long on purpose: if a join completes between two polls, the library drops the response and joins again, which makes
all members rejoin (kafka-python, `join_group_async`).
"""


class ClosedGroupError(PermanentError):
    """The broker refuses to let this user join the group, or rejects the session timeout."""


class Attendant(Protocol):
    """Callbacks for group events. They run on a thread of the client, which sends no heartbeats meanwhile."""

    def arrived(self, others: int | None) -> None:
        """Called before joining, with the number of members; None if that is changing or unknown."""

    def assigned(self, partitions: tuple[int, ...]) -> None:
        """Called with this member's partitions; empty if there are more members than partitions."""

    def revoked(self) -> None:
        """Called when the member loses all partitions. Others get them when this returns, if not already."""


@dataclass(frozen=True, slots=True)
class Member:
    """One machine's membership in a group, for the topic of `client`."""

    client: Client
    group: str
    name: str = field(default_factory=lambda: f"gossip-{uuid.uuid4().hex}")
    """The client id, by which another process finds this member."""

    def attend(self, attendant: Attendant) -> None:
        """Join the group and stay in it until the process ends. Raises ClosedGroupError or another GossipError."""
        from kafka import errors
        from kafka.coordinator.assignors.roundrobin import RoundRobinPartitionAssignor

        address = self.client.address
        consumer = self.client.consumer(
            self.group,
            client_id=self.name,
            session_timeout_ms=SESSION_MS,
            heartbeat_interval_ms=HEARTBEAT_MS,
            max_poll_interval_ms=REBALANCE_MS,
            metadata_max_age_ms=METADATA_MS,
            partition_assignment_strategy=[RoundRobinPartitionAssignor],
        )
        with kafka_errors(address, self.client.security):
            try:
                consumer.subscribe([address.topic], listener=_listener(consumer, attendant))
                consumer.partitions_for_topic(address.topic)  # a leader that has not fetched them assigns none
                attendant.arrived(self._others())
                while True:
                    # A poll raises while no broker answers. That is not a failure yet: the workers also wait.
                    with suppress(errors.RetriableError):
                        consumer.poll(timeout_ms=_POLL_MS)
                    time.sleep(HEARTBEAT_MS / 1000)
            except (errors.GroupAuthorizationFailedError, errors.InvalidSessionTimeoutError) as err:
                raise ClosedGroupError(f"the broker refuses the group {self.group} ({type(err).__name__})") from err

    def remove(self) -> None:
        """Remove the member after its process has ended, so that the group does not wait for it. Raises GossipError.

        This uses a new connection, because a broker answers nothing on the member's own while a join is pending.
        """
        from kafka.admin import MemberToRemove

        with closing(self.client.admin()) as admin, kafka_errors(self.client.address, self.client.security):
            members = admin.describe_groups([self.group])[self.group]["members"]
            own = [MemberToRemove(each["member_id"]) for each in members if each["client_id"] == self.name]
            admin.remove_group_members(self.group, own)

    def _others(self) -> int | None:
        from kafka.errors import RetriableError

        with suppress(RetriableError, RetryableError), closing(self.client.admin()) as admin:
            said = admin.describe_groups([self.group])[self.group]
            if said["group_state"] in ("Stable", "Empty", "Dead"):
                return len(said["members"])
        return None


def _listener(consumer: Any, attendant: Attendant) -> Any:
    from kafka import ConsumerRebalanceListener

    class Listener(ConsumerRebalanceListener):
        def on_partitions_assigned(self, assigned: Any) -> None:
            consumer.pause(*assigned)
            for part in assigned:
                consumer.seek(part, 0)  # or the library asks the group for an offset, and fails
            attendant.assigned(tuple(sorted(part.partition for part in assigned)))

        def on_partitions_revoked(self, revoked: Any) -> None:
            if revoked:  # it is called before the first join too
                attendant.revoked()

    return Listener()
