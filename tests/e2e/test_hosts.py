"""One Bytewax cluster of several processes, each with a state folder of its own, remembers as `gossip scan` does."""

from __future__ import annotations

import shutil
import socket
import subprocess
import sys
import time
from contextlib import ExitStack, closing
from pathlib import Path
from typing import TYPE_CHECKING, Any
from unittest.mock import Mock

import pytest

from gossip.connectors.lake.location import location
from gossip.connectors.lake.views import connect
from gossip.connectors.report import open_reporter
from gossip.flows.run.config import scan_config
from gossip.flows.run.detector import load_rules
from gossip.flows.run.report import RunReport
from gossip.flows.scan.hosts import _RunWriter
from gossip.schemas.results import TargetEnd
from tests.chaos.making import KEY, make_targets, run, tables
from tests.support import s3
from tests.support.cli import ROOT, TIMEOUT_SECONDS, TOKEN_RULES, Ran, environment, gossip

if TYPE_CHECKING:
    from collections.abc import Iterator

Process = subprocess.Popen[bytes]


class Hosts:
    """Starts the processes of clusters over the same targets, on loopback."""

    def __init__(self, folder: Path, rules: str, targets: list[str]) -> None:
        self.folder, self.lake, self.output = folder, folder / "lake", folder / "found.jsonl"
        self.targets = targets
        self.keywords: dict[str, Any] = {"rules": rules, "lake": str(self.lake), "output": str(self.output)}
        self.started: list[Process] = []

    def start(self, number: int, *options: str, key: str = KEY, **changed: Any) -> Process:
        """Start one process; `options` are Bytewax's."""
        keywords = {"state": str(self.folder / f"state-{number}"), **self.keywords, **changed}
        words = [*map(repr, self.targets), *(f"{name}={value!r}" for name, value in keywords.items())]
        line = [sys.executable, "-m", "bytewax.run", f"gossip.flows.scan:flow({', '.join(words)})", "-s", "3600"]
        variables = {**environment(), "GOSSIP_TENANT_KEY": key}
        pipe = subprocess.PIPE
        self.started.append(subprocess.Popen([*line, *options], stdout=pipe, stderr=pipe, env=variables, cwd=ROOT))
        return self.started[-1]

    def pair(self, **second: Any) -> list[Process]:
        """Start a cluster of two; the second process with other keywords."""
        places = addresses()
        return [self.start(0, "-a", places, "-i", "0"), self.start(1, "-a", places, "-i", "1", **second)]

    def report(self) -> Ran:
        """What the last run wrote."""
        return Ran(0, self.output.read_bytes(), b"")

    def wait_for(self, pattern: str) -> None:
        """Wait until there is such a file."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while not any(self.folder.glob(pattern)):
            assert time.monotonic() < deadline
            time.sleep(0.002)

    def ask(self, question: str) -> list[tuple[Any, ...]]:
        """Rows of the lake."""
        with closing(connect(location(str(self.lake)))) as connection:
            return connection.execute(question).fetchall()


def addresses() -> str:
    """Two free ports of this machine."""
    with ExitStack() as held:
        sockets = [held.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(2)]
        return ";".join(f"127.0.0.1:{each.getsockname()[1]}" for each in sockets)


def ended(process: Process) -> Ran:
    """Wait for a process."""
    out, err = process.communicate(timeout=TIMEOUT_SECONDS)
    return Ran(process.returncode, out, err)


def succeed(*processes: Process) -> None:
    """Wait for processes, all of which end well."""
    for ran in [ended(process) for process in processes]:
        assert ran.code == 0, ran.err.decode()


def occurrences(lake: Path) -> list[tuple[Any, ...]]:
    """The rows of a lake that is sound."""
    assert gossip("lake", "verify", str(lake)).code == 0
    return tables(lake)[0]


@pytest.fixture(scope="module")
def scanned(tmp_path_factory: pytest.TempPathFactory) -> tuple[list[str], Ran, list[tuple[Any, ...]]]:
    """Targets, what `gossip scan --state` reports of them, and the rows that it leaves."""
    folder = tmp_path_factory.mktemp("hosts")
    (folder / "rules.toml").write_text(TOKEN_RULES)
    targets = make_targets(folder)
    ran = run(folder / "state", str(folder / "rules.toml"), targets, 1)
    assert ran.findings
    return targets, ran, occurrences(folder / "state/lake")


@pytest.fixture
def hosts(tmp_path: Path, rules: str, scanned: Any) -> Iterator[Hosts]:
    """Hosts of which no process outlives the test."""
    made = Hosts(tmp_path, rules, scanned[0])
    yield made
    for process in made.started:
        process.kill()
        process.communicate()


def test_two_processes_remember_as_one(hosts: Hosts, scanned: Any) -> None:
    """The same findings and rows, under one run; a second run reports nothing, and has a row of its own."""
    succeed(*hosts.pair(output=str(hosts.folder / "unused.jsonl")))
    assert hosts.report().plain_findings == scanned[1].plain_findings
    assert hosts.report().summary["status"] == "complete"
    assert not (hosts.folder / "unused.jsonl").exists(), "the first process writes the report"
    assert occurrences(hosts.lake) == scanned[2]
    assert hosts.ask("SELECT DISTINCT run_id FROM ledger_rows") == hosts.ask("SELECT run_id FROM runs")
    succeed(*hosts.pair())
    assert (hosts.report().findings, hosts.report().summary["documents"]) == ([], 0)
    assert occurrences(hosts.lake) == scanned[2]
    assert hosts.ask("SELECT count(DISTINCT run_id) FROM runs") == [(2,)]


@pytest.mark.parametrize("victim", [0, 1])
def test_one_is_killed_and_both_start_again(hosts: Hosts, scanned: Any, victim: int) -> None:
    """The other one fails and writes down no run that is not whole; afterwards every row is there once."""
    processes = hosts.pair()
    hosts.wait_for("lake/ledger/_delta_log/*.json")
    processes[victim].kill()
    codes = [ended(process).code for process in processes]
    if hosts.ask("SELECT run_id FROM runs") or b'"complete"' in hosts.output.read_bytes():
        assert occurrences(hosts.lake) == scanned[2], "the kill came when all was committed"
    else:
        assert all(codes)
    succeed(*hosts.pair())
    assert occurrences(hosts.lake) == scanned[2]
    (run_id,) = hosts.ask("SELECT DISTINCT run_id FROM ledger_rows")
    assert run_id in hosts.ask("SELECT run_id FROM runs")


@pytest.mark.parametrize(("ends", "status"), [(1, "incomplete"), (2, "complete")])
def test_a_run_is_written_down_only_when_all_targets_have_ended(hosts: Hosts, ends: int, status: str) -> None:
    """Bytewax closes its writer after a failure as it does at the end."""
    config, session = scan_config(hosts.targets, rules=hosts.keywords["rules"]), Mock()
    session.context.policy_hash = "0" * 64
    writer = _RunWriter(RunReport(config, [open_reporter(None, str(hosts.output))], load_rules(config)), session)
    for target in range(ends):
        writer.write(TargetEnd(target, content_records=0, marks=0))
    writer.close()
    assert (hosts.report().summary["status"], session.end.call_count) == (status, ends - 1)


def test_a_lake_in_a_bucket(hosts: Hosts, scanned: Any, tmp_path_factory: pytest.TempPathFactory) -> None:
    """Both processes find it new, and reach it by their options."""
    with s3.s3_server(tmp_path_factory.mktemp("s3")) as port:
        s3.fill(port, "bucket", {})
        options = {"endpoint_url": f"http://127.0.0.1:{port}", "allow_http": "true", "region": "us-east-1"}
        options |= {"access_key_id": s3.KEY, "secret_access_key": s3.WORD}
        hosts.keywords |= {"lake": "s3://bucket/lake", "storage_options": options}
        succeed(*hosts.pair())
        assert hosts.report().plain_findings == scanned[1].plain_findings
        succeed(*hosts.pair())
        assert hosts.report().findings == []


def test_two_processes_that_remember_nothing(hosts: Hosts, scanned: Any) -> None:
    """They need neither state nor lake."""
    (hosts.folder / "key").write_text(KEY)
    hosts.keywords |= {"state": None, "lake": None, "tenant_key_file": str(hosts.folder / "key")}
    succeed(*hosts.pair())
    assert hosts.report().plain_findings == scanned[1].plain_findings


def test_a_run_with_losses_ends(hosts: Hosts, tmp_path_factory: pytest.TempPathFactory) -> None:
    """A repository without its objects: the report and the run's row say so, the exit code does not."""
    broken = make_targets(tmp_path_factory.mktemp("broken"))[0]
    shutil.rmtree(f"{broken}/.git/objects")
    Path(broken, ".git/objects").mkdir()
    hosts.targets = [broken, hosts.targets[1]]
    succeed(*hosts.pair())
    assert hosts.report().summary["status"] == "incomplete"
    assert hosts.ask("SELECT status FROM runs") == [("incomplete",)]


