"""The index of a repository, and the files of its checkout that differ from the index.

libgit2 is faster and finds the candidates if it can read the index; otherwise this module does. In both cases
`cleaning.py` decides whether the content really differs.
"""

from __future__ import annotations

import os
import stat
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING

from gossip.connectors.git.checkout.cleaning import Attributes, Cleaning
from gossip.connectors.git.checkout.index import Changed, Index, read_index, times_of
from gossip.connectors.git.history.trees import TreeReader, introduced
from gossip.connectors.git.objects.loose import MissingObjectError
from gossip.schemas.errors import PermanentError

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator

    from dulwich.ignore import IgnoreFilterManager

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
        self._index_file = Path(index_file) if index_file else self._folder / "index"
        self._other_index = bool(index_file)

    @cached_property
    def _store(self) -> ObjectStore:
        return self._opened()

    @cached_property
    def index(self) -> Index:
        """The parsed index. Raises PermanentError."""
        return read_index(self._index_file, self._git.form, self._folder, self._below)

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
        if hasattr(self._git, "changed") and self.index.plain and not (self._other_index or self._sparse):
            with suppress(PermanentError):
                return self._git.changed(ignored=ignored)
        return None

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
        general = map(os.fsencode, (_SYSTEM_ATTRIBUTES, self._user_file("core.attributesfile", "attributes")))
        attributes = Attributes(self._root, general, os.fsencode(self._common / "info" / "attributes"))
        folders = (self._folder / "git-crypt" / "keys", self._common / "git-crypt" / "keys")
        return Cleaning(self._root, self._git.form, attributes, self._blob, folders, self._has_program)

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
            if entry is None or not (entry.trusted or self._untouched(entry, status)):
                yield Changed(path, gone=False)
        for path in left:
            yield Changed(path, gone=True)

    def _untouched(self, entry: Entry, status: os.stat_result) -> bool:
        """Whether size and times match the entry. A file as new as the index may have changed unnoticed."""
        if entry.skipped and not self._sparse:
            return True  # the user marked this file skip-worktree
        seen = entry.times == times_of(status) and entry.size == status.st_size & 0xFFFF_FFFF
        return seen and status.st_mtime_ns < self._indexed_at and not entry.intended

    @cached_property
    def _indexed_at(self) -> int:
        return os.stat(self._index_file).st_mtime_ns

    def _files(self, known: Collection[bytes], *, ignored: bool) -> Iterator[tuple[bytes, os.stat_result]]:
        """Files and links of the checkout that the index has, or that are not ignored."""
        folders = set[bytes]()
        for folder in map(os.path.dirname, known):
            while folder and folder not in folders:
                folders.add(folder)
                folder = os.path.dirname(folder)  # noqa: PLW2901
        links = {entry.path for entry in self.index.entries if entry.is_link}
        stack = [b""]
        while stack:
            folder = stack.pop()
            for path, status in _listed(self._root, folder):
                if os.path.basename(path).lower() == b".git":
                    continue  # in a linked worktree it is a file
                if stat.S_ISDIR(status.st_mode) and path != folder:
                    nested = path in links or os.path.lexists(os.path.join(self._root, path, b".git"))
                    if not nested and (path in folders or ignored or not self._ignored(path + b"/")):
                        stack.append(path)
                elif path in known or path == folder or ignored or not self._ignored(path):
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


def _listed(root: bytes, folder: bytes) -> Iterator[tuple[bytes, os.stat_result]]:
    """The folders, files and links in a folder. An unreadable folder yields itself, so that opening it is a loss."""
    try:
        entries = list(os.scandir(os.path.join(root, folder)))
    except FileNotFoundError:
        return
    except OSError:
        yield folder, os.lstat(os.path.join(root, folder))
        return
    for entry in entries:
        with suppress(FileNotFoundError):
            status = entry.stat(follow_symlinks=False)
            if stat.S_IFMT(status.st_mode) in _KEPT:
                yield os.path.join(folder, entry.name), status
