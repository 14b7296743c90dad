"""Scans and watches that resume from Bytewax's recovery, and whose snapshots are damaged, old or out of room."""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import sys
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest
from bytewax.recovery import init_db_dir

from gossip.flows.process.cluster import free_ports
from gossip.flows.run.session import held_state
from tests.chaos.making import KEY, ended, tables
from tests.support.cli import ROOT, TOKEN_RULES, Ran, environment
from tests.support.repos import plain_token
from tests.support.resuming import DAMAGE, DATABASE, HELD, LANES, connected, history_of, overwrite, stored
from tests.support.streaming import eventually
from tests.support.warm import PARENT, Process
from tests.support.watching import Watching

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

DRIVER = "tests.chaos.driver"
TOKENS, UNITS = 520, 3
"""The blobs of the history, each with a token, and the units that they make."""
SHORT = {"GOSSIP_SNAPSHOT_SECONDS": "0.1"}
SMALL_DISK = 'mkdir -p "$0" && mount -t tmpfs -o size=40m,mode=700 tmpfs "$0" && echo && read go && exec "$@"'


class World:
    """A history, the result of an undisturbed scan, and the state of a scan that was killed with all units held."""

    def __init__(self, folder: Path) -> None:
        self.repo, self.rules = history_of(folder / "repo", range(TOKENS)), str(folder / "rules.toml")
        Path(self.rules).write_text(TOKEN_RULES)
        self.calm = self.scan(folder / "calm", 1)
        self.tables = tables(folder / "calm/lake")
        assert (len(self.calm.findings), len(logged(folder))) == (TOKENS, UNITS)
        self.killed = folder / "killed"
        with running(self.line(self.killed, 2), folder, GOSSIP_TEST_DELAY=str(folder / "never"), **SHORT):
            await_held(self.killed / "recovery/scan")

    def line(self, state: Path, jobs: int) -> list[str]:
        """The arguments of a scan."""
        return ["scan", "-q", "-f", "jsonl", "--rules", self.rules, "-j", str(jobs), "--state", str(state), self.repo]

    def scan(self, state: Path, jobs: int, *more: str) -> Ran:
        """Run a scan to its end. Its log is beside the state folder."""
        return ended(start([*self.line(state, jobs), *more], state.parent))

    def check(self, ran: Ran, lake: Path) -> None:
        """Assert that a scan has reported and stored what the undisturbed one has."""
        assert (ran.code, ran.err, ran.findings) == (1, b"", self.calm.findings), ran.err
        assert tables(lake) == self.tables


def variables(folder: Path, **more: str) -> dict[str, str]:
    """The environment of a command that logs to a file in `folder`."""
    return environment() | {"GOSSIP_TENANT_KEY": KEY, "GOSSIP_TEST_LOG": str(folder / "log")} | more


def start(line: list[str], folder: Path, **more: str) -> Process:
    """Start a command under the driver."""
    return PARENT.start(DRIVER, line, variables(folder, **more), ROOT)


def kill(process: Process) -> None:
    """Kill a command with all its children, unless it has ended."""
    if process.poll() is None:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        ended(process)


@contextmanager
def running(line: list[str], folder: Path, **more: str) -> Iterator[Process]:
    """A command that is killed at the end of the block."""
    process = start(line, folder, **more)
    try:
        yield process
    finally:
        kill(process)


def logged(folder: Path) -> list[str]:
    """The lines that the commands have logged."""
    return (folder / "log").read_text().splitlines() if (folder / "log").exists() else []


def await_held(recovery: Path) -> None:
    """Wait until an epoch has stored all units of the history, both in the cursor and with their matches."""

    def complete() -> bool:
        steps = stored(recovery)
        return len(held := steps.get(HELD, {})) == UNITS and all(unit in repr(steps[LANES]) for unit in held)

    assert eventually(complete)


@pytest.fixture(scope="module")
def world(tmp_path_factory: pytest.TempPathFactory) -> World:
    """One for all tests, which only read it."""
    return World(tmp_path_factory.mktemp("recovery"))


@pytest.fixture
def state(world: World, tmp_path: Path) -> Path:
    """A copy of the killed scan's state."""
    return shutil.copytree(world.killed, tmp_path / "state")


