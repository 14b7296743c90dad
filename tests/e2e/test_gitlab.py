"""The template for GitLab on clones as its runner makes them: each pipeline is judged by what is its own."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

import pytest

from tests.support.cli import ROOT
from tests.support.hooks import git, needs_git, rev, secret
from tests.support.shells import run_script
from tests.support.workflows import Server, files_found, install, load

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = needs_git

Run = Callable[..., tuple[int, list[str], str]]
REQUEST = {"CI_PIPELINE_SOURCE": "merge_request_event", "CI_COMMIT_BEFORE_SHA": "0" * 40}
PUSH = {"CI_PIPELINE_SOURCE": "push", "CI_COMMIT_BEFORE_SHA": "0" * 40}


@pytest.fixture
def server(tmp_path: Path) -> Server:
    """See its class."""
    return Server.make(tmp_path)


@pytest.fixture
def run(server: Server, rules: str, tmp_path: Path) -> Run:
    """The job for a commit: exit code, files with secrets, and what was said beside that."""
    install(tmp_path / "bin")

    def run_it(head: str, depth: int = 0, arguments: str = "", **variables: str) -> tuple[int, list[str], str]:
        job = load("deploy/gitlab/gossip.gitlab-ci.yml")["gossip"]
        place = server.place()
        git(tmp_path, "init", "-q", str(place))
        refs = [f"{head}:refs/pipelines/1"]
        refs += [] if depth else ["+refs/heads/*:refs/remotes/origin/*", "+refs/tags/*:refs/tags/*"]
        git(place, "fetch", "-q", *([f"--depth={depth}"] if depth else []), server.bare.as_uri(), *refs)
        git(place, "checkout", "-q", "--detach", head)
        given = {"CI_DEFAULT_BRANCH": "main", "PYTHONPATH": str(ROOT), **variables}
        given["GOSSIP_ARGUMENTS"] = f"--rules {rules} {arguments}"
        script = "\n".join([f'export PATH="{tmp_path}/bin:$PATH"', *job["script"]])
        done = run_script(script, place, shell="sh", **given)
        made = {path.name for path in place.iterdir() if path.name.startswith(("gossip.", "gl-"))}
        assert made == (set() if done.returncode == 2 else {"gossip.xml", *job["artifacts"]["paths"]}), done.stderr
        return done.returncode, files_found(done.stdout), done.stderr.partition("Scanned")[0]

    return run_it


def test_a_merge_request(run: Run, server: Server) -> None:
    """Its own commits: not what the target branch has got since, nor other branches; also as merged into that."""
    base = rev(server.local, "main")
    target = server.add("main", "later.py", secret(3))
    detached = REQUEST | {"CI_MERGE_REQUEST_DIFF_BASE_SHA": base}
    merged = detached | {"CI_MERGE_REQUEST_TARGET_BRANCH_SHA": target}
    for name, text, expected in (("more.py", "harmless\n", (0, [], "")), ("bad.py", secret(4), (1, ["bad.py"], ""))):
        assert run(server.add("mine", name, text), **detached) == expected
        assert run(server.merge("mine", "refs/merge-requests/1/merge"), **merged) == expected
        outside = {"CI_PIPELINE_SOURCE": "external_pull_request_event", "CI_COMMIT_BRANCH": "mine"}
        assert run(rev(server.local, "mine"), **outside, CI_EXTERNAL_PULL_REQUEST_TARGET_BRANCH_SHA=target) == expected


def test_pipelines_without_a_request(run: Run, server: Server) -> None:
    """The whole history for the default branch and schedules; of other branches and tags what is new to that."""
    main = rev(server.local, "main")
    everything = (1, ["old.py", "theirs.py"], "")
    assert run(main, **PUSH, CI_COMMIT_BRANCH="main") == everything
    assert run(main, CI_PIPELINE_SOURCE="schedule", CI_COMMIT_BRANCH="main") == everything
    assert run(main, **PUSH, CI_COMMIT_TAG="v1") == (0, [], "")
    bad = server.add("mine", "bad.py", secret(4))
    assert run(bad, **PUSH, CI_COMMIT_BRANCH="mine") == (1, ["bad.py"], "")


def test_a_change_cannot_choose_its_settings(run: Run, server: Server) -> None:
    """Those of the target branch apply; in a fork, those of the common commit; without a base, none."""
    request = REQUEST | {"CI_MERGE_REQUEST_IID": "1", "CI_MERGE_REQUEST_PROJECT_ID": "1"}
    based = request | {"CI_MERGE_REQUEST_TARGET_BRANCH_NAME": "main"}
    based["CI_MERGE_REQUEST_DIFF_BASE_SHA"] = rev(server.local, "main")
    server.add("main", ".gossip.toml", 'exclude = ["sample.py"]\n')
    server.add("mine", ".gossip.toml", 'exclude = ["*.py"]\n')
    server.add("mine", "sample.py", secret(3))
    head = server.add("mine", "bad.py", secret(4))
    assert run(head, **based, CI_PROJECT_ID="1")[:2] == (1, ["bad.py"])
    assert run(head, **PUSH, CI_COMMIT_BRANCH="mine")[:2] == (1, ["bad.py"])
    assert run(head, **based, CI_PROJECT_ID="2")[:2] == (1, ["bad.py", "sample.py"])
    assert run(head, **request)[:2] == (1, ["bad.py", "old.py", "sample.py", "theirs.py"])


def test_a_shallow_clone(run: Run, server: Server) -> None:
    """It is said, and what to set; without the commit to compare with there is no result."""
    base = rev(server.local, "main")
    bad = server.add("mine", "bad.py", secret(4))
    said = "This clone is shallow: what is only in commits that it lacks is not found. Set GIT_DEPTH to 0.\n"
    request = REQUEST | {"CI_MERGE_REQUEST_DIFF_BASE_SHA": base}
    assert run(bad, 3, **request) == (1, ["bad.py"], said)
    code, found, told = run(bad, 1, **request)
    assert (code, found, told.startswith(said)) == (2, [], True)


def test_arguments_are_no_patterns(run: Run, server: Server) -> None:
    """They are split into words, and nothing else."""
    assert run(rev(server.local, "main"), arguments="--ref */main --exit-zero") == (0, ["old.py"], "")
