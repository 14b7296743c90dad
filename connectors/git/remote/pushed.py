"""Keeps the commits that push events have named until a mirror has fetched them. They outlive a restart."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

WAITING_MAX = 256
"""Most commits that wait for one mirror. Further ones are found only if a ref leads to them."""
_COMMIT = re.compile("(?!0{40})[0-9a-f]{40}")


class PushedCommits:
    """One empty file for each commit, in a folder beside the mirror, so that no process needs a lock."""

    def __init__(self, mirror: str) -> None:
        self._folder = f"{mirror}.pushed"

    def add(self, commits: Iterable[str]) -> None:
        """Note commits by their ids, and ignore any other text. Raises OSError."""
        room = max(0, WAITING_MAX - len(self.waiting()))
        for commit in [*filter(_COMMIT.fullmatch, commits)][:room]:
            for folder in (os.path.dirname(self._folder), self._folder):
                os.makedirs(folder, mode=0o700, exist_ok=True)
            Path(self._folder, commit).touch()

    def waiting(self) -> list[str]:
        """The ids of the commits that have not been fetched."""
        with suppress(FileNotFoundError, NotADirectoryError):
            return sorted(filter(_COMMIT.fullmatch, os.listdir(self._folder)))
        return []

    def remove(self, commit: str) -> None:
        """Forget a commit."""
        Path(self._folder, commit).unlink(missing_ok=True)