@pytest.mark.parametrize("jobs", [1, 3])
def test_a_killed_scan_does_not_scan_held_units_again(world: World, state: Path, jobs: int) -> None:
    """It resumes on another number of processes, has the same totals, and removes its snapshots at the end."""
    ran = world.scan(state, jobs)
    world.check(ran, state / "lake")
    assert (logged(state.parent), (state / "recovery").exists()) == ([], False)
    assert [ran.summary[name] == world.calm.summary[name] for name in ("documents", "bytes")] == [True, True]


@pytest.mark.parametrize("damage", ["deleted", "garbage", "truncated", "flipped bytes", "pickle of a class"])
def test_damaged_snapshots_cost_only_time(world: World, state: Path, damage: str) -> None:
    """All units are scanned again, and nothing is said."""
    DAMAGE[damage](state / "recovery/scan")
    world.check(world.scan(state, 2), state / "lake")
    assert len(logged(state.parent)) == UNITS


@pytest.mark.parametrize("jobs", [1, 2])
def test_damage_that_only_bytewax_notices(world: World, state: Path, jobs: int) -> None:
    """It panics on a snapshot of an unknown partition. The scan starts once more, without snapshots."""
    with connected(state / "recovery/scan") as connection:
        connection.execute("UPDATE snaps SET state_key = 'planner-99' WHERE state_key = 'planner-00'")
    world.check(world.scan(state, jobs), state / "lake")
    assert not (state / "recovery").exists()


def test_a_changed_match_is_not_believed(world: World, state: Path) -> None:
    """SQLite has no checksums, so only that of the snapshot shows the change."""
    unit, snapshot = min(stored(state / "recovery/scan")[HELD].items())
    overwrite(state / "recovery/scan", HELD, unit, snapshot | {"state": snapshot["state"].replace("GSP", "GSQ", 1)})
    world.check(world.scan(state, 2), state / "lake")
    assert logged(state.parent) == [f"open {unit}"]


def test_old_snapshots_change_nothing(world: World, state: Path, tmp_path: Path) -> None:
    """They are put back after their scan has ended, for a scan that has one more target."""
    new = history_of(tmp_path / "new", [900])
    for folder in (state, tmp_path / "calm"):
        world.scan(folder, 1)
    shutil.copytree(world.killed / "recovery", state / "recovery")
    ran, calm = (world.scan(folder, 2, new) for folder in (state, tmp_path / "calm"))
    assert (ran.code, ran.err, ran.findings, len(ran.findings)) == (1, b"", calm.findings, 1)
    assert tables(state / "lake") == tables(tmp_path / "calm/lake")


def test_a_state_with_the_cache_of_an_earlier_release(world: World, state: Path) -> None:
    """The folder `pending/` is neither read nor kept."""
    cache = state / "pending" / world.calm.summary["policy_hash"]
    cache.mkdir(parents=True)
    empty = {"documents": 0, "bytes": 0, "skipped": {}, "suppressed": {}, "sightings": []}
    for unit in stored(state / "recovery/scan")[HELD]:
        (cache / unit).write_text(json.dumps(empty))
    shutil.rmtree(state / "recovery")
    world.check(world.scan(state, 2), state / "lake")
    assert not (state / "pending").exists()


class SmallDisk:
    """A command whose own mount namespace has a small file system at `folder`."""

    def __init__(self, folder: Path, line: list[str], env: dict[str, str]) -> None:
        words = ["unshare", "-rm", "sh", "-c", SMALL_DISK, str(folder), sys.executable, "-m", DRIVER, *line]
        pipes: dict[str, Any] = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        self.process = subprocess.Popen(words, env=env, cwd=ROOT, start_new_session=True, bufsize=0, **pipes)
        if not self.process.stdout.readline():
            pytest.skip(f"needs mounts of its own: {ended(self.process).err.decode()}")
        self.folder = Path(f"/proc/{self.process.pid}/root{folder}")
        """The file system as other processes reach it."""

    def start(self) -> None:
        """Let the command start."""
        self.process.stdin.write(b"\n")

    def fill(self, left: int = 0) -> None:
        """Use up the free space, except for `left` bytes."""
        with (self.folder / "filler").open("wb", buffering=0) as file:
            with suppress(OSError):
                while file.write(bytes(1 << 16)):
                    pass
            file.truncate(file.tell() - left)


