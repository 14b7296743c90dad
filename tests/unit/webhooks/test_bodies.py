"""Which repository a webhook's body is about."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest

from gossip.connectors.git.remote.urls import parse_remote
from gossip.connectors.webhooks.bodies import read_event
from gossip.flows.watch.pushes.directory import Directory
from gossip.operators.target_list import TargetList
from gossip.schemas.units import Target
from tests.support.repo_base import RepoWriter
from tests.support.webhooks import HOOKS

if TYPE_CHECKING:
    from pathlib import Path

GITHUB = {"ref": "x", "repository": {"full_name": "Ada/App", "clone_url": "https://github.example/Ada/App.git"}}
GITLAB = {
    "object_kind": "push",
    "project": {"path_with_namespace": "ada/app", "git_ssh_url": "git@gitlab.example:ada/app.git"},
}
BITBUCKET = {"repository": {"full_name": "ada/app", "links": {"html": {"href": "https://bb.example/ada/app"}}}}


def repository_names(body: bytes) -> tuple[tuple[str, ...], tuple[str, ...]] | None:
    """The URLs and names in a body."""
    event = read_event(body)
    return event and (event.urls, event.names)


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        (GITHUB, (("https://github.example/Ada/App.git",), ("Ada/App",))),
        (GITLAB, (("git@gitlab.example:ada/app.git",), ("ada/app",))),
        (BITBUCKET, (("https://bb.example/ada/app",), ("ada/app",))),
        ({"zen": "hello"}, ((), ())),
        ({"repository": "text"}, ((), ())),
        ([1], None),
    ],
)
def test_names(body: object, expected: object) -> None:
    """URLs and full names, whatever the product."""
    assert repository_names(json.dumps(body).encode()) == expected


@pytest.mark.parametrize("body", [b"", b"payload=%7B", b"\xff", b"[" * 100_000])
def test_what_is_no_body(body: bytes) -> None:
    """It names nothing."""
    assert repository_names(body) is None


def test_targets_are_found_by_url_or_path(tmp_path: Path) -> None:
    """Case and credentials do not matter; a name alone is the end of a path."""
    folder = tmp_path / "ada" / "app.git"
    folder.parent.mkdir()
    RepoWriter.create(folder, bare=True)
    with (folder / "config").open("a") as config:
        config.write('[remote "origin"]\n\turl = https://user@github.example/ada/app\n')
    directory = Directory(TargetList((Target("files", "x", "x"), Target("git", str(folder), "app", index=1))), {}.get)
    for body in (GITHUB, GITLAB, BITBUCKET):
        names = repository_names(json.dumps(body).encode())
        assert names is not None
        assert directory.find(*names) == {1}
    assert directory.find(("https://other.example/x/y",), ("x/y", "app")) == set()


def test_a_target_on_a_server_is_found_by_its_url_or_the_end_of_its_path() -> None:
    """Whatever protocol either of them uses, and before it was ever fetched."""
    target = Target("git", "/nowhere/mirrors/1.git", "app")
    directory = Directory(TargetList([target]), {0: parse_remote("git@github.example:Ada/app.git")}.get)
    assert directory.find(("https://github.example/ada/app.git",), ()) == {0}
    assert directory.find((), ("ada/app",)) == {0}
    assert directory.find(("https://other.example/x/y",), ("da/app",)) == set()


@pytest.mark.parametrize("name", HOOKS)
def test_every_spelling_of_a_repository_is_found_and_no_other(name: str) -> None:
    """Among the targets of all bodies, and those of the same name in another project or organisation."""
    others = ["https://bb.example/scm/other/plain.git", "git@ssh.dev.azure.com:v3/other/My%20Project/App"]
    urls = [*others, *(url for hook in HOOKS.values() for url in hook.spellings)]
    targets = tuple(Target("git", "/nowhere", url, index=index) for index, url in enumerate(urls))
    directory = Directory(TargetList(targets), lambda index: parse_remote(urls[index]))
    names = repository_names(HOOKS[name].body)
    assert names is not None
    assert sorted(urls[index] for index in directory.find(*names)) == sorted(HOOKS[name].spellings)


def test_what_no_path_can_hold_is_no_name() -> None:
    """The rest of the body counts, also beside bytes that are not UTF-8."""
    body = b'{"m": "\xfc", "repository": {"url": "a\\u0000b", "ssh_url": "\\ud800", "full_name": "ada/app"}}'
    assert repository_names(body) == ((), ("ada/app",))


def test_the_directory_follows_the_list() -> None:
    """A target that comes back has a new index, and each target is examined only once."""
    targets, asked = TargetList([Target("git", "/nowhere", "app")], spare=1), []
    directory = Directory(targets, lambda index: asked.append(index) or parse_remote("https://h.example/ada/app"))
    targets.change([], [0])
    assert directory.find((), ("ada/app",)) == set()
    targets.change([Target("git", "/nowhere", "app", index=1)], [])
    assert (directory.find((), ("ada/app",)), asked) == ({1}, [0, 1])


OLD, NEW, NONE, MAIN = "a" * 40, "b" * 40, "0" * 40, "refs/heads/main"
BOTH = ((NEW, MAIN), (OLD, MAIN))
CLOUD_OLD, CLOUD_NEW = ({"type": "branch", "name": "main", "target": {"hash": commit}} for commit in (OLD, NEW))


@pytest.mark.parametrize(
    ("body", "tips"),
    [
        ({"ref": MAIN, "before": OLD, "after": NEW}, BOTH),
        ({"ref": MAIN, "before": OLD, "after": NEW, "forced": True}, BOTH),
        ({"ref": MAIN, "before": OLD, "after": NEW, "forced": False}, BOTH[:1]),
        ({"ref": MAIN, "before": OLD, "after": NONE, "forced": False}, BOTH[1:]),
        ({"ref": MAIN, "before": NONE, "after": NEW}, BOTH[:1]),
        ({"changes": [{"ref": MAIN, "before": OLD, "after": NEW}]}, BOTH),
        ({"changes": [{"ref": {"id": MAIN}, "refId": MAIN, "fromHash": OLD, "toHash": NEW}]}, BOTH),
        ({"resource": {"refUpdates": [{"name": MAIN, "oldObjectId": OLD, "newObjectId": NEW}]}}, BOTH),
        ({"push": {"changes": [{"old": CLOUD_OLD, "new": CLOUD_NEW, "forced": True}]}}, BOTH),
        ({"push": {"changes": [{"old": CLOUD_OLD, "new": None, "forced": False}]}}, BOTH[1:]),
        ({"push": {"changes": [{"new": CLOUD_NEW | {"type": "tag"}}]}}, ((NEW, "refs/tags/main"),)),
        ({"ref": MAIN, "before": 7, "after": f"../{NEW}", "changes": [None, "x"], "push": {"changes": [1]}}, ()),
    ],
)
def test_tips(body: object, tips: object) -> None:
    """The old tip counts unless the host says that the new one leads to it."""
    assert read_event(json.dumps(body).encode()) == ((), (), tips)
