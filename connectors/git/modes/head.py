"""Checks whether an occurrence is still present in a repository's HEAD."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

from gossip.connectors.disk.presence import DiskHead, raw_paths
from gossip.connectors.git.history.graph import author_of, parse_commit
from gossip.connectors.git.history.trees import TreeEntry, TreeReader, files_of, tree_entry
from gossip.connectors.git.packs.entries import parse_entries
from gossip.engine.findings import display_path
from gossip.schemas.errors import PermanentError

if TYPE_CHECKING:
    from gossip.connectors.git.objects.store import ObjectStore
    from gossip.connectors.git.repository import Repository
    from gossip.schemas.protocols import Seen


class RepositoryHead:
    """A `Head` over the tree of HEAD, and over the checkout for occurrences that are not in a blob.

    Raises PermanentError if HEAD cannot be resolved or its commit is missing. Trees are read on demand.
    """

    def __init__(self, repository: Repository, store: ObjectStore) -> None:
        name = repository.head()
        self._store = store
        self.commit = name.hex() if name else ""
        self._commit = store.read(name)[1] if name else b""
        self._disk = DiskHead(repository.workdir) if repository.workdir is not None else None
        self._folders: dict[bytes, dict[bytes, TreeEntry] | None] = {}

    @cached_property
    def _trees(self) -> TreeReader:
        return TreeReader(self._store)

    @cached_property
    def _author(self) -> tuple[str, str, str]:
        return author_of(self._commit) if self._commit else ("", "", "")

    @property
    def author(self) -> str:
        """Author of HEAD's commit."""
        return self._author[0]

    @property
    def email(self) -> str:
        """The author's address."""
        return self._author[1]

    @property
    def date(self) -> str:
        """Author date, ISO 8601."""
        return self._author[2]

    def holds(self, seen: Seen) -> bool | None:
        """Whether HEAD has the blob at any path, so that a renamed file still counts.

        A match of the path alone must still be at that path. An occurrence in a file is looked up in the checkout.
        """
        if not seen.object_id:
            return self._disk is not None and self._disk.holds(seen)
        return self.path_of(seen.object_id, seen.path, by_content=seen.end > seen.start) is not None

    def path_of(self, blob: str, path: str, *, by_content: bool = True) -> str | None:
        """The path in HEAD of a blob that was found at `path`, or None. Only a match `by_content` follows a rename."""
        if not self._commit:
            return None
        if any(self._has(raw, blob) for raw in raw_paths(path)):
            return path
        moved = self._blobs.get(bytes.fromhex(blob)) if by_content else None
        return None if moved is None else display_path(moved)

    @cached_property
    def _blobs(self) -> dict[bytes, bytes]:
        """The first path of every blob in HEAD. Read only when a blob is no longer at its old path."""
        files = sorted(files_of(self._trees, parse_commit(self._commit).tree), reverse=True)
        return {blob: path for path, blob in files}

    def _has(self, path: bytes, blob: str) -> bool:
        """Whether the blob is at the path. True if a tree on the way is unreadable; that loss is reported elsewhere."""
        *folders, name = path.split(b"/")
        tree = parse_commit(self._commit).tree
        for part in folders:
            entries = self._entries(tree, path)
            if entries is None:
                return True
            entry = entries.get(part)
            if entry is None or not entry.is_tree:
                return False
            tree = entry.id
        entries = self._entries(tree, path)
        return entries is None or (name in entries and entries[name].id.hex() == blob)

    def _entries(self, tree: bytes, where: bytes) -> dict[bytes, TreeEntry] | None:
        if tree not in self._folders:
            data = self._trees.tree(tree, where).data
            try:
                lost = any(loss.where == tree.hex() for loss in self._trees.losses)
                found = (
                    None if lost else {entry.name: entry for entry in map(tree_entry, parse_entries(data, len(tree)))}
                )
            except PermanentError:
                found = None
            self._folders[tree] = found
        return self._folders[tree]
