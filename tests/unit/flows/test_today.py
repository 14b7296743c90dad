"""A secret is in the files while its value is, whether or not a rule matches it there."""

from __future__ import annotations

import gzip
from base64 import b64encode
from random import Random
from typing import TYPE_CHECKING

import pytest

from gossip.connectors.git.source import GitSource
from gossip.engine.limits import SEGMENT_BYTES
from gossip.flows.run.detector import build_detector
from gossip.operators.presence import ValueFinder
from gossip.schemas.config import ScanConfig
from gossip.schemas.units import Target
from tests.support.changes import collected
from tests.support.presence import Project, named
from tests.support.realgit import git
from tests.support.tokens import chars

if TYPE_CHECKING:
    from pathlib import Path

VALUE = chars(Random(1), 24)
RAW, LINE = VALUE.encode(), named(VALUE)
ALLOW = b" # gossip:allow\n"
STORIES = {
    "without its name": (LINE, b"\nx " + RAW, [(2, 3, 27)]),
    "allowed": (LINE, LINE.strip() + ALLOW, [(1, 14, 38)]),
    "in longer words": (LINE, b"x%s %s_" % (RAW, RAW), []),
    "after an escape": (LINE, b"a\\n" + RAW, [(1, 3, 27)]),
    "in UTF-16": (LINE, f"\r\nx {VALUE}".encode("utf-16"), [(2, 10, 58)]),
    "from UTF-16": (LINE.decode().encode("utf-16"), RAW, [(1, 0, 24)]),
    "from base64": (b64encode(LINE), RAW, [(1, 0, 24)]),
    "still in base64": (b64encode(LINE), b64encode(LINE) + ALLOW, [(1, 18, 51)]),
    "from an archive": (gzip.compress(LINE), RAW, [(1, 0, 24)]),
    "still in its archive": (gzip.compress(LINE), gzip.compress(RAW), [(1, 0, 24)]),
    "other line ends": (named(f"{VALUE}\nend"), RAW + b"\r\nend", [(1, 0, 29)]),
    "a word by coincidence": (named("postgres"), b"image: postgres\n", []),
    "a short value by coincidence": (named("ab12"), b"colour: ab12\n", []),
    "a word with its name": (named("postgres"), named("postgres").strip() + ALLOW, [(1, 14, 22)]),
}


@pytest.fixture
def project(tmp_path: Path) -> Project:
    """An empty repository."""
    return Project(tmp_path)


@pytest.mark.parametrize("story", STORIES)
def test_a_file_is_rewritten(story: str, project: Project) -> None:
    """The place has the line and the offsets of today's file."""
    before, after, places = STORIES[story]
    project.commit({"a": before})
    project.commit({"a": after})
    (today,) = project.today().values()
    assert [(one.line, one.start, one.end) for one in today.places] == places
    assert today.presence == ("files" if places else "history")


def test_paths_roles_and_links(project: Project) -> None:
    """Uncommitted files count, and excluded ones do not. A link leads to HEAD."""
    git(project.root, "remote", "add", "origin", "https://github.com/o/r")
    first = project.commit({"a.py": LINE})
    project.commit({"a.py": None, "docs/a.py": LINE})
    assert [(one.path, one.role) for one in project.today()[VALUE].places] == [("docs/a.py", "documentation")]
    head = project.commit({"docs/a.py": None, "tests/b.py": RAW})
    project.write({"c.yml": RAW})
    assert [(one.path, one.role, one.commit, one.link) for one in project.today()[VALUE].places] == [
        ("c.yml", "settings", "", ""),
        ("tests/b.py", "test", first, f"https://github.com/o/r/blob/{head}/tests/b.py#L1"),
    ]
    assert project.today(exclude=("tests/", "*.yml")) == {VALUE: ("history", ())}


def test_a_large_file(project: Project) -> None:
    """It is searched in segments, and its lines are counted across them."""
    project.commit({"a": LINE})
    project.commit({"a": None})
    start = 2 * SEGMENT_BYTES - 8
    project.write({"b": b"       \n" * (start // 8) + RAW})
    assert [(one.line, one.start) for one in project.today()[VALUE].places] == [(start // 8 + 1, start)]


@pytest.mark.parametrize("lost", ["HEAD:d/b", "HEAD:d"])
def test_something_unreadable(lost: str, project: Project) -> None:
    """A missing file or folder may hold the value."""
    project.commit({"a": LINE})
    project.commit({"a": None, "d/b": b"text"})
    git(project.root, "config", "core.bare", "true")
    name = git(project.root, "rev-parse", lost).decode().strip()
    (project.root / ".git/objects" / name[:2] / name[2:]).unlink()
    assert project.today() == {VALUE: ("", ())}


def test_only_changed_files_are_read(project: Project, monkeypatch: pytest.MonkeyPatch) -> None:
    """Unchanged files are searched only for a secret that may be in them and is not at its last path."""
    project.commit({"a": LINE})
    since = project.commit({"a": None, "b": b"text", "c": RAW})
    project.commit({"d": b"new"})
    (found,) = collected(project.rules, "git", project.root, mode="history")
    reopen, opened, secret = GitSource.reopen, list[bytes](), found.secret_hash
    monkeypatch.setattr(GitSource, "reopen", lambda *given: opened.append(given[1]) or reopen(*given))
    config, head = ScanConfig((), bytes(32)), GitSource(Target("git", str(project.root), "t")).head()

    def searched(last: dict[str, str], *unsearched: str) -> tuple[object, bytes]:
        opened.clear()
        finder = ValueFinder(config, lambda: build_detector(config), head, {secret: [found.secret_place()]})
        return finder.paths(since, last, unsearched), b"".join(opened)

    assert searched({}) == ({}, b"ad")
    assert searched({secret: "c"}, secret) == ({secret: "c"}, b"ac")
    assert searched({secret: "a"}, secret) == ({secret: "c"}, b"adbc")
