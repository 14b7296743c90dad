"""Walks a tree of files in a fixed order: the entries of a folder by name, and then each of its subfolders."""

from __future__ import annotations

import os
from operator import attrgetter
from typing import TYPE_CHECKING

from gossip.engine.findings import display_path
from gossip.schemas.summary import Loss, Totals

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gossip.connectors.files.ignore import Rules
    from gossip.schemas.selection import PathTally

    Entries = list[os.DirEntry[bytes]]

GIT_FOLDER = b".git"
GIT_PARTS = frozenset({b"HEAD", b"objects", b"refs"})
"""The entries that identify a Git directory, whatever its name."""
GIT_OBJECTS = frozenset({b"objects", b"lfs", b"modules"})
"""Skipped inside a Git directory: they are compressed or huge, and a scan of the repository covers them."""
INNER = "repositories"
"""Note kind for repositories inside the folder: their files were scanned, but not their history."""


class Folder:
    """A folder that is being walked. Its `prefix` is its path in the tree with a final slash, or empty for the root."""

    def __init__(self, prefix: bytes, rules: Rules, entries: Entries) -> None:
        self.prefix, self.rules, self.entries = prefix, rules, entries
        self.subfolders: list[bytes] = []
        """The prefixes of the subfolders to enter, as far as the entries have been visited."""

    def is_repository(self) -> bool:
        """Whether it is a Git directory."""
        return self.prefix.endswith(GIT_FOLDER + b"/") or {entry.name for entry in self.entries} >= GIT_PARTS


class Walk:
    """One walk below `root`. It counts what it leaves out in `paths` and `left`, and adds to `losses`."""

    def __init__(self, root: bytes, paths: PathTally, left: Totals, losses: list[Loss], *, notes: bool = True) -> None:
        self._above = os.path.join(root, b"")
        self._paths, self._left, self._losses, self._notes = paths, left, losses, notes

    def files(self, rules: Rules) -> Iterator[tuple[bytes, int]]:
        """Yield the path and size of each file to scan."""
        stack = [(b"", rules)]
        while stack:
            prefix, above = stack.pop()
            if self._enters(prefix):
                own = above.within(self._above + prefix, prefix) if prefix else above
                folder = Folder(prefix, own, self._entries(prefix))
                yield from self.visit(folder, self._wanted(folder))
                stack.extend((path, own) for path in reversed(folder.subfolders))

    def _enters(self, _prefix: bytes) -> bool:
        return True

    def _wanted(self, folder: Folder) -> Iterable[os.DirEntry[bytes]]:
        return folder.entries

    def visit(self, folder: Folder, entries: Iterable[os.DirEntry[bytes]]) -> Iterator[tuple[bytes, int]]:
        """Yield the files among some entries of a folder, and note its subfolders."""
        prefix, rules, paths, left = folder.prefix, folder.rules, self._paths, self._left
        for entry in entries:
            path = prefix + entry.name
            try:
                is_file = entry.is_file(follow_symlinks=False)
                is_folder = not is_file and entry.is_dir(follow_symlinks=False)
                if not paths.keeps(path + b"/" if is_folder else path):
                    continue
                if not is_file and entry.is_symlink():
                    left.skip("symlink", display_path(path))
                elif rules.ignored(path, is_folder=is_folder):
                    left.skip("ignored", display_path(path))
                elif is_folder:
                    if entry.name in GIT_OBJECTS and folder.is_repository():
                        left.skip("git-objects", display_path(path))
                        left.notes[INNER] += self._notes and entry.name == b"objects"
                    else:
                        folder.subfolders.append(path + b"/")
                elif is_file:
                    yield path, entry.stat(follow_symlinks=False).st_size
                else:
                    left.skip("special", display_path(path))
            except OSError as err:
                self._losses.append(Loss("unreadable", display_path(path), err.strerror or str(err)))

    def _entries(self, prefix: bytes) -> Entries:
        try:
            with os.scandir(self._above + prefix) as found:
                return sorted(found, key=attrgetter("name"))
        except OSError as err:
            self._losses.append(Loss("unreadable", display_path(prefix) or ".", err.strerror or str(err)))
            return []
