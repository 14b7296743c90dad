"""The diffs of `docs/inside/extending.md`, applied to a copy of the source, do what the page says."""

from __future__ import annotations

import re
import shutil
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

from tests.support.cli import ROOT, TOKEN_RULES, Ran, environment
from tests.support.hooks import needs_git

pytestmark = needs_git
SCAN = ("-m", "gossip", "scan", "-q", "--rules", "rules.toml")
OTHERS = """
from gossip import Scanner
from gossip.flows.cli.hook import hook
from gossip.flows.hooks.script import script_options
from gossip.flows.watch.settings import load_settings

print([len(Scanner(rules="rules.toml", shortest=n).scan_file("a.txt").findings) for n in (15, 16)])
print(load_settings("watch.yaml").config.shortest)
print(hook.make_context("hook", ["pre-commit", *script_options({"shortest": 8})]).params["shortest"])
"""


def blocks(page: str, language: str) -> list[str]:
    """The code blocks of a page."""
    return re.findall(rf"```{language}\n(.*?)```", (ROOT / "docs" / page).read_text("utf-8"), re.DOTALL)


@pytest.fixture(scope="module")
def extended(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder with the package as the four diffs leave it, rules, and a file with two tokens."""
    folder = tmp_path_factory.mktemp("extended")
    shutil.copytree(ROOT / "gossip", folder / "gossip")
    for diff in blocks("inside/extending.md", "diff"):
        subprocess.run(["git", "apply"], input=diff.encode(), cwd=folder / "gossip", check=True)
    (folder / "gossip/connectors/notes.py").write_text(blocks("use/connectors.md", "python")[0])
    (folder / "rules.toml").write_text(TOKEN_RULES + 'severity = "low"\n')
    (folder / "a.txt").write_text("GSPTOKEN123456Q\nGSPTOKEN804751Q\n")
    return folder


def python(folder: Path, *words: str) -> Ran:
    """Run Python where `gossip` is the extended package."""
    done = subprocess.run([sys.executable, *words], cwd=folder, env=environment(), capture_output=True, check=False)
    return Ran(done.returncode, done.stdout, done.stderr)


def test_a_gate(extended: Path) -> None:
    """It judges, is counted, and explains."""
    ran = python(extended, *SCAN, "a.txt")
    assert ([found["line"] for found in ran.findings], ran.summary["suppressed"]) == ([2], {"counting": 1})
    explained = python(extended, "-m", "gossip", "explain", "--rules", "rules.toml", "a.txt:1")
    assert explained.out.endswith(
        b"  rejected  counting: the secret must not count\n  not a finding: rejected by the counting check\n\n"
    )


def test_an_option(extended: Path) -> None:
    """What was scanned with it does not answer for a scan without it; library, watch and hooks take it."""
    runs = [python(extended, *SCAN, "a.txt", "--state", "state", *more) for more in (("--shortest", "16"), ())]
    assert [(len(ran.findings), ran.summary["documents"]) for ran in runs] == [(0, 1), (1, 1)]
    (extended / "watch.yaml").write_text("targets: [a.txt]\nshortest: 7\n")
    assert python(extended, "-c", OTHERS) == Ran(0, b"[1, 0]\n7\n8\n", b"")


def test_a_column(extended: Path) -> None:
    """It is the last one; Parquet is written as before."""
    ran = python(extended, *SCAN, "a.txt", "-f", "jsonl", "-o", "out.csv", "-o", "out.parquet")
    assert (ran.code, [found["severity"] for found in ran.findings]) == (1, ["low"])
    assert [row.split(",")[-2] for row in (extended / "out.csv").read_text().splitlines()] == ["severity", "low"]


def test_a_source(extended: Path) -> None:
    """Its URLs are targets."""
    with closing(sqlite3.connect(extended / "notes.db")) as database, database:
        database.execute("CREATE TABLE notes AS SELECT 'one' AS name, 1 AS version, ? AS body", (b"GSPTOKEN804751Q",))
    ran = python(extended, *SCAN, f"notes://{extended}/notes.db")
    assert (ran.code, [found["path"] for found in ran.findings]) == (1, ["one"])