@pytest.fixture
def small_disk(tmp_path: Path) -> Iterator[Callable[..., SmallDisk]]:
    """Starts commands with a small file system, none of which outlives the test."""
    if shutil.which("unshare") is None:
        pytest.skip("needs mounts of its own")
    with ExitStack() as stack:

        def started(folder: Path, line: list[str], **more: str) -> SmallDisk:
            if folder.name == "recovery":  # a new state folder has to be empty
                with held_state(str(folder.parent), bytes.fromhex(KEY), None, ()):
                    pass
            disk = SmallDisk(folder, line, variables(tmp_path, **SHORT, **more))
            stack.callback(kill, disk.process)
            return disk

        yield started


def test_a_disk_that_is_nearly_full_at_the_start(world: World, tmp_path: Path, small_disk: Any) -> None:
    """The scan does without snapshots. It still needs room for the findings that no output has yet."""
    state = tmp_path / "disk/state"
    disk = small_disk(state.parent, [*world.line(state, 2), "--lake", str(tmp_path / "lake")])
    disk.fill(left=1 << 20)
    disk.start()
    world.check(ended(disk.process), tmp_path / "lake")


@pytest.mark.parametrize("jobs", [1, 2])
def test_a_disk_that_fills_up_during_a_scan(world: World, tmp_path: Path, small_disk: Any, jobs: int) -> None:
    """The scan ends with one line, and the next one completes the lake."""
    state = tmp_path / "state"
    disk = small_disk(state / "recovery", world.line(state, jobs), GOSSIP_TEST_DELAY=str(tmp_path / "never"))
    disk.start()
    # SQLite cannot open a path below /proc. The growth of its log shows that epochs have ended, so that results are out.
    log = disk.folder / "scan" / f"{DATABASE}-wal"
    assert eventually(lambda: len(logged(tmp_path)) == UNITS)
    size = log.stat().st_size
    assert eventually(lambda: log.stat().st_size > size + 300_000)
    disk.fill()
    ran = ended(disk.process)
    said = f"gossip: {state}/recovery/scan: database or disk is full; it was removed, and the lake is intact"
    assert (ran.code, ran.error_lines) == (4, [said])
    world.check(world.scan(state, jobs), state / "lake")


def watched(folder: Path, **intervals: str) -> Path:
    """The settings of a watch of folders with these names, each of which has a file with a token."""
    (folder / "rules.toml").write_text(TOKEN_RULES)
    for number, name in enumerate(intervals):
        (folder / name).mkdir()
        (folder / name / f"in-{name}").write_bytes(plain_token(number))
    targets = [{"path": name, "interval": interval} for name, interval in intervals.items()]
    (folder / "watch.yaml").write_text(json.dumps({"rules": "rules.toml", "targets": targets}))
    return folder / "watch.yaml"


def test_a_disk_that_fills_up_during_a_watch(tmp_path: Path, small_disk: Any) -> None:
    """The watch says so, restarts without snapshots, and goes on finding secrets."""
    state = tmp_path / "state"
    disk = small_disk(state / "recovery", ["watch", str(watched(tmp_path, a="0.1")), "--state", str(state), "-j", "2"])
    disk.start()
    assert b"in-a" in disk.process.stdout.readline()
    disk.fill()
    assert eventually(lambda: not (disk.folder / "watch").exists())
    (tmp_path / "a/later").write_bytes(plain_token(9))
    assert b"later" in disk.process.stdout.readline()
    disk.process.terminate()
    ran = ended(disk.process)
    said = f"{state}/recovery/watch: database or disk is full; it was removed, and the lake is intact; starting again"
    assert (ran.code, sum(said in line for line in ran.error_lines)) == (0, 1)
    assert all(line.partition(" ")[2].startswith("gossip: ") for line in ran.error_lines), ran.err.decode()


