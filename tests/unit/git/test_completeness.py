"""A scan of a repository is complete only if all its content was read, noted or counted as lost."""

from __future__ import annotations

import errno
import os
import shutil
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest

from gossip.connectors.git.logins import files_with_logins
from gossip.connectors.report.notes import sentences
from gossip.flows.run.scan import Scan
from gossip.operators import history
from gossip.operators.units import planned, scanned
from gossip.schemas.memory import LedgerState
from gossip.schemas.results import TargetEnd, UnitResult
from gossip.schemas.summary import Loss
from gossip.schemas.units import ScanUnit
from tests.support.realgit import git, needs_git
from tests.unit.git.scans import commit, config_for, found, run, started, token

if TYPE_CHECKING:
    from pathlib import Path

    from gossip.operators.worker import Worker

pytestmark = needs_git

BOTH_READERS = pytest.mark.parametrize("index", ["--no-split-index", "--split-index"], ids=["libgit2", "own"])
VALUE = "a1b2c3d4" * 3


def incremental(repo: Path) -> Worker:
    """A worker whose ledger is empty."""
    return replace(Scan(config_for(repo)).worker, ledger=lambda _: LedgerState(frozenset(), {}, frozenset(), ()))


def resolved(planner: Worker, resolver: Worker) -> list[Any]:
    """The results of a history, with the last step on `resolver`."""
    collector = history.Collector()
    for item in planned(planner, 0):
        collector.add(scanned(planner, item) if isinstance(item, ScanUnit) else item)
    gathered, batches = collector.gathered()
    return list(history.resolved(resolver, gathered, [history.walk_batch(planner.tools, one) for one in batches]))


@pytest.mark.parametrize(
    ("text", "is_login"),
    [
        (f'[remote "origin"]\n\turl = https://oauth2:{VALUE}@example.com/a.git', True),
        (f'[remote "origin"]\n\tpushurl = https://{VALUE}@example.com/a.git', True),
        ('[remote "origin"]\n\turl = https://me@corp.example:p@ss@example.com/a.git', True),
        (f'[url "https://:{VALUE}@example.com/"]\n\tinsteadOf = git@example.com:', True),
        (f'[http "https://example.com/"]\n\textraheader = AUTHORIZATION: basic {VALUE}', True),
        (f'[http] extraHeader = "Private-Token: {VALUE}"', True),
        (f'[credential]\n\thelper = "!f() {{ echo password={VALUE}; }}; f"', True),
        (f"[sendemail]\n\tsmtpPass = {VALUE}", True),
        ('[credential]\n\thelper = "!f() { echo password=$TOKEN; }; f"', False),
        ('[remote "origin"]\n\turl = https://oauth2:${TOKEN}@example.com/a.git', False),
        ('[remote "origin"]\n\turl = https://contoso@dev.azure.com/contoso/_git/a', False),
        ('[remote "origin"]\n\turl = ssh://git@example.com:2222/a.git\n\turl = git@example.com:a.git', False),
        ("[http]\n\textraheader = X-Trace: 1\n\textraheader =\n\tsslCertPasswordProtected = true", False),
    ],
)
def test_forms_of_logins(tmp_path: Path, text: str, *, is_login: bool) -> None:
    """User names and variables are no logins."""
    (tmp_path / "config").write_text(f"{text}\n")
    assert files_with_logins(str(tmp_path)) == [str(tmp_path / "config")] * is_login


def test_a_login_is_a_note_that_names_its_file(tmp_path: Path) -> None:
    """Submodules and included files are looked at too, and so is a bare repository."""
    repo = started(tmp_path)
    git(tmp_path, "clone", "-q", "--bare", "repo", "repo/.git/modules/libs/one")
    bare, url = repo / ".git/modules/libs/one", f"https://me:{token(1)}@example.com/a.git"
    git(repo, "remote", "add", "origin", url)
    git(bare, "remote", "set-url", "origin", url)
    git(repo, "config", "includeIf.gitdir:/.path", "../../job.config")
    git(repo, "config", "-f", "../job.config", "http.extraheader", f"Authorization: Bearer {token(2)}")
    findings, summary = run(config_for(repo))
    files = (tmp_path / "job.config", repo / ".git/config", bare / "config")
    assert (findings, summary.status, summary.notes) == ([], "complete", {f"login:{path}": 1 for path in files})
    assert list(sentences(run(config_for(bare))[1].notes)) == [
        ("login", f"{bare}/config holds a login; remove it before you share the folder")
    ]


@BOTH_READERS
def test_edits_that_git_does_not_look_at(tmp_path: Path, index: str) -> None:
    """They are scanned. A marked file that is unchanged or absent adds nothing."""
    repo = started(tmp_path)
    for name in ("assumed", "skipped", "absent", "same"):
        (repo / name).write_text(token(9) if name == "same" else name)
    git(repo, "add", ".")
    commit(repo, "Add")
    git(repo, "update-index", "--assume-unchanged", "assumed", "same")
    git(repo, "update-index", index, "--skip-worktree", "skipped", "absent")
    (repo / "assumed").write_text(token(1))
    (repo / "skipped").write_text(token(2))
    (repo / "absent").unlink()
    (repo / "same").touch()
    assert found(repo) == [(token(1), "assumed"), (token(2), "skipped"), (token(9), "same")]


