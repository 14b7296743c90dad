"""Says which user owns a TCP socket of this machine, from the tables that Linux keeps (proc_net(5))."""

from __future__ import annotations

import socket
import sys
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterator

TABLE, TABLE_IPV6 = "/proc/net/tcp", "/proc/net/tcp6"
NO_INODE = "0"
"""The inode of a socket that no process holds, because it is not accepted yet or closed. Its user means nothing."""
_MAPPED = "::ffff:"
_READS_MAX = 3
"""A table is read in pieces, so a line can be missed while other sockets come and go."""

Address = tuple[str, int]


class End(NamedTuple):
    """One end of a connection, as the system lists it."""

    here: str
    there: str
    state: str
    user: int
    inode: str


def ends(table: str) -> Iterator[End]:
    """Yield the sockets of a table. Raises OSError."""
    with open(table, encoding="ascii") as file:
        next(file, None)  # the heading
        for line in map(str.split, file):
            yield End(line[1], line[2], line[3], int(line[7]), line[9])


def listed(host: str, port: int) -> str:
    """Return an address as the tables write it: each four bytes as a number in this machine's byte order."""
    packed = socket.inet_pton(socket.AF_INET6 if ":" in host else socket.AF_INET, host.partition("%")[0])
    words = (int.from_bytes(packed[at : at + 4], sys.byteorder) for at in range(0, len(packed), 4))
    return f"{''.join(f'{word:08X}' for word in words)}:{port:04X}"


def owner(here: Address, there: Address) -> int | None:
    """Return the user of the open socket at `here` that is connected to `there`; None if the system lists none."""
    hosts = [host.removeprefix(_MAPPED) for host, _ in (here, there)]
    # An IPv6 socket can have an IPv4 connection, and is then listed with mapped addresses.
    forms = ((TABLE_IPV6, ""),) if ":" in hosts[0] else ((TABLE, ""), (TABLE_IPV6, _MAPPED))
    for table, prefix in forms * _READS_MAX:
        wanted = listed(prefix + hosts[0], here[1]), listed(prefix + hosts[1], there[1])
        with suppress(OSError):
            for end in ends(table):
                if (end.here, end.there) == wanted and end.inode != NO_INODE:
                    return end.user
    return None


def listening_owner(listener: socket.socket) -> int | None:
    """Return the user of a listening socket; None on a system that does not say who owns sockets."""
    host, port = listener.getsockname()[:2]
    nowhere = "::" if ":" in host else "0.0.0.0"  # noqa: S104 - the peer of a socket that listens
    return owner((host, port), (nowhere, 0))
