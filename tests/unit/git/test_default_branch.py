"""A selection of refs gives in a mirror what it gives in a clone."""

from __future__ import annotations

from pathlib import Path

import pytest

from gossip.connectors.git.refs.selection import PUSHED, RefSelection
from gossip.connectors.git.remote.mirror import Mirror
from gossip.connectors.git.remote.urls import parse_remote
from gossip.connectors.git.repository import Repository
from gossip.flows.run.config import scan_config
from gossip.flows.targets.sources import open_source
from gossip.schemas.errors import MisuseError
from gossip.schemas.units import PlanReport, Target
from tests.support.realgit import git
from tests.support.repo_base import RepoWriter


class Origin:
    """A bare repository with unrelated branches and a tag."""

    def __init__(self, root: Path) -> None:
        writer = RepoWriter.create(root / "app", bare=True)
        refs = ("heads/main", "heads/next", "heads/release/1", "tags/v1")
        self.names = {writer.commit({b"a": ref.encode()}, ref=f"refs/{ref}"): ref.split("/")[1] for ref in refs}
        self.path = writer.git_dir

    def scanned(self, head: str, selection: RefSelection) -> set[str]:
        """Set HEAD, refresh the mirror, and return the names of the commits that would be scanned in it."""
        (self.path / "HEAD").write_text(f"{head}\n" if head in self.names else f"ref: refs/heads/{head}\n")
        mirror = Mirror(parse_remote(self.path.as_uri()), str(self.path.parent / "mirrors"), selection)
        mirror.refresh()
        repository = Repository(mirror.path, "app", selection)
        repository.check_selection()
        return {self.names[tip.hex()] for tip, _ in repository.tips()}


def test_head_is_followed(tmp_path: Path) -> None:
    """The default branch changes, HEAD is detached at a tag, and then it names no branch."""
    origin, selection = Origin(tmp_path), RefSelection(("HEAD", "release/*"))
    *_, tagged = origin.names
    found = [origin.scanned(head, selection) for head in ("main", "next", tagged, "gone")]
    assert found == [{"main", "release"}, {"next", "release"}, {"v1", "release"}, {"release"}]
    assert origin.scanned("main", RefSelection(("HEAD",), ("main",), since="next")) == {"main"}
    assert origin.scanned(tagged, RefSelection(("HEAD", "v1"), strict=True)) == {"v1"}


@pytest.mark.parametrize(
    ("head", "selection"),
    [
        ("gone", RefSelection(("HEAD",))),
        ("main", RefSelection(("HEAD",), ("HEAD",))),
        ("main", RefSelection((), ("*",))),
        ("main", RefSelection(("master", "trunk"), since="main")),
    ],
)
def test_nothing_selected_is_an_error(tmp_path: Path, head: str, selection: RefSelection) -> None:
    """An empty mirror would look clean."""
    with pytest.raises(MisuseError, match=r"has no ref|refs is selected"):
        Origin(tmp_path).scanned(head, selection)


def test_since_without_a_default_branch_is_a_loss(tmp_path: Path) -> None:
    """The range has no end."""
    path = Origin(tmp_path).path
    (path / "HEAD").write_text("ref: refs/heads/gone\n")
    (report,) = open_source(Target("git", str(path), "app", (("mode", "since"), ("since", "v1")))).plan()
    assert isinstance(report, PlanReport)
    assert [(loss.kind, loss.where) for loss in report.losses] == [("unreadable", "HEAD")]


def test_a_list_takes_whichever_branch_exists(tmp_path: Path) -> None:
    """With one target, the missing name is a typing error."""
    origin, urls = Origin(tmp_path), ["file:///a", "file:///b"]
    alone, listed = (RefSelection.of(scan_config(urls[:n], refs=("main", "master")).targets[0]) for n in (1, 2))
    assert origin.scanned("main", listed) == {"main"}
    with pytest.raises(MisuseError, match="has no ref master;"):
        origin.scanned("main", alone)


def test_head_of_a_linked_worktree(tmp_path: Path) -> None:
    """It is not the HEAD of the main one."""
    origin = Origin(tmp_path)
    git(origin.path, "worktree", "add", "-q", str(tmp_path / "linked"), "next")
    tips = Repository(str(tmp_path / "linked"), "linked", RefSelection(("HEAD",))).tips()
    assert [origin.names[tip.hex()] for tip, _ in tips] == ["next"]


def test_pushed_commits() -> None:
    """They are always scanned, never fetched as refs, and are not a match."""
    pushed = f"{PUSHED}1"
    assert RefSelection(("main",), ("refs/*",)).selects(pushed)
    assert not RefSelection(("refs/*",)).mirrors(pushed)
    with pytest.raises(MisuseError, match="none of its 1 refs"):
        RefSelection(("release/*",)).verify("app", [pushed, "refs/heads/main"])
