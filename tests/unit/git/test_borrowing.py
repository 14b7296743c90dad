"""The first fetch of a fork's mirror, and its fallbacks."""

import errno
import os
import shutil
from functools import partial
from itertools import count
from pathlib import Path
from random import Random

import pytest

from gossip.connectors.git.forks.borrowing import borrow
from gossip.connectors.git.remote.mirror import Mirror
from gossip.connectors.git.remote.mirror_folder import mark_watched, remove_unwanted
from gossip.connectors.git.remote.refetch import Refetch
from gossip.connectors.git.remote.urls import parse_remote
from tests.support.families import FamilyForge, add_commits, text
from tests.support.gitserver import GitServer
from tests.support.realgit import git, needs_git, packs_of
from tests.support.repo_base import EPOCH

pytestmark = needs_git
LARGE = 60_000


@pytest.fixture
def forge(tmp_path):
    """Nearly all bytes of the fork are in the commit at which it was made."""
    draw = Random(1)
    with FamilyForge(tmp_path / "served") as server:
        add_commits(server.create("app"), [{b"a": b"1"}, {b"a": b"2"}, {b"large": draw.randbytes(LARGE)}])
        add_commits(server.create("fork", "app"), [{b"own": b"3"}])
        yield server


def fetch(forge, name, url=""):
    """Refresh the mirror of a member of the family, and return its path."""
    mirror = Mirror(parse_remote(url or forge.url(name)), str(forge.folder.parent / "mirrors"))
    mirror.refresh(partial(borrow, list(dict.fromkeys((name, "app")))))
    return Path(mirror.path)


def assert_complete(forge, mirror):
    """Assert that Git finds the fork's refs and all their objects in a mirror."""
    git(mirror, "fsck", "--full")
    for words in (["for-each-ref"], ["rev-list", "--all", "--objects"]):
        assert git(mirror, *words) == git(forge.path("fork"), *words)


@pytest.mark.parametrize("step", [60, 0, -60])
def test_dates_do_not_matter_and_the_lender_may_go(forge, step):
    """The parent is further ahead than libgit2 searches."""
    draw = Random(2)
    add_commits(forge.path("app"), [{b"a": text(draw, 9)} for _ in range(600)], when=count(EPOCH, step).__next__)
    parent, fork = fetch(forge, "app"), fetch(forge, "fork")
    shutil.rmtree(parent)
    assert forge.sent["fork"] < LARGE / 20
    assert_complete(forge, fork.rename(fork.with_name("moved")))


def test_the_server_of_dulwich(forge):
    """It negotiates differently from Git."""
    add_commits(forge.path("app"), [{b"a": b"%d" % number} for number in range(50)])
    fetch(forge, "app")
    with GitServer(forge.folder) as server:
        fork = fetch(forge, "fork", server.url("fork.git"))
    assert packs_of(fork)[0].stat().st_size < LARGE / 20
    assert_complete(forge, fork)


@pytest.mark.parametrize("fault", ["removed", "damaged", "incomplete", "no links", "refused", "bad name"])
def test_after_a_fault_everything_is_fetched(forge, fault, monkeypatch):
    """A fault of the lender, the disk or the server only costs bytes."""

    def refuse(*_):
        raise OSError(errno.EPERM, "no links")

    (pack,) = packs_of(parent := fetch(forge, "app"))
    if fault == "removed":
        shutil.rmtree(parent)
    elif fault == "damaged":
        data = pack.read_bytes()
        pack.unlink()
        pack.write_bytes(data[:9000] + bytes(9) + data[9009:])
    elif fault == "incomplete":
        git(parent, "pack-objects", "objects/pack/pack", data=git(parent, "rev-list", "--all"))
        pack.with_suffix(".idx").unlink()
    elif fault == "no links":
        monkeypatch.setattr(os, "link", refuse)
    elif fault == "refused":
        forge.before = lambda _name, body: b"have " in body and 400
    else:
        (parent.parent / ".families/app/app.member").write_text("../served/app.git")
    assert_complete(forge, fetch(forge, "fork"))
    assert forge.sent["fork"] > LARGE


def test_objects_can_be_fetched_again_beside_a_mirror_that_has_borrowed(forge, tmp_path):
    """Verification uses the mirror as an alternate, which makes two levels."""
    fetch(forge, "app")
    again = Refetch(parse_remote(forge.url("fork")), str(fetch(forge, "fork")), str(tmp_path / "again"))
    add_commits(forge.path("fork"), [{b"own": b"4"}])
    again.fetch({})
    assert_complete(forge, again.path)
    assert forge.sent["fork"] < LARGE / 20


def test_a_watch_removes_a_family_with_its_last_member(forge):
    """Its folder stays while another member is watched."""
    parent, fork = fetch(forge, "app"), fetch(forge, "fork")
    for mirror, left in ((parent, ["app", "fork.member"]), (fork, [])):
        mark_watched(str(mirror))
        remove_unwanted(str(mirror.parent), lambda _path: False)
        assert [path.name for path in (mirror.parent / ".families").rglob("*")] == left
