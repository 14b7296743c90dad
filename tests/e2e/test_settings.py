"""The settings file, `gossip init` and `--fail-on`, from the command line."""

from __future__ import annotations

from pathlib import Path

import pytest

from gossip.flows.hooks.script import options_in
from tests.support.cli import TOKEN_RULES, gossip, scan
from tests.support.hooks import commit, git, needs_git, rev, secret, write

pytestmark = needs_git

FILE = ".gossip.toml"
RULES = TOKEN_RULES.replace("confidence = 8", "confidence = 5")
OWN = 'rules = "conf/rules.toml"\n'
KNOWN = f'{OWN}baseline = "known"\n'


@pytest.fixture
def repo(tmp_path):
    """A repository with one medium secret, which only the rules of its settings find."""
    root = tmp_path / "repo"
    git(tmp_path, "init", "-q", "-b", "main", "repo")
    commit(root, "readme", "hello\n")
    write(root, "base.toml", RULES)
    write(root, "conf/rules.toml", '[extend]\npath = "../base.toml"\n')
    write(root, "src/a.txt", secret(1))
    commit(root, FILE, OWN)
    return root


def said(folder: Path, *words: str) -> tuple[int, list[str]]:
    """The exit code of a scan, and its lines about settings and errors."""
    ran = gossip("scan", *words, cwd=folder)
    starts = ("Settings", "Not used", "Baseline", "Passed", "Only", "gossip:")
    return ran.code, [line for line in ran.error_lines if line.startswith(starts)]


def test_where_settings_apply(repo):
    """They apply anywhere in a worktree, to its own files alone."""
    used = (1, [f"Settings: {FILE} (rules)"])
    why = "because settings apply only if you and all targets are inside their repository"
    git(repo, "worktree", "add", "-q", "../linked")
    git(repo, "init", "-q", "nested")
    assert said(repo, ".") == said(repo.parent / "linked", ".") == used
    assert said(repo / "src", "a.txt") == (1, [f"Settings: ../{FILE} (rules)"])
    assert said(repo.parent, "repo") == (0, [f"Not used: repo/{FILE}, {why}"])
    assert said(repo, "src", "nested") == said(repo, ".", "-") == (0, [f"Not used: {FILE}, {why}"])
    assert said(repo, ".", "--no-settings") == (0, [f"Not used: {FILE}, because --no-settings was given"])
    assert gossip("explain", "src/a.txt:1", cwd=repo).out.endswith(b"a finding, confidence 5 of 10\n\n")
    (repo.parent / "linked/.git").unlink()
    assert said(repo.parent / "linked", ".") == used


def test_patterns_of_the_settings_start_at_the_root(repo):
    """Typed ones also start at the target. The JSON summary and `explain` tell of the settings too."""
    write(repo, "src/gen/b.txt", secret(2))
    commit(repo, FILE, f'{OWN}exclude = ["/a.txt", "/src/gen/"]\n')
    ran = scan(cwd=repo / "src")
    assert ([one["path"] for one in ran.findings], ran.summary["settings"]) == (["a.txt"], f"../{FILE}")
    assert [scan(typed, "./a.*", cwd=repo / "src").code for typed in ("--include", "--exclude")] == [1, 0]
    assert gossip("explain", "gen/b.txt", cwd=repo / "src").error_lines[1:] == [
        "gen/b.txt: scans skip this file, because of the settings for paths or size"
    ]


@pytest.mark.parametrize("name", [FILE, "conf/rules.toml", "base.toml", "known"])
def test_a_change_cannot_silence_its_scan(repo, name, monkeypatch):
    """Every file comes from the base."""
    base = commit(repo, FILE, KNOWN)
    commit(repo, "b.txt", secret(2))
    gossip("baseline", "create", "-b", "../all", cwd=repo)
    silent = {FILE: "", "known": (repo.parent / "all").read_text()}
    commit(repo, name, silent.get(name, RULES.replace("{6}", "{9}")))
    assert scan(".", cwd=repo).code == scan("--since", base, "--settings-from", "HEAD", cwd=repo).code == 0
    missing = "Not used: HEAD~2:known, because it does not exist; `gossip baseline create` writes it"
    assert said(repo, "--since", "HEAD~2") == (1, [f"Settings: HEAD~2:{FILE} (baseline, rules)", missing])
    monkeypatch.setenv("PRE_COMMIT_FROM_REF", base)
    monkeypatch.setenv("PRE_COMMIT_TO_REF", "HEAD")
    assert [gossip("hook", kind, cwd=repo).code for kind in ("pre-commit", "pre-push")] == [1, 1]


