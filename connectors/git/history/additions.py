"""Tells a commit that adds a secret to a file from one that edits or renames a file which had it already."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.connectors.git.history.graph import Commit, parse_commit
from gossip.connectors.git.history.trees import introduced
from gossip.schemas.errors import PermanentError

if TYPE_CHECKING:
    from collections.abc import Container, Iterator

    from gossip.connectors.git.history.trees import TreeReader
    from gossip.connectors.git.objects.store import ObjectStore

COMMITS_MAX = 1000
"""Most commits of HEAD that one scan compares with their parents, since the commit step waits meanwhile."""


class CommitAdditions:
    """The `Additions` of a repository whose HEAD is the commit `head`."""

    def __init__(self, store: ObjectStore, trees: TreeReader, head: str) -> None:
        self._store, self._trees, self._head = store, trees, head
        self._commits: dict[str, Commit | None] = {}
        self._changes: dict[tuple[bytes, ...], list[str]] = {}
        self.incomplete = False

    def commits(self, last: str, since: int) -> Iterator[str]:
        """Yield HEAD and its ancestors, back to the commit `last` or to the Unix time `since`."""
        waiting, seen = [self._head], {last, ""}
        while waiting and len(seen) < COMMITS_MAX:
            name = waiting.pop()
            if name not in seen and (commit := self._commit(name)) and commit.time >= since:
                waiting += (parent.hex() for parent in commit.parents)
                yield name
            seen.add(name)
        self.incomplete |= bool(waiting)

    def added(self, name: str, blobs: Container[str], since: int) -> str:
        """Return one of `blobs` if the commit has them in more files than each of its parents; else an empty string."""
        commit = self._commit(name)
        if commit is None or commit.time < since:
            return ""
        parents = [found.tree for parent in commit.parents if (found := self._commit(parent.hex()))]
        if len(parents) < len(commit.parents):
            return ""
        new = self._among(blobs, commit.tree, *parents)
        grown = (
            len(self._among(blobs, commit.tree, old)) > len(self._among(blobs, old, commit.tree)) for old in parents
        )
        return new[0] if new and all(grown) else ""

    def _among(self, blobs: Container[str], *trees: bytes) -> list[str]:
        """Those of `blobs` that the first tree has at a path where the others do not, once for each path."""
        if trees not in self._changes:
            self._changes[trees] = [blob.hex() for _, blob in introduced(self._trees, trees[0], trees[1:])]
        return [blob for blob in self._changes[trees] if blob in blobs]

    def _commit(self, name: str) -> Commit | None:
        if name not in self._commits:
            try:
                self._commits[name] = parse_commit(self._store.read(bytes.fromhex(name))[1])
            except PermanentError:  # as at the end of a shallow clone
                self._commits[name], self.incomplete = None, True
        return self._commits[name]
