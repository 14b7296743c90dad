"""Low findings in hooks and CI, `--role`, and the count of secrets, from the command line."""

from __future__ import annotations

from random import Random
from unittest.mock import Mock

import pytest

from gossip.flows.scan.command import run_scan
from gossip.flows.scan.options import ScanOptions
from gossip.flows.scan.today import today_of
from tests.support.cli import TOKEN_RULES, gossip, scan
from tests.support.hooks import commit, git, needs_git, secret, write
from tests.support.tokens import chars, github

pytestmark = needs_git

VALUE = chars(Random(1), 32)
PASSED = "1 low secret passed, at {}tests/a.py:1:14; `gossip scan -v` shows it, and --fail-on low refuses it"
HOOK, CI = ("hook", "pre-commit"), ("scan", "--staged", "--pass-low")


@pytest.fixture
def repo(tmp_path):
    """A repository with a staged secret in a test."""
    root = tmp_path / "repo"
    git(tmp_path, "init", "-q", "-b", "main", "repo")
    commit(root, "readme", "hello\n")
    write(root, "tests/a.py", f'api_token = "{VALUE}"\n')
    return root


def codes(repo, *options):
    """The exit codes of the hook and of a scan in CI."""
    return {gossip(*command, *options, cwd=repo).code for command in (HOOK, CI)}


def test_low_takes_one_line(repo):
    """It does so alone, and beside a refusal."""
    hook, job = gossip(*HOOK, cwd=repo), gossip(*CI, cwd=repo)
    assert (hook.code, hook.error_lines) == (0, [f"gossip: {PASSED.format('')}"])
    assert (job.code, job.error_lines[1:]) == (0, ["Found 1 secret: 1 low", PASSED.format("./")])
    write(repo, "tests/b.py", github(Random(1)).decode())
    refused = gossip(*HOOK, cwd=repo)
    assert refused.code == 1
    assert [line for line in refused.error_lines if line.startswith(("gossip", " "))] == [
        "gossip: 1 secret in what is staged; nothing was committed",
        "  tests/b.py:1:1  github-pat, high, test  ghp_...(40)",
        *hook.error_lines,
    ]


def test_a_chosen_level_wins(repo):
    """It may be typed or be in the settings. A plain scan fails without one."""
    assert codes(repo, "--fail-on", "low") == {scan(".", cwd=repo).code} == {1}
    (repo / ".gossip.toml").write_text('fail-on = "low"\n')
    assert (codes(repo), codes(repo, "--fail-on", "medium")) == ({1}, {0})


def test_a_rule_without_a_confidence(repo):
    """It refuses until its author or a fail-on level says otherwise."""
    write(repo, "a.txt", secret(1).removeprefix("key = "))
    rules = repo.parent / "own.toml"
    rules.write_text(TOKEN_RULES.replace("confidence = 8", ""))
    assert (codes(repo, f"--rules={rules}"), codes(repo, f"--rules={rules}", "--fail-on=medium")) == ({1}, {0})
    rules.write_text(TOKEN_RULES.replace("= 8", "= 3"))
    assert codes(repo, f"--rules={rules}") == {0}


def test_two_rules_find_one_secret(repo):
    """It counts once everywhere, and its place in a test does not let it pass."""
    write(repo, "z.env", f"API_TOKEN={VALUE}\n")
    assert len({one["rule_id"] for one in scan(".", cwd=repo).findings}) == 2
    said = gossip(*HOOK, cwd=repo).error_lines
    assert [line.split()[:2][-1] for line in said if line.startswith(("gossip", "    "))] == ["1", "tests/a.py:1:14"]
    assert gossip(*CI, cwd=repo).error_lines[-1].startswith("Found 1 secret in 2 places")
    assert gossip("baseline", "create", cwd=repo).error_lines[-2].endswith("known secrets: 1")
    known = gossip(*CI, "--baseline", ".gossip-baseline", cwd=repo)
    assert known.error_lines[-1] == "Baseline: left out 1 known secret in 2 places"


def test_role(repo):
    """It chooses what is reported, and a state stores the rest too."""
    commit(repo, "z.env", github(Random(1)).decode())
    chosen = scan(".", "--role", "Test", "--role=ci", cwd=repo)
    assert ([one["path"] for one in chosen.findings], chosen.summary["suppressed"]["role"]) == (["tests/a.py"], 1)
    none = gossip("scan", "--role", "code", "--state", "../state", cwd=repo)
    assert (none.code, none.error_lines[-2:]) == (
        0,
        ["Still open from earlier scans: 2 secrets", "Left out by --role: 2 places"],
    )
    assert gossip("scan", "--role", "tset", cwd=repo).code == 2


def test_the_files_are_searched_once(repo, monkeypatch):
    """All outputs share the result."""
    search = Mock(wraps=today_of)
    monkeypatch.setattr("gossip.flows.scan.today.today_of", search)
    outputs = tuple(str(repo.parent / name) for name in ("a.md", "a.txt", "a.annotations"))
    assert (run_scan(ScanOptions(targets=(str(repo),), outputs=outputs, quiet=True)), search.call_count) == (1, 1)