def test_a_commit_that_fails_is_explained(hosts: Hosts) -> None:
    """Bytewax itself says only that one of its threads panicked."""
    hosts.lake.mkdir()
    (hosts.lake / "occurrences").write_text("in the way")
    ran = [ended(process) for process in hosts.pair()]
    assert all(each.code for each in ran)
    assert any(line.startswith("gossip: ") and "occurrences" in line for each in ran for line in each.error_lines)


@pytest.mark.parametrize("workers", ["1", "3"])
def test_one_process_needs_only_its_state(hosts: Hosts, scanned: Any, workers: str) -> None:
    """With threads too. Findings go to stdout, the lake lies in the folder, and the key comes from a file."""
    (hosts.folder / "key").write_text(KEY)
    ran = ended(hosts.start(0, "-w", workers, key="", lake=None, output=None, tenant_key_file=f"{hosts.folder}/key"))
    assert (ran.code, ran.plain_findings) == (0, scanned[1].plain_findings), ran.err.decode()
    assert occurrences(hosts.folder / "state-0/lake") == scanned[2]


@pytest.mark.parametrize(
    ("changed", "said"),
    [
        ({"lake": None}, "several processes need lake="),
        ({"key": ""}, "several processes need tenant_key_file= or GOSSIP_TENANT_KEY"),
        ({"output": None}, "several processes need output="),
        ({"output": "-"}, "several processes need output="),
        ({"state": None}, "--lake is for an incremental scan"),
        ({"tenant_key": bytes(32)}, "tenant_key= goes without state="),
        ({"mode": "staged"}, "--staged"),
    ],
)
def test_what_cannot_be_right_is_refused(hosts: Hosts, changed: dict[str, Any], said: str) -> None:
    """Before the process waits for the others, and before anything is made."""
    hosts.targets = hosts.targets[:1]
    ran = ended(hosts.start(0, "-a", addresses(), "-i", "0", **changed))
    assert (ran.code, said in ran.error_lines[-1]) == (1, True), ran.err.decode()
    assert [path.name for path in hosts.folder.iterdir()] == ["rules.toml"]


def test_a_remote_repository_is_refused(hosts: Hosts) -> None:
    """Its mirror would lie on one host."""
    hosts.targets = [f"file://{hosts.targets[0]}"]
    assert "clone it first" in ended(hosts.start(0)).error_lines[-1]


def test_a_state_folder_is_for_one_process(hosts: Hosts) -> None:
    """It is still held while the process waits for the others."""
    places = addresses()
    hosts.start(0, "-a", places, "-i", "0")
    hosts.wait_for(hosts.output.name)
    assert "in use by process" in ended(hosts.start(0, "-a", places, "-i", "1")).error_lines[-1]


@pytest.mark.parametrize("what", ["tenant key", "lake"])
def test_processes_that_differ_end_at_once(hosts: Hosts, what: str) -> None:
    """One of them says in what, and nothing is written."""
    second = {"lake": str(hosts.folder / "other")} if what == "lake" else {"key": "a5" * 32}
    ran = [ended(process) for process in hosts.pair(**second)]
    assert all(each.code for each in ran)
    assert any(f"the processes differ in their {what}".encode() in each.err for each in ran)
    assert not any(hosts.folder.glob("**/*.parquet"))
