"""Three machines share a scan or a watch, and are killed, stopped for longer than their leases, and cut off: at random
and at each point of a commit. The lake has the rows of an undisturbed run, and the topic its events, each once.

GOSSIP_CHAOS_SHARES sets the number of series of a scan. Above 30, events are tried with every fault at every moment.
"""

from __future__ import annotations

import json
import os
import shutil
import signal
import time
from itertools import count
from random import Random
from typing import TYPE_CHECKING, Any

import pytest

from gossip.connectors.lake.shard import HOOK_POINTS
from tests.chaos.lab import LEASE, Fleet, Host, Lab, served_fleet, undisturbed
from tests.support.fleet import add_commit
from tests.support.repos import plain_token

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from tests.support.topics import Kafka

REPOSITORIES = 14
LONG_LEASE = 60.0
FAULTS = ("killed", "stopped", "cut off")
MOMENTS = ("at random", *HOOK_POINTS)
SENDING = ("before-send", "before-end", "after-end")
SERIES = int(os.environ.get("GOSSIP_CHAOS_SHARES", "30"))
"""Thirty series in a row have each fault at each moment, on both kinds of lakes."""
EVERY_EVENT = [pytest.param(f, m, id=f"all-{f}-{m}") for f in FAULTS for m in (*MOMENTS, *SENDING)]

Rows = list[tuple[Any, ...]]


