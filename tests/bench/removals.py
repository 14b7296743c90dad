"""Compares `removed_commit` after a backfill with `git log -S`: python -m tests.bench.removals REPO.

Each difference gets a reason that Git confirms. The exit code is 1 if one has none, or if a branch lacks its secret.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
import tempfile
from collections import Counter
from contextlib import closing

from gossip.connectors.git.refs.selection import is_branch
from gossip.connectors.lake.location import location
from gossip.connectors.lake.views import query
from gossip.engine.detect.values import is_distinctive

AGREES, ON_BRANCH, UNEXPLAINED = "agrees", "is at the tip of the named branch", "UNEXPLAINED"
_LONGER_WORD = "git log -S also counts the text inside longer words"
_SECRETS = """
SELECT s.finding_id, s.removed_commit, h.branch, min(struct_pack(o.object_id, o.start, o."end", o.path)) FILTER (
  o."end" > o.start AND len(o.container_path) = 0 AND o.object_id <> '' AND o.path NOT LIKE '<%')
FROM secrets s JOIN heads h USING (target_id, secret_hash) JOIN found o USING (target_id, secret_hash)
WHERE NOT s.at_head GROUP BY ALL ORDER BY 4
"""


class Git:
    """Answers questions about one repository with the `git` program."""

    def __init__(self, folder: str) -> None:
        self._folder = folder

    def run(self, *arguments: str | bytes) -> bytes:
        """Return the output of a command."""
        return subprocess.run(["git", "-C", self._folder, *arguments], capture_output=True, check=False).stdout

    def has(self, revision: str, value: bytes, *options: str) -> bool:
        """Whether a file of a commit has a value, which may have several lines."""
        names = self.run("grep", "-lzF", *options, "-e", max(value.splitlines(), key=len), revision).split(b"\0")
        return any(value in self.run("cat-file", "blob", name) for name in names if name)

    def verdict(self, value: bytes, ours: str) -> tuple[str, str]:
        """Return how our commit compares with the last one that `git log -S` lists, and that commit."""
        log = ("log", "-1", "--date-order", "--no-renames", "--format=%H", b"-S" + value)
        theirs = (self.run(*log, "HEAD", "--branches", "--remotes") or self.run(*log, "--all")).decode().strip()
        return self._reason(value, ours, theirs), theirs

    def _only_in_words(self, commit: str, value: bytes) -> bool:
        return not any(self.has(revision, value, "-w") for revision in (commit, f"{commit}^"))

    def _reason(self, value: bytes, ours: str, theirs: str) -> str:
        if not ours:
            tips = self.run("for-each-ref", "--format=%(refname)", "--contains", theirs) if theirs else b""
            kept = [ref for ref in tips.decode().split() if self.has(ref, value)]
            if not theirs or (kept and not any(map(is_branch, kept))):
                return "no commit removed it: no branch leads to it"
            return _LONGER_WORD if self._only_in_words(theirs, value) else UNEXPLAINED
        if ours == theirs:
            return AGREES
        parents = self.run("rev-parse", f"{ours}^@").decode().split()
        if not any(self.has(parent, value) for parent in parents):
            return UNEXPLAINED
        if self.has(ours, value, "-w"):
            return UNEXPLAINED if is_distinctive(value) else "a short value counts only with the name before it"
        if len(parents) > 1:
            return "a merge removed it, and git log -S skips merges"
        if self._only_in_words(theirs, value) or self.has(ours, value):
            return _LONGER_WORD
        if self.has(theirs, value):
            return "the commit of git log -S still has the text"
        return UNEXPLAINED


def main() -> int:
    """Scan a repository into a new state, and print the differences and the totals. No secret is printed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("repository")
    folder = parser.parse_args().repository
    with tempfile.TemporaryDirectory(prefix="gossip-bench-") as state:
        scan = [sys.executable, "-m", "gossip", "scan", "-q", "-j1", "-f", "jsonl", "--state", state, folder]
        if subprocess.run(scan, stdout=subprocess.DEVNULL, check=False).returncode not in (0, 1, 3):
            return 2
        with closing(query(location(f"{state}/lake"), _SECRETS)) as answer:
            rows = list(answer.rows())
    git, totals = Git(folder), Counter[str]()
    for finding, ours, branch, place in rows:
        value = git.run("cat-file", "blob", place["object_id"])[place["start"] : place["end"]] if place else b""
        if not value or b"\0" in value:
            verdict, theirs = "not compared: it is a path, or in an archive or a binary file", ""
        elif branch:
            verdict, theirs = ON_BRANCH if git.has(branch, value) else UNEXPLAINED, branch
        else:
            verdict, theirs = git.verdict(value, ours or "")
        totals[verdict] += 1
        if value and verdict not in (AGREES, ON_BRANCH):
            print(f"{finding[:12]} {place['path']}: ours {ours}, Git's {theirs or None}: {verdict}", flush=True)
    for verdict, count in totals.most_common():
        print(f"{count:6}  {verdict}")
    return int(UNEXPLAINED in totals)


if __name__ == "__main__":
    sys.exit(main())
