"""Flows of one's own under `python -m bytewax.run`: the examples of the guide as written, wrong use, and kills."""

from __future__ import annotations

import json
import os
import re
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from random import Random

import pytest

from gossip.connectors.lake.consistency import verify
from gossip.connectors.lake.location import location
from gossip.connectors.lake.views import connect
from gossip.connectors.state.folder import held
from tests.chaos.making import all_files, make_targets
from tests.e2e.test_hosts import addresses, ended
from tests.support import tokens
from tests.support.cli import ROOT, Ran, environment, gossip, scan
from tests.support.repos import RepoWriter, body, plain_token
from tests.support.streaming import eventually
from tests.support.topics import Kafka
from tests.unit.dataflow.flows import lake_ids, ordered, parquet_rows

GUIDE = (ROOT / "docs" / "use" / "dataflow.md").read_text("utf-8")
SUCCESS = Ran(0, b"", b"")
IMPORTS = """
from bytewax import operators as op
from bytewax.connectors.stdio import StdOutSink
from bytewax.dataflow import Dataflow
from gossip.dataflow import *
flow = Dataflow("own")
"""
SCANNED = 'out = scan("scan", op.input("targets", flow, TargetSource(run)), run)\n'
TO_PARQUET = 'op.output("parquet", out.findings, ParquetSink("found"))\n'
TO_LAKE = 'op.output("lake", out.findings, LakeSink(run))\n'
OF_UPLOADS = 'run = Scan("uploads", rules="rules.toml")\n'
CREATE = "mkdir -p recovery && python -m bytewax.recovery recovery 1"

Start = Callable[[str], subprocess.Popen[bytes]]


def example(heading: str, language: str) -> str:
    """The first block of code in a language under a heading of the guide, with its paths made relative."""
    section = GUIDE.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    code = re.findall(rf"```{language}\n(.*?)```", section, re.DOTALL)[0]
    return code.replace("/srv/git/", "").replace("/srv/", "")


def guide_commands(module: str) -> list[str]:
    """The guide's commands that create the recovery folder and run a flow, for the flow in a module."""
    return example("Repositories to Parquet", "sh").replace("backfill:", f"{module}:").splitlines()


def kill(process: subprocess.Popen[bytes]) -> Ran:
    """Kill a shell and the processes that it has started."""
    with suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    return ended(process)


@pytest.fixture
def start(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Start]:
    """Starts shell commands in the test's folder. Those that still run at the end are killed."""
    monkeypatch.chdir(tmp_path)
    variables = {**environment(), "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"}

    def started(commands: str) -> subprocess.Popen[bytes]:
        pipe = subprocess.PIPE
        line = ["/bin/sh", "-ec", commands]
        process = subprocess.Popen(line, stdout=pipe, stderr=pipe, env=variables, start_new_session=True)
        running.callback(lambda: process.returncode is None and kill(process))
        return process

    with ExitStack() as running:
        yield started


def commit(number: int, path: bytes = b"app.ini") -> None:
    """Add a commit with a token of the built-in rules to `app.git`, which is created if need be."""
    writer = RepoWriter.create(Path("app.git"), bare=True)
    parents = () if writer.repo.head_is_unborn else (str(writer.repo.head.target),)
    writer.commit({path: body(tokens.github(Random(number)))}, parents, ref="refs/heads/main")


def rows_of_command(*arguments: str) -> list[dict[str, object]]:
    """The rows that `gossip scan` writes to a Parquet file."""
    assert gossip("scan", "-o", "expected.parquet", *arguments).code == 1
    return parquet_rows(Path("expected.parquet"))


def make_backfill() -> None:
    """Save the first example, and make its targets."""
    Path("backfill.py").write_text(example("Repositories to Parquet", "python"))
    commit(0)
    commit(1)
    Path("uploads").mkdir()
    Path("uploads/notes.txt").write_bytes(body(tokens.github(Random(2))))


