"""The options that select files, on every kind of target."""

from __future__ import annotations

import shlex
from pathlib import Path

import pytest

from gossip import Scanner
from tests.support.cli import TOKEN_RULES, Ran, command, gossip, scan
from tests.support.hooks import clone, commit, git, rev, secret, write

RULES = "--rules=../rules.toml"


@pytest.fixture
def app(tmp_path: Path) -> Path:
    """A pushed repository with three secrets."""
    (tmp_path / "rules.toml").write_text(TOKEN_RULES)
    _, local = clone(tmp_path)
    commit(local, "tests/a.ini", secret(1))
    commit(local, "src/gen/b.ini", secret(2))
    commit(local, "src/big.ini", secret(3) + "\n" * 2000)
    git(local, "push", "-q", "origin", "main")
    return local


def run(app: Path, line: str) -> Ran:
    """Scan with the rule of the tests."""
    return scan(RULES, *line.split(), cwd=app)


def found(ran: Ran) -> list[str]:
    """The paths of the findings of a complete scan."""
    assert (ran.err, ran.summary["losses"]) == (b"", {})
    return sorted(one["path"] for one in ran.findings)


@pytest.mark.parametrize("packed", [False, True])
@pytest.mark.parametrize("mode", ["", "-j2", "--since=HEAD~3", "--no-history"])
def test_a_repository(app: Path, mode: str, *, packed: bool) -> None:
    """Excluded paths are counted, and oversized files are named by their paths."""
    if packed:
        git(app, "gc", "-q")
    ran = run(app, f". {mode} --exclude ./tests --max-file-size 1k")
    assert (found(ran), ran.summary["skipped"]) == (["src/gen/b.ini"], {"excluded": 1, "oversized": 1})
    assert [one["where"].split()[0] for one in ran.summary["skipped_named"]] == ["src/big.ini"]


@pytest.mark.parametrize(
    ("line", "paths", "notes"),
    [
        ("src --exclude src/gen/", ["big.ini"], ["folder"]),
        ("src --exclude /gen", ["big.ini"], ["folder"]),
        ("src --exclude /gen --root-pattern /gen", ["big.ini", "gen/b.ini"], ["folder"]),
        ("src --exclude *.ini --exclude !src/big.ini", ["big.ini"], ["folder"]),
        ("src --include src/gen/", ["gen/b.ini"], ["folder"]),
        ("tests/a.ini --exclude tests/", [], ["all-excluded"]),
        ("tests/a.ini --include tests/", ["a.ini"], []),
        (". --include *.py", [], ["all-excluded"]),
    ],
)
def test_which_path_is_matched(app: Path, line: str, paths: list[str], notes: list[str]) -> None:
    """A pattern may be written from the target or from the worktree's root."""
    ran = run(app, line)
    assert (found(ran), list(ran.summary["notes"])) == (paths, notes)


def test_standard_input_is_scanned_in_full(app: Path) -> None:
    """It has no path and no known size, and the summary says so."""
    ran = scan(RULES, "-", "--include=*.py", "--max-file-size=1B", cwd=app, stdin=secret(9).encode())
    assert ([one["path"] for one in ran.findings], list(ran.summary["notes"])) == (["-"], ["no-paths", "no-size"])


def test_the_summary(app: Path) -> None:
    """It says that nothing was scanned, and why."""
    ran = gossip("scan", RULES, "src", "--no-git", "--exclude=gen", "--max-file-size=1KB", cwd=app)
    assert ran.error_lines[1:] == [
        "Found no secrets",
        "Skipped: excluded 1, oversized 1",
        "  big.ini: 2,022 bytes, above --max-file-size",
        "The path and size options left no file to scan",
    ]
    hint = "--exclude matched no path; give it one pattern each time, relative to the target"
    assert gossip("scan", RULES, ".", "--exclude=src,tests", cwd=app).error_lines[-1] == hint


@pytest.mark.parametrize("kind", ["pre-commit", "pre-push", "pre-receive"])
@pytest.mark.parametrize("how", ["copy", "move", "move and edit"])
def test_a_secret_that_leaves_an_excluded_path_is_new(app: Path, kind: str, how: str) -> None:
    """Each hook lets the excluded file pass, and refuses its secret elsewhere."""
    hook = (app.parent / "server.git" if kind == "pre-receive" else app / ".git") / "hooks" / kind
    hook.write_text(f'#!/bin/sh\nexec {shlex.join(command("hook", kind, RULES, "--exclude=tests/"))} "$@"\n')
    hook.chmod(0o755)
    write(app, "tests/c.ini", secret(4))
    git(app, "mv", "src/big.ini", "src/moved.ini")
    git(app, "commit", "-qm", "fixture")
    git(app, "push", "-q", "origin", "main")
    write(app, "c.ini", secret(4) + "edited\n" * ("edit" in how))
    if "move" in how:
        git(app, "rm", "-q", "tests/c.ini")
    did = git(app, "commit", "-qm", "leak", may_fail=True)
    if kind != "pre-commit":
        assert found(run(app, ". --since HEAD~2 --exclude tests/")) == ["c.ini"]
        assert found(run(app, ". --since HEAD~1 --exclude tests/")) == ["c.ini"]
        assert found(run(app, ". --exclude tests/ --exclude src/")) == ["c.ini"]
        did = git(app, "push", "-q", "origin", "main", may_fail=True)
    assert (did.code, "c.ini:1" in did.err) == (1, True)


