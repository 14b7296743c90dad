"""Short runs: what they do without, and that they find the same."""

from __future__ import annotations

import string
import subprocess
import sys
from random import Random
from typing import TYPE_CHECKING

import pytest

from gossip.flows.process.tuning import usable_cpus
from tests.support.cli import environment, scan
from tests.support.hooks import clone, commit, needs_git, secret, write

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = needs_git

SLOW_TO_LOAD = (
    *("bytewax", "cryptography", "logging", "multiprocessing", "pydantic", "pygit2", "tempfile", "tomli"),
    *("click", "datetime", "hmac", "html", "importlib.metadata", "platform", "rich", "shutil", "subprocess", "uuid"),
    *("gossip.engine.rules.anchors", "gossip.engine.validators.jwt", "gossip.schemas.ledger", "gossip.schemas.live"),
    *("gossip.engine.decode.content", "gossip.engine.decode.documents.parts", "gossip.engine.detect.delta"),
    *("gossip.connectors.git.history.walk", "gossip.connectors.git.modes.push", "gossip.connectors.git.packs.plan"),
)
LOADED = f"""
import sys
from gossip.__main__ import main
try:
    main()
finally:
    print(*(name for name in {SLOW_TO_LOAD} if name in sys.modules))
"""


def loaded(folder: Path, *arguments: str, runs: int = 1) -> tuple[int, list[str]]:
    """The exit code of the last run of a command, and which of the slow modules it has loaded."""
    command = [sys.executable, "-P", "-c", LOADED, *arguments]
    for _ in range(runs):
        done = subprocess.run(command, cwd=folder, env=environment(), capture_output=True, text=True, check=False)
    return done.returncode, done.stdout.splitlines()[-1].split()


@pytest.mark.parametrize("arguments", [("hook", "pre-commit"), ("scan", "--staged"), ("scan", "settings.py")])
def test_a_short_run_loads_nothing_slow(tmp_path: Path, arguments: tuple[str, ...]) -> None:
    """With the built-in rules, of which none is parsed, and with a secret that is validated and reported."""
    _, local = clone(tmp_path)
    token = "glpat-" + "".join(Random(1).sample(string.ascii_letters + string.digits, 20))
    write(local, "settings.py", f'password = os.environ["PASSWORD"]\nTOKEN = "{token}"\n')
    assert loaded(local, *arguments, runs=3) == (1, [])  # the hook's early exit fills its cache in the second


@pytest.mark.skipif(usable_cpus() == 1, reason="one processor has nothing to spread")
def test_much_that_is_staged_is_a_dataflow(tmp_path: Path, rules: str) -> None:
    """And what was planned to find that out is not counted twice."""
    _, local = clone(tmp_path)
    for number in range(2000):
        (local / f"{number}.txt").write_text(secret(number))
    write(local, "last.txt", "nothing\n")
    subprocess.run(["git", "add", "."], cwd=local, check=True)
    code, modules = loaded(local, "scan", "--staged", "--rules", rules)
    ran = scan("--staged", "--rules", rules, cwd=local)
    assert (code, "bytewax" in modules, len(ran.findings), ran.summary["documents"]) == (1, True, 2000, 2001)


@pytest.mark.parametrize("mode", [("--staged",), ("--no-history",), ("--since", "HEAD~1"), ("--no-git", "."), ("-",)])
def test_without_a_dataflow_all_is_the_same(tmp_path: Path, rules: str, mode: tuple[str, ...]) -> None:
    """Findings, totals and losses are those of `-j 1`, which is one."""
    _, local = clone(tmp_path)
    commit(local, "old.txt", secret(1))
    write(local, "old.txt", secret(1) + secret(2))
    write(local, "cut.zip", "PK\x03\x04" + secret(3))
    write(local, "binary", "\0" * 100)
    direct, flow = (
        scan(*mode, "--rules", rules, *jobs, cwd=local, stdin=secret(4).encode()) for jobs in ((), ("-j", "1"))
    )
    assert direct.findings
    assert (direct.code, direct.findings, direct.err) == (flow.code, flow.findings, flow.err)
    assert direct.summary | {"seconds": 0} == flow.summary | {"seconds": 0}
