"""A repository keeps its target in a state, however its URL is spelled."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.gitserver import GitServer
from tests.support.provider import ONE, Desk, Provider, desk, lines_of, provider, verdicts
from tests.support.realgit import git
from tests.support.repo_base import RepoWriter

__all__ = ["desk", "provider"]  # fixtures


def _repository(path: Path, origin: str = "") -> Path:
    RepoWriter.create(path, bare=True).commit({b"a": lines_of([ONE]).encode()}, ref="refs/heads/main")
    if origin:
        git(path, "remote", "add", "origin", origin)
    return path


@pytest.fixture
def server(tmp_path: Path) -> Iterator[GitServer]:
    """Serves the same commit under three spellings."""
    for name in ("App", "APP", "app"):
        _repository(tmp_path / "served" / name)
    with GitServer(tmp_path / "served") as running:
        yield running


def _new(desk: Desk, *arguments: str | Path) -> int:
    ran = desk.run("scan", "-q", "--state", desk.state, *arguments)
    assert ran.code in {0, 1}, ran.err
    return len(ran.findings)


@pytest.mark.parametrize("earlier", [["App"], ["App", "APP"]])
def test_earlier_targets_stay(desk: Desk, provider: Provider, server: GitServer, earlier: list[str]) -> None:
    """They were scanned before the kind of their host was known. No spelling gives a new finding or a new mirror."""
    assert _new(desk, *map(server.url, earlier)) == len(earlier)
    desk.environment["GOSSIP_GIT_HOSTS"] = "127.0.0.1=gitea"
    assert [_new(desk, server.url(name)) for name in ("app", "APP")] == [0, 0]
    assert verdicts(desk.verify(*provider.all)) == ["live"]
    assert len([*desk.state.glob("mirrors/*.git")]) == server.packs == len(earlier)


@pytest.mark.parametrize("left", ["record", "clone", "link"])
def test_clones(desk: Desk, left: str) -> None:
    """The lake has only a clone's path, so something else must say what its origin was."""
    origin = "https://gitlab.test/Acme/App" if left == "link" else "ssh://gitlab.test:2222/Acme/App"
    assert _new(desk, _repository(desk.root / "one", origin)) == 1
    if left != "record":
        (desk.state / "identities.json").unlink()
    if left != "clone":
        shutil.rmtree(desk.root / "one")
    assert _new(desk, _repository(desk.root / "two", "git@gitlab.test:acme/APP.git")) == 0


def test_machines_agree(desk: Desk, server: GitServer) -> None:
    """The second machine has another spelling and a new state."""
    desk.environment["GOSSIP_GIT_HOSTS"] = "127.0.0.1=gitea"
    for number, name in enumerate(("App", "app")):
        desk.state = desk.root / f"state{number}"
        assert _new(desk, "--share", f"s{number}", "--lake", desk.root / "lake", "-j1", server.url(name)) == 1 - number
