"""What a refused commit or push tells its author to do, and that it helps."""

from __future__ import annotations

import shlex
from pathlib import Path

import pytest

from tests.support.cli import gossip
from tests.support.hooks import Did, clone, commit, git, install, needs_git, secret, write

pytestmark = needs_git

DAMAGED = "PK\x03\x04 this was an archive"
UNSEEN = "Check the unscanned content yourself. To allow it, give the hook the option --accept-incomplete."


def test_a_file_that_cannot_be_scanned(tmp_path: Path, rules: str) -> None:
    """It is named, and stops nobody once it is in."""
    _, local = clone(tmp_path)
    install(local, rules)
    write(local, "data/old.zip", DAMAGED)
    assert git(local, "commit", "-m", "a", may_fail=True) == Did(
        1,
        "gossip: what is staged could not be scanned in full; nothing was committed\n"
        "  archive-damaged: data/old.zip: no central directory\n\n"
        f"{UNSEEN}\ngit commit --no-verify skips this check and all other checks.\n",
    )
    git(local, "commit", "-q", "--no-verify", "-m", "a")
    git(local, "mv", "data", "moved")
    assert git(local, "commit", "-q", "-m", "b") == Did(0, "")


@pytest.mark.parametrize("folder", ["", "src"])
def test_how_a_finding_gets_into_the_baseline(folder: str, tmp_path: Path, rules: str) -> None:
    """By the command that is shown, from where its author stands: first the file is made, then added to."""
    _, local = clone(tmp_path)
    install(local, rules, "--baseline", str(local / ".gossip-baseline"))
    for number, verb in enumerate(("create", "update"), 1):
        write(local, "src/a.json", "".join(secret(each) for each in range(1, number + 1)))
        refused = git(local / folder, "commit", "-m", "a", may_fail=True)
        said = refused.err.splitlines()
        allow = "If it is not: put a comment with gossip:allow on its line, or add it to .gossip-baseline:"
        program, *words = shlex.split(said[said.index(allow) + 1])
        assert (program, words[:2]) == ("gossip", ["baseline", verb])
        assert gossip(*words, cwd=local / folder).code == 0
        assert git(local / folder, "commit", "-q", "-m", "a") == Did(0, "")


def test_a_branch_without_the_rules(tmp_path: Path, rules: str) -> None:
    """It is older than they are: nothing is committed unseen, and the message says how to get them."""
    _, local = clone(tmp_path)
    git(local, "checkout", "-q", "-b", "new")
    commit(local, "rules.toml", Path(rules).read_text())
    install(local, str(local / "rules.toml"))
    git(local, "checkout", "-q", "main")
    write(local, "a.py", "harmless\n")
    refused = git(local, "commit", "-m", "a", may_fail=True)
    why = "rules.toml: not here, and the hook needs it; if another branch has it: git checkout BRANCH -- rules.toml"
    assert refused == Did(1, f"gossip: {why}\n")
    git(local, "checkout", "new", "--", "rules.toml")
    assert git(local, "commit", "-q", "-m", "a") == Did(0, "")


def test_options_that_a_new_hook_lacks(tmp_path: Path, rules: str) -> None:
    """They are said where they are lost, as they can be given again."""
    _, local = clone(tmp_path)
    for kind in ("pre-commit", "pre-push"):
        hook = f"{local}/.git/hooks/{kind}"
        install(local, rules, "--type", kind, "--min-confidence", "3")
        assert install(local, rules, "--type", kind, "--min-confidence", "3") == [f"renewed {hook}"]
        lost = f"--min-confidence=3 --rules={rules}"
        assert install(local, rules, "--type", kind, "--whole-files") == [f"renewed {hook}; its options were {lost}"]


def test_another_name_of_the_same_remote(tmp_path: Path, rules: str) -> None:
    """What is known of the one holds for the other, though nothing was pushed to it under that name."""
    server, local = clone(tmp_path)
    commit(local, "old.py", secret(1))
    git(local, "push", "-q", "origin", "main")
    git(local, "remote", "add", "again", f"file://{server}/")
    install(local, rules, "--type", "pre-push")
    commit(local, "new.py", "harmless\n")
    assert git(local, "push", "-q", "again", "HEAD:refs/heads/new") == Did(0, "")


def test_a_push_that_nobody_describes(tmp_path: Path, rules: str) -> None:
    """HEAD is looked at then, and the message says so: Git, too, writes nothing where the remote has all."""
    _, local = clone(tmp_path)
    install(local, rules, "--type", "pre-push")
    commit(local, "a.py", secret(1))
    refused = git(local, "push", "origin", "HEAD~1:refs/heads/main", may_fail=True)
    head = "gossip: 1 secret in HEAD (scanned because the hook was not told which refs are pushed); nothing was pushed"
    assert (refused.code, refused.err.splitlines()[0]) == (1, head)