def test_messages_about_a_commit(repo):
    """They name the revision, and no temporary path."""
    none = f"Not used: {FILE}, because the settings are read from HEAD~, which has none"
    assert said(repo, "--since", "HEAD~") == (0, [none])
    commit(repo, "conf/rules.toml", '[extend]\npath = "base.toml"\n')
    error = "[extend]: key path: base.toml: no such file; write its path relative to the rule file"
    assert said(repo, "--since", "main") == (2, [f"gossip: main:conf/rules.toml: {error}"])


@pytest.mark.parametrize("name", ["../outside", "/outside", "link", ".git/config"])
def test_named_files_stay_inside(repo, name):
    """This holds on disk and in a commit."""
    (repo / "link").symlink_to("../outside")
    git(repo, "add", "link")
    commit(repo, FILE, f'baseline = "{name}"')
    error = f"{FILE}: key baseline: {name}: must be a relative path that stays inside the repository and outside .git"
    assert said(repo, ".") == (2, [f"gossip: {error}"])
    assert said(repo, "--since", "main") == (2, [f"gossip: main:{error}"])


def test_verification_ignores_the_rules_of_the_settings(repo, monkeypatch):
    """The verifier is not given them at all."""
    from gossip.flows.scan import verifying
    from gossip.flows.scan.options import ScanOptions
    from gossip.flows.scan.settings import config_of_scan
    from gossip.flows.settings.choosing import with_settings

    given = []
    monkeypatch.setattr(verifying, "Verifier", lambda config, *_: given.append(config.rules))
    for typed in ({}, {"rules": "mine.toml"}):
        with with_settings(ScanOptions((str(repo),), typed=frozenset(typed), **typed), str(repo)) as options:
            verifying.Verifying(config_of_scan(options), options, None, None)
    assert given == [None, "mine.toml"]


def test_pushes(repo):
    """pre-push reads the settings, and pre-receive does not, even in a worktree."""
    old, new = rev(repo), commit(repo, "b.txt", secret(2))
    git(repo, "reset", "-q", "--hard", old)
    push = gossip("hook", "pre-push", "origin", stdin=f"a {new} a {old}\n".encode(), cwd=repo)
    receive = gossip("hook", "pre-receive", stdin=f"{old} {new} refs/heads/main\n".encode(), cwd=repo)
    assert (push.code, receive.code) == (1, 0)


def test_fail_on(repo):
    """It changes the exit code for findings, and nothing else."""
    write(repo, FILE, f'{OWN}fail-on = "high"')
    write(repo, "b.txt", secret(2))
    passed, failed = scan(".", cwd=repo), scan(".", "--fail-on", "low", cwd=repo)
    assert (passed.code, failed.code, passed.findings) == (0, 1, failed.findings)
    hook = gossip("hook", "pre-commit", cwd=repo)
    why = "The hook let this pass, because all findings are below the fail-on level, which is high."
    assert (hook.code, hook.error_lines[-2:]) == (0, [why, f"Settings: {FILE} (fail-on, rules)"])
    assert gossip("hook", "pre-commit", "--fail-on=medium", cwd=repo).code == 1
    write(repo, "a.pdf", "%PDF-1.7\nnothing\n")
    assert scan(".", cwd=repo).code == gossip("hook", "pre-commit", cwd=repo).code == 3