def test_repositories_to_parquet(start: Start) -> None:
    """The second run finds nothing new, and the third only the new commit."""
    make_backfill()
    create, run = guide_commands("backfill")
    expected = rows_of_command("app.git", "uploads")
    assert len(expected) == 3
    assert ended(start(f"{create}\n{run}")) == SUCCESS
    files = all_files(Path("found"))
    assert parquet_rows(*files) == expected

    # The sink would hide findings that came again, if it still had its files.
    Path("found").rename("first")
    assert (ended(start(run)), all_files(Path("found"))) == (SUCCESS, [])
    commit(3)
    assert ended(start(run)) == SUCCESS
    [new] = parquet_rows(*all_files(Path("found")))
    assert ordered([*expected, new]) == rows_of_command("app.git", "uploads")


def test_several_processes(start: Start) -> None:
    """Two processes share the recovery folder."""
    make_backfill()
    expected = rows_of_command("app.git", "uploads")
    cluster = example("Several processes", "sh").replace("localhost:2101;localhost:2102", addresses())
    ran = ended(start(f"{guide_commands('backfill')[0]}\n{cluster}wait $!"))
    assert (ran.code, ran.err) == (0, b"")
    assert parquet_rows(*all_files(Path("found"))) == expected


def test_new_commits_to_a_topic(start: Start, kafka: Kafka) -> None:
    """Commits are made before the flow starts, while it runs, and while it is down after a kill."""
    topic = kafka.topic("leaks")
    code = example("New commits to a Kafka topic", "python").replace("kafka://localhost:9092/leaks", kafka.url(topic))
    Path("follow.py").write_text(code.replace('"30s"', '"200ms"'))
    create, run = guide_commands("follow")
    run = run.replace("-s 10", "-s 1")

    def events() -> dict[str, object]:
        return {record.key.decode(): json.loads(record.value) for record in kafka.read(topic)}

    def wait_for_events(count: int) -> None:
        expected = {found["occurrence_id"]: found for found in scan("--min-confidence", "5", "app.git").findings}
        assert eventually(lambda: len(events()) >= count)
        assert events() == expected

    commit(0)
    process = start(f"{create}\n{run}")
    wait_for_events(1)
    commit(1)
    wait_for_events(2)
    assert kill(process).err == b""
    commit(2)
    process = start(run)
    wait_for_events(3)
    assert kill(process).err == b""
    # The first round was stored before the second began, so only the event of the second can have been repeated.
    keys = [record.key for record in kafka.read(topic)]
    assert [key for key in keys if key != keys[1]] == [keys[0], *set(keys) - set(keys[:2])]


def test_a_step_of_ones_own(start: Start) -> None:
    """The lake has the command's occurrences outside of `tests/` with their teams, and the file has the loss."""
    Path("teams.py").write_text(example("A step of your own", "python"))
    for number, path in enumerate((b"billing/app.ini", b"tests/app.ini", b"web/app.ini")):
        commit(number, path)
    writer = RepoWriter.create(Path("app.git"), bare=True)
    writer.commit({b"broken.gz": b"\x1f\x8b\x08\x00" + bytes(6) + b"\xff" * 40}, ref="refs/heads/other")
    scan("app.git")  # compiles the rules
    assert ended(start("\n".join(guide_commands("teams")))) == SUCCESS

    command = scan("--no-state", "--tenant-key-file", "state/tenant.key", "app.git")
    teams = {"billing/app.ini": "team:payments", "web/app.ini": "team:platform"}
    real = [found for found in command.findings if found["path"] in teams]
    expected = sorted((f["path"], f["occurrence_id"], f["commit"], [*f["tags"], teams[f["path"]]]) for f in real)
    with closing(connect(location("state/lake"))) as connection:
        rows = connection.execute('SELECT path, occurrence_id, "commit", tags FROM occurrence_rows ORDER BY path')
        assert (rows.fetchall(), len(command.findings)) == (expected, 3)
    shown = gossip("findings", "--state", "state", "--format", "jsonl")
    assert sorted(record["finding_id"] for record in shown.records) == sorted(found["finding_id"] for found in real)
    [loss] = command.summary["losses_named"]
    assert Path("losses.txt").read_text() == f"{loss['kind']} {loss['where']}: {loss['detail']}\n"


