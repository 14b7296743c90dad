"""One repository on this machine: where its parts are, its refs, and how its checkout differs from HEAD."""

from __future__ import annotations

import os
from functools import cached_property
from itertools import filterfalse
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.git.checkout.plain import Plain, plain_repository
from gossip.connectors.git.checkout.worktree import Worktree
from gossip.connectors.git.detect import common_folder, is_repository, small_text
from gossip.connectors.git.history.graph import parse_commit
from gossip.connectors.git.history.trees import TreeReader, files_of
from gossip.connectors.git.objects.store import ObjectStore
from gossip.connectors.git.packs.formats import is_hex_id
from gossip.connectors.git.refs.files import Refs, read_refs
from gossip.connectors.git.refs.selection import RefSelection
from gossip.engine.findings import display_path
from gossip.schemas.errors import GossipError, MisuseError, PermanentError

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.connectors.git.checkout.index import File
    from gossip.connectors.git.checkout.libgit2 import LibGit2
    from gossip.connectors.git.checkout.unassisted import Unassisted
    from gossip.schemas.summary import Loss
    from gossip.schemas.units import Target


class Surroundings(NamedTuple):
    """The locations that Git passes to a hook for content that is not in the repository yet. Empty means default."""

    index_file: str = ""
    """`git commit -a` and `git commit FILE` write an index of their own."""
    objects: str = ""
    """The quarantine of a push: new objects, apart until the push is accepted."""
    borrowed: tuple[str, ...] = ()
    """Object folders beside `objects`."""
    root: str = ""
    """The root of the checkout, if the repository does not specify it."""

    @classmethod
    def of(cls, target: Target) -> Surroundings:
        """The surroundings stored in a target's options."""
        borrowed = tuple(filter(None, target.option("borrowed").split("\0")))
        return cls(target.option("index"), target.option("objects"), borrowed, target.option("root"))

    def options(self) -> dict[str, str]:
        """The surroundings as target options."""
        borrowed = "\0".join(self.borrowed)
        named = {"index": self.index_file, "objects": self.objects, "borrowed": borrowed, "root": self.root}
        return {name: value for name, value in named.items() if value}


class Checkout(NamedTuple):
    """The uncommitted content of a checkout and its index."""

    paths: list[bytes]
    """Files to read from disk, in path order."""
    replaced: list[File]
    """Files of the index that are neither HEAD's nor on disk: staged, then changed or deleted."""
    losses: tuple[Loss, ...] = ()
    """The folders that cannot be read."""


