"""Replays the last commits of repositories through the pre-commit hook, and prints those that it refuses.

    python -m tests.bench.replay REPO... [--gossip COMMAND]... [--commits N]

Each commit of HEAD that is not a merge is staged on top of its parent, in a clone that shares the repository's objects
and has no files on disk. So no `.gossip.toml` applies. For a refused commit, the path, line, rule and level of each
secret that the hook names are printed, and never a value. Needs the `git` program. The repositories are not changed.
"""

from __future__ import annotations

import argparse
import contextlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from pathlib import Path
from typing import TYPE_CHECKING

from tests.bench.early_exit import git, stage

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

_SECRET = re.compile(r"^  (\S.*:\d+):\d+(?: \(.*\))?  (\S+), (high|medium|low)\b", re.MULTILINE)
_MORE = re.compile(r"^  and [\d,]+ more$", re.MULTILINE)
_LOW = re.compile(r"^gossip: [\d,]+ low secrets? passed", re.MULTILINE)
_OUTCOMES = {0: "passed", 1: "refused", 3: "incomplete"}


def replay(repository: Path, commands: Mapping[str, list[str]], commits: int) -> Iterator[str]:
    """Yield the lines on each commit that a command does not let pass, and then the totals of each command."""
    counts = {name: Counter() for name in commands}
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        git("clone", "-q", "--shared", "--no-checkout", str(repository), ".")
        listed = git("rev-list", "--no-merges", "--parents", f"--max-count={commits}", "HEAD").splitlines()
        for commit, *parents in map(str.split, listed):
            stage(commit, parents)
            for name, words in commands.items():
                done = subprocess.run([*words, "hook", "pre-commit"], capture_output=True, text=True, check=False)
                secrets = _SECRET.findall(done.stderr)
                # Python also exits with 1 if the command cannot start.
                if done.returncode not in _OUTCOMES or (done.returncode == 1 and not secrets):
                    sys.exit(f"{name} failed with exit code {done.returncode} at {commit} of {repository}")
                counts[name][_OUTCOMES[done.returncode]] += 1
                counts[name]["low"] += not done.returncode and bool(_LOW.search(done.stderr))
                if done.returncode:
                    yield f"{commit[:12]} {_OUTCOMES[done.returncode]}: {name}"
                    yield from (f"  {'  '.join(secret)}" for secret in secrets)
                    yield from _MORE.findall(done.stderr)
    for name, count in counts.items():
        yield (
            f"{name}: {len(listed)} commits, {count['refused']} refused, {count['incomplete']} incomplete, "
            f"{count['passed']} passed ({count['low']} with low secrets)"
        )


def main() -> None:
    """Print the results of each repository under its name."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("repositories", nargs="+", type=Path, metavar="REPO")
    parser.add_argument("--gossip", action="append", metavar="COMMAND", help="repeatable; default: gossip")
    parser.add_argument("--commits", type=int, default=300, metavar="N", help="default: 300")
    arguments = parser.parse_args()
    commands = {}
    for name in arguments.gossip or ["gossip"]:
        program, *words = shlex.split(name) or [""]
        found = shutil.which(program) or parser.error(f"--gossip {name}: no such program")
        commands[name] = [str(Path(found).absolute()), *words]
    for repository in arguments.repositories:
        print(f"# {repository}", flush=True)
        for line in replay(repository.resolve(), commands, arguments.commits):
            print(line, flush=True)


if __name__ == "__main__":
    main()