def test_documents_from_any_source(start: Start) -> None:
    """The flow prints what the command finds in a file of that name, except for the target and the ids that it enters."""
    code = example("Documents from any source", "python")
    Path("documents.py").write_text(code)
    Path("app.env").write_text("".join(re.findall(r'b"([^"]*)"', code)))
    [expected] = scan("app.env").findings
    ran = ended(start("python -m bytewax.run documents:flow"))
    [found] = ran.records
    of_target = dict.fromkeys(("target", "finding_id", "occurrence_id"))
    assert (ran.code, ran.err, found | of_target) == (0, b"", expected | of_target)


@pytest.fixture
def uploads(tmp_path: Path, rules: str) -> None:
    """The folder `uploads` with one token, and `rules.toml`."""
    (tmp_path / "uploads").mkdir()
    (tmp_path / "uploads" / "notes.txt").write_bytes(body(plain_token(1)))


def refusal(line: str) -> Ran:
    """The outcome of a flow that Gossip ends with this line."""
    return Ran(1, b"", f"gossip: {line}\n".encode())


@pytest.mark.usefixtures("uploads")
@pytest.mark.parametrize(
    ("code", "line"),
    [
        pytest.param('Scan("absent")', "absent: no such file or folder", id="missing-target"),
        pytest.param(
            OF_UPLOADS + 'op.output("out", op.input("targets", flow, TargetSource(run)), StdOutSink())',
            'a TargetSource finds nothing by itself: pass its stream to scan("scan", stream, run)',
            id="no-scan",
        ),
        pytest.param(
            OF_UPLOADS + SCANNED + 'op.output("out", op.map_value("text", out.findings, repr), ParquetSink("found"))',
            "ParquetSink takes (key, Finding) pairs, as in out.findings, but got a str",
            id="no-findings",
        ),
    ],
)
def test_a_wrong_flow_ends_with_one_line(start: Start, code: str, line: str) -> None:
    """There is no traceback and no panic."""
    Path("own.py").write_text(IMPORTS + code)
    assert ended(start("python -m bytewax.run own:flow")) == refusal(line)


@pytest.mark.usefixtures("uploads")
def test_a_stream_without_keys_ends_with_advice(start: Start) -> None:
    """Bytewax sees this error before any step of Gossip's does, so the notice of its panic comes first."""
    unkeyed = 'op.output("out", op.key_rm("unkeyed", out.findings), ParquetSink("found"))'
    Path("own.py").write_text(IMPORTS + OF_UPLOADS + SCANNED + unkeyed)
    ran = ended(start("python -m bytewax.run own:flow"))
    advice = "gossip: a sink or a stateful step needs (key, value) pairs; use op.map_value and op.filter_value"
    assert (ran.code, ran.error_lines[-1], b"Traceback" in ran.err) == (1, advice, False)


@pytest.mark.usefixtures("uploads")
def test_a_wrong_recovery_folder_ends_with_one_line(start: Start) -> None:
    """It is missing, empty or damaged. The command that the message gives repairs it."""
    Path("own.py").write_text(IMPORTS + OF_UPLOADS + SCANNED + TO_PARQUET)
    run = guide_commands("own")[1]
    no_database = refusal(f"-r recovery: holds no recovery database; create one with `{CREATE}`")
    assert ended(start(run)) == no_database
    assert ended(start(f"mkdir recovery\n{run}")) == no_database
    assert ended(start(f"{CREATE}\n{run}")) == SUCCESS
    Path("recovery/part-0.sqlite3").write_bytes(b"x" * 4096)
    assert ended(start(run)) == refusal(
        f"recovery/part-0.sqlite3: damaged (file is not a database); delete the folder and run `{CREATE}`. The targets "
        "are then scanned again, and no finding is lost"
    )


@pytest.mark.usefixtures("uploads")
def test_a_state_in_use_ends_with_one_line(start: Start) -> None:
    """The line names the process that has the lock."""
    assert scan("--rules", "rules.toml", "--state", "state", "uploads").code == 1
    Path("own.py").write_text(IMPORTS + OF_UPLOADS.replace(")", ', state="state")') + SCANNED + TO_LAKE)
    with held("state"):
        assert ended(start("python -m bytewax.run own:flow")) == refusal(
            f"{Path.cwd()}/state: in use by process {os.getpid()} on {os.uname().nodename}; wait for it to end, or stop it"
        )