@BOTH_READERS
def test_unreadable_folders(tmp_path: Path, index: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each is a loss, tracked or not, unless it is ignored."""
    repo = started(tmp_path)
    for folder in ("tracked/closed", "new/deep/closed", "build/closed", "build-too/closed"):
        (repo / folder).mkdir(parents=True)
        (repo / folder / "file").write_text("text")
    (repo / ".gitignore").write_text("build/\n/build-too/closed/\n")
    git(repo, "add", "tracked")
    git(repo, "update-index", index)
    scandir = os.scandir

    def refusing(path: Any) -> Any:  # file modes do not bind root
        if os.fsencode(path).endswith(b"/closed"):
            raise PermissionError(errno.EACCES, "Permission denied")
        return scandir(path)

    with monkeypatch.context() as patch:
        patch.setattr(os, "scandir", refusing)
        usual, everything = (run(config_for(repo, ignored=ignored))[1] for ignored in (False, True))
    lost = {Loss("unreadable", where, "Permission denied") for where in ("new/deep/closed", "tracked/closed")}
    assert (set(usual.losses_named), everything.losses) == (lost, {"unreadable": 4})


def test_branches_in_a_circle(tmp_path: Path) -> None:
    """Each is a loss. A symbolic ref to a deleted branch is none."""
    repo = started(tmp_path)
    for name, target in (("main", "main"), ("one", "two"), ("two", "one"), ("pruned", "gone")):
        (repo / ".git/refs/heads" / name).write_text(f"ref: refs/heads/{target}\n")
    why = "a symbolic ref that leads in a circle, or through too many others"
    lost = [Loss("unreadable", f"refs/heads/{name}", why) for name in ("main", "one", "two")]
    assert run(config_for(repo))[1].losses_named == lost


def test_a_repository_that_vanishes_after_its_plan(tmp_path: Path) -> None:
    """A worker that has not opened it yet records each unit as one to try again."""
    repo = started(tmp_path)
    planner, worker = incremental(repo), incremental(repo)
    units = [item for item in planned(planner, 0) if isinstance(item, ScanUnit)]
    shutil.rmtree(repo)
    records = [scanned(worker, unit).record for unit in units]
    expected = [(unit.id, planner.tools.item(0).hex(), "failed_retryable") for unit in units]
    assert [record and (record.unit_id, record.target_id, record.outcome) for record in records] == expected


def test_a_repository_that_vanishes_before_its_findings_are_made(tmp_path: Path) -> None:
    """Findings with a place are reported, and the search for unreachable places is a loss."""
    repo = started(tmp_path)
    (repo / "b").write_text(token(1))
    git(repo, "add", "b")
    commit(repo, "Add")
    git(repo, "hash-object", "-w", "--stdin", data=token(2).encode())
    planner = incremental(repo)
    gone = replace(planner.config.targets[0], location=str(tmp_path / "gone"))
    *results, end = resolved(planner, replace(planner, config=replace(planner.config, targets=(gone,))))
    assert isinstance(end, TargetEnd)
    assert [one.path for result in results for one in result.findings] == ["b"]
    assert [(one.kind, one.where) for result in results for one in result.losses] == [
        ("unreadable", f"{repo}: history")
    ]


def test_a_loss_in_a_history_names_its_path(tmp_path: Path) -> None:
    """The ledger has it too, for later runs. A blob that no commit holds keeps its id alone."""
    repo = started(tmp_path)
    (repo / "cut.zip").write_bytes(b"PK\x03\x04" + bytes(40))
    git(repo, "add", ".")
    commit(repo, "Add")
    named = f"cut.zip ({git(repo, 'rev-parse', 'HEAD:cut.zip').decode().strip()})"
    loose = git(repo, "hash-object", "-w", "--stdin", data=b"PK\x03\x04" + bytes(41)).decode().strip()
    assert sorted(loss.where for loss in run(config_for(repo))[1].losses_named) == sorted((named, loose))
    worker = incremental(repo)
    result = resolved(worker, worker)[0]
    assert isinstance(result, UnitResult)
    assert result.record is not None
    assert result.record.losses == result.losses
    assert sorted(loss.where for loss in result.losses) == sorted((named, loose))


def test_a_left_out_blob_is_named_by_its_path(tmp_path: Path) -> None:
    """It is counted and named once."""
    repo = started(tmp_path)
    (repo / "program").write_bytes(b"\x7fELF\2\1\1" + bytes(range(256)))
    git(repo, "add", ".")
    commit(repo, "Add")
    named = f"program ({git(repo, 'rev-parse', 'HEAD:program').decode().strip()})"
    summary = run(config_for(repo))[1]
    assert (summary.skipped, [one.where for one in summary.named("binary")]) == ({"binary": 1}, [named])
