"""The same findings with every Python: `python -m tests.bench.pythons [--repository REPO] PYTHON...`, run by hand.

Each PYTHON is that of an environment with Gossip in it. By default all scan one repository of 10,000 blobs, made in a
fixed way from a seed: its folders are wide, so that a tree is hardly ever read from its first byte. One commit in 50
plants a token of a public form, made here. Needs `git`.
"""

from __future__ import annotations

import argparse
import hashlib
import random
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

from tests.bench.growth import EPOCH, imported, line, packed
from tests.support import tokens

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

COMMITS, FILES, CHANGED, TOKEN_COMMITS = 4_801, 400, 2, 50


def history(seed: int) -> Iterator[bytes]:
    """What `git fast-import` reads."""
    draw = random.Random(seed)
    files = [[line(draw) for _ in range(12)] for _ in range(FILES)]
    for commit in range(1, COMMITS + 1):
        who = b"Ada Example <ada@example.com> %d +0000" % (EPOCH + 60 * commit)
        yield b"commit refs/heads/main\nmark :%d\nauthor %s\ncommitter %s\ndata 2\nx\n" % (commit, who, who)
        changed = range(FILES) if commit == 1 else draw.sample(range(FILES), CHANGED)
        for number in changed:
            files[number][draw.randrange(12)] = line(draw)
            if commit % TOKEN_COMMITS == 0:
                files[number][0] = b'    github_token = "%s"\n' % tokens.github(draw)
            data = b"".join(files[number])
            yield b"M 100644 inline src/%d/file_%04d.py\ndata %d\n%s\n" % (number % 2, number, len(data), data)
    yield b"done\n"


def findings(python: str, repository: Path) -> list[bytes]:
    """Return the sorted findings of one Python."""
    command = [python, "-P", "-m", "gossip", "scan", "-q", "-f", "jsonl", str(repository)]
    done = subprocess.run(command, capture_output=True, check=False)
    *found, summary = done.stdout.splitlines()
    if done.returncode != 1 or b'"status":"complete"' not in summary:
        raise SystemExit(f"{python}: exit code {done.returncode}\n{done.stderr.decode(errors='replace')}")
    return sorted(found)


def main(arguments: Sequence[str] | None = None) -> int:
    """Print the number of findings and their hash for each Python."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("pythons", nargs="+", metavar="PYTHON")
    parser.add_argument("--repository", type=Path, metavar="REPO", help="scan this instead of a generated one")
    given = parser.parse_args(arguments)
    hashes = set()
    with tempfile.TemporaryDirectory() as folder:
        repository = given.repository or Path(folder) / "history.git"
        if not given.repository:
            imported(repository, history(1))
            packed(repository)
        for python in given.pythons:
            version = subprocess.run([python, "-V"], capture_output=True, text=True, check=True).stdout.strip()
            found = findings(python, repository)
            hashes.add(name := hashlib.sha256(b"\n".join(found)).hexdigest())
            print(f"{version}: {len(found)} findings, {name}", flush=True)
    return len(hashes) > 1


if __name__ == "__main__":
    sys.exit(main())
