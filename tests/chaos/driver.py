"""`gossip` with hooks in its commit shards, before a target is planned (`before-plan`) and before a unit of a
repository is opened (`before-open`), for tests that end or hold it at a chosen moment.

    GOSSIP_TEST_CRASH=POINT:COUNT   the process that comes to POINT for the COUNT-th time is killed
    GOSSIP_TEST_DELAY=FILE          the histories of a scan do not end until FILE exists, while its epochs go on
    GOSSIP_TEST_HOLD=POINT:FILE     at POINT, FILE.here is made, and FILE waited for; POINT#COUNT: not before that time
    GOSSIP_TEST_KILLER=NAME:WHOM    a repository whose name ends so kills the `worker` or the `machine` that opens it
    GOSSIP_TEST_LOG=FILE            gets a line for each repository unit that is opened, and for each poll of a target
    GOSSIP_TEST_NETWORK=PATH        the namespace to run in: see `network.py`
    GOSSIP_TEST_RANGES=SECONDS      small targets are divided, and each unit takes so much longer: see `scaled.py`
    GOSSIP_TEST_RETRY=SECONDS       how soon a watch tries again what it could not read
    GOSSIP_TEST_UNREADABLE=NAME     files of this name below a folder cannot be read

Every batch is committed at once, so that there are many moments. With `bytewax.run` as the first argument, that
module runs instead of `gossip`.
"""

from __future__ import annotations

import os
import runpy
import signal
import sys
import time
from datetime import timedelta
from pathlib import Path
from typing import TYPE_CHECKING, Any

from gossip.connectors.disk.reading import open_file
from gossip.connectors.files import source
from gossip.connectors.git.source import GitSource
from gossip.connectors.kafka.events import EventTopic, ShardSender
from gossip.connectors.lake.shard import CommitShard
from gossip.flows.cli.main import main
from gossip.flows.targets.poller import Poller
from gossip.operators import commit, polls, units
from gossip.operators.planners import OncePlanner
from gossip.operators.units import planned
from gossip.schemas.summary import Loss
from tests.chaos.network import enter
from tests.support.resuming import delaying_reports

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.operators.units import LedgerAnswer, Planned
    from gossip.operators.worker import Worker
    from gossip.schemas.protocols import Opened
    from gossip.schemas.units import ScanUnit, Target

HOLD_SECONDS_MAX = 60.0

_build = CommitShard.__init__
_connect = ShardSender.__init__
_open = GitSource.open
_poll = Poller.__call__
_seen: dict[str, int] = {}


def hook(point: str) -> None:
    """Kill or hold the process at a point, as the variables ask."""
    crash_at, _, count = os.environ.get("GOSSIP_TEST_CRASH", "").partition(":")
    _seen[point] = _seen.get(point, 0) + 1
    if point == crash_at and _seen[point] == int(count):
        os.kill(os.getpid(), signal.SIGKILL)
    hold_at, _, name = os.environ.get("GOSSIP_TEST_HOLD", "").partition(":")
    hold_at, _, times = hold_at.partition("#")
    if point == hold_at and _seen[point] >= int(times or 1):
        Path(name + ".here").touch()
        deadline = time.monotonic() + HOLD_SECONDS_MAX
        while not os.path.exists(name) and time.monotonic() < deadline:
            time.sleep(0.01)


def hooked(self: CommitShard, *arguments: Any, **options: Any) -> None:
    """A shard's constructor, with the hook."""
    _build(self, *arguments, **(options | {"hook": hook}))


def sending(self: ShardSender, to: EventTopic, name: str, _hook: object = None) -> None:
    """A sender's constructor, with the hook."""
    _connect(self, to, name, hook)


def unreadable(full: bytes, path: bytes, **options: Any) -> Iterator[Opened]:
    """`open_file`, but for a file that not even root can read."""
    if os.path.basename(path) == os.environb.get(b"GOSSIP_TEST_UNREADABLE"):
        yield Loss("unreadable", os.fsdecode(path), "Input/output error")
    else:
        yield from open_file(full, path, **options)


def planning(worker: Worker, target: int, answer: LedgerAnswer | None = None) -> Iterator[Planned]:
    """`planned`, with a hook."""
    hook("before-plan")
    yield from planned(worker, target, answer)


def log(line: str) -> None:
    """Append a line to the log, if there is one."""
    if name := os.environ.get("GOSSIP_TEST_LOG"):
        with open(name, "a", encoding="utf-8") as file:
            file.write(f"{line}\n")


def polling(self: Poller, target: Target) -> bytes:
    """A poll that is logged."""
    log(f"poll {os.path.basename(target.name)}")
    return _poll(self, target)


def opening(self: GitSource, unit: ScanUnit) -> Iterator[Opened]:
    """`GitSource.open`, with a hook."""
    hook("before-open")
    log(f"open {unit.id}")
    name, _, whom = os.environ.get("GOSSIP_TEST_KILLER", "").partition(":")
    if name and self.instance.endswith(name.encode()):
        os.kill(0 if whom == "machine" else os.getpid(), signal.SIGKILL)
    yield from _open(self, unit)


if __name__ == "__main__":
    if network := os.environ.get("GOSSIP_TEST_NETWORK"):
        enter(network)
    units.planned = planning
    ShardSender.__init__ = sending  # type: ignore[method-assign]
    GitSource.open = opening  # type: ignore[method-assign]
    source.open_file = unreadable
    CommitShard.__init__ = hooked  # type: ignore[method-assign]
    commit.COMMIT_INTERVAL = commit.COMMIT_PAUSE_MAX = timedelta(0)
    polls.RETRY = polls.RETRY._replace(base=float(os.environ.get("GOSSIP_TEST_RETRY", polls.RETRY.base)))
    Poller.__call__ = polling  # type: ignore[method-assign]
    if seconds := os.environ.get("GOSSIP_TEST_RANGES"):
        from tests.chaos.scaled import install

        install(float(seconds), hook)
    if gate := os.environ.get("GOSSIP_TEST_DELAY"):
        OncePlanner.plan = delaying_reports(lambda _planner: os.path.exists(gate))  # type: ignore[method-assign]
    if sys.argv[1:2] == ["bytewax.run"]:
        runpy.run_module(sys.argv.pop(1), run_name="__main__", alter_sys=True)
    else:
        sys.argv[0] = "gossip"
        main()
