"""The comparison with other scanners, on tiny inputs. What it says of times is tested on numbers that are made up."""

from __future__ import annotations

from dataclasses import replace
from random import Random
from typing import TYPE_CHECKING

import pytest

from tests.bench import inputs, peers, sameness
from tests.bench.inputs import Input, provided
from tests.bench.measure import Measurement
from tests.bench.overview import Row, overview
from tests.bench.scanners import MIB, BenchError, Result, gossip_with
from tests.support import tokens
from tests.support.realgit import git, needs_git

if TYPE_CHECKING:
    from pathlib import Path


def took(*seconds: float) -> dict[str, Result]:
    """Results of Gossip and of one peer."""
    runs = [Measurement(wall, 2 * wall, 100 * MIB, 0, 0, 1) for wall in seconds]
    return {name: Result(run, [run], [0]) for name, run in zip(("gossip", "peer"), runs, strict=False)}


def test_a_group_has_its_geometric_mean_and_names_its_worst() -> None:
    """An input that the peer could not scan counts in neither."""
    second = took(1, 10)
    second["gossip"] = replace(second["gossip"], first=None)
    rows = [
        Row("trees", "a", took(1, 4), []),
        Row("again", "a", second),
        Row("trees", "b", took(2, 2), ["--whole-blobs"]),
        Row("trees", "c", took(9), []),
    ]
    assert overview(rows).splitlines() == [
        "| group | input | gossip s | CPU s | PSS MiB | peer s | CPU s | PSS MiB | wall ratio | CPU ratio | findings |",
        "| --- | --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | --- |",
        "| trees | a | 1.00 | 2.00 | 100 | 4.00 | 8.00 | 100 | 0.25 | 0.25 | identical |",
        "| trees | b | 2.00 | 4.00 | 100 | 2.00 | 4.00 | 100 | 1.00 | 1.00 | DIFFER from --whole-blobs |",
        "| trees | c | 9.00 | 18.00 | 100 |  |  |  |  |  | identical |",
        "| trees | **geometric mean** |  |  |  |  |  |  | **0.50** |  |  |",
        "| trees | **worst** |  |  |  |  |  |  | **1.00** b |  |  |",
        "| again | a | 1.00 | 2.00 |  | 10.00 | 20.00 | 100 | 0.10 | 0.10 |  |",
    ]


@pytest.fixture
def first_commit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    """Of two in the one repository of a host that is a folder."""
    origin = tmp_path / "host" / "trufflesecurity" / "trufflehog"
    origin.mkdir(parents=True)
    git(origin, "init")
    for name in ("first", "second"):
        (origin / name).write_bytes(tokens.github(Random(name)))
        git(origin, "add", name)
        git(origin, "commit", "-m", name)
    monkeypatch.setattr(inputs, "HOST", (tmp_path / "host").as_uri())
    return git(origin, "rev-parse", "HEAD~").decode().strip()


@needs_git
def test_a_tree_is_that_of_its_commit_and_a_failed_clone_leaves_nothing(tmp_path: Path, first_commit: str) -> None:
    """What lies in the folder is not asked for again."""
    folder = tmp_path / "set"
    tree = provided(Input("trees", "trufflesecurity/trufflehog", first_commit), folder)
    assert provided(Input("trees", "nobody/trufflehog", first_commit), folder) == tree
    with pytest.raises(BenchError, match=r"nothing\.git: cannot be cloned"):
        provided(Input("histories", "nobody/nothing"), folder)
    assert sorted(folder.rglob("*")) == [folder / "trufflehog.tree", folder / "trufflehog.tree" / "first"]


@needs_git
@pytest.mark.usefixtures("first_commit")
def test_an_input_of_the_set_is_cloned_scanned_and_checked(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """This one has a row for its second run too."""
    chosen = ["--folder", str(tmp_path / "set"), "--input", "trufflehog.git", "--only", "gossip"]
    assert peers.main([*chosen, "-n", "1", "--identical"]) == 0
    rows = [line.split(" | ") for line in capsys.readouterr().out.splitlines()[-2:]]
    assert [(*row[:2], row[-1]) for row in rows] == [
        ("| scanners", "trufflehog.git", "identical |"),
        ("| second run, --state", "trufflehog.git", " |"),
    ]


def test_findings_that_differ_are_noticed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """As many findings are not yet the same ones."""
    (tmp_path / "a").write_bytes(tokens.github(Random(1)))
    monkeypatch.setattr(sameness, "PLAIN", (gossip_with("other", "--show-secrets"),))
    assert sameness.differing(tmp_path, 600) == ["other"]
