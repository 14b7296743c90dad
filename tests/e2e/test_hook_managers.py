"""Hooks beside programs that manage hooks, which write them anew, and in worktrees that come and go."""

from __future__ import annotations

import subprocess
import sys
from typing import TYPE_CHECKING

import pytest

from tests.support.cli import environment, gossip
from tests.support.hooks import clone, commit, git, install, needs_git, secret, write

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = needs_git

RUNS = '#!/bin/sh\n[ ! -f "${0%/*/*}/${0##*/}" ] || exec sh -e "${0%/*/*}/${0##*/}" "$@"\n'
"""As husky 9 has it in its folder: it runs what people write."""


def tried(folder: Path, name: str, text: str) -> tuple[int, str]:
    """Commit a file, with its hooks: the exit code, and what they said, less the part on secrets."""
    write(folder, name, text)
    done = git(folder, "commit", "-q", "-m", name, may_fail=True)
    git(folder, "reset", "-q", "--hard")
    return done.code, done.err.partition("gossip: 1 secret in what is staged; nothing was committed")[0]


def set_up_husky(folder: Path) -> None:
    """What `npm install` does."""
    own = folder / ".husky/_"
    own.mkdir(parents=True, exist_ok=True)
    (own / ".gitignore").write_text("*")
    (own / "pre-commit").write_text(RUNS)
    (own / "pre-commit").chmod(0o755)
    git(folder, "config", "core.hooksPath", ".husky/_")


def test_husky(tmp_path: Path, rules: str) -> None:
    """The hook is written where people write theirs, and stays when husky makes its own anew."""
    _, local = clone(tmp_path)
    assert install(local, rules)[1:] == []
    (local / ".husky").mkdir()
    assert install(local, rules)[1:] == [
        "husky takes the hooks over when it is set up, as by npm install: run this again then"
    ]
    set_up_husky(local)
    assert install(local, rules) == [f"installed {local}/.husky/pre-commit"]
    for number in range(2):
        assert tried(local, "a.py", secret(1)) == (1, "")
        assert tried(local, "b.py", f"{number}\n") == (0, "")
        set_up_husky(local)
    assert gossip("install-hook", str(local), "--remove").code == 0
    assert tried(local, "c.py", secret(1)) == (0, "")


def test_what_people_told_husky(tmp_path: Path, rules: str) -> None:
    """It runs first, as husky runs it: not made executable, until its first error."""
    _, local = clone(tmp_path)
    set_up_husky(local)
    (local / ".husky/pre-commit").write_text("echo checked >&2\n[ ! -f fail ]\ntrue\n")
    aside = local / ".husky/pre-commit.before-gossip"
    assert install(local, rules, "--append")[0] == f"the hook that was there runs first, from {aside}"
    (local / "fail").touch()
    assert tried(local, "a.py", "harmless\n") == (1, "checked\n")
    (local / "fail").unlink()
    assert tried(local, "a.py", secret(1)) == (1, "checked\n")


def test_husky_where_its_folder_is_not(tmp_path: Path, rules: str) -> None:
    """In a new worktree, or when what Git ignores was cleaned away; and where an older Gossip had put its hook."""
    _, local = clone(tmp_path)
    set_up_husky(local)
    git(local, "worktree", "add", "-q", "-b", "side", "../side")
    side = tmp_path / "side"
    install(side, rules)
    assert tried(side, "a.py", secret(1)) == (1, "")
    assert git(side, "status", "--short").err == ""
    own = local / ".husky/_/pre-commit"
    own.rename(own.with_name("pre-commit.before-gossip"))
    own.write_text("#!/bin/sh\n# gossip-hook: made by `gossip install-hook`\nexit 1\n")
    install(local, rules)
    assert (own.read_text(), sorted(path.name for path in own.parent.iterdir())) == (RUNS, [".gitignore", "pre-commit"])
    assert tried(local, "b.py", "harmless\n") == (0, "")


@pytest.mark.parametrize("again", ['. "$(dirname "$0")/husky.sh"', '. "$(dirname -- "$0")/_/husky.sh"'])
def test_older_husky(again: str, tmp_path: Path, rules: str) -> None:
    """Version 4 looks up what to run by the hook's name; 5 to 8 start the hook once more from within."""
    _, local = clone(tmp_path)
    hooks = local / ".git/hooks"
    (hooks / "_").mkdir(parents=True, exist_ok=True)
    (hooks / "husky.sh").write_text('echo "runs $(basename "$0")" >&2\n')
    (hooks / "_/husky.sh").write_text('[ -n "$skip" ] || { export skip=1; sh -e "$0" "$@"; exit $?; }\n')
    (hooks / "pre-commit").write_text(f"#!/bin/sh\n{again}\necho done >&2\n")
    (hooks / "pre-commit").chmod(0o755)
    install(local, rules, "--append")
    assert tried(local, "a.py", secret(1)) == (1, "done\n" if "_" in again else "runs pre-commit\ndone\n")


