"""The public repositories that stand for what users scan, and how they come to this machine.

A tree is that of one commit. A history is a mirror with all refs, those of pull requests too, which a server does not
give as they were at a date: it stays as it was cloned, until its folder is removed.
"""

from __future__ import annotations

import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

from tests.bench.scanners import BenchError

HOST = "https://github.com"
HISTORIES, TREES, SCANNERS_OWN = GROUPS = ("histories", "trees", "scanners")
REMEMBERED = "trufflehog.git"
"""The input that is also scanned with `--state`, again and again."""


class Input(NamedTuple):
    """A history, or with a commit its tree."""

    group: str
    repository: str
    commit: str = ""

    @property
    def name(self) -> str:
        """What tables call it, and its folder."""
        return self.repository.rpartition("/")[2] + (".tree" if self.commit else ".git")


INPUTS = (
    Input(HISTORIES, "dpkp/kafka-python"),  # library
    Input(HISTORIES, "honojs/hono"),  # web framework
    Input(HISTORIES, "pterodactyl/panel"),  # web service
    Input(HISTORIES, "cloudnative-pg/cloudnative-pg"),  # infrastructure
    Input(HISTORIES, "external-secrets/external-secrets"),  # infrastructure
    Input(HISTORIES, "litestar-org/litestar"),  # generated documentation
    Input(HISTORIES, "dubinc/dub"),  # monorepo
    Input(TREES, "honojs/hono", "28a9c128912de19f3fb28b00ae289c9b93f6f392"),
    Input(TREES, "pterodactyl/panel", "706db62c64d180f224f56c62953172c27daa5826"),
    Input(TREES, "external-secrets/external-secrets", "cc5bfbc2234ace9cb0caff4ea89c435cf517b27b"),  # gossip:allow
    Input(TREES, "dubinc/dub", "1de955f782a72e1eff7b201ae54a909d5ceb5722"),
    Input(TREES, "trufflesecurity/trufflehog", "3ab759fef4bb5935d4fe9ac68b503d05346b8364"),
    Input(SCANNERS_OWN, "trufflesecurity/trufflehog"),
    Input(SCANNERS_OWN, "gitleaks/gitleaks"),
)


def provided(one: Input, folder: Path) -> Path:
    """An input in a folder, cloned unless it lies there. Raises BenchError."""
    target = folder / one.name
    if target.exists():
        return target
    print(f"cloning {one.name}", file=sys.stderr)
    folder.mkdir(parents=True, exist_ok=True)
    url = f"{HOST}/{one.repository}"
    # Beside its place, so that half a clone is never taken for one.
    with tempfile.TemporaryDirectory(dir=folder) as beside:
        repository, tree = Path(beside, "git"), Path(beside, "tree")
        if one.commit:
            tree.mkdir()
            _git(one, "init", "--bare", repository)
            _git(one, "--git-dir", repository, "fetch", "--depth=1", url, one.commit)
            _git(one, "--git-dir", repository, "--work-tree", tree, "checkout", "--detach", one.commit)
        else:
            _git(one, "clone", "--mirror", url, repository)
        (tree if one.commit else repository).rename(target)
    return target


def _git(one: Input, *arguments: str | Path) -> None:
    try:
        done = subprocess.run(["git", *arguments], capture_output=True, text=True, check=False)
    except OSError as error:
        raise BenchError(f"{one.name}: cannot run git: {error.strerror}") from error
    if done.returncode:
        raise BenchError(f"{one.name}: cannot be cloned: {' '.join(done.stderr.split())}")
