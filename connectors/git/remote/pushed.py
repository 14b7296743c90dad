"""Keeps the commits that push events have named until a mirror has fetched them. They outlive a restart."""

from __future__ import annotations

import os
import re
import time
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from gossip.connectors.git.refs.selection import PUSHED

RETRY_SECONDS = 20.0
WAITING_MAX = 256
"""Most commits that wait for one mirror. Further ones are found only if a ref leads to them."""
_COMMIT = re.compile("(?!0{40})[0-9a-f]{40}")


class PushedCommits:
    """One empty file for each commit, in a folder beside the mirror, so that no process needs a lock."""

    def __init__(self, mirror: str) -> None:
        self._folder = f"{mirror}.pushed"
        self._refs = os.path.join(mirror, PUSHED)

    def add(self, commits: Iterable[str]) -> None:
        """Note commits by their ids, and ignore any other text. Raises OSError."""
        room = max(0, WAITING_MAX - len(self.waiting()))
        for commit in [*filter(_COMMIT.fullmatch, commits)][:room]:
            for folder in (os.path.dirname(self._folder), self._folder):
                os.makedirs(folder, mode=0o700, exist_ok=True)
            Path(self._folder, commit).touch()

    def waiting(self) -> list[str]:
        """The ids of the commits that have not been fetched."""
        return _commits_in(self._folder)

    def is_overdue(self, commit: str) -> bool:
        """Whether a commit has waited so long that a failed fetch is not tried again."""
        return abs(time.time() - Path(self._folder, commit).stat().st_mtime) > RETRY_SECONDS

    def kept(self) -> list[str]:
        """The ids of the commits that have a ref of their own in the mirror."""
        return _commits_in(self._refs)

    def drop_oldest(self) -> None:
        """Delete the oldest of these refs, which were scanned long ago. The caller holds the mirror's lock."""
        refs = (Path(self._refs, commit) for commit in self.kept())
        for ref in sorted(refs, key=lambda ref: ref.stat().st_mtime)[:-WAITING_MAX]:
            ref.unlink()

    def remove(self, commit: str) -> None:
        """Forget a commit."""
        Path(self._folder, commit).unlink(missing_ok=True)


def _commits_in(folder: str) -> list[str]:
    with suppress(FileNotFoundError, NotADirectoryError):
        return sorted(filter(_COMMIT.fullmatch, os.listdir(folder)))
    return []