class Repository:
    """One repository on this machine, read only."""

    def __init__(
        self, location: str, name: str, selection: RefSelection | None = None, around: Surroundings | None = None
    ) -> None:
        """`selection` limits the refs. Raises MisuseError if there is no readable repository at `location`."""
        self.name = name
        self._around = around or Surroundings()
        self._selection = selection or RefSelection()
        if not is_repository(location):
            raise MisuseError(f"{name}: not a Git repository (give the root of a worktree or a bare repository)")
        self.git = _opened(location, name, self._around.root)
        self.common = common_folder(Path(os.fsdecode(self.git.path)))

    @property
    def workdir(self) -> bytes | None:
        """The checkout's root, None for a bare repository."""
        return None if self._bare_by_name() else self.git.workdir

    def _bare_by_name(self) -> bool:
        """Whether an unconfigured Git directory is not named `.git`. libgit2 would take its parent as the checkout."""
        if self._around.root:
            return False
        said = self.git.setting("core.bare") is not None or self.git.setting("core.worktree") is not None
        return not said and self.common == Path(self.git.path) and self.common.name != ".git"

    def store(self, *, verify: bool = False) -> ObjectStore:
        """The objects of the repository and its surroundings. `verify` checks everything that is read from packs."""
        own = self.common / "objects"
        around = self._around
        objects = Path(around.objects) if around.objects else own
        return ObjectStore(objects, (*map(Path, around.borrowed), own), self.git.form, verify=verify)

    def identity(self) -> bytes:
        """The name of this repository in every clone: its origin URL without credentials, else its real path."""
        from gossip.connectors.git.remote.urls import normal_url

        url = self.git.setting("remote.origin.url")
        if not url:
            return os.fsencode(self.common.resolve())
        return normal_url(url).encode("utf-8", "surrogateescape")

    @cached_property
    def refs(self) -> Refs:
        """Every ref, read once."""
        return read_refs(os.fsencode(self.git.refs_folder or self.common), tables=self.git.tables)

    @cached_property
    def _worktree(self) -> Worktree:
        return Worktree(self.git, self.common, self.store, self._around.index_file)

    def tips(self) -> list[tuple[bytes, str]]:
        """(object id, name) of the selected refs, in name order. By default all, with the HEAD of every worktree."""
        return self._tips

    @cached_property
    def _tips(self) -> list[tuple[bytes, str]]:
        # Without a selection, the targets of symbolic refs are included already.
        refs = self.refs.ids if self._selection.everything else self._selectable
        names = sorted(filter(self._selection.selects, refs), key=lambda name: (name not in self.refs.ids, name))
        return [(refs[name], display_path(name)) for name in names]

    @cached_property
    def _selectable(self) -> dict[bytes, bytes]:
        """The ids of all refs, with the symbolic ones that lead somewhere."""
        ends = {name: self.refs.end_of(name) for name in (*self.refs.ids, *self.refs.symbolic)}
        if self._selection.included:  # a linked worktree has a HEAD of its own
            ends[b"HEAD"] = ends.get(self._own_prefix() + b"HEAD")
        return {name: end for name, end in ends.items() if end is not None}

    def check_selection(self) -> None:
        """Raises MisuseError if a selected ref is not there."""
        if not self._selection.everything:
            self._selection.verify(self.name, self._selectable)

    def shallow(self) -> frozenset[bytes]:
        """Commits whose parents were not fetched."""
        lines = small_text(self.common / "shallow").split()
        return frozenset(bytes.fromhex(line) for line in lines if is_hex_id(line))

    def commit_id(self, revision: str, store: ObjectStore) -> bytes:
        """The commit that a revision names. Raises MisuseError."""
        try:
            found = self.git.commit_id(revision, store)
        except PermanentError as err:
            raise MisuseError(f"{self.name}: --since {revision}: {err}") from err
        if found is None:
            raise MisuseError(f"{self.name}: --since {revision}: not a commit of this repository")
        return found

    def head(self) -> bytes | None:
        """The id of HEAD's commit, None where it has none yet. Raises PermanentError if it cannot be known."""
        return self.refs.head(self._own_prefix())

    @cached_property
    def head_left_out(self) -> bool:
        """Whether HEAD names a branch that was not fetched, as in a mirror of selected refs."""
        return not self._selection.everything and self.head() is None and self.workdir is None

    def _own_prefix(self) -> bytes:
        """The prefix of the names of this worktree's own refs; empty for the main worktree."""
        gitdir, common = (os.path.realpath(os.fsencode(path)) for path in (self.git.path, self.common))
        return b"" if gitdir == common else os.path.relpath(gitdir, common) + b"/"

    def head_files(self, store: ObjectStore, trees: TreeReader) -> set[File]:
        """The files of HEAD's commit; none where HEAD has no commit yet. Raises PermanentError if it cannot be read."""
        head = self.head()
        return files_of(trees, parse_commit(store.read(head)[1]).tree) if head else set()

    @property
    def index_file(self) -> Path:
        """The index that the next commit is made of."""
        return self._worktree.index_file

    def staged(self, head: set[File]) -> list[File]:
        """The files of the index that are not in `head`, in path order. Raises PermanentError."""
        return list(filterfalse(head.__contains__, self.indexed()))

    def indexed(self) -> Iterator[File]:
        """The files whose content is in the index, in path order. Raises PermanentError."""
        return self._worktree.index.files()

    def tracked(self) -> list[bytes]:
        """Paths of the index's files, in path order, less submodules. Raises PermanentError."""
        return list(dict.fromkeys(entry.path for entry in self._worktree.index.entries if not entry.is_link))

    def checkout(self, head: set[File], *, ignored: bool) -> Checkout:
        """Files on disk that differ from HEAD's or are untracked (or ignored, if asked). Raises PermanentError."""
        changed = self._worktree.changed(ignored=ignored)
        staged = self.staged(head)
        # A filtered file differs on disk from the blob that Git stores, so the blob is scanned instead.
        apart = {each.path for each in changed}.union(path for path, _ in staged if self._worktree.filtered(path))
        paths = {each.path for each in changed if not each.gone}.union(path for path, _ in staged if path not in apart)
        losses = tuple(self._worktree.unreadable(ignored=ignored))
        return Checkout(sorted(paths), [file for file in staged if file[0] in apart], losses)


def origin_of(location: str) -> str:
    """The URL of a repository's origin; empty if it has none or cannot be opened."""
    try:
        return Repository(location, location).git.setting("remote.origin.url") or ""
    except (GossipError, OSError):
        return ""


def _opened(location: str, name: str, root: str) -> Plain | LibGit2 | Unassisted:
    plain = None if root else plain_repository(location, name)
    if plain is not None:
        return plain
    from gossip.connectors.git.checkout.libgit2 import LibGit2, UnknownFormatError

    try:
        return LibGit2(location, name, root)
    except UnknownFormatError:
        from gossip.connectors.git.checkout.unassisted import Unassisted

        return Unassisted(location, name, root)
