"""One short end-to-end test for each command. These are in the quick tier; the other files test the commands in depth."""

from __future__ import annotations

import json
import os
import signal
import urllib.request
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

import pytest

from gossip.flows.cli.group import COMMANDS
from tests import tiers
from tests.support.broker import Mesh
from tests.support.cli import TIMEOUT_SECONDS, TOKEN_RULES, Ran, environment, gossip
from tests.support.hooks import git, needs_git, secret, write
from tests.support.packages import needs
from tests.support.pages import data_of
from tests.support.provider import LIVE, ONE, Desk, Provider, desk, lines_of, provider, verdicts
from tests.support.repos import plain_token
from tests.support.streaming import eventually
from tests.support.topics import Kafka, mind_the_sockets
from tests.support.warm import PARENT
from tests.support.watching import Watching

__all__ = ["desk", "provider"]  # fixtures

Run = Callable[..., Ran]


def test_every_command_has_a_quick_test() -> None:
    """A new command needs a test in this file, named after it."""
    names = [f"test_{name.replace('-', '_')}" for name in COMMANDS]
    assert [name for name in names if name not in globals()] == []
    assert {tiers.tier_of(f"e2e/{Path(__file__).name}::{name}") for name in names} == {tiers.QUICK}
    assert [
        name for name in names if "slow" in {mark.name for mark in getattr(globals()[name], "pytestmark", ())}
    ] == []


@pytest.fixture
def run(request: pytest.FixtureRequest) -> Run:
    """Return a function that runs the command after which the test is named."""
    return partial(gossip, request.node.name.removeprefix("test_").replace("_", "-"))


def planted(folder: Path) -> str:
    """Make a folder with one secret, in `a.txt`, and return its path."""
    (folder / "tree").mkdir()
    (folder / "tree" / "a.txt").write_text(secret(1))
    return str(folder / "tree")


@pytest.fixture
def tree(tmp_path: Path) -> str:
    """Return a folder with one secret."""
    return planted(tmp_path)


@pytest.fixture(scope="module")
def state(tmp_path_factory: pytest.TempPathFactory) -> str:
    """Return the state folder of a scan that found one secret."""
    folder = tmp_path_factory.mktemp("scanned")
    (folder / "rules.toml").write_text(TOKEN_RULES)
    ran = gossip("scan", planted(folder), "--rules", str(folder / "rules.toml"), "--state", str(folder / "state"))
    assert ran.code == 1, ran.err
    return str(folder / "state")


@pytest.fixture
def staged(tmp_path: Path) -> Path:
    """Return a repository with a secret that is staged."""
    git(tmp_path, "init", "-q", "repo")
    write(tmp_path / "repo", "a.txt", secret(1))
    return tmp_path / "repo"


@pytest.fixture
def broker(tmp_path: Path) -> Iterator[Kafka]:
    """Start the in-memory broker that the `dev` extra installs. It needs no Java."""
    mind_the_sockets()
    mesh = Mesh(tmp_path / "broker")
    try:
        yield mesh.start().kafka
    finally:
        mesh.kill()


def test_baseline(run: Run, tree: str, rules: str, tmp_path: Path) -> None:
    """A scan leaves out the secrets of a new baseline."""
    file = str(tmp_path / "baseline.json")
    assert run("create", tree, "-b", file, "--rules", rules).code == 0
    assert gossip("scan", tree, "--baseline", file, "--rules", rules).code == 0


def test_completion(run: Run) -> None:
    """The script asks Gossip for the completions."""
    ran = run("bash")
    assert (ran.code, b"_GOSSIP_COMPLETE" in ran.out) == (0, True)


def test_eval(run: Run, tree: str, rules: str, tmp_path: Path) -> None:
    """A labelled secret that is found counts as a true finding."""
    labels = tmp_path / "labels.csv"
    labels.write_text("path,line_start,line_end,value_start,value_end,ground_truth,category\na.txt,1,1,-1,-1,T,Token\n")
    ran = run(str(labels), "--root", tree, "--scan", tree, "--rules", rules, "-f", "json")
    assert (ran.code, json.loads(ran.out)["score"]["true"]) == (0, 1)


def test_explain(run: Run, tree: str, rules: str) -> None:
    """The explanation names the rule and hides the secret."""
    ran = run(f"{tree}/a.txt:1", "--rules", rules)
    assert b"token" in ran.out, ran.err
    assert plain_token(1) not in ran.out


def test_findings(run: Run, state: str) -> None:
    """The secret of an earlier scan is listed."""
    assert [record["rule_id"] for record in run("--state", state, "-f", "jsonl").records] == ["token"]


@needs_git
def test_hook(run: Run, staged: Path, rules: str) -> None:
    """A staged secret is refused."""
    ran = run("pre-commit", "--rules", rules, cwd=staged)
    assert (ran.code, b"a.txt" in ran.out + ran.err) == (1, True)


@needs_git
def test_init(run: Run, staged: Path) -> None:
    """The settings file and the hook are written."""
    assert run(cwd=staged).code == 0
    assert [(staged / name).is_file() for name in (".gossip.toml", ".git/hooks/pre-commit")] == [True, True]