@pytest.mark.parametrize("mode", ["", "--since=HEAD~3"])
@pytest.mark.parametrize("lost", ["tests", "tests/a.ini"])
def test_a_missing_object_is_a_loss_only_at_a_scanned_path(app: Path, lost: str, mode: str) -> None:
    """The object is first seen at the excluded path."""
    commit(app, "unit/a.ini", secret(1))
    name = rev(app, f"HEAD:{lost}")
    (app / ".git/objects" / name[:2] / name[2:]).unlink()
    assert found(run(app, f". {mode} --include /src/gen")) == ["src/gen/b.ini"]
    assert run(app, f". {mode} --exclude tests").summary["losses"] == {"missing-object": 1}


def test_content_without_a_path_is_scanned(app: Path) -> None:
    """Unreachable commits and staged files do have paths."""
    commit(app, "tests/dropped.ini", secret(4))
    git(app, "reset", "-q", "--hard", "HEAD~")
    git(app, "commit", "-q", "--allow-empty", "-m", secret(5))
    write(app, "tests/staged.ini", secret(6))
    write(app, "tests/staged.ini", secret(7))
    assert found(run(app, ". --include *.txt")) == ["", "<commit message>"]


def test_a_state_keeps_findings_and_decisions(app: Path) -> None:
    """Each secret is reported once, when it first lies at a scanned path."""
    state = "--state=../state"

    def stored() -> list[tuple[str, str]]:
        sql = "SELECT state, status FROM findings ORDER BY ALL"
        return [(row["state"], row["status"]) for row in gossip("query", state, "-fjsonl", sql, cwd=app).records]

    git(app, "gc", "-q")
    first = run(app, f". {state} --exclude tests --max-file-size 1k")
    assert found(first) == ["src/gen/b.ini"]
    assert gossip("findings", "accept", first.findings[0]["finding_id"], "--reason=test", state, cwd=app).code == 0
    commit(app, "a.ini", secret(1))
    assert found(run(app, f". {state} --exclude tests --max-file-size 1k")) == ["a.ini"]
    assert found(run(app, f". {state}")) == ["src/big.ini"]
    assert found(run(app, f". {state} --exclude gen")) == []
    assert stored() == [("present", "open"), ("present", "open"), ("retracted", "accepted")]
    assert found(run(app, f". {state}")) == []
    assert stored() == [("present", "accepted"), ("present", "open"), ("present", "open")]


@pytest.mark.parametrize("kind", ["s3", "web"])
def test_skipped_objects_are_not_downloaded(kind: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """That holds even if a state has findings in them."""
    from tests.support.stores.scans import Outcome, scans_of

    with scans_of(kind, tmp_path, monkeypatch) as scans:
        scans.service.put({"a": secret(1).encode(), "logs/b": secret(2).encode(), "big": secret(3).encode() * 99})
        options = ("--exclude=logs/", "--max-file-size=1k")
        assert (scans("", *options), scans.service.read) == (Outcome(1, ["a"]), ["a"])
        scans.remembered()
        scans.service.read.clear()
        assert (scans("", scans.state, *options), set(scans.service.read)) == (Outcome(0, []), {"a"})


def test_the_library(app: Path) -> None:
    """The names of folders above the worktree do not count."""
    scanner = Scanner(rules=app.parent / "rules.toml", exclude=["tests/", app.name], max_file_size="1k")
    results = [
        scanner.scan_repository(app),
        scanner.scan_file(app / "tests/a.ini"),
        scanner.scan_file(app / "src/gen/b.ini"),
        scanner.scan_text(secret(1), "./tests/a"),
        scanner.scan_text(secret(1) * 99),
    ]
    assert [(len(one.findings), *one.skipped) for one in results] == [
        (1, "excluded", "oversized"),
        (0, "excluded"),
        (1,),
        (0, "excluded"),
        (0, "oversized"),
    ]


def test_the_settings_of_a_watch(tmp_path: Path) -> None:
    """The file of regular expressions lies beside the configuration, and a change to it causes a reload."""
    from gossip.flows.watch.options import WatchOptions
    from gossip.flows.watch.settings import load_settings

    file, skip = tmp_path / "watch.yaml", tmp_path / "skip"
    file.write_text("targets: [.]\nexclude: a\nexclude_paths: skip\nmax_file_size: 2\n")
    skip.write_text("c\n")
    settings = load_settings(str(file), given=WatchOptions(config="", state="", exclude=("b",)))
    config = settings.config
    assert (config.exclude, config.path_regexes, config.max_file_size) == (("a", "b"), ("c",), "2000000B")
    assert settings.files == (str(file), str(skip))
