"""Every input of the fuzzers' corpus: the seeds, and what once showed a bug."""

from __future__ import annotations

import importlib.util
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.fuzz.harness import CORPUS, Target, complaint, load, shrunk

TARGETS = load()
SECONDS = 60
"""Of the short run of all targets together, where the fuzzer is installed."""


@pytest.mark.parametrize("name", TARGETS)
def test_replay(name: str) -> None:
    """Nothing is wrong with any of them; there is one at least."""
    inputs = sorted(TARGETS[name].corpus.iterdir())
    assert {path.name: said for path in inputs if (said := complaint(TARGETS[name], path.read_bytes()))} == {}
    assert inputs


def test_no_folder_without_a_target() -> None:
    """What is not replayed would only seem to be a case."""
    assert sorted(path.name for path in CORPUS.iterdir()) == list(TARGETS)


def test_a_bug_is_seen_and_made_small() -> None:
    """Both of the harness: an input that raises, with all that does not matter taken off it."""

    def check(data: bytes) -> None:
        assert b"bug" not in data

    target = Target("t", check, list, 99)
    said = complaint(target, b"there is a bug in it")
    assert said.startswith("AssertionError at test_corpus.py")
    assert shrunk(target, b"there is a bug in it", said) == b"bug"


@pytest.mark.skipif(importlib.util.find_spec("atheris") is None, reason="needs the extra `fuzz`")
def test_a_short_run(tmp_path: Path) -> None:
    """All targets for a minute together, with the same random numbers each time."""
    command = [sys.executable, "-m", "tests.fuzz", "--seconds", str(SECONDS), "--seed", "1", "--found", str(tmp_path)]
    root = Path(__file__).resolve().parents[2]
    environment = os.environ | {"PYTHONHASHSEED": "0"}
    done = subprocess.run(command, cwd=root, env=environment, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout.count(" 0 findings\n")) == (0, len(TARGETS)), done.stdout[-9000:]
