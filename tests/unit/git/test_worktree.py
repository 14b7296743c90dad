"""What differs between an index and the files on disk, against what the `git` program says: for every form of index."""

from __future__ import annotations

import os
import random
from typing import TYPE_CHECKING

import pytest

from gossip.connectors.git.history.trees import TreeReader
from gossip.connectors.git.repository import Checkout, Repository
from tests.support.hooks import git, needs_git, output, write

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

pytestmark = needs_git

NAMES = ("a", "b", "a.log", "x y", "dir", "build", "é", ".hid", "K", "[z]", "a*")
PATTERNS = (
    *("*.log", "build/", "/a", "!a.log", "dir/*", "!dir/b", "**/b", "a/**", "dir", "!dir/", "x y", "é", "[", "[z-a]"),
    *("\\[z]", "#c", "\\", "a/", "!", "*", "!*/", "!*.log", "a\\*", "?", "[!a]", " ", "b  ", ".hid/", "[[:upper:]]"),
)


def fill(folder: Path, draw: random.Random) -> None:
    """Files and links at random places, where no others are in the way."""
    for _ in range(draw.randrange(12)):
        path = folder.joinpath(*draw.choices(NAMES, k=draw.randint(1, 4)))
        if not any(each.is_file() or each.is_symlink() for each in path.parents) and not os.path.lexists(path):
            path.parent.mkdir(parents=True, exist_ok=True)
            if draw.random() < 0.1:
                path.symlink_to("a")
            else:
                path.write_text(str(draw.random()))


def change(folder: Path, draw: random.Random) -> None:
    """Delete some files, touch others, make some executable, put folders in the place of others, and say what to
    ignore.
    """
    for path in sorted(each for each in folder.rglob("*") if ".git" not in each.parts and not each.is_dir()):
        what = draw.random()
        if what < 0.3:
            path.unlink()
            if what < 0.1:
                path.mkdir()
                (path / "n").write_text("n")
        elif what < 0.5 and not path.is_symlink():
            path.chmod(0o755) if what < 0.4 else path.touch()
    for path in [folder, *sorted(each for each in folder.iterdir() if each.is_dir() and each.name != ".git")]:
        if draw.random() < 0.6 and not path.is_symlink() and not (path / ".gitignore").exists():
            (path / ".gitignore").write_text("\n".join(draw.choices(PATTERNS, k=3)) + "\n")


def shown(folder: Path) -> set[tuple[bytes, bool]]:
    """(path, whether it is gone) of what differs from the index, as `git status` has it."""
    lines = output(folder, "status", "--porcelain", "-z", "--no-renames", "-uall").split("\0")
    return {(os.fsencode(line[3:]), line[1] == "D") for line in lines if line and line[1] != " "}


def plain(repo: Path, draw: random.Random) -> None:
    """As Git writes it; of version 4 now and then."""
    if draw.random() < 0.5:
        git(repo, "update-index", "--index-version", "4")


