"""Repositories that are opened without libgit2, against what libgit2 says of them."""

from __future__ import annotations

from pathlib import Path

import pygit2
import pytest

from gossip.connectors.git.checkout.libgit2 import LibGit2
from gossip.connectors.git.checkout.plain import plain_repository

KEYS = ("core.bare", "core.worktree", "remote.origin.url", "remote.Origin.url", "user.name")


def made(folder: Path, more: str, *, bare: bool = False) -> str:
    """A new repository with more settings."""
    with Path(pygit2.init_repository(folder, bare=bare).path, "config").open("a", encoding="utf-8") as file:
        file.write(more)
    return str(folder)


@pytest.mark.parametrize("bare", [False, True])
@pytest.mark.parametrize(
    "more",
    [
        "",
        '[remote "origin"]\n\turl = https://example.com/a.git\n\tfetch = +refs/heads/*:refs/remotes/origin/*\n',
        '[Remote "origin"]\nURL=first\n# a comment\n\n  url =   git@example.com:second one  \n[remote "Origin"]\nurl=x',
        "[user]\n\tname = Zo\u00eb Example\n",
    ],
)
def test_it_says_what_libgit2_says(tmp_path: Path, more: str, bare: bool) -> None:
    """Folders and settings, also by way of a link."""
    (tmp_path / "link").symlink_to(made(tmp_path / "repo", more, bare=bare))
    for location in (str(tmp_path / "repo"), str(tmp_path / "link")):
        plain, truth = plain_repository(location, "x"), LibGit2(location, "x")
        assert plain is not None
        assert (plain.path, plain.workdir) == (truth.path, truth.workdir)
        assert list(map(plain.setting, KEYS)) == list(map(truth.setting, KEYS))


@pytest.mark.parametrize(
    "more",
    [
        "[nonsense\n",
        "[include]\npath = other\n",
        '[includeIf "gitdir:/"]\npath = other\n',
        "[extensions]\nobjectFormat = sha256\n",
        "[core]\nworktree = ../elsewhere\n",
        "[core]\nbare = true\n",
        "[core]\nbare\n",
        "[core]\nrepositoryformatversion = 1\n",
        '[remote "origin"]\nurl = "quoted"\n',
        '[remote "origin"]\nurl = a # comment\n',
        '[remote "origin"]\nurl = a\\\nb\n',
        "[remote.origin]\nurl = a\n",
    ],
)
def test_all_else_is_left_to_libgit2(tmp_path: Path, more: str) -> None:
    """What moves the repository's parts, and what has to be parsed."""
    assert plain_repository(made(tmp_path, more), "x") is None


def test_settings_of_the_user_count(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Where the repository has none."""
    (tmp_path / "own").write_text('[remote "origin"]\nurl = everywhere\n')
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", str(tmp_path / "own"))
    plain = plain_repository(made(tmp_path / "repo", ""), "x")
    assert plain is not None
    assert plain.setting("remote.origin.url") == "everywhere"
