"""The index of a repository, and the files of its checkout that differ from the index.

libgit2 is faster and finds the candidates if it can read the index; otherwise this module does. In both cases
`cleaning.py` decides whether the content really differs.
"""

from __future__ import annotations

import os
import stat
from contextlib import suppress
from functools import cached_property, partial
from pathlib import Path
from typing import TYPE_CHECKING
from weakref import proxy

from gossip.connectors.git.checkout.index import HIDDEN, Changed, Index, read_index, times_of
from gossip.connectors.git.history.trees import TreeReader, introduced
from gossip.connectors.git.objects.loose import MissingObjectError
from gossip.engine.findings import display_path
from gossip.schemas.errors import PermanentError
from gossip.schemas.summary import Loss

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator

    from dulwich.ignore import IgnoreFilterManager

    from gossip.connectors.git.checkout.cleaning import Cleaning
    from gossip.connectors.git.checkout.index import Entry, File
    from gossip.connectors.git.checkout.libgit2 import LibGit2
    from gossip.connectors.git.checkout.plain import Plain
    from gossip.connectors.git.checkout.unassisted import Unassisted
    from gossip.connectors.git.objects.store import ObjectStore

_KEPT = {stat.S_IFREG, stat.S_IFLNK, stat.S_IFDIR}
_SYSTEM_ATTRIBUTES = "/etc/gitattributes"


