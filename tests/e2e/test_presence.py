"""The lake follows a secret's value, and a value that leaves the tests is reported."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

import pytest

from tests.support.cli import gossip
from tests.support.presence import Project, named
from tests.support.realgit import git
from tests.support.tokens import chars

if TYPE_CHECKING:
    from pathlib import Path

VALUE = chars(Random(1), 24)
RAW, SCORED = VALUE.encode(), f'api_key = "{VALUE}"\n'.encode()


@pytest.mark.parametrize("repository", [True, False])
def test_life_of_a_value(tmp_path: Path, *, repository: bool) -> None:
    """It loses its name, goes and comes back. A folder has only its hash to go by."""
    project, states = Project(tmp_path, repository=repository), []
    for data in (named(VALUE), b"use(%s)" % RAW, b"x" + RAW, RAW):
        (project.commit if repository else project.write)({"a": data})
        states += project.scanned().values()
    assert states == ["present", "present", "removed", "reappeared"]


def test_a_secret_that_is_only_staged(tmp_path: Path) -> None:
    """It is present until it leaves the index."""
    project = Project(tmp_path)
    project.commit({"a": b"text"})
    project.write({"b": named(VALUE)})
    git(project.root, "add", "b")
    project.write({"b": None})
    assert project.scanned() == {24: "present"}
    git(project.root, "reset", "-q")
    assert project.scanned() == {24: "removed"}


def test_a_lowered_secret_in_a_folder(tmp_path: Path) -> None:
    """Its occurrence is recognised, also in a file that is too large for a search by hash."""
    project = Project(tmp_path, repository=False)
    project.write({"tests/a.yml": SCORED + b"\n" * (1 << 20)})
    assert (project.scan(), project.states()) == ([("tests/a.yml", "low")], {24: "present"})


@pytest.mark.parametrize("left", [None, SCORED], ids=["renamed", "copied"])
def test_a_blob_leaves_the_tests(left: bytes | None, tmp_path: Path) -> None:
    """The hook refuses it, and an incremental scan reports it although it has scanned the same blobs before."""
    project = Project(tmp_path)
    project.commit({"a": b"text"})
    project.scan()
    project.commit({"tests/a.yml": SCORED})
    assert project.scan() == [("tests/a.yml", "low")]
    project.write({"tests/a.yml": left, "config/a.yml": SCORED})
    git(project.root, "add", "-A")
    assert gossip("hook", "pre-commit", cwd=project.root).code == 1
    project.commit({})
    assert [(path, level == "low") for path, level in project.scan()] == [("config/a.yml", False)]
    assert project.scan() == []


def test_a_blob_moves_into_the_tests(tmp_path: Path) -> None:
    """It is not reported again."""
    project = Project(tmp_path)
    project.commit({"config/a.yml": SCORED})
    project.scan()
    project.commit({"config/a.yml": None, "tests/a.yml": SCORED})
    assert (project.scan(), project.states()) == ([], {24: "present"})
