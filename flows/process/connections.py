"""Checks that the connections of a local cluster lead to processes of the same user.

Bytewax connects its processes over loopback and unpickles what arrives. Any user of the machine can connect to such a
port while a worker waits for the others, or listen on one first. So each worker checks who owns both ends, after it has
connected and before it reads anything. Nobody can connect later, because Bytewax has stopped listening.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from bytewax import operators as op
from bytewax.inputs import DynamicSource, StatelessSourcePartition

from gossip.flows.process import sockets
from gossip.operators.failures import reported
from gossip.schemas.errors import RetryableError

if TYPE_CHECKING:
    from bytewax.dataflow import Dataflow

_ESTABLISHED = "01"
_SOCKET = "socket:["
_ACCEPT_SECONDS = 30.0


class _Guard(DynamicSource[None], StatelessSourcePartition[None]):
    """An empty source whose `build` runs the check: Bytewax calls it after connecting and before receiving."""

    def __init__(self, addresses: Sequence[str], failed: Callable[[BaseException], None]) -> None:
        self._addresses = addresses
        self._failed = failed

    def build(self, step_id: str, worker_index: int, worker_count: int) -> _Guard:
        with reported(self._failed):
            check(self._addresses)
        return self

    def next_batch(self) -> list[None]:
        raise StopIteration


def guarded(flow: Dataflow, addresses: Sequence[str], failed: Callable[[BaseException], None]) -> Dataflow:
    """Return the flow with a first step that checks the worker's connections to the processes at `addresses`.

    `failed` is called with the error at once, because Bytewax waits for the foreign peer before it raises anything.
    """
    op.input("guard", flow, _Guard(addresses, failed))
    flow.substeps.insert(0, flow.substeps.pop())
    return flow


def check(addresses: Sequence[str], user: int | None = None) -> None:
    """Raise RetryableError unless all peers are connected through open sockets of `user` (by default our own)."""
    deadline = time.monotonic() + _ACCEPT_SECONDS
    while (trusted := _trusted(addresses, os.geteuid() if user is None else user)) is None:
        if time.monotonic() > deadline:
            break
        time.sleep(0.005)
    if not trusted:
        raise RetryableError(
            "a process of another user has connected to the ports of this scan's workers; nothing was read from it. "
            "Scan again; with `-j 1` no port is opened"
        )


def _trusted(addresses: Sequence[str], user: int) -> bool | None:
    """Whether all peers are connected and belong to `user`; None while a busy peer has not accepted yet."""
    ends = [end for end in sockets.ends(sockets.TABLE) if end.state == _ESTABLISHED]
    wanted = {sockets.listed(host, int(port)) for host, _, port in (one.rpartition(":") for one in addresses)}
    own = _own_sockets()
    ours = {(end.here, end.there) for end in ends if end.inode in own and {end.here, end.there} & wanted}
    if ours & {(end.there, end.here) for end in ends if end.inode == sockets.NO_INODE}:
        return None
    others = {(end.there, end.here) for end in ends if end.user == user and end.inode != sockets.NO_INODE}
    return len(ours) == len(addresses) - 1 and ours <= others


def _own_sockets() -> set[str]:
    found = set()
    for name in os.listdir("/proc/self/fd"):
        try:
            link = os.readlink(f"/proc/self/fd/{name}")
        except FileNotFoundError:  # the folder that was just listed
            continue
        if link.startswith(_SOCKET):
            found.add(link[len(_SOCKET) : -1])
    return found