class Worktree:
    """The index and checkout of one repository or linked worktree."""

    def __init__(
        self, git: Plain | LibGit2 | Unassisted, common: Path, store: Callable[[], ObjectStore], index_file: str
    ) -> None:
        """`common` holds the refs and objects. `index_file`, if not empty, replaces the repository's own index."""
        self._git = git
        self._common = common
        self._opened = store
        self._folder = Path(git.path)
        self.index_file = Path(index_file) if index_file else self._folder / "index"
        self._other_index = bool(index_file)
        self._ignores_folder: Callable[[bytes], bool] = lambda folder: self._ignored(folder + b"/")
        """Replaced by libgit2's test once libgit2 has compared the checkout, which spares loading Dulwich."""

    @cached_property
    def _store(self) -> ObjectStore:
        return self._opened()

    @cached_property
    def index(self) -> Index:
        """The parsed index. Raises PermanentError."""
        return read_index(self.index_file, self._git.form, self._folder, self._below)

    def _below(self, tree: bytes) -> Iterator[File]:
        """The files of a sparse directory entry. Missing trees are missing in HEAD too, and are counted there."""
        return introduced(TreeReader(self._store), tree, ())

    def changed(self, *, ignored: bool) -> list[Changed]:
        """Files that differ from the index, with untracked and optionally ignored ones. Raises PermanentError."""
        known = {entry.path: None if entry.in_conflict else entry for entry in self.index.entries}
        found = self._fast(ignored=ignored)
        if found is None:
            try:
                found = list(self._compared(known, ignored=ignored))
            except (OSError, ValueError) as err:  # invalid settings
                raise PermanentError(f"the checkout cannot be compared with the index: {err}") from err
        return [each for each in found if each.gone or not self._same(known.get(each.path))]

    def _fast(self, *, ignored: bool) -> list[Changed] | None:
        """The changed files according to libgit2, or None if it fails or would miss files."""
        git = self._git
        if hasattr(git, "changed") and hasattr(git, "ignores") and self.index.plain:
            if self._other_index or self._sparse:
                return None
            with suppress(PermanentError):
                found = git.changed(ignored=ignored)
                self._ignores_folder = git.ignores
                return [*found, *self._hidden_edits()]
        return None

    def _hidden_edits(self) -> Iterator[Changed]:
        """Files marked assume-unchanged or skip-worktree that may have changed. Git and libgit2 never look at them."""
        for entry in self.index.entries:
            if entry.flags & HIDDEN and not entry.is_link:
                try:
                    status = os.lstat(os.path.join(self._root, entry.path))
                except OSError:
                    continue  # it is absent, or `unreadable` reports its folder
                if not stat.S_ISDIR(status.st_mode) and not self._untouched(entry, status):
                    yield Changed(entry.path, gone=False)

    def unreadable(self, *, ignored: bool) -> Iterator[Loss]:
        """A loss for each folder that `changed` should have looked into, and that cannot be listed or entered."""
        stack = [b""]
        while stack:
            folder = stack.pop()
            try:
                names = _folders_in(os.path.join(self._root, folder))
            except (FileNotFoundError, NotADirectoryError):
                continue
            except OSError as err:
                yield Loss("unreadable", display_path(folder or b"."), err.strerror or str(err))
                continue
            paths = (os.path.join(folder, name) for name in names if name.lower() != b".git")
            stack += [path for path in paths if path in self._folders or self._is_entered(path, ignored=ignored)]

    @cached_property
    def _folders(self) -> set[bytes]:
        """The folders that hold files of the index, at any depth."""
        folders = set[bytes]()
        for folder in {entry.path.rpartition(b"/")[0] for entry in self.index.entries}:
            while folder and folder not in folders:
                folders.add(folder)
                folder = os.path.dirname(folder)  # noqa: PLW2901
        return folders

    @cached_property
    def _links(self) -> set[bytes]:
        return {entry.path for entry in self.index.entries if entry.is_link}

    def _is_entered(self, folder: bytes, *, ignored: bool) -> bool:
        """Whether a folder belongs to the checkout: it is no other repository, and is not left out as ignored."""
        if folder in self._links or os.path.lexists(os.path.join(self._root, folder, b".git")):
            return False
        return folder in self._folders or ignored or not self._ignores_folder(folder)

    def filtered(self, path: bytes) -> bool:
        """Whether a clean filter applies to a file."""
        return self._cleaning.filtered(path)

    @cached_property
    def _sparse(self) -> bool:
        """Whether the checkout is sparse. libgit2 then overlooks excluded files even if they exist."""
        return self._git.flag("core.sparsecheckout") and any(entry.skipped for entry in self.index.entries)

    def _same(self, entry: Entry | None) -> bool:
        if entry is None or entry.intended:
            return False
        try:
            return self._cleaning.same(entry, os.lstat(os.path.join(self._root, entry.path)))
        except OSError:
            return False

    @property
    def _root(self) -> bytes:
        return self._git.workdir or b""

    @cached_property
    def _cleaning(self) -> Cleaning:
        from gossip.connectors.git.checkout.cleaning import Attributes, Cleaning

        general = map(os.fsencode, (_SYSTEM_ATTRIBUTES, self._user_file("core.attributesfile", "attributes")))
        attributes = Attributes(self._root, general, os.fsencode(self._common / "info" / "attributes"))
        folders = (self._folder / "git-crypt" / "keys", self._common / "git-crypt" / "keys")
        # Bound methods would make a reference cycle, which keeps the index until a garbage collection.
        blob, has_program = partial(Worktree._blob, proxy(self)), partial(Worktree._has_program, proxy(self))
        return Cleaning(self._root, self._git.form, attributes, blob, folders, has_program)

    def _user_file(self, setting: str, name: str) -> str:
        """The path of a per-user Git file: the value of `setting`, else Git's default location."""
        folder = os.environ.get("XDG_CONFIG_HOME") or "~/.config"
        return os.path.expanduser(self._git.setting(setting) or os.path.join(folder, "git", name))

    def _blob(self, name: bytes) -> bytes:
        """The content of a blob; empty if a partial clone lacks it."""
        try:
            return self._store.read(name)[1]
        except MissingObjectError:
            return b""

    def _has_program(self, name: str) -> bool:
        """Whether a filter of this name has a program."""
        return any(self._git.setting(f"filter.{name}.{how}") for how in ("clean", "process"))

    def _compared(self, known: dict[bytes, Entry | None], *, ignored: bool) -> Iterator[Changed]:
        """Files whose status differs from their index entry, and files that the index lacks."""
        left = {
            path
            for path, entry in known.items()
            if entry is None or not (entry.is_link or entry.trusted or entry.skipped)
        }
        for path, status in self._files(known, ignored=ignored):
            entry = known.get(path)
            left.discard(path)
            if entry is None or not self._untouched(entry, status):
                yield Changed(path, gone=False)
        for path in left:
            yield Changed(path, gone=True)

    def _untouched(self, entry: Entry, status: os.stat_result) -> bool:
        """Whether size and times match the entry. A file as new as the index may have changed unnoticed."""
        seen = entry.times == times_of(status) and entry.size == status.st_size & 0xFFFF_FFFF
        return seen and status.st_mtime_ns < self._indexed_at and not entry.intended

    @cached_property
    def _indexed_at(self) -> int:
        return os.stat(self.index_file).st_mtime_ns

    def _files(self, known: Collection[bytes], *, ignored: bool) -> Iterator[tuple[bytes, os.stat_result]]:
        """Files and links of the checkout that the index has, or that are not ignored."""
        stack = [b""]
        while stack:
            folder = stack.pop()
            for path, status in _listed(self._root, folder):
                if os.path.basename(path).lower() == b".git":
                    continue  # in a linked worktree it is a file
                if stat.S_ISDIR(status.st_mode):
                    if self._is_entered(path, ignored=ignored):
                        stack.append(path)
                elif path in known or ignored or not self._ignored(path):
                    yield path, status

    def _ignored(self, path: bytes) -> bool:
        """Whether a file or a whole folder is ignored. False if the patterns cannot be read."""
        test = self._patterns.may_prune_directory if path.endswith(b"/") else self._patterns.is_ignored
        try:
            return bool(test(os.fsdecode(path)))
        except OSError:
            return False

    @cached_property
    def _patterns(self) -> IgnoreFilterManager:
        import logging

        from dulwich.ignore import IgnoreFilter, IgnoreFilterManager

        # Otherwise Dulwich logs malformed patterns to standard error.
        if not (logger := logging.getLogger("dulwich")).handlers:
            logger.addHandler(logging.NullHandler())
        ignore_case = self._git.flag("core.ignorecase")
        filters = []
        for path in (self._common / "info" / "exclude", self._user_file("core.excludesfile", "ignore")):
            with suppress(OSError):
                filters.append(IgnoreFilter.from_path(path, ignore_case))
        return IgnoreFilterManager(os.fsdecode(self._root), filters, ignore_case)


def _folders_in(folder: bytes) -> list[bytes]:
    """The names of the folders in a folder. Raises OSError, also if its entries can be listed but not opened."""
    with os.scandir(folder) as listing:
        entries = list(listing)
    if entries:
        os.stat(os.path.join(folder, b"."))  # needs the right to enter the folder
    return [entry.name for entry in entries if entry.is_dir(follow_symlinks=False)]


def _listed(root: bytes, folder: bytes) -> Iterator[tuple[bytes, os.stat_result]]:
    """The folders, files and links in a folder. `Worktree.unreadable` reports a folder that cannot be read."""
    try:
        entries = list(os.scandir(os.path.join(root, folder)))
    except OSError:
        return
    for entry in entries:
        with suppress(FileNotFoundError, PermissionError):
            status = entry.stat(follow_symlinks=False)
            if stat.S_IFMT(status.st_mode) in _KEPT:
                yield os.path.join(folder, entry.name), status
