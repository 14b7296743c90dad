"""Checks whether an occurrence is still present in a repository's HEAD, and lists the current files."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

from blake3 import blake3

from gossip.connectors.disk.presence import DiskHead, raw_paths
from gossip.connectors.git.history.additions import CommitAdditions
from gossip.connectors.git.history.graph import author_of, parse_commit, tree_of
from gossip.connectors.git.history.trees import TreeEntry, TreeReader, files_of, introduced, tree_entry
from gossip.connectors.git.packs.entries import parse_entries
from gossip.engine.findings import display_path
from gossip.engine.roles import role_of
from gossip.schemas.errors import PermanentError
from gossip.schemas.protocols import REFS_VERSION, StoredFile
from gossip.schemas.roles import ROLE_RANKS

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Mapping

    from gossip.connectors.git.objects.store import ObjectStore
    from gossip.connectors.git.repository import Checkout, Repository
    from gossip.schemas.protocols import CurrentFiles, Opened, Removal, Seen
    from gossip.schemas.removals import GoneSecret
    from gossip.schemas.selection import Selection


class RepositoryHead:
    """A `Head` over the tree of HEAD, and over the checkout for occurrences that are not in a blob.

    Raises PermanentError if HEAD cannot be resolved or its commit is missing. Trees are read on demand.
    """

    def __init__(
        self,
        repository: Repository,
        store: ObjectStore,
        selection: Selection,
        checkout: Callable[[], Checkout],
        reopen: Callable[[bytes, str], Iterator[Opened]] | None,
    ) -> None:
        """`reopen` opens blobs and files. It is None if only the files on disk are scanned."""
        self._selection, self._checkout, self._reopen = selection, checkout, reopen
        name = repository.head()
        self._store = store
        self._repository = repository
        self.commit = name.hex() if name else ""
        self._commit = store.read(name)[1] if name else b""
        self._disk = DiskHead(repository.workdir) if repository.workdir is not None else None
        self._folders: dict[bytes, dict[bytes, TreeEntry] | None] = {}

    @cached_property
    def _trees(self) -> TreeReader:
        return TreeReader(self._store, self._selection)

    @property
    def additions(self) -> CommitAdditions:
        """Compares commits with their parents."""
        return CommitAdditions(self._store, TreeReader(self._store, self._selection), self.commit)

    @cached_property
    def refs_version(self) -> str:
        """A digest of the refs and of the shallow commits; empty if no history is scanned."""
        tips = self._repository.tips() if self._reopen else []
        text = ascii((tips, sorted(self._repository.shallow())))
        return REFS_VERSION + blake3(text.encode()).hexdigest() if tips else ""

    def removals(
        self,
        secrets: Mapping[str, GoneSecret],
        searched_tips: Collection[str],
        values_in: Callable[[StoredFile], set[str]],
    ) -> dict[str, Removal]:
        """Return the branch or the removing commit of secrets that HEAD lacks. See `RemovalHistory`."""
        from gossip.connectors.git.history.removals import RemovalSearch, Tips
        from gossip.connectors.git.history.secret_files import SecretFiles

        tips = Tips(self._repository.head(), self._repository.tips(), self._repository.shallow())
        files = SecretFiles(self._store, self._selection, secrets, values_in)
        return RemovalSearch(self._store, tips, files).removals(secrets, searched_tips)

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

    @property
    def staged(self) -> str:
        """A digest of the files that only the index has; empty if there are none."""
        files = self._checkout().replaced
        return blake3(b"\0".join(blob + path for path, blob in files)).hexdigest() if files else ""

    @property
    def left_out(self) -> bool:
        """Whether HEAD's branch was not fetched, so that its files are unknown."""
        return self._repository.head_left_out

    @property
    def current_files(self) -> CurrentFiles | None:
        """The files in which values are searched for."""
        return self if self._reopen else self._disk

    def changed(self, since: str) -> Iterator[StoredFile]:
        """Yield the uncommitted files, then those of HEAD that the commit `since` lacks. See `CurrentFiles`."""
        for files in self._uncommitted.values():
            yield from files
        base = tree_of(self._store, bytes.fromhex(since)) if since and self._commit else None
        new = introduced(self._trees, parse_commit(self._commit).tree, (base,)) if base else self._files
        yield from (StoredFile(path, blob.hex(), committed=True) for path, blob in new)
        folders = (loss for loss in self._checkout().losses if not self._selection.excludes(f"{loss.where}/".encode()))
        if losses := [*self._trees.losses, *folders]:
            raise PermanentError(f"{losses[0].where}: {losses[0].detail}")

    def at(self, path: str) -> Iterator[StoredFile]:
        """Yield the uncommitted files at a path, then HEAD's."""
        for raw in raw_paths(path):
            yield from self._uncommitted.get(raw, ())
            if self._commit and (blob := self._blob_at(raw)):
                yield StoredFile(raw, blob, committed=True)

    def open(self, file: StoredFile) -> Iterator[Opened]:
        """Yield the document of a blob, a message or a file of the checkout."""
        return self._reopen(file.path, file.object_id) if self._reopen else iter(())

    @cached_property
    def _uncommitted(self) -> dict[bytes, list[StoredFile]]:
        checkout = self._checkout()
        files = {path: [StoredFile(path)] for path in checkout.paths}
        for path, blob in checkout.replaced:
            files.setdefault(path, []).append(StoredFile(path, blob.hex()))
        return files

    def holds(self, seen: Seen) -> bool | None:
        """Whether HEAD has the blob at any path, so that a renamed file still counts, or the index has it.

        A match of the path alone must still be at that path. An occurrence in a file is looked up in the checkout.
        """
        if not seen.object_id:
            return self._disk is not None and self._disk.holds(seen)
        if self._repository.head_left_out:  # nothing shows that what an earlier scan saw in HEAD has gone
            return bool(seen.present)
        if self.path_of(seen.object_id, seen.path, by_content=seen.end > seen.start) is not None:
            return True
        return any(StoredFile(raw, seen.object_id) in self._uncommitted.get(raw, ()) for raw in raw_paths(seen.path))

    def path_of(self, blob: str, path: str, *, by_content: bool = True) -> str | None:
        """The path in HEAD of a blob that was found at `path`, or None. Only a match `by_content` follows a rename."""
        if not self._commit:
            return None
        # A blob below an unreadable tree counts as present. That loss is reported elsewhere.
        if any(self._blob_at(raw) in (blob, None) for raw in raw_paths(path)):
            return path
        paths = self.paths_of(blob) if by_content else []
        return min(paths, key=lambda one: ROLE_RANKS[role_of(one)], default=None)

    def paths_of(self, blob: str) -> list[str]:
        """All selected paths of a blob in HEAD."""
        paths = self._paths.get(bytes.fromhex(blob), [])
        return [display_path(raw) for raw in paths if not self._selection.excludes(raw)]

    @cached_property
    def _files(self) -> list[tuple[bytes, bytes]]:
        return sorted(files_of(self._trees, parse_commit(self._commit).tree)) if self._commit else []

    @cached_property
    def _paths(self) -> dict[bytes, list[bytes]]:
        """The paths of every blob in HEAD. Read only for code owners, or when a blob is no longer at its old path."""
        paths: dict[bytes, list[bytes]] = {}
        for path, blob in self._files:
            paths.setdefault(blob, []).append(path)
        return paths

    def _blob_at(self, path: bytes) -> str | None:
        """The id at a path: empty if there is no file, and None if a tree on the way is unreadable."""
        *folders, name = path.split(b"/")
        tree = parse_commit(self._commit).tree
        for part in folders:
            entries = self._entries(tree, path)
            if entries is None:
                return None
            entry = entries.get(part)
            if entry is None or not entry.is_tree:
                return ""
            tree = entry.id
        entries = self._entries(tree, path)
        if entries is None:
            return None
        return entries[name].id.hex() if name in entries and not entries[name].is_link else ""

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