@pytest.mark.parametrize("killed", [False, True], ids=["stopped", "killed"])
def test_a_restarted_watch_keeps_its_schedule_and_back_off(tmp_path: Path, killed: bool) -> None:
    """Only the target with a short interval is polled again, also on another number of processes."""
    settings, folder = watched(tmp_path, slow="1h", failing="0.1", quick="0.1"), tmp_path / "watch"
    env = {
        "GOSSIP_TEST_LOG": str(tmp_path / "log"),
        "GOSSIP_TEST_UNREADABLE": "in-failing",
        "GOSSIP_TEST_RETRY": "3000",
    }

    def is_stored(_watch: Watching) -> bool:
        states = [
            json.loads(each["state"])
            for each in stored(folder / "state/recovery/watch").get(LANES, {}).values()
            if each
        ]
        polls = [poll for state in states for poll in state["polls"].values()]
        return sorted((poll["failures"], bool(poll["fingerprint"])) for poll in polls) == [
            (0, True),
            (0, True),
            (1, False),
        ]

    with Watching(folder, settings, "-j", "2", module=DRIVER, **env, **(SHORT if killed else {})) as watch:
        watch.until(lambda w: w.paths == ["in-quick", "in-slow"] and w.heard("Input/output error"))
        if killed:
            watch.until(is_stored)
            watch.kill()
        else:
            assert (watch.stop(), is_stored(watch)) == (0, True)
    (tmp_path / "log").unlink()
    (tmp_path / "quick/later").write_bytes(plain_token(9))
    with Watching(folder, settings, "-j", "1", module=DRIVER, **env) as watch:
        watch.until(lambda w: w.paths == ["later"] and len(logged(tmp_path)) > 2)
        assert (watch.stop(), set(logged(tmp_path)), is_stored(watch)) == (0, {"poll quick"}, True)


def launched(world: World, folder: Path, targets: list[str], processes: int, *, state: bool) -> list[list[str]]:
    """The arguments of each process of `python -m bytewax.run`, with one recovery folder for all executions."""
    if not (folder / "recovery").exists():
        (folder / "recovery").mkdir()
        init_db_dir(folder / "recovery", 1)
        (folder / "key").write_text(KEY)
    addresses, lines = ";".join(f"127.0.0.1:{port}" for port in free_ports(processes)), []
    for number in range(processes):
        keywords = {"rules": world.rules, "output": str(folder / "found.jsonl"), "tenant_key_file": str(folder / "key")}
        keywords |= {"state": str(folder / f"state-{number}"), "lake": str(folder / "lake")} if state else {}
        words = ", ".join([*map(repr, targets), *(f"{name}={value!r}" for name, value in keywords.items())])
        line = ["bytewax.run", f"gossip.flows.scan:flow({words})", "-r", str(folder / "recovery"), "-s", "1", "-b", "0"]
        lines.append([*line, "-a", addresses, "-i", str(number)] if processes > 1 else line)
    return lines


@pytest.mark.parametrize(
    ("state", "before", "after", "same"),
    [(True, 1, 2, True), (True, 2, 1, False), (False, 2, 1, True), (False, 1, 1, False)],
)
def test_the_flow_resumes_under_bytewax(
    world: World, tmp_path: Path, state: bool, before: int, after: int, same: bool
) -> None:
    """With a state, held units are not scanned again. The targets are the `same`, or a folder replaces the history."""
    recovery, delay = tmp_path / "recovery", str(tmp_path / "never")
    with ExitStack() as stack:
        for line in launched(world, tmp_path, [world.repo], before, state=state):
            stack.enter_context(running(line, tmp_path, GOSSIP_TEST_DELAY=delay))
        if state:
            await_held(recovery)
        assert eventually(lambda: "gossip_scan.scan.attribute.collect" in stored(recovery))
    (tmp_path / "log").unlink()
    watched(tmp_path, tree="1h")
    with ExitStack() as stack:
        lines = launched(world, tmp_path, [world.repo if same else str(tmp_path / "tree")], after, state=state)
        for ran in [ended(each) for each in [stack.enter_context(running(line, tmp_path)) for line in lines]]:
            assert ran.code == 0, ran.err.decode()
    report = Ran(0, (tmp_path / "found.jsonl").read_bytes(), b"")
    assert (report.summary["status"], len(logged(tmp_path))) == ("complete", UNITS if same and not state else 0)
    if same:
        assert report.plain_findings == world.calm.plain_findings
        assert not state or tables(tmp_path / "lake") == world.tables
    else:
        assert [found["path"] for found in report.findings] == ["in-tree"]