@needs_git
def test_install_hook(run: Run, staged: Path, rules: str) -> None:
    """Git runs the installed hook, which refuses the commit."""
    assert run(str(staged), "--rules", rules).code == 0
    refused = git(staged, "commit", "-qm", "Add a secret", may_fail=True)
    assert (refused.code, "a.txt" in refused.err) == (1, True)


def test_lake(run: Run, state: str) -> None:
    """The lake of a scan is consistent."""
    ran = run("verify", state)
    assert (ran.code, ran.out) == (0, b"")


def test_man(run: Run) -> None:
    """The manual page is roff."""
    ran = run()
    assert (ran.code, b".TH " in ran.out) == (0, True)


def test_query(run: Run, state: str) -> None:
    """SQL reads the occurrences of an earlier scan."""
    assert run("SELECT path FROM occurrences", "--state", state, "-f", "jsonl").records == [{"path": "a.txt"}]


def test_report(run: Run, state: str, rules: str) -> None:
    """The page shows where the secret is, and not the secret."""
    ran = run("--state", state, "--rules", rules, "-o", "-")
    assert ran.code == 0, ran.err
    shown = json.dumps(data_of(ran.out)).encode()
    assert (b"a.txt" in shown, plain_token(1) in shown + ran.out) == (True, False)


def test_rules(run: Run, rules: str) -> None:
    """The rules of a file are listed."""
    ran = run("list", "--rules", rules)
    assert (ran.code, b"token" in ran.out) == (0, True), ran.err


def test_scan(run: Run, tree: str, rules: str) -> None:
    """One process and two processes find the same secret."""
    one, two = (run(tree, "--rules", rules, "-f", "jsonl", "-j", jobs) for jobs in "12")
    assert (one.code, two.code, [found["path"] for found in one.findings]) == (1, 1, ["a.txt"])
    assert one.findings == two.findings


def test_serve(state: str, rules: str, tmp_path: Path) -> None:
    """The server shows the page on loopback, and SIGTERM stops it."""
    line = ["serve", "--state", state, "--rules", rules, "--listen", "127.0.0.1:0"]
    direct, log = urllib.request.build_opener(urllib.request.ProxyHandler({})), tmp_path / "log"
    with open(os.devnull, "rb") as nothing, log.open("wb") as said:
        process = PARENT.start("gossip", line, environment(), None, (nothing, said, said))
    try:
        assert eventually(lambda: log.read_text().endswith("\n"), TIMEOUT_SECONDS)
        with direct.open(log.read_text().split()[-1], timeout=TIMEOUT_SECONDS) as answer:
            assert "a.txt" in json.dumps(data_of(answer.read()))
        process.send_signal(signal.SIGTERM)
        assert process.wait(TIMEOUT_SECONDS) == 0
    finally:
        process.kill()


def test_status(run: Run, state: str) -> None:
    """The target of an earlier scan is shown, without failed units."""
    (target,) = json.loads(run("--state", state, "-f", "json").out)["targets"]
    assert (target["failed"], target["parked"]) == (0, [])


def test_stream(run: Run, broker: Kafka, rules: str) -> None:
    """A secret is found in the second message of a topic."""
    topic = broker.topic("source")
    broker.send(topic, [{"value": b"nothing"}, {"value": plain_token(1)}])
    ran = run("--from", broker.url(topic), "--once", "-q", "-f", "jsonl", "--rules", rules)
    assert (ran.code, [found["path"] for found in ran.findings]) == (1, ["0/1"]), ran.err


def test_unpark(run: Run, state: str) -> None:
    """A state without parked units is left as it is, and an unknown unit is a mistake."""
    assert (run("--state", state).code, run("--state", state, "nonsense").code) == (0, 2)


def test_targets(run: Run, state: str) -> None:
    """The scanned folder is listed."""
    assert [(Path(row["target"]).name, row["health"]) for row in run("--state", state).records] == [("tree", "ok")]


def test_verify(desk: Desk, provider: Provider) -> None:
    """A secret that a mock provider accepts is reported as live."""
    provider.reply = lambda _: LIVE
    desk.scan(a=lines_of([ONE]))
    ran = desk.verify(*provider.all)
    assert (ran.code, verdicts(ran)) == (1, ["live"]), ran.err


@needs("bytewax")
def test_watch(tree: str, rules: str, tmp_path: Path) -> None:
    """A file that appears while the watch runs is scanned too."""
    config = tmp_path / "watch.yaml"
    config.write_text(json.dumps({"interval": "200ms", "rules": rules, "targets": [tree]}))
    with Watching(tmp_path / "watch", config, "-j", "1") as watch:
        watch.until(lambda _: watch.paths == ["a.txt"])
        (tmp_path / "new").write_text(secret(2))
        os.replace(tmp_path / "new", f"{tree}/b.txt")
        watch.until(lambda _: watch.paths == ["a.txt", "b.txt"])
        assert watch.stop() == 0