@pytest.fixture(scope="module")
def fleet(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    """Repositories that do not change."""
    yield from served_fleet(tmp_path_factory.mktemp("fleet"), REPOSITORIES)


@pytest.fixture(scope="module")
def expected(fleet: Fleet, tmp_path_factory: pytest.TempPathFactory) -> Rows:
    """Their rows in the lake of an undisturbed run."""
    rows = undisturbed(tmp_path_factory.mktemp("undisturbed"), fleet)
    assert [row[0] for row in rows].count("found") == REPOSITORIES
    return rows


def held_at(lab: Lab, start: Callable[..., Host], name: str, moment: str, times: int = 1) -> tuple[Host, Path]:
    """Start a machine that waits at a moment until the file is made."""
    gate = lab.folder / f"gate-{name}"
    return start(name, GOSSIP_TEST_HOLD=f"{moment}#{times}:{gate}"), gate


def arrived(gate: Path) -> bool:
    """Whether a machine waits at its gate."""
    return gate.with_name(f"{gate.name}.here").exists()


def strike(host: Host, fault: str) -> Callable[[], None]:
    """Let a fault happen. Returns what ends it."""
    if fault == "cut off":
        host.network.cut()
        return host.network.mend
    host.signal(signal.SIGKILL if fault == "killed" else signal.SIGSTOP)
    return lambda: host.signal(signal.SIGCONT)


def sent(kafka: Kafka, topic: str) -> list[str]:
    """The occurrences on a topic."""
    return sorted(json.loads(record.value)["occurrence_id"] for record in kafka.read(topic))


def found(rows: Rows) -> list[str]:
    """The occurrences among rows."""
    return sorted(row[1] for row in rows if row[0] == "found")


def series(lab: Lab, draw: Random, fault: str, moment: str, *more: str) -> None:
    """One machine meets a fault at a moment, and another one any fault at any time; all that live come to the end."""

    def start(name: str, **env: str) -> Host:
        # Each lease that expires counts against a target, and the third parks it. So the machine that meets no fault
        # must not lose its leases just because the tests leave it no processor for some seconds.
        lease = LONG_LEASE if name == "c" else LEASE
        return lab.scan(name, "-j", draw.choice("112"), "--lease", str(lease), *more, **env)

    if moment == "at random":
        first, gate = start("a"), lab.folder / "gate-a"
        others = [start("b"), start("c")]
        time.sleep(draw.uniform(0.3, 2.5))
    else:
        first, gate = held_at(lab, start, "a", moment, draw.randint(1, 2 if moment in SENDING else 6))
        lab.until(lambda: arrived(gate) or first.process.poll() is not None)
        others = [start("b"), start("c")]
    ends = [strike(first, fault)]
    gate.touch()
    time.sleep(draw.uniform(0.2, 1.5))
    ends.append(strike(others[0], draw.choice(FAULTS)))
    # They come back while, or after, their shards are taken. The sleeps only place the faults: any order must end well.
    time.sleep(LEASE + draw.uniform(0.1, 1.5))
    for end in ends:
        end()
    if fault == "killed" and draw.random() < 0.5:
        first.end()
        start("a")
    codes = [host.end() for host in lab.hosts]
    # One that is cut off before it has joined gives up at once.
    assert set(codes) <= {0, 1, 4, -signal.SIGKILL}, lab.said()
    assert [host for host in lab.hosts if host.end() == 4 and "joined" in host.said] == [], lab.said()
    assert others[1].end() in (0, 1), lab.said()


def assert_whole(lab: Lab, expected: Rows) -> None:
    """Nothing is missing, twice, half written or left out, and nobody has printed what another one has."""
    status = lab.status()
    assert (lab.rows(), lab.violations(), status["parked_targets"]) == (expected, [], {}), lab.said()
    # A machine that is started again after it was killed repeats its own report.
    machines = {host.folder: host for host in lab.hosts}.values()
    printed = [one for host in machines for one in {finding["occurrence_id"] for finding in host.findings}]
    assert len(printed) == len(set(printed))


@pytest.mark.parametrize("number", range(SERIES))
def test_scan(number: int, fleet: Fleet, expected: Rows, tmp_path: Path) -> None:
    """The rows of an undisturbed run, and one row of the run, with its totals."""
    with Lab(tmp_path, fleet, s3=bool(number % 2)) as lab:
        series(lab, Random(number), FAULTS[number % 3], MOMENTS[number % 5])
        assert_whole(lab, expected)
        assert lab.rows("SELECT status, findings FROM runs") == [("complete", REPOSITORIES)]
    shutil.rmtree(tmp_path)


@pytest.mark.parametrize(
    ("fault", "moment"),
    [
        ("killed", "after-occurrences"),
        ("killed", "before-end"),
        ("killed", "after-end"),
        ("stopped", "before-occurrences"),
        ("stopped", "before-send"),
        ("cut off", "after-ledger"),
        *(EVERY_EVENT if SERIES > 30 else ()),
    ],
)
def test_events(fault: str, moment: str, fleet: Fleet, expected: Rows, apache: Kafka, tmp_path: Path) -> None:
    """Each finding is on the topic once, whichever machine committed it and whichever sent it."""
    topic, draw = apache.topic("leaks", 3), Random(f"{fault} {moment}")
    with Lab(tmp_path, fleet, s3=draw.random() < 0.5, kafka=apache) as lab:
        series(lab, draw, fault, moment, "--to", apache.url(topic))
        assert_whole(lab, expected)
        assert sent(apache, topic) == found(expected), lab.said()


@pytest.mark.parametrize(("fault", "s3"), [("killed", True), ("stopped", False), ("cut off", True)])
def test_watch(fault: str, s3: bool, apache: Kafka, tmp_path: Path) -> None:
    """A machine fails between a commit and its events, while pushes go on: the others take its shards, and send them."""
    topic, tokens = apache.topic("leaks", 3), count(1000)
    for fleet in served_fleet(tmp_path / "fleet", 6):
        with Lab(tmp_path, fleet, s3=s3, kafka=apache) as lab:

            def start(name: str, **env: str) -> Host:
                return lab.watch(name, to=apache.url(topic), **env)

            def push(folder: Path = fleet.folder) -> None:
                for path in folder.glob("*.git"):
                    add_commit(path, {f"new{(number := next(tokens))}": plain_token(number)})

            first, gate = held_at(lab, start, "a", "before-send")
            lab.until(lambda gate=gate: arrived(gate))
            start("b"), start("c")
            end = strike(first, fault)
            gate.touch()
            push()
            lab.until(lambda: len(sent(apache, topic)) >= 12)
            end()
            push()
            lab.until(lambda: len(sent(apache, topic)) >= 18)
            assert [host.end(signal.SIGTERM) for host in lab.hosts[1:]] == [0, 0], lab.said()
            assert first.end(signal.SIGTERM) in (0, -signal.SIGKILL), lab.said()
            assert (len(set(found(lab.rows()))), sent(apache, topic)) == (18, found(lab.rows())), lab.said()
