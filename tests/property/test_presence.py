"""Scans and the lake agree with `git grep` on which secrets are in the files."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

import pytest

from tests.support.presence import Project, named
from tests.support.realgit import git
from tests.support.tokens import chars

if TYPE_CHECKING:
    from pathlib import Path

LINES = ('hidden_value="{}"', 'hidden_value="{}" # gossip:allow', "use({})", "{}\r", "x{}", "{}_", "nothing")


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(2))
def test_random_edits(seed: int, tmp_path: Path) -> None:
    """Values move between files and kinds of lines, go and come back."""
    rng, project = Random(seed), Project(tmp_path)
    values = [chars(rng, size) for size in range(16, 36)]
    project.commit({"d/0": b"".join(map(named, values)), "fixed": values[0].encode()})
    for step in range(6):
        for number in {step % 3, rng.randrange(4)}:
            lines = (rng.choice(LINES).format(value) for value in rng.sample(values, 8))
            project.commit({f"d/{number}": "\n".join(lines).encode()})
        there = set(git(project.root, "grep", "-Fwoh", *(f"-e{value}" for value in values), "HEAD").decode().split())
        assert {value: one.presence for value, one in project.today().items()} == {
            value: "files" if value in there else "history" for value in values
        }
        assert {size: state != "removed" for size, state in project.scanned().items()} == {
            len(value): value in there for value in values
        }
