"""What works without Bytewax and the lake, and on other systems than Linux; and what is said about the rest.

Each command runs in a new interpreter in which the packages are hidden, so these tests run on every Python.
"""

from __future__ import annotations

import json
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from gossip import WINDOWS
from gossip.flows.cli.group import COMMANDS
from gossip.flows.scan.execution import DATAFLOW_BYTES
from tests.support.cli import ROOT, TIMEOUT_SECONDS, Ran, environment, scan
from tests.support.hooks import clone, commit, needs_git, secret, write
from tests.support.packages import LEFT_OUT, needs

SMALL = f"sys.modules.update(dict.fromkeys({LEFT_OUT}))"
# The standard library would look for the modules of macOS if `sys.platform` itself were changed.
MACOS = """
import os, types
from gossip.flows.process import platforms
platforms.sys = types.SimpleNamespace(platform="darwin")
sys.addaudithook(lambda event, _: event == "os.fork" and os._exit(99))
"""
MAIN = "import runpy; runpy.run_module('gossip', run_name='__main__', alter_sys=True)"
REFUSED = {
    "findings": ("findings --state s", "findings show 12345678 --state s", "findings fix 12345678 --state s"),
    "lake": ("lake compact s", "lake vacuum s", "lake verify s"),
    "query": ("query 'SELECT 1' --state s -o out.csv",),
    "report": ("report --state s",),
    "scan": (
        "scan . -o first.jsonl -o out.html",
        "scan . -o first.jsonl -f parquet",
        "scan . -o first.jsonl --state s",
        "scan . --share all --lake lake",
    ),
    "serve": ("serve --state s",),
    "status": ("status --state s",),
    "stream": ("stream --from kafka://127.0.0.1:1/topic -o out.jsonl",),
    "unpark": ("unpark --state s",),
    "verify": ("verify --state s",),
    "watch": ("watch watch.yaml --state s",),
}
"""Command lines that the small installation refuses."""


def run(prelude: str, *arguments: str | Path, cwd: Path, code: str = MAIN, stdin: bytes = b"", **variables: str) -> Ran:
    """Run `gossip`, or other code, after the prelude."""
    line = [sys.executable, "-P", "-c", f"import sys\n{prelude}\n{code}", *arguments]
    env = environment() | variables
    done = subprocess.run(
        line, cwd=cwd, env=env, input=stdin, capture_output=True, timeout=TIMEOUT_SECONDS, check=False
    )
    return Ran(done.returncode, done.stdout, done.stderr)


def source_in(message: str) -> str:
    """The source that the command at the end of a message installs, without its extras."""
    words = shlex.split(message.rpartition("run: ")[2])
    assert words[:5] == ["uv", "tool", "install", "--python", "3.12"], message
    return words[-1].partition("[")[0]


@pytest.fixture
def repository(tmp_path: Path) -> Path:
    """A repository with one secret only in its history, one in its head and one staged."""
    _, local = clone(tmp_path)
    commit(local, "old.txt", secret(1))
    commit(local, "old.txt", secret(2))
    write(local, "new.txt", secret(3))
    return local


@needs_git
@pytest.mark.parametrize("options", [(), ("-j", "4"), ("--profile",)])
def test_the_same_is_found_without_bytewax(options: tuple[str, ...], repository: Path, rules: str) -> None:
    """With enough work for several processes, and with the options that otherwise start a dataflow."""
    (repository / "large.txt").write_bytes(b"harmless text\n" * (DATAFLOW_BYTES // 14))
    wanted = scan(".", "--rules", rules, "-j", "2", cwd=repository)
    ran = run(SMALL, "scan", ".", "--rules", rules, *options, cwd=repository)
    assert (ran.code, len(ran.findings), ran.findings) == (1, 3, wanted.findings), ran.err
    assert (b"--jobs 4 is ignored" in ran.err, b"start-up" in ran.err) == ("-j" in options, "--profile" in options)


@needs_git
@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("scan - -j 2 -o a.sarif -o a.csv -o a.xml -o a.json -o a.txt -o gl-secret-detection-report.json", 1),
        ("scan file://HERE --verify --all", 1),
        ("scan --staged -j 2", 1),
        ("hook pre-commit", 1),
        ("baseline create -j 2", 0),
        ("explain new.txt:1", 0),
    ],
)
def test_commands_without_bytewax(line: str, code: int, repository: Path, rules: str) -> None:
    """None of them imports a package that is left out."""
    words = line.replace("HERE", str(repository)).split()
    ran = run(SMALL, *words, "--rules", rules, cwd=repository, stdin=secret(4).encode())
    assert (ran.code, b"not installed" in ran.err, b"Traceback" in ran.err) == (code, False, False), ran.err


@pytest.mark.parametrize("line", [line for lines in REFUSED.values() for line in lines])
def test_what_needs_a_package_is_refused(line: str, tmp_path: Path) -> None:
    """With exit code 2 and one line that names the package and the remedy, before any file is made."""
    ran = run(SMALL, *shlex.split(line), cwd=tmp_path)
    (said,) = ran.error_lines
    assert (ran.code, ran.out, list(tmp_path.iterdir()), source_in(said)) == (2, b"", [], str(ROOT))
    assert ("bytewax" if line.startswith("stream") else "pyarrow") in said
    assert "this command" not in said, "an import failed before any check"


