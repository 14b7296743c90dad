"""Polls without a copy, commits that were forced away, and the removal of mirrors."""

import gc
import os
import shutil

import psutil
import pytest

from gossip.connectors.git.remote import mirror as module
from gossip.connectors.git.remote import pushed
from gossip.connectors.git.remote.client import FetchLimits
from gossip.connectors.git.remote.mirror import Mirror
from gossip.connectors.git.remote.mirror_folder import mark_watched, remove_unwanted, shrink
from gossip.connectors.git.remote.urls import parse_remote
from gossip.connectors.locks import locked
from gossip.schemas.errors import GossipError, PermanentError
from tests.support.forge import Forge
from tests.support.gitserver import GitServer, Trouble

pytestmark = pytest.mark.skipif(not shutil.which("git"), reason="needs Git")


@pytest.fixture
def forge(tmp_path):
    """A server with the repository `app`."""
    with Forge(tmp_path / "served") as server:
        server.push("app", {b"a": b"a"})
        yield server


def mirror_of(forge, name="app", **more):
    """The mirror of a repository, which is not fetched yet."""
    return Mirror(parse_remote(forge.url(name)), str(forge.folder.parent / "mirrors"), **more)


def test_a_poll_gives_the_fingerprint_of_a_fetch(forge):
    """With one request, and whether or not there is a copy."""
    mirror = mirror_of(forge)
    first = mirror.poll()
    assert (forge.requests, mirror.exists) == (["GET /app.git/info/refs"], False)
    mirror.refresh()
    assert first == mirror.fingerprint == mirror.poll()
    forge.push("app", {b"b": b"b"})
    assert mirror.poll() != first


def test_a_poll_follows_no_redirect_to_another_host(forge, tmp_path):
    """As a fetch does not."""
    elsewhere = forge.url("app").replace("127.0.0.1", "localhost") + "/info/refs?service=git-upload-pack"
    with GitServer(tmp_path, Trouble(redirect=elsewhere)) as server, pytest.raises(PermanentError, match="redirect"):
        Mirror(parse_remote(server.url("app")), str(tmp_path / "mirrors")).poll()
    assert forge.requests == []


@pytest.mark.parametrize("trouble", [{}, {"token": "other"}, {"silent": ("",)}, {"silent": ("POST",)}], ids=str)
def test_no_connection_waits_for_the_garbage_collector(forge, monkeypatch, trouble):
    """Thousands of failed polls would use up the open files before it runs."""
    monkeypatch.setattr(module, "ATTEMPTS_MAX", 1)
    vars(forge).update(trouble)
    mirror, errors = mirror_of(forge, limits=FetchLimits(stall=0.3 if forge.silent else 60)), 0
    pushed.PushedCommits(mirror.path).add(["1" * 40])
    gc.disable()
    try:
        for request in (mirror.poll, mirror.refresh):
            try:
                request()
            except GossipError:
                errors += 1
        ports = [one.raddr.port for one in psutil.Process().net_connections() if one.raddr]
    finally:
        gc.enable()
    assert (bool(errors), ports.count(forge.server_port)) == (bool(trouble), 0)


def test_a_commit_that_was_forced_away(forge):
    """It is fetched by its id and gets a ref, which changes the fingerprint and outlives later fetches."""
    mirror = mirror_of(forge)
    first, commits = mirror.poll(), pushed.PushedCommits(mirror.path)
    tip, gone = forge.push("app", {b"b": b"b"})
    forge.force("app", tip)
    commits.add([tip, gone, "0" * 40, "../other"])
    assert commits.waiting() == sorted([tip, gone])
    for _ in range(2):
        mirror.refresh()
        assert (commits.waiting(), commits.kept(), mirror.losses) == ([], [gone], [])
        assert first != mirror.fingerprint == mirror.poll()


@pytest.mark.parametrize("by_id", [True, False])
def test_a_commit_that_the_server_does_not_give(forge, monkeypatch, by_id):
    """It is a loss, is tried again for a while, and keeps nothing else from being fetched."""
    mirror, forge.by_id = mirror_of(forge), by_id
    commits, missing = pushed.PushedCommits(mirror.path), "1" * 40
    commits.add([missing])
    for seconds, waiting in ((3600, [missing]), (-1, [])):
        monkeypatch.setattr(pushed, "RETRY_SECONDS", seconds)
        assert mirror.refresh() == bool(waiting)
        assert ([loss.where for loss in mirror.losses], commits.waiting()) == ([missing], waiting)


def test_mirrors_are_removed(forge):
    """The oldest go first. Those in use or locked stay, and so do those of scans, and foreign files."""
    mirrors = [mirror_of(forge, name) for name in "abcd"]
    for age, (name, mirror) in enumerate(zip("abcd", mirrors, strict=True)):
        forge.push(name, {b"a": b"a"})
        mirror.refresh()
        os.utime(f"{mirror.path}.lock", (age, age))
    folder = forge.folder.parent / "mirrors"
    (folder / "notes.git").mkdir()
    total = shrink(str(folder), None, lambda _path: False)
    with locked(f"{mirrors[1].path}.lock"):
        assert shrink(str(folder), total - 1, mirrors[0].path.__eq__) == total * 3 // 4
    assert [mirror.exists for mirror in mirrors] == [True, True, False, True]
    for mirror in mirrors[1:]:
        mark_watched(mirror.path)
    remove_unwanted(str(folder), mirrors[3].path.__eq__)
    kept = {mirrors[at].path + suffix for at in (0, 3) for suffix in ("", ".lock")}
    assert set(map(str, folder.iterdir())) == kept | {f"{mirrors[3].path}.watched", str(folder / "notes.git")}
