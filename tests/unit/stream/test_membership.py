"""What a machine makes of its group's words, with a member that says what a test tells it to."""

from __future__ import annotations

import multiprocessing
import os
from typing import TYPE_CHECKING, Any

import pytest

from gossip.connectors.kafka.group import ClosedGroupError
from gossip.flows.process.errors import ClusterError
from gossip.flows.stream.membership import Membership
from gossip.schemas.errors import GossipError, PermanentError, RetryableError

if TYPE_CHECKING:
    from collections.abc import Iterator

# Other tests leave threads in this process; the children here use none of their locks.
pytestmark = pytest.mark.filterwarnings("ignore:This process .* is multi-threaded:DeprecationWarning")

ALL = (0, 1, 2)
LONG, SHORT = 20.0, 0.1


class Puppet:
    """A `Member`, and the membership that it belongs to."""

    def __init__(self) -> None:
        self.ours, self._theirs = multiprocessing.Pipe()
        self.said: list[str] = []
        self.membership = Membership(lambda: self, self.said.append)  # type: ignore[arg-type, return-value]

    def attend(self, attendant: Any) -> None:
        """In the member's process: make each call, and answer once it has returned."""
        while True:
            call, *arguments = self._theirs.recv()
            if isinstance(call, GossipError):
                raise call
            (os._exit if call == "die" else getattr(attendant, call))(*arguments)
            self._theirs.send(call)

    def remove(self) -> None:
        """Answer that it was."""
        self._theirs.send("removed")

    def answer(self, seconds: float = LONG) -> str | None:
        """The next one, if it comes in time."""
        return str(self.ours.recv()) if self.ours.poll(seconds) else None

    def after(self, *call: object) -> tuple[int, ...] | None:
        """The machine's partitions after a call."""
        self.membership.partitions(len(ALL), 0)
        self.ours.send(call)
        assert self.answer() == call[0]
        return self.membership.partitions(len(ALL), 0)


@pytest.fixture
def puppet() -> Iterator[Puppet]:
    """One whose process does not outlive the test."""
    made = Puppet()
    yield made
    made.membership.leave()


def test_without_a_group_all_are_its_own() -> None:
    """And they never move."""
    membership = Membership(None, pytest.fail)
    assert membership.partitions(3, LONG) == ALL
    with membership.working(ALL):
        assert (membership.joins, membership.guessed, membership.moved(LONG)) == (False, False, False)


@pytest.mark.parametrize(("others", "at_once", "later"), [(0, ALL, ALL), (1, None, ALL), (2, None, None), (None,) * 3])
def test_who_seems_alone_does_not_wait(puppet: Puppet, others: int | None, at_once: object, later: object) -> None:
    """In an empty group not at all; for an only member a little."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("gossip.flows.stream.membership.DEAD_MEMBER_SECONDS", SHORT)
        assert puppet.after("arrived", others) == at_once
    assert puppet.membership.partitions(3, 2 * SHORT) == later


@pytest.mark.parametrize(("given", "wrong"), [(ALL, False), ((1,), True), ((), True)])
def test_the_group_judges_a_guess(puppet: Puppet, given: tuple[int, ...], wrong: bool) -> None:
    """Where it was right, the work goes on."""
    assert puppet.after("arrived", 0) == ALL
    with puppet.membership.working(ALL):
        assert puppet.membership.guessed
        assert puppet.after("assigned", given) == given
        assert (puppet.membership.moved(), puppet.membership.guessed) == (wrong, wrong)


def test_who_comes_back_does_not_guess(puppet: Puppet) -> None:
    """It was taken out of the group, and has nothing until the group says so."""
    puppet.after("assigned", ALL)
    with puppet.membership.working(ALL):
        puppet.membership.leave()
    assert puppet.answer() == "removed"
    assert puppet.after("arrived", 0) is None


def test_the_group_waits_for_what_is_under_way(puppet: Puppet) -> None:
    """Partitions that were taken away have moved, also if the same come back: another one may have had them."""
    puppet.after("assigned", (1,))
    with puppet.membership.working((1,)):
        assert not puppet.membership.moved(SHORT)
        puppet.ours.send(("revoked",))
        assert puppet.membership.moved(LONG)
        assert puppet.answer(SHORT) is None
    assert puppet.answer() == "revoked"
    assert puppet.membership.partitions(3, 0) is None
    assert (puppet.after("assigned", (1,)), puppet.membership.moved()) == ((1,), True)


def test_it_does_not_wait_for_ever(puppet: Puppet, monkeypatch: pytest.MonkeyPatch) -> None:
    """Neither the group for a machine, nor a machine for its group."""
    monkeypatch.setattr("gossip.flows.stream.membership.HANDOVER_SECONDS", SHORT)
    puppet.after("assigned", (1,))
    with puppet.membership.working((1,)):
        assert puppet.after("revoked") is None
    monkeypatch.setattr("gossip.flows.stream.membership.JOIN_SECONDS", SHORT)
    with pytest.raises(ClusterError, match="has not handed out the partitions"):
        puppet.membership.partitions(3, 2 * SHORT)


def test_a_closed_group_is_done_without(puppet: Puppet) -> None:
    """A line says so."""
    puppet.ours.send((ClosedGroupError("no"),))
    assert (puppet.membership.partitions(3, LONG), puppet.membership.joins) == (ALL, False)
    assert puppet.said == ["no; reading all partitions, without other machines"]


@pytest.mark.parametrize(
    ("call", "text", "permanent"),
    [((RetryableError("away"),), "away", False), ((PermanentError("no"),), "no", True), (("die", 1), "ended", False)],
)
def test_a_member_fails_as_a_worker_does(puppet: Puppet, call: tuple[object, ...], text: str, permanent: bool) -> None:
    """With its own words, and whether another attempt may help."""
    puppet.ours.send(call)
    with pytest.raises(ClusterError, match=text) as raised:
        puppet.membership.partitions(3, LONG)
    assert raised.value.permanent == permanent
