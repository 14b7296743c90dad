"""An error means the same to a service whichever of its processes meets it."""

from __future__ import annotations

import errno
import multiprocessing
from collections.abc import Callable
from typing import Any
from unittest.mock import MagicMock, Mock

import pytest

from gossip.flows.process.child import run_in_child
from gossip.flows.process.cluster import PipeWriter, _Child, _follow, run_cluster
from gossip.flows.process.errors import ClusterError, error_of
from gossip.flows.stream.membership import Membership
from gossip.flows.stream.service import StreamService, _as_failure
from gossip.schemas.errors import FencedError, GossipError, MisuseError, RetryableError

# Other tests leave threads in this process; the children here use none of their locks.
pytestmark = pytest.mark.filterwarnings("ignore:This process .* is multi-threaded:DeprecationWarning")

Fail = Callable[..., Any]


def in_a_worker(fail: Fail) -> None:
    """Fail while the flow is built."""
    run_cluster(1, fail, print, tick=lambda: None)


def in_the_lease_process(fail: Fail) -> None:
    """Fail, and report it as that process does."""
    try:
        fail()
    except Exception as err:
        raise error_of(err) from err


def in_a_group_member(fail: Fail) -> None:
    """Fail while joining the group."""
    membership = Membership(lambda: Mock(attend=fail), print)
    try:
        membership.partitions(1, 20)
    finally:
        membership.leave()


@pytest.mark.parametrize("where", [in_a_worker, in_the_lease_process, in_a_group_member, run_in_child])
@pytest.mark.parametrize(
    ("error", "permanent", "kind"),
    [
        (OSError(errno.ENOSPC, "No space left on device"), False, ""),
        (MemoryError(), False, ""),
        (KeyError("a bug"), False, ""),
        (RetryableError("later"), False, "RetryableError"),
        (FencedError("overtaken"), True, "FencedError"),
        (MisuseError("wrong"), True, "MisuseError"),
    ],
)
def test_in_any_process(where: Callable[[Fail], None], error: Exception, permanent: bool, kind: str) -> None:
    """The parent learns the class of the error, and whether a restart may help."""
    with pytest.raises(ClusterError) as raised:
        where(Mock(side_effect=error))
    assert (raised.value.permanent, raised.value.kind) == (permanent, kind)


@pytest.mark.parametrize(("error", "permanent"), [(GossipError("unknown"), False), (MisuseError("wrong"), True)])
def test_in_the_parent_of_a_stream(error: Exception, permanent: bool) -> None:
    """It stores positions and reads topic metadata itself."""
    with pytest.raises(ClusterError) as raised, _as_failure():
        raise error
    assert raised.value.permanent == permanent


def test_the_cause_is_found_behind_queued_results() -> None:
    """A worker that fails takes the others down, and the parent may read their errors first."""
    pipes = [multiprocessing.Pipe(duplex=False) for _ in range(2)]
    children = [_Child(Mock(exitcode=1), ours, Mock()) for ours, _ in pipes]
    other, fenced = (PipeWriter(theirs) for _, theirs in pipes)
    for _ in range(3):
        fenced.write("a result")  # type: ignore[arg-type]
    fenced.failed(FencedError("overtaken"))
    other.failed(RuntimeError("lost a peer"))
    with pytest.raises(ClusterError, match="worker process 1 failed: overtaken") as raised:
        _follow(children, lambda _result: None, None, None)
    assert (raised.value.permanent, raised.value.kind) == (True, "FencedError")


@pytest.mark.parametrize(("joins", "moved"), [(True, True), (True, False), (False, False)])
def test_a_fenced_stream(joins: bool, moved: bool) -> None:
    """It goes on if its group has moved the partitions, restarts if a stranger fenced it, and stops without a group."""
    service = MagicMock(stopped=None)
    service._membership.configure_mock(joins=joins, guessed=False, moved=lambda _seconds: moved)
    service._run.side_effect = error_of(FencedError("overtaken"))
    if moved:
        assert StreamService.cluster(service)
        return
    with pytest.raises(ClusterError, match="overtaken") as raised:
        StreamService.cluster(service)
    assert raised.value.permanent != joins