@needs("bytewax")
@pytest.mark.parametrize(
    ("line", "subject"),
    [("scan kafka://127.0.0.1:1/a -j 2", "kafka://"), ("scan . --state s --to kafka://127.0.0.1:1/a", "--to")],
)
def test_kafka_without_its_extra_is_refused(line, subject, rules, tmp_path):
    """The refusal comes before a dataflow starts, and names what needs the package."""
    ran = run("sys.modules['kafka'] = None", *line.split(), "--rules", rules, cwd=tmp_path)
    said = [one.partition(",")[0] for one in ran.error_lines]
    assert (ran.code, said) == (2, [f"gossip: {subject} needs the package kafka-python"])


def test_a_state_from_the_environment_is_refused(tmp_path: Path) -> None:
    """The message names the variable, because the command line does not show why a state is wanted."""
    ran = run(SMALL, "scan", ".", cwd=tmp_path, GOSSIP_STATE=str(tmp_path / "s"))
    assert (ran.code, b"$GOSSIP_STATE (--no-state ignores it) needs the packages bytewax" in ran.err) == (2, True)


def test_a_service_logs_the_refusal_as_json(tmp_path: Path) -> None:
    """With --log-format json, every line on stderr is JSON."""
    ran = run(SMALL, "watch", "watch.yaml", "--state", "s", "--log-format", "json", cwd=tmp_path)
    assert (ran.code, source_in(json.loads(ran.err)["message"])) == (2, str(ROOT))


def test_any_other_missing_package_is_named(rules: str, tmp_path: Path) -> None:
    """A damaged installation is no internal failure."""
    ran = run("sys.modules['blake3'] = None", "scan", "-", "--rules", rules, cwd=tmp_path)
    assert (ran.code, b"this command needs the package blake3" in ran.err) == (2, True)


def test_help_needs_no_package(tmp_path: Path) -> None:
    """The help of every command and of subcommands, the manual page and the completion script."""
    lines = [[*name.split(), "--help"] for name in (*COMMANDS, "lake compact", "findings show")]
    code = f"""
from gossip.flows.cli.group import cli
for line in {[*lines, ["man"], ["completion", "bash"]]}:
    assert not cli.main(line, "gossip", standalone_mode=False), line
"""
    ran = run(SMALL, cwd=tmp_path, code=code)
    assert (ran.code, ran.err) == (0, b"")


@needs_git
def test_the_library_without_bytewax(repository: Path, rules: str) -> None:
    """The scanner works. The parts of dataflows raise an error that is both Gossip's and one of importing."""
    code = f"""
from gossip import GossipError, Scanner
print(len(Scanner(rules={rules!r}).scan_repository(".").findings))
for statement in ("import gossip.dataflow", "from gossip.flows.scan import flow"):
    try:
        exec(statement)
    except ImportError as err:
        print(isinstance(err, GossipError), err.name, err)
"""
    ran = run(SMALL, cwd=repository, code=code)
    found, *errors = ran.out.decode().splitlines()
    assert (found, ran.err) == ("3", b"")
    assert [(*error.split()[:2], source_in(error)) for error in errors] == [("True", "bytewax", str(ROOT))] * 2


@needs_git
@needs("bytewax")
def test_a_scan_on_macos_does_not_fork(repository: Path, rules: str, tmp_path: Path) -> None:
    """Neither with several jobs, nor with a state, whose ledger a child would read on Linux."""
    line, state = ("scan", ".", "-q", "--rules", rules), ("--state", tmp_path / "state")
    runs = [run(MACOS, *line, *more, cwd=repository) for more in (("-j", "2"), state, state, (*state, "-j", "2"))]
    assert [(ran.code, len(ran.findings), ran.err) for ran in runs] == [(1, 3, b"")] * 2 + [(0, 0, b"")] * 2


@pytest.mark.parametrize("line", [REFUSED["watch"][0], REFUSED["stream"][0], REFUSED["scan"][-1]])
def test_services_are_refused_on_macos(line: str, tmp_path: Path) -> None:
    """They cannot run without child processes."""
    ran = run(MACOS, *line.split(), cwd=tmp_path)
    assert (ran.code, len(ran.error_lines), b"needs Linux" in ran.err, list(tmp_path.iterdir())) == (2, 1, True, [])


def test_windows_gets_one_line(tmp_path: Path) -> None:
    """From the command and from the library, before any other module of Gossip is imported."""
    prelude = "sys.platform = 'win32'; sys.modules.update(dict.fromkeys(['gossip.flows', 'gossip.schemas']))"
    ran = run(prelude, "scan", ".", cwd=tmp_path)
    assert (ran.code, ran.out, ran.error_lines, "WSL" in WINDOWS) == (2, b"", [f"gossip: {WINDOWS}"], True)
    for code in ("from gossip import Scanner", "import gossip.dataflow"):
        assert run(prelude, cwd=tmp_path, code=code).error_lines[-1] == f"ImportError: {WINDOWS}"
