"""A staged scan that skips unchanged folders by the index's cache tree gives what the full comparison gives."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

import pytest

from gossip.connectors.git.checkout.cache_tree import Comparison, quick_comparison
from gossip.connectors.git.modes import changes
from gossip.connectors.git.repository import Repository
from gossip.schemas.selection import EVERYTHING, PathTally
from gossip.schemas.summary import Loss
from tests.support.hooks import git, needs_git, output

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = needs_git

FOLDERS = ("", "a/", "a/b/", "a/b/c/", "a.b/", "a0/", "a-/b/", "\N{SNOWMAN}/", "z/z/")
"""Some sort differently as paths than as names."""


def committed(tmp_path: Path, form: str = "sha1") -> Path:
    """A repository with names of every length modulo 8 in each folder, and entries with extended flags."""
    git(tmp_path, "init", "-q", f"--object-format={form}", "repo")
    repo = tmp_path / "repo"
    for folder in FOLDERS:
        (repo / folder).mkdir(parents=True, exist_ok=True)
        for name in (folder + "x" * length for length in range(1, 10)):
            (repo / name).write_text(name)
    git(repo, "add", ".")
    git(repo, "update-index", "--skip-worktree", *("z/z/" + "x" * length for length in range(1, 10)))
    git(repo, "commit", "-qm", "first")
    return repo


def quick(repo: Path, tree: str) -> Comparison | None:
    """The comparison of the index with a tree."""
    return quick_comparison(repo / ".git" / "index", Repository(str(repo), "repo").store(), bytes.fromhex(tree))


def staged(repo: Path) -> tuple[object, ...]:
    """Everything that a scan learns about the staged change."""
    repository = Repository(str(repo), "repo")
    change = changes.StagedChange(repository, repository.store())
    blobs = list(change.blobs(PathTally(EVERYTHING)))
    befores = (change.before(EVERYTHING), changes.StagedChange(repository, repository.store()).before(EVERYTHING))
    return blobs, change.losses, [(sorted(before.gone), before.came) for before in befores]


def staged_in_full(repo: Path) -> tuple[object, ...]:
    """`staged` without the fast path."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(changes, "quick_comparison", lambda *_: None)
        return staged(repo)


@pytest.mark.parametrize("form", ["sha1", "sha256"])
def test_the_change_is_that_of_the_full_comparison(tmp_path: Path, form: str) -> None:
    """Files are added, copied from unchanged folders, replaced, removed and announced, with commits in between."""
    repo, draw = committed(tmp_path, form), Random(form)
    for step in range(15):
        name = draw.choice(FOLDERS[:-1]) + draw.choice(("x", "xxx", "new"))
        (repo / name).write_text(draw.choice((f"new {step}", "z/z/x", "a0/xx")))
        git(repo, *draw.choice((("add",), ("add",), ("add", "-N"), ("rm", "-f", "--ignore-unmatch"))), name)
        if step % 3 == 1:
            git(repo, "write-tree")  # as `git commit -a` does, it fills the cache tree with ids that HEAD lacks
        if step % 5 == 4:
            git(repo, "commit", "--allow-empty", "-qm", "next")
        compared = quick(repo, output(repo, "rev-parse", "HEAD^{tree}"))
        assert compared is not None
        assert not any(path.startswith(b"z/") for path, _ in (*compared.held, *compared.indexed()))
        assert staged(repo) == staged_in_full(repo)


def test_a_missing_tree_in_an_unchanged_folder_is_a_loss(tmp_path: Path) -> None:
    """Its files are then scanned."""
    repo = committed(tmp_path)
    tree = output(repo, "rev-parse", "HEAD:a/b/c")
    (repo / ".git" / "objects" / tree[:2] / tree[2:]).unlink()
    found = staged(repo)
    assert found == staged_in_full(repo)
    assert found[1] == [Loss("missing-object", tree, "tree a/b/c/")]


def test_a_damaged_index_raises_nothing(tmp_path: Path) -> None:
    """Without a checksum, as with `index.skipHash`, damage reaches the parser."""
    repo, draw = committed(tmp_path), Random(1)
    (repo / "a" / "x").write_text("other")
    git(repo, "add", "a/x")
    tree, index = output(repo, "rev-parse", "HEAD^{tree}"), repo / ".git" / "index"
    whole, refused = index.read_bytes()[:-20], 0
    for _ in range(150):
        at = draw.randrange(draw.choice((0, whole.rindex(b"TREE"))), len(whole))
        index.write_bytes(whole[:at] + draw.choice((b"", b"\0", b"9", b"\xff")) + whole[at + 1 :] + bytes(20))
        refused += quick(repo, tree) is None
    assert 0 < refused < 150
