"""Workers take nothing from connections of other users."""

from __future__ import annotations

import json
import os
import socket
import subprocess
import sys
from contextlib import ExitStack
from typing import TYPE_CHECKING

import pytest

from gossip.flows.process.connections import check
from gossip.schemas.errors import RetryableError
from tests.support.cli import ROOT, TIMEOUT_SECONDS, TOKEN_RULES, environment

if TYPE_CHECKING:
    from pathlib import Path

INTRUDED = """
import os, socket, struct, sys
from gossip.flows.process import cluster
from gossip.flows.cli.main import main

held, start, ports = [], cluster._start, cluster.free_ports(2)
cluster.free_ports = lambda _count: ports

def intruded(number, *more):
    if number:
        intrude(f"127.0.0.1:{ports[0]}")
    return start(number, *more)

def intrude(address):
    cluster._await_listener(address, 2.0)
    host, _, port = address.rpartition(":")
    os.seteuid(65534)
    held.append(socket.socket())
    os.seteuid(0)
    held[-1].connect((host, int(port)))
    held[-1].sendall(struct.pack("<QQ", 0xC2F1FB770118ADD9, 1))  # "I am worker 1"

cluster._start = intruded
main()
"""


@pytest.mark.parametrize(
    ("user", "closed", "trusted"),
    [(0, False, True), (1, False, False), (0, True, False)],
    ids=["own", "of another user", "closed after it had sent something"],
)
def test_both_ends_belong_to_one_user(user: int, closed: bool, trusted: bool) -> None:
    """Anything else is refused. Both ends are in this process, and count as two connections."""
    with ExitStack() as stack:
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        client = stack.enter_context(socket.create_connection(listener.getsockname()))
        stack.enter_context(listener.accept()[0])
        if closed:
            client.close()
        address = "{}:{}".format(*listener.getsockname())
        addresses = [address] * (2 if closed else 3)
        if trusted:
            check(addresses, os.geteuid() + user)
        else:
            with pytest.raises(RetryableError, match=r"another user .* `-j 1`"):
                check(addresses, os.geteuid() + user)


@pytest.mark.skipif(os.geteuid() != 0, reason="connects as another user, which takes the rights of root")
def test_a_stranger_in_the_place_of_a_worker(tmp_path: Path) -> None:
    """Who connects to a worker before the others do is noticed before anything is taken from him."""
    rules = tmp_path / "rules.toml"
    rules.write_text(TOKEN_RULES)
    ran = subprocess.run(
        [sys.executable, "-c", INTRUDED, "scan", str(tmp_path), "--rules", str(rules), "-j", "2"],
        capture_output=True,
        cwd=ROOT,
        env=environment(),
        timeout=TIMEOUT_SECONDS,
        check=False,
    )
    assert (ran.returncode, ran.stdout) == (4, b"")
    assert b"a process of another user has connected" in ran.stderr


LATE = """
import time
from gossip.flows.process import cluster
from gossip.flows.cli.main import main

child, cluster._LISTEN_SECONDS = cluster._child_main, 0

def late(number, *arguments):
    time.sleep(0 if number else 0.5)
    child(number, *arguments)

cluster._child_main = late
main()
"""


def test_a_worker_that_is_late_says_nothing_in_the_report(tmp_path: Path) -> None:
    """The runtime writes to standard output that it could not connect, where the findings go."""
    rules = tmp_path / "rules.toml"
    rules.write_text(TOKEN_RULES)
    ran = subprocess.run(
        [sys.executable, "-c", LATE, "scan", str(tmp_path), "--rules", str(rules), "-j", "2", "--format", "jsonl"],
        capture_output=True,
        cwd=ROOT,
        env=environment(),
        timeout=TIMEOUT_SECONDS,
        check=False,
    )
    assert [json.loads(line)["type"] for line in ran.stdout.splitlines()] == ["summary"]
    assert (ran.returncode, b"retrying" in ran.stderr) == (0, False)
