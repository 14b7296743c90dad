"""Checks that the connections of a local cluster lead to processes of the same user.

Bytewax connects its processes over loopback and unpickles what arrives. Any user of the machine can connect to such a
port while a worker waits for the others, or listen on one first. So each worker checks who owns both ends, after it has
connected and before it reads anything. Nobody can connect later, because Bytewax has stopped listening.
"""

from __future__ import annotations

import os
import socket
import sys
import time
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, NamedTuple

from bytewax import operators as op
from bytewax.inputs import DynamicSource, StatelessSourcePartition

from gossip.operators.failures import reported
from gossip.schemas.errors import RetryableError

if TYPE_CHECKING:
    from bytewax.dataflow import Dataflow

_TABLE = "/proc/net/tcp"
_ESTABLISHED = "01"
_SOCKET = "socket:["
_UNACCEPTED = "0"
"""The inode of a socket that the other process has not accepted yet."""
_ACCEPT_SECONDS = 30.0


class _End(NamedTuple):
    """One end of a connection, as the system lists it."""

    here: str
    there: str
    user: int
    inode: str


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
    with open(_TABLE, encoding="ascii") as file:
        ends = [
            _End(line[1], line[2], int(line[7]), line[9]) for line in map(str.split, file) if line[3] == _ESTABLISHED
        ]
    wanted = set(map(_listed, addresses))
    own = _own_sockets()
    ours = {(end.here, end.there) for end in ends if end.inode in own and {end.here, end.there} & wanted}
    if ours & {(end.there, end.here) for end in ends if end.inode == _UNACCEPTED}:
        return None
    others = {(end.there, end.here) for end in ends if end.user == user and end.inode != _UNACCEPTED}
    return len(ours) == len(addresses) - 1 and ours <= others


def _listed(address: str) -> str:
    """An address in the format of /proc/net/tcp."""
    host, _, port = address.rpartition(":")
    return f"{int.from_bytes(socket.inet_aton(host), sys.byteorder):08X}:{int(port):04X}"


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