def test_the_framework_is_installed_before_and_after(
    tmp_path: Path, rules: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """pre-commit moves a hook that it finds, and runs it first; both run once."""
    monkeypatch.setenv("PRE_COMMIT_HOME", str(tmp_path / "pre-commit"))
    _, local = clone(tmp_path)
    hook = "id: a, name: a, entry: sh -c 'echo ran >>../log', language: unsupported, pass_filenames: false"
    commit(local, ".pre-commit-config.yaml", f"repos: [{{repo: local, hooks: [{{{hook}}}]}}]\n")

    def set_up() -> None:
        subprocess.run([sys.executable, "-m", "pre_commit", "install"], cwd=local, env=environment(), check=True)

    set_up()
    install(local, rules, "--append")
    log = tmp_path / "log"
    for number in range(2):
        assert tried(local, f"{number}.py", "harmless\n")[0] == 0
        assert log.read_text() == "ran\n"
        log.unlink()
        assert tried(local, "a.py", secret(1))[0] == 1
        log.unlink()
        set_up()
    moved = local / ".git/hooks/pre-commit.legacy"
    assert install(local, rules) == [f"renewed {moved}"]
    assert tried(local, "a.py", secret(1))[0] == 1
    log.unlink()
    assert gossip("install-hook", str(local), "--remove").code == 0
    assert tried(local, "a.py", secret(1))[0] == 0
    assert log.read_text() == "ran\n"
    assert {path.name for path in moved.parent.glob("pre-commit*")} == {"pre-commit", "pre-commit.sample"}


def test_programs_that_drop_other_hooks(tmp_path: Path, rules: str) -> None:
    """It is said where to write instead, and what to do anyway."""
    _, local = clone(tmp_path)
    hook = local / ".git/hooks/pre-commit"
    hook.parent.mkdir(exist_ok=True)
    hook.write_text('#!/bin/sh\ncall_lefthook()\n{\n  :\n}\ncall_lefthook run "pre-commit" "$@"\n')
    hook.chmod(0o755)
    hint = "lefthook regenerates its hooks, and drops others: let it run `gossip hook pre-commit`, by lefthook.yml"
    ran = gossip("install-hook", str(local), "--rules", rules)
    assert (ran.code, ran.error_lines) == (
        2,
        [f"gossip: {hook}: there is a hook already; --append runs it before Gossip's, --force puts it aside; {hint}"],
    )
    assert install(local, rules, "--append")[1:] == [hint, f"installed {hook}"]
    assert tried(local, "a.py", secret(1)) == (1, "")


def test_files_that_are_named_to_the_hook(tmp_path: Path, rules: str) -> None:
    """Each worktree has its own, or none; a clone may be moved; a hook may go into a folder."""
    _, local = clone(tmp_path)
    commit(local, "old.py", secret(1))
    git(local, "branch", "before")
    baseline = local / ".gossip-baseline"
    assert gossip("baseline", "create", "--rules", rules, cwd=local).code == 0
    git(local, "add", ".")
    git(local, "commit", "-q", "-m", "known")
    (local / "sub").mkdir()
    done = gossip("install-hook", "--rules", rules, "--baseline", "../.gossip-baseline", cwd=local / "sub")
    assert (done.code, done.out.decode()) == (0, f"installed {local}/.git/hooks/pre-commit\n")
    assert tried(local, "again.py", secret(1)) == (0, "")
    git(local, "worktree", "add", "-q", "-b", "side", "../side")
    side = tmp_path / "side"
    write(side, "new.py", secret(2))
    assert gossip("baseline", "update", "--rules", rules, cwd=side).code == 0
    git(side, "add", ".")
    assert git(side, "commit", "-q", "-m", "new").code == 0
    assert tried(local, "new.py", secret(2)) == (1, "")
    git(local, "worktree", "add", "-q", "../older", "before")
    assert tried(tmp_path / "older", "harmless.py", "harmless\n") == (0, "")
    assert tried(tmp_path / "older", "a.py", secret(3)) == (1, "")
    moved = tmp_path / "moved"
    local.rename(moved)
    assert not baseline.exists()
    hook = moved / ".git/hooks/pre-commit"
    hook.write_text(hook.read_text().replace("chained=", "cd sub\nchained="))
    (moved / "sub").mkdir(exist_ok=True)
    assert tried(moved, "sub/again.py", secret(1)) == (0, "")


def test_hooks_that_are_switched_off(tmp_path: Path, rules: str) -> None:
    """As with core.hooksPath=/dev/null."""
    _, local = clone(tmp_path)
    git(local, "config", "core.hooksPath", "/dev/null")
    ran = gossip("install-hook", "--rules", rules, cwd=local)
    assert (ran.code, ran.error_lines) == (
        2,
        ["gossip: /dev/null: core.hooksPath names it, and it is no folder: Git runs no hooks"],
    )
