"""Finds the settings file and the files that it names, on disk or in a commit, and never outside the repository."""

from __future__ import annotations

import os
import stat
from typing import TYPE_CHECKING, Any, NamedTuple

from gossip.schemas.errors import MisuseError, PermanentError

if TYPE_CHECKING:
    from contextlib import ExitStack

    from gossip.connectors.git.repository import Repository

LINKS_MAX = 16


def _check_inside(path: str, where: str) -> None:
    parts = os.path.normpath(path).lower().split(os.sep)
    if os.path.isabs(path) or os.pardir in parts or ".git" in parts:
        raise MisuseError(f"{where}: must be a relative path that stays inside the repository and outside .git")


class DiskFiles:
    """The files below a folder."""

    revision = None

    def __init__(self, root: str) -> None:
        self.root = root

    def path(self, name: str, where: str) -> str:
        """Return the path at which to read a file, which may be missing. Raises MisuseError, starting with `where`."""
        path = os.path.join(self.root, name)
        _check_inside(name, where)
        _check_inside(os.path.relpath(os.path.realpath(path), self.root), where)
        if os.path.lexists(path) and not os.path.isfile(path):
            raise MisuseError(f"{where}: is not a file")
        return os.path.join(os.path.relpath(self.root), name).removeprefix("./")

    def shown(self, text: str) -> str:
        """Return a message unchanged, since the user knows these paths."""
        return text


class CommitFiles:
    """The files of a commit. Those that are asked for are copied to a temporary folder, which `stack` removes."""

    def __init__(self, root: str, repository: Repository, revision: str, stack: ExitStack) -> None:
        """Raises MisuseError if `revision` is not a commit, and PermanentError if its root cannot be read."""
        from gossip.connectors.git.history.graph import parse_commit

        self.root, self.revision = root, revision
        self._stack, self._folder = stack, ""
        self._store = repository.store()
        self._top = self._entries(parse_commit(self._store.read(repository.commit_id(revision, self._store))[1]).tree)

    def has(self, name: str) -> bool:
        """Whether the root of the commit has an entry of this name."""
        return name in self._top

    def path(self, name: str, where: str) -> str:
        """Return the path at which to read a file, which may be missing. Raises MisuseError, starting with `where`."""
        from tempfile import TemporaryDirectory

        _check_inside(name, where)
        self._folder = self._folder or self._stack.enter_context(TemporaryDirectory(prefix="gossip-settings-"))
        path = os.path.join(self._folder, name)
        try:
            data = self._content(name, where)
        except PermanentError as err:
            raise MisuseError(f"{where}: {err}; fetch it, or give --no-settings") from err
        if data is not None:
            os.makedirs(os.path.dirname(path), exist_ok=True)
            with open(path, "wb") as file:
                file.write(data)
        return path

    def shown(self, text: str) -> str:
        """Return a message with each temporary path written as Git writes it: `REV:PATH`."""
        return text.replace(self._folder + os.sep, f"{self.revision}:") if self._folder else text

    def _entries(self, tree: bytes) -> dict[str, tuple[int, bytes]]:
        """Return the mode and the object id of each name in a tree."""
        from gossip.connectors.git.history.trees import tree_entry
        from gossip.connectors.git.packs.entries import parse_entries

        found = ((raw, tree_entry(raw)) for raw in parse_entries(self._store.read(tree)[1], len(tree)))
        return {os.fsdecode(one.name): (int(raw.partition(b" ")[0], 8), one.id) for raw, one in found}

    def _content(self, name: str, where: str, links: int = 0) -> bytes | None:
        """Return the content of a file, following symbolic links, or None if the commit lacks it."""
        _check_inside(name, where)
        entries, parts = self._top, os.path.normpath(name).split(os.sep)
        for depth, part in enumerate(parts):
            if part not in entries:
                return None
            (mode, object_id), rest = entries[part], parts[depth + 1 :]
            if stat.S_ISLNK(mode) and links < LINKS_MAX:
                target = os.fsdecode(self._store.read(object_id)[1])
                return self._content(os.path.join("", *parts[:depth], target, *rest), where, links + 1)
            if stat.S_ISREG(mode) and not rest:
                return self._store.read(object_id)[1]
            if not stat.S_ISDIR(mode):
                break
            entries = self._entries(object_id)
        raise MisuseError(f"{where}: is not a file of this commit")


class Applied(NamedTuple):
    """A settings file that is in use."""

    files: DiskFiles | CommitFiles
    name: str
    """The file's name for messages."""
    text: str
    values: dict[str, Any]
    """All values in the file, by field name."""
    replaced: dict[str, Any]
    """For each field that the file changed, the value that it had before."""
    line: str
    """The line that tells the user about it."""
