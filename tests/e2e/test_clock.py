"""Scans, watches and streams while the wall clock steps, as by NTP or after a machine has slept."""

from __future__ import annotations

import json
import time
from typing import TYPE_CHECKING

import psutil
import pytest

from tests.support.cli import gossip, scan
from tests.support.clock import SteppedClock
from tests.support.repos import plain_token
from tests.support.streaming import Stream, eventually
from tests.support.watching import Watching

if TYPE_CHECKING:
    from pathlib import Path

    from tests.support.topics import Kafka

DAY = 86_400


@pytest.fixture
def clock(tmp_path: Path) -> SteppedClock:
    """At the machine's time, until the test sets it."""
    return SteppedClock(tmp_path)


@pytest.fixture
def tree(tmp_path: Path) -> Path:
    """A folder with a token in the file `0`."""
    (tmp_path / "tree").mkdir()
    (tmp_path / "tree" / "0").write_bytes(plain_token(0))
    return tmp_path / "tree"


def watch(tree: Path, rules: str, clock: SteppedClock, jobs: int) -> Watching:
    """A watch of the folder, by that clock."""
    config = tree.parent / "watch.yaml"
    config.write_text(f"interval: 100ms\nrules: {rules}\ntargets: [tree]\n")
    return Watching(tree.parent / "w", config, "-j", str(jobs), **clock.environment)


def add(tree: Path, number: int) -> None:
    """One more file with a token, put in place whole."""
    (tree.parent / "beside").write_bytes(plain_token(number))
    (tree.parent / "beside").replace(tree / str(number))


def test_a_stream_goes_on(kafka: Kafka, rules: str, clock: SteppedClock, tmp_path: Path) -> None:
    """After a step back, and one forward; and it ends when it is asked to."""
    topic = kafka.topic("source", 2)
    line = ("--from", kafka.url(topic), "-q", "-f", "jsonl", "--rules", rules, "-j", "1")
    with Stream(tmp_path / "s", *line, **clock.environment) as stream:
        for number, seconds in enumerate((0, -DAY, DAY)):
            clock.set(seconds)
            kafka.send(topic, [{"value": plain_token(number), "partition": number % 2}])
            assert eventually(lambda n=number: (tmp_path / "s" / "out0").read_bytes().count(b"\n") > n)
        clock.set(-DAY)
        ran = stream.stop()
    assert (sorted(found["path"] for found in ran.findings), ran.err) == (["0/0", "0/1", "1/0"], b"")


def test_a_watch_goes_on(tree: Path, rules: str, clock: SteppedClock) -> None:
    """The clock steps back in every wait: for the next look, for a look to end, and for the commit."""
    with watch(tree, rules, clock, 1) as watching:
        watching.until(lambda w: w.paths == ["0"])
        clock.set(-DAY, -10)
        add(tree, 1)
        watching.until(lambda w: w.paths == ["0", "1"])
        assert watching.stop() == 0


def test_a_worker_may_miss_a_step(tree: Path, rules: str, clock: SteppedClock) -> None:
    """The clock goes ahead and is put right while one of two workers stands still: the other does not wait for it."""
    with watch(tree, rules, clock, 2) as watching:
        watching.until(lambda w: w.paths == ["0"])
        for number, child in enumerate(_workers(watching), 1):
            child.suspend()
            clock.set(number * DAY)
            time.sleep(0.2)
            clock.set(0)
            child.resume()
        add(tree, 1)
        # The step may restart the cluster between a commit and its line of output, so the lake is asked.
        asked = ("query", "--state", str(tree.parent / "w/state"), "SELECT path FROM occurrences ORDER BY 1")
        watching.until(lambda _: gossip(*asked).records == [{"path": "0"}, {"path": "1"}])
        assert watching.stop() == 0


def _workers(watching: Watching) -> list[psutil.Process]:
    """The children that are connected to each other."""
    found = [child for child in psutil.Process(watching.process.pid).children() if child.net_connections("tcp")]
    assert len(found) == 2
    return found


def test_a_scan_comes_to_its_end(tree: Path, rules: str, clock: SteppedClock, monkeypatch: pytest.MonkeyPatch) -> None:
    """Its planner waits until the workers have taken all units, and the clock steps back meanwhile."""
    for number in range(1, 4):
        (tree / str(number)).write_bytes(plain_token(number) + b"\n" + b"some words\n" * 500_000)
    for name, value in clock.environment.items():
        monkeypatch.setenv(name, value)
    clock.set(0, -10)
    ran = scan("--rules", rules, "-j", "2", str(tree))
    assert (ran.code, sorted(found["path"] for found in ran.findings), ran.err) == (1, ["0", "1", "2", "3"], b"")


def test_what_is_said_last_holds(tree: Path, rules: str, clock: SteppedClock, monkeypatch: pytest.MonkeyPatch) -> None:
    """Though the clock says that it came earlier: here the name by which the target was given."""
    state = str(tree.parent / "state")
    assert scan("--rules", rules, "--state", state, str(tree)).code == 1
    with monkeypatch.context() as patch:
        for name, value in clock.environment.items():
            patch.setenv(name, value)
        clock.set(-DAY)
        (tree / "copy").write_bytes(plain_token(0))
        assert scan("--rules", rules, "--state", state, "tree", cwd=tree.parent).err == b""
    assert gossip("query", "--state", state, "SELECT target, paths FROM findings").records == [
        {"target": "tree", "paths": 2}
    ]
    status = json.loads(gossip("status", "--state", state, "-f", "json").out)
    assert [target["target"] for target in status["targets"]] == ["tree"]