@pytest.mark.usefixtures("uploads")
def test_processes_with_different_targets_end(start: Start) -> None:
    """The process that compares prints one line. The other one only sees its connection break."""
    Path("other").mkdir()
    places, processes = addresses(), []
    for number, target in enumerate(("uploads", "other")):
        Path(f"own{number}.py").write_text(IMPORTS + OF_UPLOADS.replace("uploads", target) + SCANNED + TO_PARQUET)
        processes.append(start(f"python -m bytewax.run own{number}:flow -a '{places}' -i {number}"))
    outcomes = [(ran.code, ran.err) for ran in map(ended, processes)]
    assert (1, b"gossip: the processes differ in their targets; give all of them the same\n") in outcomes
    assert 0 not in dict(outcomes)


@pytest.mark.usefixtures("uploads")
def test_unread_losses_go_to_stderr(start: Start) -> None:
    """The exit code stays 0, and the findings are written."""
    Path("uploads/broken.gz").write_bytes(b"\x1f\x8b\x08\x00" + bytes(6) + b"\xff" * 40)
    Path("own.py").write_text(IMPORTS + OF_UPLOADS + SCANNED + TO_PARQUET)
    line = b"gossip: uploads: not scanned: archive-damaged broken.gz: compressed data\n"
    assert ended(start("python -m bytewax.run own:flow")) == Ran(0, b"", line)
    assert [row["path"] for row in parquet_rows(*all_files(Path("found")))] == ["notes.txt"]


KILLED = """
import os, signal
from gossip.connectors.disk import units
from gossip.connectors.git.modes import history
from gossip.connectors.report.parquet_folder import ParquetFolder
from gossip.operators import commit, planners, progress

units.UNIT_FILES_MAX = history.OBJECTS_PER_UNIT = 32
planners.BATCH_UNITS = 1
POINTS = {
    "file": (ParquetFolder, "append"),
    "commit": (commit.CommitLogic, "commit"),
    "progress": (progress.Done, "add"),
    "seen": (progress.NewLogic, "on_batch"),
}

def kill_after(point, calls):
    owner, name = POINTS[point]
    method, left = getattr(owner, name), iter(range(calls - 1))
    def counted(self, *arguments):
        result = method(self, *arguments)
        if (point != "seen" or result[0]) and next(left, None) is None:
            os.killpg(0, signal.SIGKILL)
        return result
    setattr(owner, name, counted)

if os.environ["POINT"]:
    kill_after(os.environ["POINT"], int(os.environ["CALLS"]))
run = Scan(["repo", "tree"], rules="rules.toml", state="state")
"""
"""Settings with many small units. All processes are killed after a number of calls of one method in any of them."""


@pytest.mark.usefixtures("rules")
def test_files_and_lake_are_exact_after_kills(start: Start, tmp_path: Path) -> None:
    """The flow is killed five times at seeded points, and resumed with one and with two processes in turn."""
    make_targets(tmp_path)
    Path("own.py").write_text(IMPORTS + KILLED + SCANNED + TO_PARQUET + TO_LAKE)
    assert ended(start(CREATE)) == SUCCESS
    rng, run = Random(1), "python -m bytewax.run own:flow -r recovery -s 0 -b 0"
    for turn, point in enumerate((*rng.sample(("file", "commit", "progress", "seen", "file"), 5), "")):
        cluster = f"{run} -a '{addresses()}' -i"
        commands = f"{cluster} 0 &\n{cluster} 1\nwait $!" if turn % 2 else run
        ran = ended(start(f"export POINT={point} CALLS={rng.randint(2, 5)}\n{commands}"))
        assert ran.code == (-signal.SIGKILL if point else 0), ran.err

    expected = rows_of_command(
        "--no-state", "--rules", "rules.toml", "--tenant-key-file", "state/tenant.key", "repo", "tree"
    )
    assert len(expected) > 900
    assert parquet_rows(*all_files(Path("found"))) == expected
    assert lake_ids() == sorted(row["occurrence_id"] for row in expected)
    assert verify(location("state/lake")).violations == ()
