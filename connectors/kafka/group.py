"""The group in which the machines of a stream meet: Kafka's group protocol says which has which partitions.

It holds no positions and fetches nothing. The group with the positions stays without members, for a broker refuses the
offsets of whoever is not a member of a group that has some.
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
"""A machine that is silent for so long loses its partitions. Brokers take 6 s to 30 min, unless told otherwise."""
HEARTBEAT_MS = 500
"""The answer to a heartbeat is how a member learns that another one has come or gone."""
REBALANCE_MS = 30_000
"""How long the group waits for a member that lives and does not join again. The library's five minutes stall all others
(github.com/dpkp/kafka-python/issues/816)."""
METADATA_MS = 5_000
"""The leader hands out the partitions that it knows; the library would ask for new ones every five minutes."""
_POLL_MS = 3_600_000
"""Long: where a join ends between two polls, the library drops the answer and joins again, which makes all members do
so (kafka-python, `join_group_async`)."""


class ClosedGroupError(PermanentError):
    """The broker does not let this user into the group, or not on these terms."""


class Attendant(Protocol):
    """Is told what the group decides, on a thread of the client: no heartbeat is sent meanwhile."""

    def arrived(self, others: int | None) -> None:
        """Before joining: how many members there are; None where that is changing, or not known."""

    def assigned(self, partitions: tuple[int, ...]) -> None:
        """These are this member's now; none where there are more members than partitions."""

    def revoked(self) -> None:
        """It has none any more. The others get them once this returns, if they do not have them already."""


@dataclass(frozen=True, slots=True)
class Member:
    """One stay of a machine in a group, about the topic of `client`."""

    client: Client
    group: str
    name: str = field(default_factory=lambda: f"gossip-{uuid.uuid4().hex}")
    """Its client id, by which another process finds it."""

    def attend(self, attendant: Attendant) -> None:
        """Join, and stay for as long as the process lives. Raises ClosedGroupError, and other errors of ours."""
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
                consumer.partitions_for_topic(address.topic)  # a leader that does not know them yet hands out none
                attendant.arrived(self._others())
                while True:
                    # A poll raises while no broker answers. That is no failure yet: the workers wait for them too.
                    with suppress(errors.RetriableError):
                        consumer.poll(timeout_ms=_POLL_MS)
                    time.sleep(HEARTBEAT_MS / 1000)
            except (errors.GroupAuthorizationFailedError, errors.InvalidSessionTimeoutError) as err:
                raise ClosedGroupError(f"the broker refuses the group {self.group} ({type(err).__name__})") from err

    def remove(self) -> None:
        """Take it out of the group once its process has ended, so that nobody waits for it. Raises errors of ours.

        Its own connection would not do: a broker answers nothing there while a join waits.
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