def test_options_without_effect_are_refused(repo):
    """Each gets one line."""
    errors = {
        "--level high": "--level is for verification: give --verify too, or --fail-on high to set the exit code",
        "--fail-on low --exit-zero": "--fail-on and --exit-zero exclude each other",
        "--settings-from main --no-settings": "--settings-from and --no-settings exclude each other",
        "--settings-from other": "--settings-from other: not a readable commit of this repository",
        ".. --settings-from main": "--settings-from: run the scan inside the worktree that holds all its targets",
    }
    for line, error in errors.items():
        assert said(repo, ".", *line.split()) == (2, [f"gossip: {error}"])


def test_no_target(repo):
    """The current folder is scanned, with a hint for those who pipe something in."""
    hint = "gossip: scanning the current folder; `gossip scan -` reads standard input"
    assert said(repo, "-q") == (1, [hint])


def test_a_filter_makes_no_entry_stale(repo):
    """Only the entry whose secret is gone is removed."""
    (repo / FILE).write_text(KNOWN)
    (repo / "gone.txt").write_text(secret(2))
    gossip("baseline", "create", cwd=repo)
    (repo / "gone.txt").unlink()
    (repo / FILE).write_text(f'{KNOWN}min-confidence = 9\nexclude = "src"')
    pruned = gossip("baseline", "update", "--prune", cwd=repo)
    assert pruned.error_lines[-1] == "gossip: known: known secrets: 1; added: 0, removed: 1"
    assert gossip("baseline", "check", cwd=repo).code == 0


def test_a_baseline_with_a_state(repo):
    """The scan runs, and suggests a command that repeats only what was typed."""
    (repo / FILE).write_text(KNOWN)
    gossip("baseline", "create", cwd=repo)
    ran = gossip("scan", ".", "--state", "../state", "--min-confidence", "0", cwd=repo)
    why = "Not used: known, because it was made with another key than the state's. To use it, scan without the state:"
    assert (ran.code, ran.error_lines[-2]) == (1, why)
    assert ran.error_lines[-1].endswith("gossip scan . --min-confidence 0")


def test_install_hook_writes_what_was_typed(repo):
    """Files are relative to the root, and `init` keeps the options."""
    (repo / "src/skip").write_text("vendor\n")
    gossip("install-hook", "--exclude=*.js", "--exclude-paths=skip", "--fail-on=low", cwd=repo / "src")
    assert gossip("init", cwd=repo).code == 0
    hook = (repo / ".git/hooks/pre-commit").read_text()
    assert options_in(hook) == "'--exclude=*.js' --exclude-paths=src/skip --fail-on=low"


def test_init(repo):
    """It creates a baseline only if told to, adopts one, and changes nothing that exists."""

    def init(*words: str) -> list[str]:
        ran = gossip("init", *words, cwd=repo)
        assert ran.code == 0
        return ran.out.decode().splitlines()[:-2]

    hook, kept = repo / ".git/hooks/pre-commit", f"kept {FILE}, which exists already"
    (repo / FILE).unlink()
    assert init("--no-hook") == [f"wrote {FILE}"]
    advice = f'To make scans and hooks use .gossip-baseline, add baseline = ".gossip-baseline" to {FILE}.'
    (repo / FILE).write_text('fail-on = "high"\n')
    assert init("--baseline") == [kept, f"installed {hook}", advice]
    (repo / FILE).unlink()
    assert init("--no-hook") == [f"wrote {FILE}, which uses the baseline .gossip-baseline"]
    assert init() == [kept, f"kept {hook}, which is installed already"]
    hook.write_text("other")
    assert init()[1].endswith("--append runs it before Gossip's, --force puts it aside")
    assert hook.read_text() == "other"


def test_the_advice_of_the_hook_works_after_init(tmp_path):
    """The settings that `init` wrote without a baseline come to use one."""
    git(tmp_path, "init", "-q")
    gossip("init", "--no-hook", cwd=tmp_path)
    write(tmp_path, "a.ini", f"token = glpat-{'Zt5mB7cWx2KqJ9vLs'}001\n")
    refused = gossip("hook", "pre-commit", cwd=tmp_path)
    assert (refused.code, b"(gossip init --baseline)" in refused.err) == (1, True)
    gossip("init", "--baseline", "--no-hook", cwd=tmp_path)
    assert gossip("hook", "pre-commit", cwd=tmp_path).code == 0
