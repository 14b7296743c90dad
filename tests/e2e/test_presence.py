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


def test_findings_names_the_file_that_has_the_value(tmp_path: Path) -> None:
    """The file in which the rule matched is gone."""
    project = Project(tmp_path)
    project.commit({"old.yml": SCORED})
    project.commit({"old.yml": None, "new.py": b"use(%s)" % RAW})
    project.scan()
    listed = gossip("findings", "--state", str(project.state), "-f", "table").out.decode().splitlines()
    assert ("in files" in listed[1], listed[2].split()[0]) == (True, "new.py")


@pytest.mark.parametrize(("form", "rest"), [("DB_PASSWORD={}\n", ")"), ("redis://:{}@db.acme.net\n", "@x7")])
def test_a_baseline_covers_a_value_that_was_cut(form: str, rest: str, tmp_path: Path) -> None:
    """Earlier releases recorded it without its last symbol, or up to its first `@`."""
    (tmp_path / "a").write_text(form.format(VALUE))
    assert gossip("baseline", "create", "--baseline", "known", "a", cwd=tmp_path).code == 0
    (tmp_path / "a").write_text(form.format(VALUE + rest))
    assert [one["secret"] for one in gossip("scan", "--show-secrets", "a", cwd=tmp_path).findings] == [VALUE + rest]
    assert gossip("scan", "--baseline", "known", "a", cwd=tmp_path).code == 0


def test_explain_gives_the_role(tmp_path: Path) -> None:
    """It reports the confidence that a scan gives."""
    (tmp_path / "a.md").write_bytes(SCORED)
    assert gossip("explain", "a.md:1", cwd=tmp_path).out.decode().strip().splitlines()[-2:] == [
        "  lowered   the value has no provider's format, and the file's role is documentation",
        "  a finding, confidence 3 of 10",
    ]
