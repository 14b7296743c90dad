"""Tells which of some known secrets are in the files that one tree has and another lacks."""

from __future__ import annotations

from collections import defaultdict
from contextlib import suppress
from itertools import islice
from typing import TYPE_CHECKING

from gossip.connectors.disk.presence import raw_paths
from gossip.connectors.git.history.trees import TreeReader, introduced
from gossip.connectors.git.history.walk import ADDED_FILES
from gossip.engine.findings import display_path
from gossip.schemas.errors import PermanentError
from gossip.schemas.protocols import StoredFile

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

    from gossip.connectors.git.objects.store import ObjectStore
    from gossip.schemas.removals import GoneSecret
    from gossip.schemas.selection import Selection

File = tuple[bytes, bytes]
"""A blob's id and its path."""
COMPARED_FILES_MAX = 50_000_000
"""Most differing files that one scan of a target looks at, since the commit step waits meanwhile."""


class TooManyFilesError(PermanentError):
    """More than COMPARED_FILES_MAX files differ."""


class SecretFiles:
    """Knows secrets by the blobs in which rules found them, and by their values at the paths that it follows."""

    def __init__(
        self,
        store: ObjectStore,
        selection: Selection,
        secrets: Mapping[str, GoneSecret],
        values_in: Callable[[StoredFile], set[str]],
    ) -> None:
        self._store, self._trees, self._values_in = store, TreeReader(store, selection), values_in
        self._by_blob: defaultdict[bytes, set[tuple[str, str]]] = defaultdict(set)
        for secret, gone in secrets.items():
            for blob, path in gone.files:
                self._by_blob[bytes.fromhex(blob)].add((secret, path))
        self._followed = {raw for gone in secrets.values() for path in gone.value_paths for raw in raw_paths(path)}
        self._room = COMPARED_FILES_MAX
        self.searched: dict[bytes, frozenset[str]] = {}
        """The secrets in each blob that was searched for values."""

    def beyond(self, tree: bytes, others: tuple[bytes, ...]) -> list[File]:
        """Return the files of a tree that none of `others` has. Raises PermanentError if a tree is unreadable."""
        return next(self.each_beyond((tree,), others))

    def each_beyond(self, trees: Sequence[bytes], others: tuple[bytes, ...]) -> Iterator[list[File]]:
        """Yield `beyond` for each tree. A folder that several of them share is listed only for the first."""
        store, added, seen = self._store, None, set[bytes]()
        if store.shortcut is not None:
            with suppress(PermanentError):  # the walk in Python knows whether the folder is excluded
                added = store.shortcut.introduce(tuple((b"", tree, others) for tree in trees), store.read)
        for number, tree in enumerate(trees):
            if added is not None:
                files = ADDED_FILES[len(tree)].findall(added[0][number])
            else:
                found = islice(introduced(self._trees, tree, others, seen), max(self._room, 0) + 1)
                files = [(blob, path) for path, blob in found]
            if self._trees.losses:
                raise PermanentError(self._trees.losses[0].detail)
            self._room -= len(files)
            if self._room < 0:
                raise TooManyFilesError(f"over {COMPARED_FILES_MAX} files differ")
            yield files

    def secrets_in(self, files: Iterable[File]) -> set[str]:
        """Return the secrets that some files are known to have."""
        found: set[str] = set()
        for blob, path in files:
            if blob in self._by_blob and not self._trees.excludes(path):
                found.update(secret for secret, at in self._by_blob[blob] if not at or at == display_path(path))
            if path in self._followed:
                found |= self._values(blob, path)
        return found

    def follow(self, files: Iterable[File], secrets: set[str]) -> set[str]:
        """Return those of `secrets` whose values are in some files. All versions of such files are searched later."""
        found: set[str] = set()
        for blob, path in files:
            if here := secrets & self._values(blob, path):
                self._followed.add(path)
                found |= here
        return found

    def _values(self, blob: bytes, path: bytes) -> frozenset[str]:
        if self._trees.excludes(path):
            return frozenset()
        if blob not in self.searched:
            self.searched[blob] = frozenset(self._values_in(StoredFile(path, blob.hex(), committed=True)))
        return self.searched[blob]
