"""Compares the early exit of the pre-commit hook with the whole hook, over whole histories.

    python -m tests.bench.early_exit REPO... [--commits N]

Each commit of each ref is staged on top of its first parent. Wherever the early exit lets it pass, the whole hook must
print nothing and exit with 0. Prints how many commits passed early, and exits with 1 if the two disagree about one.
Needs the `git` program. The repositories are not changed.
"""

from __future__ import annotations

import argparse
import contextlib
import gc
import io
import os
import subprocess
import sys
import tempfile
from collections import Counter
from functools import cache
from pathlib import Path
from unittest.mock import patch

from gossip.engine.detect import screening
from gossip.flows.hooks.early import adds_no_secret
from gossip.flows.hooks.options import HookOptions
from gossip.flows.hooks.run import run_hook, warm_up
from gossip.flows.run import scan


def git(*arguments: str) -> str:
    """Run git in the current folder, and return what it printed."""
    return subprocess.run(["git", *arguments], stdout=subprocess.PIPE, text=True, check=True).stdout


def stage(commit: str, parents: list[str]) -> None:
    """Stage a commit on top of its first parent in the current folder, without writing its files."""
    Path(".git/HEAD").write_text(f"{parents[0] if parents else 'ref: refs/heads/no-commit-yet'}\n")
    git("read-tree", commit)


def whole_hook_passes() -> bool:
    """Whether the whole hook says nothing about the staged change, and exits with 0."""
    with contextlib.redirect_stderr(io.StringIO()) as said:
        return run_hook("pre-commit", (), HookOptions(), dict(os.environ)) == 0 and not said.getvalue()


def compare(repository: Path, commits: int | None = None) -> tuple[Counter[str], list[str]]:
    """Return how the commits of a repository fared, and those about which the early exit is wrong."""
    counts, wrong = Counter(), []
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        git("clone", "-q", "--shared", "--no-checkout", str(repository), ".")
        limit = [f"--max-count={commits}"] if commits else []
        for line in git("-C", str(repository), "rev-list", "--all", "--parents", *limit).splitlines():
            commit, *parents = line.split()
            stage(commit, parents)
            early, whole = adds_no_secret([]), whole_hook_passes()
            counts["early" if early else "passed" if whole else "refused"] += 1
            wrong += [commit] if early and not whole else []
    return counts, wrong


def main() -> None:
    """Print one line for each repository."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("repositories", nargs="+", type=Path, metavar="REPO")
    parser.add_argument("--commits", type=int, help="only this many of the newest commits")
    arguments = parser.parse_args()
    warm_up(HookOptions())
    makers, make = {}, scan.detector_maker
    sound = True
    # Loading the rules for each commit would take most of the time.
    with (
        # A hook runs once in a process, so it hardly collects garbage. Here that would keep a database for each commit.
        patch.object(gc, "freeze", lambda: None),
        patch.object(gc, "set_threshold", lambda _objects: None),
        patch.object(screening, "load_screen", cache(screening.load_screen)),
        patch.object(scan, "detector_maker", lambda *given: makers.get(0) or makers.setdefault(0, make(*given))),
    ):
        for repository in arguments.repositories:
            counts, wrong = compare(repository.resolve(), arguments.commits)
            print(
                f"{repository.name}: {counts.total()} commits, {counts['early']} passed early "
                f"({counts['early'] / counts.total():.0%}), {counts['passed']} passed later, "
                f"{counts['refused']} refused; wrong: {' '.join(wrong) or 'none'}",
                flush=True,
            )
            sound = sound and not wrong
    sys.exit(not sound)


if __name__ == "__main__":
    main()