def split(repo: Path, draw: random.Random) -> None:
    """In two files, with entries that replace, delete, and add to those of the shared one."""
    plain(repo, draw)
    git(repo, "update-index", "--split-index")
    tracked = [name for name in output(repo, "ls-files", "-z").split("\0") if name]
    for name in draw.sample(tracked, len(tracked) // 2):
        if draw.random() < 0.5:
            git(repo, "rm", "-q", "--cached", "--", name)
        elif not (repo / name).is_symlink():
            (repo / name).write_text(str(draw.random()))
            git(repo, "add", "-f", "--", name)
    (repo / "added").write_text("x")
    git(repo, "add", "-f", "--", "added")


def cached(repo: Path, draw: random.Random) -> None:
    """With the caches that Git keeps in it, without a checksum, and with a file that is only announced."""
    git(repo, "config", "index.skipHash", "true")
    git(repo, "update-index", "--untracked-cache")
    (repo / "announced").write_text("x")
    git(repo, "add", "-Nf", "--", "announced")


FORMS: list[Callable[[Path, random.Random], None]] = [plain, split, cached]


@pytest.mark.parametrize("ids", ["sha1", "sha256"])
@pytest.mark.parametrize("form", FORMS, ids=lambda form: form.__name__)
@pytest.mark.parametrize("seed", range(6))
def test_changes_are_those_of_git_status(
    seed: int, form: Callable[[Path, random.Random], None], ids: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Files of every state and name, with whatever patterns, in every form of index. Rights alone are no change."""
    monkeypatch.setenv("GIT_DEFAULT_HASH", ids)
    git(tmp_path, "init", "-q", "-b", "main", "repo")
    repo = tmp_path / "repo"
    git(repo, "config", "core.fileMode", "false")
    draw = random.Random(seed)
    fill(repo, draw)
    git(repo, "add", "-Af")
    git(repo, "commit", "-q", "--allow-empty", "-m", "x")
    form(repo, draw)
    fill(repo, draw)
    change(repo, draw)
    told = output(repo, "ls-files", "-z", "-o", "-i", "--exclude-standard").split("\0")
    wanted, ignored = shown(repo), {(os.fsencode(path), False) for path in told if path}
    tracked = [line.split("\t") for line in output(repo, "ls-files", "-z", "-s").split("\0") if line]
    opened = Repository(str(repo), "x")
    found = set(opened._worktree.changed(ignored=False))
    # libgit2 reads some odd patterns in another way, and then ignores less.
    assert found - (ignored if opened._worktree.index.plain and ids == "sha1" else set()) == wanted
    assert set(opened._worktree.changed(ignored=True)) == wanted | ignored
    assert opened.tracked() == list(dict.fromkeys(os.fsencode(path) for _, path in tracked))
    entries = {(os.fsencode(path), bytes.fromhex(told.split()[1])) for told, path in tracked if path != "announced"}
    assert set(opened.staged(set())) == entries


def monorepo(folder: Path, ids: str = "sha1") -> Path:
    """Folders with files, of which one and the files beside them are checked out, and an index with folders."""
    git(folder, "init", "-q", f"--object-format={ids}", "-b", "main", "repo")
    repo = folder / "repo"
    for name in ("top.txt", "in/a/f.txt", "in/b/f.txt", "out/a/f.txt", "out/b/f.txt", "off/f.txt"):
        write(repo, name, name)
    git(repo, "commit", "-qm", "x")
    git(repo, "sparse-checkout", "init", "--cone", "--sparse-index")
    git(repo, "sparse-checkout", "set", "in")
    return repo


@pytest.mark.parametrize("ids", ["sha1", "sha256"])
def test_an_index_with_folders(ids: str, tmp_path: Path) -> None:
    """What a sparse checkout leaves out is in the index all the same, and one of its files may be on disk."""
    repo = monorepo(tmp_path, ids)
    assert b"sdir" in (repo / ".git" / "index").read_bytes()
    (repo / "in" / "a" / "f.txt").write_text("changed")
    (repo / "in" / "new.txt").write_text("new")
    write(repo, "in/staged.txt", "staged")
    (repo / "out" / "a").mkdir(parents=True)
    (repo / "out" / "a" / "f.txt").write_text("left over")
    (repo / "out" / "a" / "same.txt").write_text("untracked")
    opened = Repository(str(repo), "x")
    before = (repo / ".git" / "index").read_bytes()
    store = opened.store()
    head = opened.head_files(store, TreeReader(store))
    staged = opened.staged(head)
    assert [(path, store.read(blob)[1]) for path, blob in staged] == [(b"in/staged.txt", b"staged")]
    assert opened.checkout(head, ignored=False) == Checkout(
        [b"in/a/f.txt", b"in/new.txt", b"in/staged.txt", b"out/a/f.txt", b"out/a/same.txt"], []
    )
    assert (repo / ".git" / "index").read_bytes() == before
    assert set(opened._worktree.changed(ignored=False)) == shown(repo)
    assert opened.tracked() == output(repo, "ls-files").encode().split()


def test_a_conflict(tmp_path: Path) -> None:
    """A file with three versions in the index is one file, and is not committed, whatever is ignored."""
    git(tmp_path, "init", "-q", "-b", "main", "repo")
    repo = tmp_path / "repo"
    for branch, text in (("main", "base"), ("other", "theirs"), ("main", "ours")):
        git(repo, "checkout", "-q", *(() if text == "ours" else ("-B",)), branch)
        write(repo, "a.txt", text)
        git(repo, "commit", "-qm", text)
    git(repo, "merge", "-q", "other", may_fail=True)
    (repo / ".git" / "info" / "exclude").write_text("*.txt\n")
    opened = Repository(str(repo), "x")
    assert opened.tracked() == [b"a.txt"]
    assert opened.checkout(set(opened.staged(set())), ignored=False) == Checkout([b"a.txt"], [])
